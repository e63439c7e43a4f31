/** Checks that every interface stores and returns JSON in keys, values and headers verbatim (ADR 0074). */
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseTime } from '../../../src/client/consume/offset-spec.ts';
import { stringify } from '../../../src/common/json/json-bytes.ts';
import { runToEnd } from '../../../src/common/platform/workers/executor.ts';
import { parseKeepingText } from '../../../src/services/records/json/json-skeleton.ts';
import { cli } from '../../cli/commands/support.ts';
import { avro, sharedRegistry } from '../schema-registry/support.ts';
import { Client } from './websocket-client.ts';

const { broker, ask } = await sharedRegistry();

/** A round trip through `JSON.parse` and `JSON.stringify` would change every property of this value. */
const EXACT = '{"2":9007199254740993,"1":[123456789012345678.91,1e999,-0,1.0],"a":"\\\\","a":"] \\"","__proto__":{}}';
const SPACED = EXACT.replaceAll(':', ' :\t');
const V2 = 'application/vnd.kafka.json.v2+json';

async function send(path: string, body?: string | Buffer, headers: Record<string, string> = {}) {
  const response = await fetch(broker.httpUrl + path, {
    headers: { 'content-type': 'application/json', ...headers },
    // Send the body chunked, so that invalid bytes cannot be rejected merely because of a Content-Length mismatch.
    ...(body !== undefined && { method: 'POST', body: new Blob([Buffer.from(body)]).stream(), duplex: 'half' }),
  });
  return { status: response.status, text: await response.text() };
}

const v3 = async (suffix = '') =>
  `/v3/clusters/${JSON.parse((await send('/v3/clusters')).text).data[0].cluster_id}/topics/t/records${suffix}`;
const samsa = (args: string, stdin: string | Buffer = '') =>
  cli(broker.port, args.split(' '), { stdin: Readable.from([Buffer.from(stdin)]) });
const stored = async () => (await broker.records('t')).map(({ key, value }) => [String(key), String(value)]);
const createTopic = () => send('/topics', '{"name":"t","partitions":1}');

describe('JSON is stored verbatim', () => {
  const record = `"key":{"json":9007199254740993},"value":{"json":${SPACED}}`;
  const ofV2 = `{"records":[{"key":9007199254740993,"value":${SPACED}}]}`;
  const ofV3 = `{"key":{"type":"JSON","data":9007199254740993},"value":{"type":"JSON","data":${SPACED}}}`;

  test.each<[string, () => Promise<unknown>]>([
    ['/produce', () => send('/produce', `{"topic":"t",${record}}`)],
    ['/produce with records', () => send('/produce', `{"topic":"t","records":[{${record}}]}`)],
    ['/transaction', () => send('/transaction', `{"records":[{"topic":"t",${record}}]}`)],
    ['REST Proxy v2', () => send('/topics/t', ofV2, { 'content-type': V2 })],
    ['REST Proxy v3', async () => send(await v3(), ofV3)],
    ['REST Proxy v3 batches', async () => send(await v3(':batch'), `{"entries":[${ofV3}]}`)],
    ['samsa produce --json', () => samsa('produce t --json', `{${record}}`)],
    [
      'a WebSocket',
      async () => {
        const client = await Client.open(`${broker.httpUrl}/topics/t/produce/ws`);
        client.socket.send(`{${record}}`);
        return client.next();
      },
    ],
  ])('when it is sent through %s', async (_name, produce) => {
    await createTopic();
    const response = await produce();
    expect(await stored(), JSON.stringify(response)).toEqual([['9007199254740993', EXACT]]);
  });

  test('when it is sent in headers, including a header named "json"', async () => {
    const number = '{"json":1.0}';
    await send('/produce', `{"topic":"t","headers":{"json":${number},"a":[${number}]}}`);
    await send('/produce', `{"topic":"t","headers":[{"key":"json","value":${number}},{"key":"a","value":${number}}]}`);
    expect((await send('/consume?topic=t')).text.match(/"headers":\{"json":"1\.0","a":"1\.0"\}/g)).toHaveLength(2);
  });

  test('when it is produced with a schema', async () => {
    const price = { type: 'bytes', logicalType: 'decimal', precision: 20, scale: 2 };
    await ask('POST /subjects/s/versions', avro([{ name: 'price', type: price }]));
    await send('/produce', '{"topic":"t","value":{"json":{"price":123456789012345678.91}},"valueSchema":{"id":1}}');
    expect((await broker.records('t'))[0]?.value?.toString('hex')).toBe('00000000011200ab54a98ceb1f0ad3');
  });

  test('when it is fingerprinted for idempotency, so requests that differ only in a large number are treated as different', async () => {
    const produce = (id: string) =>
      send('/produce', `{"topic":"t","value":{"json":${id}}}`, { 'idempotency-key': 'k' });
    expect((await produce('9007199254740992')).status).toBe(200);
    expect((await produce('9007199254740993')).status).toBe(422);
  });
});

describe('JSON is returned verbatim', () => {
  const consumeV2 = async () => {
    const headers = { 'content-type': 'application/vnd.kafka.v2+json', accept: V2 };
    await send('/consumers/g', '{"name":"i","format":"json","auto.offset.reset":"earliest"}', headers);
    await send('/consumers/g/instances/i/subscription', '{"topics":["t"]}', headers);
    return (await send('/consumers/g/instances/i/records?timeout=20000', undefined, headers)).text;
  };

  test.each<[string, () => Promise<string>]>([
    ['/consume', async () => (await send('/consume?topic=t&format=json')).text],
    ['samsa consume --json', async () => (await samsa('consume t -e --json --values json')).stdout],
    ['REST Proxy v2', consumeV2],
  ])('by %s', async (_name, consume) => {
    await broker.produce('t', { value: SPACED.replaceAll('\t', '\r\n') });
    expect(await consume()).toContain(`:${EXACT}`);
  });

  test('but the REST Proxy does not treat invalid UTF-8 as JSON', async () => {
    await broker.produce('t', { value: Buffer.from('22ff22', 'hex') });
    expect(JSON.parse(await consumeV2())).toMatchObject({ error_code: 50_002 });
  });

  test('when it is decoded using a schema ID from a header, so that the message can be produced again', async () => {
    await ask('POST /subjects/t-value/versions', avro(['city']));
    await broker.produce('t', { value: '\x08Graz', headers: { __value_schema_id: '\0\0\0\0\x01' } });
    await samsa('produce t --json --schema t-value', (await samsa('consume t -e --json --decode')).stdout);
    expect((await samsa('consume t -e')).stdout).toBe('{"city":"Graz"}\n'.repeat(2));
  });
});

describe('invalid input is rejected and not stored', () => {
  const latin1 = (text: string) => Buffer.from(text, 'latin1');

  test.each<[string, () => Promise<unknown>]>([
    ['not UTF-8', () => send('/produce', latin1('{"topic":"t","value":"ä"}'))],
    ['not UTF-8', () => send('/topics/t', latin1('{"records":[{"value":"ä"}]}'), { 'content-type': V2 })],
    ['not UTF-8', async () => send(await v3(), latin1('{"value":{"type":"STRING","data":"ä"}}'))],
    ['not UTF-8', async () => send(await v3(':batch'), latin1('{"entries":[{"value":{"type":"STRING","data":"ä"}}]}'))],
    ['not UTF-8', () => samsa('produce t --json', latin1('{"value":"ä"}'))],
    ['not UTF-8', () => samsa('produce t --schema 1', latin1('{"city":"ä"}'))],
    ['vaule', () => send('/topics/t', '{"records":[{"vaule":1}]}', { 'content-type': V2 })],
    ['vaule', async () => send(await v3(), '{"vaule":{"type":"JSON","data":1}}')],
    ['vaule', () => samsa('produce t --json', '{"vaule":"a"}')],
    ['schema_id', async () => send(await v3(), '{"value":{"schema_id":1,"data":"abcd"}}')],
    ['valid ISO 8601 date', async () => send(await v3(), '{"timestamp":"2023-02-30T00:00:00Z"}')],
    ['with a time and a time zone', async () => send(await v3(), '{"timestamp":"2023-02-01T00:00:00"}')],
    ['__proto__', () => send('/produce', '{"topic":"t","headers":{"__pr\\u006fto__":"a"}}')],
    ['constructor.prototype', () => send('/produce', '{"topic":"t","a":[{"constructor":{"prototype":1}}]}')],
    ['lone surrogate', () => broker.produce('t', { value: '\ud800' })],
    ['lone surrogate', () => broker.queue('t').send({ headers: { '\udc00': 'a' } })],
    ['not NaN in price', () => broker.queue('t').add({ price: Number.NaN })],
    ['not Invalid Date in at', () => broker.queue('t').add({ at: new Date(Number.NaN) })],
    ['not a Map', () => broker.queue('t').add(new Map([['a', 1]]))],
  ])('case %#: the error contains "%s"', async (message, produce) => {
    await createTopic();
    await ask('POST /subjects/s/versions', avro(['city']));
    expect(await produce().then(JSON.stringify, String)).toContain(message);
    expect(await stored()).toEqual([]);
  });
});

test('parseTime rejects 30 February', () => {
  expect([parseTime('2024-02-29', 0), parseTime('2024-02-30', 0)]).toEqual([1_709_164_800_000, undefined]);
});

test('parseKeepingText finds the source text of each JSON value, using the last occurrence of a duplicate property', async () => {
  const values = fc.jsonValue({ stringUnit: fc.constantFrom(...'"\\[]{},: a') });
  const property = fc.property(values, values, fc.nat(2), (earlier, value, indent) => {
    const [first, last] = [earlier, value].map((each) => JSON.stringify(each, null, indent));
    const json = `{"a": ${first}, "a": {"v": ${first}, "\\u0076": ${last}}, "b": [${first}]}`;
    const kept = runToEnd(parseKeepingText(json, (path) => path.join() === 'a,v'));
    expect(stringify(kept)).toBe(JSON.stringify({ a: { v: value }, b: [earlier] }));
  });
  await fc.assert(property, { numRuns: 300, seed: 57 });
});
