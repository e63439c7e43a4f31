import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
} from '../../../protocol/schema/69-consumer-group-describe.ts';
import { eventually } from '../../support/eventually.ts';
import { HTTP_NEVER_MS, NEVER_MS } from '../../support/timeouts.ts';
import { ALICE, alterScramUser, ask, basic, PLAIN, sharedSasl } from './logins.ts';
import { ENDLESS_SESSIONS, LONG_WAITS, type TestHttp } from './support.ts';

const startSasl = sharedSasl();

function open({ httpPort }: TestHttp): Socket {
  const socket = connect(httpPort, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  return socket;
}

async function textOf(socket: Socket): Promise<string> {
  let text = '';
  for await (const piece of socket) text += piece;
  return text;
}

function asked(line: string, authorization: string, body = ''): string {
  const type = body === '' ? '' : `content-type: application/json\r\ncontent-length: ${body.length}\r\n`;
  return `${line} HTTP/1.1\r\nhost: x\r\nauthorization: ${authorization}\r\n${type}\r\n${body}`;
}

describe('a connection that a proxy shares between users', () => {
  test('uses a separate local client for each user, even while requests are in flight', async () => {
    const names = Array.from({ length: 30 }, (_, at) => `user${at}`);
    const users = names.map((name) => `user_${name}="x"`).join(' ');
    const http = await startSasl({ ...LONG_WAITS, 'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} ${users};` });
    const logins = names.map((name) => basic(name, 'x'));
    await ask(http, '/topics', logins[0], { name: 't' });
    const socket = open(http);
    socket.write(asked(`GET /consume?topic=t&wait=${HTTP_NEVER_MS}`, logins[0]!));
    for (const login of logins.slice(1, -1)) socket.write(asked('GET /topics', login));
    const last = asked('POST /produce', logins.at(-1)!, '{"topic":"t","value":"v"}');
    socket.write(last.replace('host: x', 'host: x\r\nconnection: close'));
    const statuses = [...(await textOf(socket)).matchAll(/HTTP\/1.1 (\d+) /g)].map(([, status]) => status);
    expect(statuses).toEqual(names.map(() => '200'));
  });

  test('closes all its local clients if it is closed before a queued request has started', async () => {
    const seen = { opened: 0, closed: 0 };
    const http = await startSasl(
      { 'connection.failed.authentication.delay.ms': String(NEVER_MS) },
      {
        onClient(client) {
          seen.opened++;
          client.onClose(() => void seen.closed++);
        },
      },
    );
    for (let at = 0; at < 5; at++) {
      const socket = open(http);
      // The second request waits behind the first, whose rejection is delayed, until the client disconnects.
      const requests = asked('GET /topics', basic('alice', 'x')) + asked('GET /topics/t/stream', ALICE);
      await new Promise<void>((resolve) => socket.write(requests, () => resolve()));
      // Let the server route both. It drops requests that arrive together with the disconnect, as they do on Windows.
      for (let trip = 0; trip < 2; trip++) expect((await ask(http, '/topics')).status).toBe(401);
      socket.destroy();
    }
    await eventually(() => expect(seen).toEqual({ opened: 5, closed: 5 }));
  });
});

test('health checks that are pipelined after a failed login do not use up the http.max.in.flight.requests slots', async () => {
  const settings = {
    'connection.failed.authentication.delay.ms': String(NEVER_MS),
    'http.max.in.flight.requests': '1',
  };
  const http = await startSasl(settings);
  const socket = open(http);
  // The second request is queued behind the delayed rejection of the first.
  const requests = asked('GET /topics', basic('alice', 'x')) + asked('GET /health', '');
  await new Promise<void>((resolve) => socket.write(requests, () => resolve()));
  expect((await ask(http, '/health')).status).toBe(200);
  expect((await ask(http, '/topics', ALICE)).status).toBe(200);
});

test.each([
  ['with invalid encoding', '/%zz'],
  ['that is too long', `/topics/${'x'.repeat(600)}/consume/ws`],
])('a WebSocket upgrade for a path %s leaves no connection open', async (_, path) => {
  const socket = open(await startSasl());
  const key = Buffer.alloc(16).toString('base64');
  const upgrade = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: ${key}`;
  socket.write(`GET ${path} HTTP/1.1\r\nhost: x\r\n${upgrade}\r\n\r\n`);
  expect(await textOf(socket)).toMatch(/^HTTP\/1.1 4/);
});

const BROWSER = { 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' };

test.each([
  ['rejects a cross-site read without an Origin header', { 'sec-fetch-site': 'cross-site' }, 403],
  ['rejects a read from a page on another port of the same host', { 'sec-fetch-site': 'same-site' }, 403],
  ['rejects a cross-origin read', { origin: 'http://evil.example' }, 403],
  [
    'allows a cross-origin read if a proxy permits a JSON content type',
    { origin: 'http://evil.example', 'content-type': 'application/vnd.kafka.v2+json' },
    409,
  ],
  ['rejects a read from a browser that does not name the page', BROWSER, 403],
  ['rejects a read from a browser that names another page', { ...BROWSER, referer: 'http://other.example/' }, 403],
  ['allows a read from a browser that names its own page', { ...BROWSER, host: 'k', referer: 'http://k/app' }, 409],
  ['allows a read from PowerShell', { 'user-agent': 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4' }, 409],
  ['allows a same-origin read', { 'sec-fetch-site': 'same-origin' }, 409],
  ['allows a read from the browser’s address bar', { 'sec-fetch-site': 'none' }, 409],
])('a consumer instance %s: %o', async (_, headers, status) => {
  const http = await startSasl();
  await ask(http, '/consumers/g', ALICE, { name: 'c' });
  const path = '/consumers/g/instances/c/records';
  const get = request({ host: '127.0.0.1', port: http.httpPort, path, headers: { authorization: ALICE, ...headers } });
  const [response] = (await once(get.end(), 'response')) as [IncomingMessage];
  response.resume();
  // A 409 response means that the request was allowed but the instance has no subscription.
  expect(response.statusCode).toBe(status);
});

describe('deleting a user closes', () => {
  test("the user's consumer instance, and the instance leaves its group", async () => {
    const http = await startSasl({
      ...ENDLESS_SESSIONS,
      'http.stream.heartbeat.ms': '100',
      'offsets.topic.num.partitions': '1',
    });
    await alterScramUser(http, 'carol', 'one');
    const carol = basic('carol', 'one');
    await ask(http, '/topics', ALICE, { name: 't' });
    await ask(http, '/consumers/g', carol, { name: 'c' });
    await ask(http, '/consumers/g/instances/c/subscription', carol, { topics: ['t'] });
    await ask(http, '/consumers/g/instances/c/records?timeout=1', carol);
    const admin = await http.connect('PLAINTEXT');
    const members = async () => {
      const { groups } = await admin.request([consumerGroupDescribeRequest, consumerGroupDescribeResponse], 1, {
        groupIds: ['g'],
      });
      return groups[0]!.members.length;
    };
    await expect.poll(members).toBe(1);
    await alterScramUser(http, 'carol', null);
    await eventually(async () => expect(await members()).toBe(0));
  });

  test("the user's REST Proxy record stream", async () => {
    const http = await startSasl();
    await alterScramUser(http, 'carol', 'one');
    await ask(http, '/topics', ALICE, { name: 't' });
    const cluster = (await ask(http, '/v3/clusters', ALICE)).body.data[0].cluster_id;
    const headers = { 'content-type': 'application/json', authorization: basic('carol', 'one') };
    const url = `${http.url}/v3/clusters/${cluster}/topics/t/records`;
    const stream = request(url, { method: 'POST', headers }).on('error', () => {});
    onTestFinished(() => void stream.destroy());
    const record = '{"value":{"type":"STRING","data":"x"}}';
    stream.write(record);
    const [response] = (await once(stream, 'response')) as [IncomingMessage];
    const next = async () => JSON.parse(String((await once(response, 'data'))[0])).error_code;
    expect(await next()).toBe(200);
    await alterScramUser(http, 'carol', null);
    stream.write(record);
    expect(await next()).toBe(40101);
    expect((await ask(http, '/consume?topic=t', ALICE)).body.messages).toHaveLength(1);
  });
});
