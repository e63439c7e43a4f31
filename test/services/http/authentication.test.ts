import { once } from 'node:events';
import { get, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import { PacedClock } from '../../../src/common/platform/paced-clock.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { hasSecondAddress } from '../../support/platform.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { EventReader } from './event-reader.ts';
import { ALICE, allowAlice, alterScramUser, ask, BOB, basic, sharedSasl, WITH_ACLS } from './logins.ts';
import { LONG_WAITS, startHttp, type TestHttp } from './support.ts';

const startSasl = sharedSasl();

describe('HTTP authentication', () => {
  test('is required if any broker listener requires it', async () => {
    const http = await startSasl();
    const refused = await ask(http, '/topics');
    expect(refused.status).toBe(401);
    expect(refused.headers.get('www-authenticate')).toBe('Basic realm="Samsa", charset="UTF-8"');
    expect(refused.headers.get('content-type')).toMatch(/^application\/problem\+json/);
    expect(refused.headers.get('x-request-id')).not.toBeNull();
    expect(refused.body).toMatchObject({ status: 401, error: 'SASL_AUTHENTICATION_FAILED', errorCode: 58 });
    expect((await ask(http, '/topics', ALICE)).status).toBe(200);
    expect((await ask(http, '/topics', BOB)).status).toBe(200);
  });

  test('is optional if no listener requires it, and is never required for health checks', async () => {
    const open = await startHttp();
    expect((await ask(open, '/topics')).status).toBe(200);
    expect((await ask(open, '/topics', basic('nobody', 'x'))).status).toBe(200);
    const http = await startSasl();
    expect((await ask(http, '/health')).status).toBe(200);
    expect((await ask(http, '/ready')).status).toBe(200);
    for (const path of ['/metrics', '/docs', '/openapi.json', '/none', '/v3/clusters', '/brokers']) {
      expect([path, (await ask(http, path)).status]).toEqual([path, 401]);
    }
  });

  test.each([
    ['a wrong password', basic('alice', 'x')],
    ['another user’s password', basic('alice', "bob's: ä")],
    ['an unknown user', basic('carol', "alice's")],
    ['an empty password', basic('alice', '')],
    ['credentials without a colon', `Basic ${Buffer.from('alice').toString('base64')}`],
    ['a scheme other than Basic', `Bearer ${Buffer.from("alice:alice's").toString('base64')}`],
    ['a password with a leading NUL', basic('alice', "\0alice's")],
    ['a username that contains a NUL', basic("alice\0alice's", 'x')],
    ['invalid base64', 'Basic ???'],
  ])('rejects %s', async (_, authorization) => {
    const { status, headers } = await ask(await startSasl(), '/topics', authorization);
    expect([status, headers.get('www-authenticate')?.startsWith('Basic ')]).toEqual([401, true]);
  });

  test('accepts a SCRAM password until it is changed or the user is deleted', async () => {
    const http = await startSasl();
    const statusOf = async (password: string) => (await ask(http, '/topics', basic('carol', password))).status;
    expect(await statusOf('one')).toBe(401);
    await alterScramUser(http, 'carol', 'one');
    expect([await statusOf('one'), await statusOf('one'), await statusOf('two')]).toEqual([200, 200, 401]);
    await alterScramUser(http, 'carol', 'two');
    expect([await statusOf('one'), await statusOf('two')]).toEqual([401, 200]);
    await alterScramUser(http, 'carol', null);
    expect(await statusOf('two')).toBe(401);
  });

  test('authenticates a delegation token as the token owner', async () => {
    const http = await startSasl({ 'delegation.token.secret.key': 'secret' });
    const sasl = await http.connect('SASL');
    await sasl.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
    await sasl.request(api.saslAuthenticate, 2, { authBytes: Buffer.from("\0alice\0alice's") });
    const { tokenId, hmac } = await sasl.request(api.createDelegationToken, 3, { renewers: [], maxLifetimeMs: -1 });
    const token = basic(tokenId, hmac.toString('base64'));
    expect((await ask(http, '/topics', token)).status).toBe(200);
    expect((await ask(http, '/topics', basic(tokenId, 'other'))).status).toBe(401);
    await sasl.request(api.expireDelegationToken, 2, { hmac, expiryTimePeriodMs: -1 });
    expect((await ask(http, '/topics', token)).status).toBe(401);
  });

  test('delays the response to a failed login, and logs neither username nor password', async () => {
    const lines: [object, string][] = [];
    const add = (fields: object, message: string): void => void lines.push([fields, message]);
    const logger: Logger = { debug: () => {}, info: add, warn: add, error: add, child: () => logger };
    const http = await startSasl({}, { logger });
    const askedMs = performance.now();
    await ask(http, '/topics', basic('alice', 'hunter2'));
    expect(performance.now() - askedMs).toBeGreaterThanOrEqual(19);
    expect(lines).toContainEqual([
      { requestId: expect.any(String), address: '127.0.0.1' },
      'HTTP authentication failed: invalid username or password',
    ]);
    expect(JSON.stringify(lines)).not.toMatch(/alice|hunter2/);
  });

  test('logs a single warning if it is used over plain HTTP on a non-loopback address', async () => {
    const warnings: string[] = [];
    const warn = (_: object, message: string): void => void warnings.push(message);
    const logger: Logger = { debug: () => {}, info: () => {}, warn, error: warn, child: () => logger };
    const inside = await startSasl({}, { logger });
    await ask(inside, '/topics', ALICE);
    await startHttp({ 'http.listeners': 'http://0.0.0.0:0' }, { logger });
    expect(warnings).toEqual([]);
    const outside = await startSasl({ 'http.listeners': 'http://0.0.0.0:0' }, { logger });
    for (const who of [ALICE, BOB]) await ask(outside, '/topics', who);
    expect(warnings).toEqual([expect.stringMatching(/^passwords are sent unencrypted to http:\/\/0\.0\.0\.0:0:/)]);
  });

  test("releases a request's http.max.in.flight.requests slot if the client disconnects", async () => {
    const http = await startSasl({ 'http.max.in.flight.requests': '1' });
    await alterScramUser(http, 'carol', 'one');
    // Passwords are hashed sequentially, so the last request is still queued when its client disconnects.
    const guesses = Array.from({ length: 40 }, (_, at) => ask(http, '/topics', basic('carol', `guess ${at}`)));
    const socket = connect(http.httpPort, '127.0.0.1');
    await once(socket, 'connect');
    socket.write(`GET /topics HTTP/1.1\r\nhost: x\r\nauthorization: ${basic('carol', 'one')}\r\n\r\n`, () =>
      socket.destroy(),
    );
    await Promise.all(guesses);
    expect((await ask(http, '/topics', basic('carol', 'one'))).status).toBe(200);
  });

  test('is described in the OpenAPI document when required', async () => {
    const { body } = await ask(await startSasl(), '/openapi.json', ALICE);
    expect(body.info.description).toContain('curl -u');
    expect(body.components.securitySchemes.basic).toMatchObject({ type: 'http', scheme: 'basic' });
    expect([body.security, body.paths['/health'].get.security]).toEqual([[{ basic: [] }, { bearer: [] }], []]);
    const open = await ask(await startHttp(), '/openapi.json');
    expect(open.body.info.description).not.toContain('curl -u');
    expect([open.body.security, open.body.components?.securitySchemes]).toEqual([undefined, undefined]);
  });

  test('returns 503 when more than 64 login attempts are in progress, without using up request slots', {
    tags: 'long',
  }, async ({ skip }) => {
    skip(!hasSecondAddress, 'needs 127.0.0.2');
    const clock = new StoppedClock();
    const http = await startSasl({ 'http.max.in.flight.requests': '1' }, { clock });
    const guesses = Array.from({ length: 80 }, (_, at) => ask(http, '/topics', basic('alice', `guess ${at}`)));
    const { status, headers } = await Promise.race(guesses);
    expect([status, headers.get('retry-after')]).toEqual([503, '1']);
    const elsewhere = get(`${http.url}/topics`, { localAddress: '127.0.0.2', headers: { authorization: ALICE } });
    expect((await once(elsewhere, 'response'))[0].resume().statusCode).toBe(200);
    const statuses: number[] = [];
    for (const guess of guesses) void guess.then((response) => statuses.push(response.status));
    await expect.poll(() => statuses.length).toBe(16);
    await clock.advance(20);
    await Promise.all(guesses);
    expect(statuses.filter((each) => each === 401)).toHaveLength(64);
    expect(statuses.filter((each) => each === 503)).toHaveLength(16);
  });
});

describe('the request principal', () => {
  async function startWithAcls(): Promise<TestHttp> {
    const http = await startSasl(WITH_ACLS);
    await ask(http, '/topics', BOB, { name: 'hers' });
    await allowAlice(http, [
      [ResourceType.TOPIC, 'hers', AclOperation.READ],
      [ResourceType.TOPIC, 'hers', AclOperation.WRITE],
      [ResourceType.GROUP, 'readers', AclOperation.READ],
    ]);
    return http;
  }

  test('is the authenticated user, to whom ACLs apply', async () => {
    const http = await startWithAcls();
    expect((await ask(http, '/produce', ALICE, { topic: 'hers', value: 'x' })).status).toBe(200);
    expect((await ask(http, '/consume?topic=hers', ALICE)).body.messages).toHaveLength(1);
    await ask(http, '/topics', BOB, { name: 'his' });
    const refused = await ask(http, '/produce', ALICE, { topic: 'his', value: 'x' });
    expect([refused.status, refused.body.error]).toEqual([403, 'TOPIC_AUTHORIZATION_FAILED']);
    expect((await ask(http, '/produce', BOB, { topic: 'his', value: 'x' })).status).toBe(200);
    const seenBy = async (who: string) =>
      (await ask(http, '/topics', who)).body.topics.map(({ name }: { name: string }) => name);
    expect([await seenBy(ALICE), await seenBy(BOB)]).toEqual([['hers'], ['hers', 'his']]);
    expect((await ask(http, '/metrics', ALICE)).status).toBe(403);
    expect((await ask(http, '/metrics', BOB)).status).toBe(200);
  });

  test('also applies to event streams, WebSockets, the consumer groups that they use, and REST Proxy records', async () => {
    const http = await startWithAcls();
    await ask(http, '/topics', BOB, { name: 'his' });
    await ask(http, '/produce', BOB, { topic: 'hers', value: 'x' });
    const her = `alice:${encodeURIComponent("alice's")}@127.0.0.1:${http.httpPort}`;
    const events = await EventReader.open(`http://${her}/topics/hers/stream?offset=earliest`);
    expect((await events.messages(1)).values).toEqual(['x']);
    expect((await EventReader.open(`http://${her}/topics/his/stream`)).response.statusCode).toBe(403);

    const told = async (path: string): Promise<string> => {
      const socket = new WebSocket(`ws://${her}${path}`);
      onTestFinished(() => socket.terminate());
      const [frame] = await once(socket, 'message');
      const { type, problem } = JSON.parse(String(frame));
      return problem?.error ?? type;
    };
    expect(await told('/topics/hers/consume/ws?group=readers&offset=earliest')).toBe('assigned');
    expect(await told('/topics/hers/consume/ws?group=others&offset=earliest')).toBe('GROUP_AUTHORIZATION_FAILED');
    expect(await told('/topics/his/consume/ws')).toBe('TOPIC_AUTHORIZATION_FAILED');

    const { cluster_id: cluster } = (await ask(http, '/v3/clusters', ALICE)).body.data[0];
    const record = { value: { type: 'STRING', data: 'y' } };
    const produce = (topic: string) => ask(http, `/v3/clusters/${cluster}/topics/${topic}/records`, ALICE, record);
    const hers = await produce('hers');
    const his = await produce('his');
    expect([hers.body.error_code, his.body.error_code]).toEqual([200, 40301]);
  });

  test('can differ between requests on the same connection, for example when a proxy shares the connection between users', async () => {
    const http = await startWithAcls();
    await ask(http, '/topics', BOB, { name: 'his' });
    const socket = connect(http.httpPort, '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    for (const who of [ALICE, BOB, ALICE]) {
      socket.write(`GET /topics HTTP/1.1\r\nhost: x\r\nauthorization: ${who}\r\n\r\n`);
    }
    socket.write('GET /topics HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
    let text = '';
    for await (const piece of socket) text += piece;
    const names = text.split('HTTP/1.1 ').slice(1);
    expect(
      names.map((response) => [response.slice(0, 3), response.includes('"hers"'), response.includes('"his"')]),
    ).toEqual([
      ['200', true, false],
      ['200', true, true],
      ['200', true, false],
      ['401', false, false],
    ]);
  });

  test('scopes idempotency keys, so that different users do not share them', async () => {
    const http = await startSasl();
    const produce = (who: string, value: string) =>
      ask(http, '/produce', who, { topic: 't', value }, { 'idempotency-key': 'k' });
    await produce(ALICE, 'a');
    expect((await produce(BOB, 'b')).body.offsets).toMatchObject([{ offset: 1 }]);
    const again = await produce(ALICE, 'a');
    expect([again.headers.get('idempotency-replayed'), again.body.offsets[0].offset]).toEqual(['true', 0]);
  });

  test('scopes REST Proxy consumer instances, so that different users do not share them', async () => {
    const http = await startSasl();
    const make = (who: string) => ask(http, '/consumers/readers', who, { name: 'c' });
    expect((await make(ALICE)).status).toBe(200);
    const path = '/consumers/readers/instances/c';
    const bobs = await ask(http, `${path}/subscription`, BOB);
    expect([bobs.status, bobs.body.error_code]).toEqual([404, 40403]);
    const deletion = await fetch(`${http.url}${path}`, { method: 'DELETE', headers: { authorization: BOB } });
    expect(deletion.status).toBe(404);
    expect((await ask(http, `${path}/subscription`, ALICE)).body).toEqual({ topics: [] });
    expect((await make(BOB)).status).toBe(200);
    expect((await make(BOB)).status).toBe(409);
  });
});

test.each(['/brokers', '/v3/clusters'])(
  'unauthenticated requests to %s are rejected with an error in the REST Proxy format',
  async (path) => {
    const { status, headers, body } = await ask(await startSasl(), path);
    expect([status, body.error_code, typeof body.message]).toEqual([401, 40101, 'string']);
    expect(headers.get('www-authenticate')).toMatch(/^Basic /);
  },
);

describe('a web page with cached browser credentials', () => {
  const EVIL = 'http://evil.example';

  test.each([
    ['on another origin cannot make changes without a preflight', EVIL, {}, 403],
    ['on another origin cannot disguise text as JSON', EVIL, { 'content-type': 'text/plain; a=json' }, 403],
    ['with a null origin is treated as cross-origin', 'null', {}, 403],
    ['can send JSON if a proxy allows it', EVIL, { 'content-type': 'application/vnd.kafka.v2+json' }, 200],
    ['on the same origin is allowed', 'http://broker.example:8082', {}, 200],
    ['on the same origin behind a TLS-terminating proxy is allowed', 'https://broker.example:8082', {}, 200],
  ])('%s', async (_, origin, more, status) => {
    const http = await startSasl();
    const headers = { host: 'broker.example:8082', authorization: ALICE, origin, ...more };
    const asked = request({ host: '127.0.0.1', port: http.httpPort, path: '/consumers/g', method: 'POST', headers });
    const [response] = (await once(asked.end(), 'response')) as [IncomingMessage];
    response.resume();
    expect(response.statusCode).toBe(status);
  });

  test.each([
    ['https://broker.example', 'open'],
    ['https://evil.example', 'error'],
  ])('on %s gets a WebSocket "%s" event from http://broker.example', async (origin, outcome) => {
    const http = await startSasl();
    const headers = { host: 'broker.example', authorization: ALICE };
    const socket = new WebSocket(`ws://127.0.0.1:${http.httpPort}/topics/t/produce/ws`, { origin, headers });
    onTestFinished(() => socket.terminate());
    const came = await Promise.race(
      ['open', 'error'].map((event) =>
        once(socket, event).then(
          () => event,
          () => 'error',
        ),
      ),
    );
    expect(came).toBe(outcome);
  });
});

describe('long-lived connections', () => {
  async function startWithCarol(): Promise<{ http: TestHttp; hers: string }> {
    const http = await startSasl(
      { ...LONG_WAITS, 'http.stream.heartbeat.ms': String(NEVER_MS) },
      { clock: new PacedClock(new SystemClock()) },
    );
    await alterScramUser(http, 'carol', 'one');
    await ask(http, '/topics', ALICE, { name: 't' });
    return { http, hers: `carol:one@127.0.0.1:${http.httpPort}/topics/t` };
  }

  test('a stream ends when its user is deleted, and cannot be reopened', async () => {
    const { http, hers } = await startWithCarol();
    const stream = await EventReader.open(`http://${hers}/stream?offset=earliest`);
    await ask(http, '/produce', ALICE, { topic: 't', value: 'x' });
    expect((await stream.messages(1)).values).toEqual(['x']);
    await alterScramUser(http, 'carol', null);
    let last = await stream.next();
    while (last !== undefined && last.event !== 'error') last = await stream.next();
    expect([last?.event, JSON.parse(last!.data!).error]).toEqual(['error', 'SASL_AUTHENTICATION_FAILED']);
    expect(await stream.next()).toBeUndefined();
    expect((await EventReader.open(`http://${hers}/stream`)).response.statusCode).toBe(401);
  });

  test.each(['produce', 'consume'])('a %s WebSocket is closed when its user is deleted', async (what) => {
    const { http, hers } = await startWithCarol();
    const socket = new WebSocket(`ws://${hers}/${what}/ws`);
    onTestFinished(() => socket.terminate());
    await once(socket, 'open');
    const closed = once(socket, 'close');
    await alterScramUser(http, 'carol', null);
    const [code, reason] = await closed;
    expect([code, String(reason)]).toEqual([1008, 'SASL_AUTHENTICATION_FAILED']);
  });

  test('a long poll is disconnected when its user is deleted', async () => {
    const { http } = await startWithCarol();
    const socket = connect(http.httpPort, '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    const requestTo = (path: string) =>
      `GET ${path} HTTP/1.1\r\nhost: localhost\r\nauthorization: ${basic('carol', 'one')}\r\n\r\n`;
    // The first response shows that both requests were authenticated.
    socket.write(requestTo('/topics') + requestTo(`/consume?topic=t&wait=${LONG_WAITS['http.consume.max.wait.ms']}`));
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 200 /);
    const closed = once(socket.resume(), 'close');
    await alterScramUser(http, 'carol', null);
    await closed;
  });

  test('a stream continues after the password of its user has changed', async () => {
    const { http, hers } = await startWithCarol();
    const stream = await EventReader.open(`http://${hers}/stream?offset=earliest`);
    await alterScramUser(http, 'carol', 'two');
    await ask(http, '/produce', ALICE, { topic: 't', value: 'x' });
    expect((await stream.messages(1)).values).toEqual(['x']);
  });

  test('an unauthenticated WebSocket is rejected and its connection closed', async () => {
    const { http } = await startWithCarol();
    const socket = connect(http.httpPort, '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    const key = Buffer.alloc(16).toString('base64');
    const upgrade = [
      'connection: upgrade',
      'upgrade: websocket',
      'sec-websocket-version: 13',
      `sec-websocket-key: ${key}`,
    ];
    socket.write(`GET /topics/t/consume/ws HTTP/1.1\r\nhost: x\r\n${upgrade.join('\r\n')}\r\n\r\n`);
    let text = '';
    for await (const piece of socket) text += piece;
    expect(text).toMatch(/^HTTP\/1.1 401 /);
  });
});
