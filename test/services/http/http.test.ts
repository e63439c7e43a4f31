import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { generate } from 'selfsigned';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { ErrorCode } from '../../../protocol/errors.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import { HttpListenError } from '../../../src/services/http/server/listen.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { ShortTimersClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { HTTP_NEVER_MS } from '../../support/timeouts.ts';
import { LONG_WAITS, sharedHttp, startHttp as startOwnHttp } from './support.ts';

const startHttp = sharedHttp();

describe('produce and consume', () => {
  test('a produced record is consumed unchanged', async () => {
    const { call } = await startHttp();
    const record = { key: 'en', value: 'Hello', headers: { trace: 'a1' }, timestamp: 1_700_000_000_000 };
    const produced = await call('POST', '/produce', { topic: 'greetings', ...record });
    expect([produced.status, produced.body]).toEqual([
      200,
      { offsets: [{ partition: 0, outcome: 'written', offset: 0, timestamp: 1_700_000_000_000 }] },
    ]);

    const consumed = await call('GET', '/consume?topic=greetings&partition=0&offset=0');
    expect(consumed.status).toBe(200);
    expect(consumed.headers.get('content-type')).toMatch(/^application\/json/);
    expect(consumed.body).toEqual({
      messages: [{ topic: 'greetings', partition: 0, offset: 0, ...record }],
      next: { partition: 0, offset: 1, topicId: expect.any(String) },
      more: false,
    });
  });

  test('keys are partitioned the same way as in the Java client', async () => {
    const { call } = await startHttp();
    await call('POST', '/topics', { name: 'keyed', partitions: 101 });
    // Hashes from Apache Kafka's UtilsTest for Utils.murmur2. The partition is the hash with its sign bit cleared,
    // modulo 101.
    const hashes = { 21: -973932308, foobar: -790332482, 'a-little-bit-long-string': -985981536 };
    const records = Object.keys(hashes).map((key) => ({ key, value: 'v' }));
    const { body } = await call('POST', '/produce', { topic: 'keyed', records });
    const expected = Object.values(hashes).map((hash) => (hash & 0x7fffffff) % 101);
    expect(body.offsets.map(({ partition }: { partition: number }) => partition)).toEqual(expected);
  });

  test('binary, JSON and null values remain distinguishable', async () => {
    const { call } = await startHttp();
    const records = [
      { value: { base64: 'AP+A' } },
      { value: { json: { n: [1, null, 'é'] } } },
      { key: { base64: 'a2V5' }, value: null },
      { value: '' },
      { value: '\u0000\u{1f980}', headers: { __proto__: 'x', a: ['1', null, { base64: '/w==' }] } },
    ];
    await call('POST', '/produce', { topic: 't', records });
    const text = (await call('GET', '/consume?topic=t')).body.messages;
    expect(text.map(({ value }: { value: unknown }) => value)).toEqual([
      { base64: 'AP+A' },
      '{"n":[1,null,"é"]}',
      null,
      '',
      '\u0000\u{1f980}',
    ]);
    expect(text[2].key).toBe('key');
    expect(text[4].headers.a).toEqual(['1', null, { base64: '/w==' }]);
    const json = (await call('GET', '/consume?topic=t&format=json')).body.messages;
    expect(json[1].value).toEqual({ json: { n: [1, null, 'é'] } });
    const base64 = (await call('GET', '/consume?topic=t&format=base64')).body.messages;
    expect(base64[1].value).toEqual({ base64: Buffer.from('{"n":[1,null,"é"]}').toString('base64') });
  });

  test('headers sent as a list can use any key, including __proto__', async () => {
    const { call } = await startHttp();
    const body = '{"topic":"t","value":"v","headers":[{"key":"__proto__","value":"p"},{"key":"n"}]}';
    expect((await call('POST', '/produce', body)).status).toBe(200);
    const { messages } = (await call('GET', '/consume?topic=t')).body;
    expect(Object.entries(messages[0].headers)).toEqual([
      ['__proto__', 'p'],
      ['n', null],
    ]);
  });

  test('paging with `next` returns every message in every partition exactly once', async () => {
    const { call } = await startHttp();
    await call('POST', '/topics', { name: 'many', partitions: 3 });
    const records = Array.from({ length: 100 }, (_, i) => ({ value: `${i}`, partition: i % 3 }));
    await call('POST', '/produce', { topic: 'many', records });
    const seen: string[] = [];
    let offset = 'earliest';
    for (let page = 0; page < 15; page++) {
      const { body } = await call('GET', `/consume?topic=many&max=7&offset=${offset}`);
      seen.push(...body.messages.map(({ value }: { value: string }) => value));
      offset = body.next.offset;
    }
    expect(offset).toBe('0:34,1:33,2:33');
    expect(seen).toHaveLength(100);
    expect(new Set(seen).size).toBe(100);
  });

  test('a long poll returns when the first message arrives', async () => {
    const { call } = await startHttp(LONG_WAITS);
    await call('POST', '/topics', { name: 'later' });
    const waiting = call('GET', `/consume?topic=later&wait=${HTTP_NEVER_MS}`);
    await call('POST', '/produce', { topic: 'later', value: 'now' });
    expect((await waiting).body.messages).toHaveLength(1);
  });

  test('a request returns 207, with a result for each record, if only some of its records are written', async () => {
    const { call } = await startHttp();
    await call('POST', '/topics', { name: 'half', partitions: 1 });
    const records = [{ value: 'a' }, { value: 'b', partition: 7 }];
    const { status, body } = await call('POST', '/produce', { topic: 'half', records });
    expect(status).toBe(207);
    expect(body.offsets[0]).toMatchObject({ partition: 0, offset: 0 });
    expect(body.offsets[1]).toMatchObject({ partition: 7, error: 'UNKNOWN_TOPIC_OR_PARTITION', errorCode: 3 });
  });
});

describe('topics', () => {
  test('can be created, listed, described and deleted', async () => {
    const { call } = await startHttp();
    const topic = { name: 'a', partitions: 2, configs: { 'retention.ms': 60000, 'cleanup.policy': 'compact' } };
    const made = await call('POST', '/topics', topic);
    expect([made.status, made.headers.get('location')]).toEqual([201, '/topics/a']);
    expect(made.body).toMatchObject({ name: 'a', partitions: 2, replicationFactor: 1, internal: false });

    await call('POST', '/produce', { topic: 'a', records: [{ key: 'k', value: 'v', partition: 1 }] });
    const { body } = await call('GET', '/topics/a');
    expect(body.configs).toEqual({ 'retention.ms': '60000', 'cleanup.policy': 'compact' });
    expect(body.partitions).toEqual([
      { partition: 0, leader: 1, replicas: [1], inSyncReplicas: [1], earliest: 0, latest: 0, lastStable: 0 },
      { partition: 1, leader: 1, replicas: [1], inSyncReplicas: [1], earliest: 0, latest: 1, lastStable: 1 },
    ]);
    expect((await call('GET', '/topics')).body.topics).toEqual([made.body]);

    expect((await call('DELETE', '/topics/a')).status).toBe(204);
    expect((await call('GET', '/topics')).body.topics).toEqual([]);
  });
});

describe('errors are returned as problem details that include the Kafka error name', () => {
  test.each([
    ['GET', '/topics/none', undefined, 404, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['DELETE', '/topics/none', undefined, 404, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['GET', '/consume?topic=none', undefined, 404, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['GET', '/consume?topic=there&partition=1', undefined, 404, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['GET', '/consume?topic=there&offset=1:0', undefined, 404, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['GET', '/consume?topic=there&partition=0&offset=9', undefined, 416, 'OFFSET_OUT_OF_RANGE'],
    ['GET', '/consume?topic=there&offset=x', undefined, 400, 'INVALID_REQUEST'],
    ['GET', '/consume?topic=there&offset=0:1,0:1', undefined, 400, 'INVALID_REQUEST'],
    ['GET', '/consume?topic=there&offset=9999999999999999', undefined, 400, 'INVALID_REQUEST'],
    ['GET', '/consume?topic=there&max=0', undefined, 400, 'INVALID_REQUEST'],
    ['GET', '/consume?topic=there&more=1', undefined, 400, 'INVALID_REQUEST'],
    ['GET', '/consume', undefined, 400, 'INVALID_REQUEST'],
    ['POST', '/topics', { name: 'there' }, 409, 'TOPIC_ALREADY_EXISTS'],
    ['POST', '/topics', { name: '..' }, 400, 'INVALID_TOPIC_EXCEPTION'],
    ['POST', '/topics', { name: 'a b' }, 400, 'INVALID_REQUEST'],
    ['POST', '/topics', { name: 'x', configs: { 'retention.ms': 'soon' } }, 400, 'INVALID_CONFIG'],
    ['POST', '/topics', { name: 'x', replicationFactor: 3 }, 400, 'INVALID_REPLICATION_FACTOR'],
    ['POST', '/produce', { topic: 'there', partition: 5, value: 'v' }, 404, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['POST', '/produce', { topic: 'there', value: { base64: '?' } }, 400, 'INVALID_REQUEST'],
    ['POST', '/produce', { topic: 'there', value: '\ud800' }, 400, 'INVALID_REQUEST'],
    ['POST', '/produce', { topic: 'there', value: 1 }, 400, 'INVALID_REQUEST'],
    ['POST', '/produce', { topic: 'there', records: [] }, 400, 'INVALID_REQUEST'],
    ['POST', '/produce', { topic: 'there', records: [{}], key: 'k' }, 400, 'INVALID_REQUEST'],
    ['POST', '/produce', '{"topic":', 400, 'INVALID_REQUEST'],
    ['POST', '/produce', '{"topic":"there","__proto__":{"value":"v"}}', 400, 'INVALID_REQUEST'],
    ['POST', '/produce', '[]', 400, 'INVALID_REQUEST'],
    ['GET', '/nowhere', undefined, 404, 'RESOURCE_NOT_FOUND'],
    ['GET', '/topics/%ff', undefined, 400, 'INVALID_REQUEST'],
    ['DELETE', '/produce', undefined, 405, 'INVALID_REQUEST'],
  ])('%s %s %j returns %i %s', async (method, path, body, status, error) => {
    const { call } = await shared();
    const response = await call(method, path, body);
    expect(response.body).toMatchObject({ status, error, type: `urn:kafka:error:${error}` });
    expect(response.status).toBe(status);
    expect(response.headers.get('content-type')).toMatch(/^application\/problem\+json/);
    expect(response.body.detail.length).toBeGreaterThan(5);
  });

  async function shared() {
    const started = await startHttp();
    await started.call('POST', '/topics', { name: 'there', partitions: 1 });
    return started;
  }

  test('a 405 response lists the allowed methods', async () => {
    const { call } = await startHttp();
    expect((await call('PUT', '/topics')).headers.get('allow')).toBe('GET, POST, PATCH');
  });

  test('a body larger than http.request.max.bytes returns 413, whether it has a Content-Length header or uses chunked encoding', async () => {
    const { call, url } = await startHttp({ 'http.request.max.bytes': '2000' });
    const body = { topic: 't', value: 'x'.repeat(3000) };
    expect((await call('POST', '/produce', body)).body).toMatchObject({ status: 413, error: 'MESSAGE_TOO_LARGE' });
    const chunked = await fetch(`${url}/produce`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: new Blob([JSON.stringify(body)]).stream(),
      duplex: 'half',
    });
    expect(chunked.status).toBe(413);
  });

  test('a record larger than max.message.bytes returns 413', async () => {
    const { call } = await startHttp();
    await call('POST', '/topics', { name: 'small', configs: { 'max.message.bytes': 1000 } });
    const { body } = await call('POST', '/produce', { topic: 'small', value: 'x'.repeat(2000) });
    expect(body).toMatchObject({ status: 413, error: 'MESSAGE_TOO_LARGE' });
  });

  test('a request denied by ACLs returns 403', async () => {
    const { call } = await startHttp({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    });
    const { body } = await call('POST', '/topics', { name: 'mine' });
    expect(body.status).toBe(403);
    expect(body.error).toMatch(/_AUTHORIZATION_FAILED$/);
  });
});

describe('limits', () => {
  test('a response larger than http.max.in.flight.bytes is still sent if no other request is in flight', async () => {
    const { call } = await startHttp({ 'http.max.in.flight.bytes': '20000' });
    const value = 'x'.repeat(15_000);
    await call('POST', '/produce', { topic: 't', value });
    expect(await call('GET', '/consume?topic=t')).toMatchObject({ status: 200, body: { messages: [{ value }] } });
  });

  test('a request that exceeds http.max.in.flight.requests is rejected with a Retry-After header', async () => {
    const { call, url } = await startHttp({ ...LONG_WAITS, 'http.max.in.flight.requests': '1' });
    await call('POST', '/topics', { name: 'quiet' });
    const hold = new AbortController();
    const waiting = fetch(`${url}/consume?topic=quiet&wait=${HTTP_NEVER_MS}`, { signal: hold.signal });
    let refused = await call('GET', '/topics');
    while (refused.status === 200) refused = await call('GET', '/topics');
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([503, '1']);
    expect(refused.body.error).toBe('BROKER_NOT_AVAILABLE');
    // A busy broker still passes health checks.
    expect((await call('GET', '/health')).status).toBe(200);
    hold.abort();
    await expect(waiting).rejects.toThrow();
    // The request slot is released when its client disconnects.
    let response = await call('GET', '/topics');
    while (response.status === 503) response = await call('GET', '/topics');
    expect(response.status).toBe(200);
  });

  test('requests are validated against http.produce.max.records and http.consume.max.wait.ms', async () => {
    const { call } = await startHttp({ 'http.produce.max.records': '2', 'http.consume.max.wait.ms': '10' });
    const records = [{ value: '1' }, { value: '2' }, { value: '3' }];
    expect((await call('POST', '/produce', { topic: 't', records })).status).toBe(400);
    expect((await call('GET', '/consume?topic=t&wait=11')).status).toBe(400);
  });

  test('shutdown does not wait for connections that have sent nothing', async () => {
    const { http, httpPort } = await startOwnHttp({}, { clock: new ShortTimersClock(4_000) });
    const unused = connect(httpPort, '127.0.0.1');
    await once(unused, 'connect');
    await Promise.all([http.stop(), once(unused, 'close')]);
  });

  test('on shutdown, the server responds to waiting requests and then closes the port', async () => {
    const { call, http } = await startOwnHttp(LONG_WAITS);
    await call('POST', '/topics', { name: 'quiet' });
    const waiting = call('GET', `/consume?topic=quiet&wait=${HTTP_NEVER_MS}`);
    await call('GET', '/health');
    await http.stop();
    expect((await waiting).body).toMatchObject({ status: 503, error: 'BROKER_NOT_AVAILABLE' });
    await expect(call('GET', '/health')).rejects.toThrow();
  });
});

describe('hostile input', () => {
  test.each([
    ['non-HTTP data', '\u0000\u0001\u0002\r\n\r\n'],
    ['an unterminated header', `GET / HTTP/1.1\r\nx: ${'y'.repeat(100_000)}`],
    [
      'a request with conflicting Content-Length headers',
      'POST /produce HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\nabcd',
    ],
    [
      'a request with both Content-Length and chunked encoding',
      'POST /produce HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
    ],
  ])('%s is rejected, and the server keeps running', async (_name, bytes) => {
    const { call, httpPort } = await startHttp();
    const socket = connect(httpPort, '127.0.0.1');
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    // The server may close the connection before the write completes.
    socket.on('error', () => {});
    socket.write(bytes, 'latin1');
    await once(socket, 'close');
    expect(Buffer.concat(chunks).toString()).toMatch(/^(HTTP\/1\.1 4\d\d |$)/);
    expect((await call('GET', '/health')).status).toBe(200);
  });

  test('JSON that is nested too deeply is rejected', async () => {
    const { call } = await startHttp();
    const deep = `{"topic":"t","value":{"json":${'['.repeat(100_000)}${']'.repeat(100_000)}}}`;
    const { body } = await call('POST', '/produce', deep);
    expect(body).toMatchObject({ status: 400, error: 'INVALID_REQUEST' });
    const shallow = { topic: 't', value: { base64: Buffer.from('['.repeat(100_000)).toString('base64') } };
    expect((await call('POST', '/produce', shallow)).status).toBe(200);
    expect((await call('GET', '/consume?topic=t&format=json')).status).toBe(200);
    expect((await call('GET', '/health')).status).toBe(200);
  });
});

describe('the server', () => {
  test('reports that it is ready, and serves its OpenAPI document', async () => {
    const { call, url } = await startHttp();
    expect((await call('GET', '/ready')).body).toEqual({ status: 'ready' });
    const { body } = await call('GET', '/openapi.json');
    expect(body.openapi).toBe('3.1.0');
    expect(Object.keys(body.paths).sort()).toEqual(
      expect.arrayContaining(['/consume', '/health', '/produce', '/ready', '/topics', '/topics/{name}']),
    );
    const page = await (await fetch(`${url}/docs`)).text();
    for (const path of Object.keys(body.paths)) expect(page).toContain(path);
    expect(page).not.toMatch(/src=|<script|https?:\/\/(?!localhost)/);
  });

  test('each response of a route with a preview is one object with required properties', async () => {
    const { call } = await startHttp();
    const { paths } = (await call('GET', '/openapi.json')).body;
    const withPreview = Object.values<object>(paths)
      .flatMap((methods) => Object.values(methods))
      .filter(({ parameters, requestBody }) => /"preview"/.test(JSON.stringify([parameters, requestBody])));

    expect(withPreview.map((each) => each.operationId)).toEqual(expect.arrayContaining(['produce', 'deleteMessages']));
    for (const { operationId, responses } of withPreview) {
      expect(responses[200].content['application/json'].schema.required?.length, operationId).toBeGreaterThan(0);
    }
  });

  test('the curl commands at /docs have the method and the example body of their operation', async () => {
    const { url } = await startHttp();
    const page = (await (await fetch(`${url}/docs`)).text()).replaceAll('&#39;', "'").replaceAll('&quot;', '"');
    expect(page).toContain(`/health'</pre>`);
    expect(page).toContain(`/produce' \\\n  --json '{"topic":"greetings","key":"en","value":"Hello"}'</pre>`);
    expect(page).toContain(`/topics/{name}' -X PATCH \\\n  --json '{"partitions":6}'</pre>`);
    expect(page).toContain(`/queues/{queue}/receive' -X POST</pre>`);
    expect(page).toContain('The status is <code>degraded</code>');
  });

  test('reports a port conflict with a suggested fix', async () => {
    const rival = createServer().listen(0, '127.0.0.1');
    await once(rival, 'listening');
    const { port } = rival.address() as { port: number };
    const { broker } = await startTestBroker();
    const { config } = loadBrokerConfig({ set: [`http.listeners=http://127.0.0.1:${port}`] });
    const starting = HttpServer.start({ config, broker: createFacade(broker, config), logger: silentLogger });
    await expect(starting).rejects.toThrow(HttpListenError);
    await expect(starting).rejects.toThrow(`http://127.0.0.1:${port}: the port is in use`);
    rival.close();
  });
});

describe('request IDs', () => {
  test("are copied from the request to the response, or generated if the client's ID is missing or invalid", async () => {
    const { url } = await startHttp();
    const idOf = async (given?: string): Promise<string | null> =>
      (await fetch(`${url}/none`, given === undefined ? {} : { headers: { 'x-request-id': given } })).headers.get(
        'x-request-id',
      );
    expect(await idOf('order-17')).toBe('order-17');
    const made = await Promise.all([idOf(), idOf('"quoted"'), idOf('x'.repeat(129))]);
    for (const each of made) expect(each).toMatch(/^[0-9a-f]{8}-[0-9a-f-]{27}$/);
    expect(new Set(made).size).toBe(3);
  });

  test('appear in the log lines for the request', async () => {
    const lines: object[] = [];
    const add = (fields: object): void => void lines.push(fields);
    const logger: Logger = { debug: add, info: add, warn: add, error: add, child: () => logger };
    const { url } = await startHttp({}, { logger });
    await fetch(`${url}/health`, { headers: { 'x-request-id': 'order-17' } });
    const line = { requestId: 'order-17', url: '/health', status: 200 };
    await eventually(() => expect(lines).toContainEqual(expect.objectContaining(line)));
  });
});

test('the HTTPS listener uses the broker’s certificate, including for WebSockets and streams', async () => {
  const { private: key, cert } = await generate([{ name: 'commonName', value: 'localhost' }]);
  const directory = await mkdtemp(join(tmpdir(), 'samsa-keystore-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const location = join(directory, 'keystore.pem');
  await writeFile(location, key + cert);
  const { http } = await startHttp({
    'http.listeners': 'https://127.0.0.1:0',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': location,
  });
  const { port, scheme } = http.listeners[0]!;
  expect(scheme).toBe('https');
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ host: '127.0.0.1', port, path: '/ready', ca: cert, servername: 'localhost' }, resolve).on('error', reject);
  });
  expect(response.statusCode).toBe(200);
  response.resume();
  const page = { origin: `https://127.0.0.1:${port}`, ca: cert, servername: 'localhost' };
  const socket = new WebSocket(`wss://127.0.0.1:${port}/topics/t/produce/ws`, page);
  onTestFinished(() => socket.terminate());
  await once(socket, 'open');
  socket.send('{"id":1,"value":"x"}');
  const [frame] = await once(socket, 'message');
  expect(JSON.parse(frame.toString())).toMatchObject({ id: 1, offset: 0 });
});

test('the HTTPS listener presents an updated certificate to new connections, and rejects an update to an unusable certificate', {
  tags: 'long',
}, async () => {
  const ca = authority();
  const first = ca.issue({ CN: 'localhost' });
  const second = ca.issue({ CN: 'another' });
  const directory = await mkdtemp(join(tmpdir(), 'samsa-keystore-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = async (name: string, content: string) => {
    await writeFile(join(directory, name), content);
    return join(directory, name);
  };
  const location = await file('first.pem', first.key + first.cert);
  const { http, connect: client } = await startHttp({
    'http.listeners': 'https://127.0.0.1:0',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': location,
  });
  const { port } = http.listeners[0]!;
  const shown = async () => {
    const socket = connectTls({ host: '127.0.0.1', port, ca: ca.cert, servername: 'localhost' });
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return CN;
  };
  const admin = await client();
  const alter = async (value: string) => {
    const configs = [{ name: 'listener.name.https.ssl.keystore.location', configOperation: 0, value }];
    const { responses } = await admin.request(api.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    return responses[0]!;
  };
  expect(await shown()).toBe('localhost');
  expect(await alter(await file('second.pem', second.key + second.cert))).toMatchObject({ errorCode: 0 });
  await eventually(async () => expect(await shown()).toBe('another'));
  expect(await alter(await file('none.pem', 'no certificate'))).toMatchObject({
    errorCode: ErrorCode.INVALID_REQUEST,
    errorMessage: expect.stringContaining('listener.name.https.ssl.keystore contains no PEM certificate'),
  });
  expect(await shown()).toBe('another');
});

test('an HTTPS listener without a certificate fails to start, with an error that names the configs to set', async () => {
  await expect(startOwnHttp({ 'http.listeners': 'https://127.0.0.1:0', 'ssl.keystore.type': 'PEM' })).rejects.toThrow(
    'set ssl.keystore.location, or ssl.keystore.certificate.chain and ssl.keystore.key',
  );
  await expect(startOwnHttp({ 'http.listeners': 'https://127.0.0.1:0' })).rejects.toThrow(
    'TLS needs a certificate: set ssl.keystore.location',
  );
});
