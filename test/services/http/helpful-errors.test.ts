/** Checks that the response to an invalid request identifies the mistake and suggests a fix. */
import { expect, test } from 'vitest';
import { type HandlerResponse, sharedHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

test.each([
  ['/produce', { topic: 't', vaule: 'v' }, 'the body has no property "vaule"; did you mean value?'],
  [
    '/produce',
    { topic: 't', records: [{}, { valeu: 'v' }] },
    'records[1] has no property "valeu"; did you mean value?',
  ],
  [
    '/produce',
    { topic: 't', whatever: 1 },
    'the body has no property "whatever"; it may have topic, key, value, headers, partition, timestamp, delayMs, at, records, partitioner, ordered, keySchema, valueSchema, preview',
  ],
  [
    '/produce',
    { value: 'v' },
    'the body is missing the required property topic; for example {"topic":"greetings","key":"en","value":"Hello"}',
  ],
  [
    '/produce',
    { topic: 't', value: 1 },
    'value is 1, which is not valid. A string for text, {"base64": …} for binary data, {"json": …} for a value that is stored as JSON text, or null for no value.',
  ],
  ['/produce', { topic: 't', partition: '1' }, 'partition must be of type integer, not "1"'],
  ['/topics', { name: 't', partition: 3 }, 'the body has no property "partition"; did you mean partitions?'],
  ['/produce', { topic: 't', records: [] }, 'records must NOT have fewer than 1 items'],
  ['/topics', { name: 't', partitions: 0 }, 'partitions must be >= 1, not 0'],
  ['/consume?topics=t', undefined, 'the query is missing the required parameter topic'],
  ['/consume?topic=t&ofset=1', undefined, 'the query has no parameter "ofset"; did you mean offset?'],
  ['/consume?topic=t&format=xml', undefined, 'format must be one of text, json, base64, not "xml"'],
])('%s with body %j fails with: %s', async (path, body, detail) => {
  const { call } = await startHttp();
  const response = await call(body === undefined ? 'GET' : 'POST', path, body);
  expect(response.body).toMatchObject({ status: 400, error: 'INVALID_REQUEST', detail });
});

test.each([
  ['/consume?topic=none', 404, 'there is no topic none'],
  ['/topics/none', 404, 'there is no topic none'],
  ['/consume?topic=there&offset=0:9', 416, 'there-0 has no offset 9; start from earliest or latest'],
])(
  'the error for %s includes an explanation even if the broker returns no error message',
  async (path, status, detail) => {
    const { call } = await startHttp();
    await call('POST', '/produce', { topic: 'there', value: 'v' });
    expect((await call('GET', path)).body).toMatchObject({ status, detail });
  },
);

test('the error for a misspelled topic config suggests the correct name', async () => {
  const { call } = await startHttp();
  const { body } = await call('POST', '/topics', { name: 't', configs: { 'retention.mss': 1 } });
  const detail = "Topics have no config 'retention.mss'. Did you mean retention.ms?";
  expect(body).toMatchObject({ status: 400, error: 'INVALID_CONFIG', detail });
});

test('an invalid frame from a WebSocket producer is rejected with the same error as an invalid HTTP request body', async () => {
  const { url } = await startHttp();
  const producer = await Client.open(`${url}/topics/t/produce/ws`);
  producer.send({ vaule: 'v' });
  const [refused] = await producer.next();
  expect(refused.problem.detail).toBe('the frame has no property "vaule"; did you mean value?');
});

test.each([
  [{ type: 'permit', cuont: 1 }, 'the frame is missing the required property count'],
  [{ type: 'permit', count: 1, more: 1 }, 'the frame has no property "more"; it may have type, count'],
  [{ type: 'pause' }, 'type must be one of permit, ack, nack, not "pause"'],
  [{ count: 1 }, 'the frame is missing the required property type'],
])('the invalid WebSocket consumer frame %j is rejected: %s', async (frame, detail) => {
  const { url, call } = await startHttp();
  await call('POST', '/topics', { name: 't' });
  const consumer = await Client.consume(`${url}/topics/t/consume/ws`);
  consumer.send(frame);
  const [{ problem }] = await consumer.next();
  expect(problem.detail).toBe(detail);
});

/** Sends a POST request as curl does, without the headers that a browser would add. */
async function post({ url }: TestHttp, path: string, type: string, body: string, more = {}): Promise<HandlerResponse> {
  const response = await fetch(`${url}${path}`, { method: 'POST', headers: { 'content-type': type, ...more }, body });
  return { status: response.status, headers: response.headers, body: await response.json() };
}

const FORM = 'application/x-www-form-urlencoded';

test('JSON sent with curl -d is accepted', async () => {
  const http = await startHttp();
  expect((await post(http, '/produce', FORM, '{"topic":"t","value":"v"}')).body.offsets).toHaveLength(1);
  expect((await http.call('GET', '/consume?topic=t')).body.messages).toMatchObject([{ value: 'v' }]);
});

test('a POST without a body is rejected with an explanation', async () => {
  const http = await startHttp();
  const detail = 'the body is missing; for example {"topic":"greetings","key":"en","value":"Hello"}';
  expect((await http.call('POST', '/produce')).body.detail).toBe(detail);
  for (const type of [FORM, 'application/json']) {
    expect((await post(http, '/produce', type, '')).body.detail).toBe(detail);
  }
});

test('a request that needs no body is accepted if it has an empty body and a JSON content type', async () => {
  const { url, call } = await startHttp();
  await call('POST', '/topics', { name: 't' });
  const headers = { 'content-type': 'application/json' };
  expect((await fetch(`${url}/topics/t`, { method: 'DELETE', headers })).status).toBe(204);
});

test.each([
  [FORM, 'topic=t&value=v', 400, 'the body is not JSON'],
  ['application/json', '{"topic":', 400, 'the body is not JSON'],
  ['text/plain', '{"topic":"t"}', 415, 'the Content-Type must be application/json'],
])('the error for the %s body %s suggests a working curl command', async (type, body, status, why) => {
  const http = await startHttp();
  const response = await post(http, '/produce', type, body);
  const line = `curl 127.0.0.1:${http.httpPort}/produce --json '{"topic":"greetings","key":"en","value":"Hello"}'`;
  expect(response.body).toMatchObject({ status, detail: `${why}; try: ${line}` });
});

test.each([{ origin: 'http://evil.example' }, { origin: 'null' }, { 'sec-fetch-site': 'cross-site' }])(
  'a form on another origin cannot produce records: %j',
  async (headers) => {
    const http = await startHttp();
    const response = await post(http, '/produce', FORM, '{"topic":"t","value":"v"}', headers);
    expect(response).toMatchObject({ status: 403, body: { error: 'CLUSTER_AUTHORIZATION_FAILED' } });
    expect((await http.call('GET', '/topics')).body.topics).toEqual([]);
  },
);

test("the REST Proxy responds to form-encoded bodies in the same way as Confluent's REST Proxy", async () => {
  const http = await startHttp();
  const [{ cluster_id: cluster }] = (await http.call('GET', '/v3/clusters')).body.data;
  const response = await post(http, `/v3/clusters/${cluster}/topics`, FORM, '{"topic_name":"t"}');
  expect(response).toMatchObject({ status: 415, body: { error_code: 415 } });
});
