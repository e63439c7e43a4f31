/** Tests producing and consuming keys and values that have schemas, both over HTTP and on the command line. */
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { cli } from '../../cli/commands/support.ts';
import { avro, jsonSchema, proto, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const ORDER = avro(['city', { name: 'count', type: 'int' }]);
/** The wire format of `{"city":"Graz","count":3}` with schema ID 1. */
const GRAZ = Buffer.from('0000000001084772617a06', 'hex');
const valueSchema = { id: 1, type: 'AVRO', subject: 'orders-value', version: 1 };
const consume = async (query: string) => (await ask(`GET /consume?topic=orders&${query}`)).body;

beforeEach(async () => void (await ask('POST /subjects/orders-value/versions', ORDER)));

describe('the HTTP API', () => {
  test('decodes keys and values that have a schema, and leaves the rest unchanged', async () => {
    const { guid } = (await ask('GET /schemas/ids/1')).body;
    const header = Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex');
    await broker.produce('orders', [
      { value: GRAZ },
      { value: GRAZ.subarray(5), headers: { __value_schema_id: header } },
      { key: GRAZ, value: null },
      { value: GRAZ.subarray(0, 8) },
      { value: Buffer.from('0000000009ff', 'hex') },
    ]);
    const graz = { json: { city: 'Graz', count: 3 } };
    const { messages } = await consume('decode=true&format=json');
    expect(messages.slice(0, 3)).toMatchObject([
      { value: graz, valueSchema },
      { value: graz, valueSchema },
      { key: graz, keySchema: valueSchema, value: null },
    ]);
    const [truncated, unknown] = (await consume('format=json')).messages.slice(3);
    expect(messages.slice(3)).toEqual([
      { ...truncated, decodeError: 'the value does not match version 1 of orders-value: the value is truncated' },
      { ...unknown, decodeError: 'the value has the schema ID 9, which is not in the registry' },
    ]);
    expect((await consume('format=base64')).messages[0].value).toEqual({ base64: GRAZ.toString('base64') });
  });

  test.each(['oldest', 'newest'])(
    'searches the fields of decoded values when reading the %s messages first',
    async (order) => {
      const records = [1, 2, 3].map((count) => ({ value: { json: { city: 'Kraków', count } } }));
      await ask('POST /produce', { topic: 'orders', records, valueSchema: { subject: 'orders-value' } });
      // A search times out after half a second, so freeze the clock.
      const nowMs = new SystemClock().monotonic();
      const stopped = vi.spyOn(SystemClock.prototype, 'monotonic').mockReturnValue(nowMs);
      onTestFinished(() => stopped.mockRestore());
      const found = await consume(`decode=true&order=${order}&search=${encodeURIComponent('count count:>2')}`);
      expect(found.messages).toMatchObject([{ offset: 2, value: '{"city":"Kraków","count":3}', valueSchema }]);
    },
  );

  test('decodes streamed messages', async () => {
    await broker.produce('orders', { value: GRAZ });
    const { body } = await fetch(`${broker.httpUrl}/topics/orders/stream?offset=earliest&decode=true&format=json`);
    let text = '';
    for await (const piece of body!) {
      text += Buffer.from(piece).toString();
      if (/data: .*\n/.test(text)) break;
    }
    expect(text).toContain('"value":{"json":{"city":"Graz","count":3}}');
  });

  test('encodes keys and values in every schema format', async () => {
    await ask('POST /subjects/p/versions', proto('message A {} message B { int32 n = 1; }'));
    await ask('POST /subjects/j/versions', jsonSchema({ type: 'integer' }));
    await ask('POST /produce', { topic: 'orders', value: '{"city":"Graz","count":3}', valueSchema: { id: 1 } });
    const schemas = { keySchema: { subject: 'j', version: 1 }, valueSchema: { subject: 'p', message: 'B' } };
    await ask('POST /produce', { topic: 'orders', key: '7', value: { json: { n: 1 } }, ...schemas });
    const written = (await broker.records('orders')).map(({ key, value }) => [
      key?.toString('hex'),
      value?.toString('hex'),
    ]);
    expect(written).toEqual([
      [undefined, GRAZ.toString('hex')],
      ['000000000337', '000000000202020801'],
    ]);
  });

  test.each([
    [{ id: 1 }, '{"city":"Graz"}', 'records[1].value does not match version 1 of orders-value: count is missing'],
    [{ id: 1 }, 'Graz', 'records[1].value is not JSON'],
    [{ subject: 'other' }, '{}', "Subject 'other' not found"],
  ])('writes nothing if schema %j cannot encode the value %s', async (schema, value, detail) => {
    const { status, body } = await ask('POST /produce', {
      topic: 'orders',
      records: [{}, { value }],
      valueSchema: schema,
    });
    expect([status, body.detail]).toEqual([400, expect.stringContaining(detail)]);
    expect(await broker.topics()).toEqual([]);
  });
});

test('samsa produce encodes values with their schema, and samsa consume decodes them unless it is used to copy messages', async () => {
  const line = '{"city":"Graz","count":3}\n';
  const samsa = (args: string, stdin = '') => cli(broker.port, args.split(' '), { stdin });
  await samsa('produce orders --schema orders-value@1', line);
  expect((await broker.records('orders'))[0]?.value).toEqual(GRAZ);
  expect((await samsa('produce orders --schema 1', `${line}{}\n`)).stderr).toContain(
    'line 2: the value does not match',
  );
  expect((await samsa('consume orders -e')).stdout).toBe(line);
  expect((await samsa('consume orders -e --no-decode')).stdout).toBe(`${GRAZ}\n`);
  expect(JSON.parse((await samsa('consume orders -e --json')).stdout).value).toBe(GRAZ.toString());
  expect(JSON.parse((await samsa('consume orders -e --json --decode')).stdout)).toMatchObject({ valueSchema });
});

test('samsa produce rejects messages that were decoded with a schema, unless it re-encodes them with that schema', async () => {
  const samsa = (args: string, stdin = '') => cli(broker.port, args.split(' '), { stdin });
  await broker.produce('orders', { key: GRAZ, value: GRAZ });
  const { stdout: decoded } = await samsa('consume orders -e --json --decode');
  for (const [flags, missing] of [
    ['--schema 1', '--key-schema'],
    ['--key-schema 1', '--schema'],
  ]) {
    const refusal = { code: 2, stderr: expect.stringContaining(`add ${missing} 1`) };
    expect(await samsa(`produce copy --json ${flags}`, decoded)).toMatchObject(refusal);
  }
  await samsa('produce copy --json --schema 1 --key-schema 1', decoded);
  expect(await broker.records('copy')).toMatchObject([{ key: GRAZ, value: GRAZ }]);
});
