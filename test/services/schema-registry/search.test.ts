/** Tests that a search finds the same records whatever their format, and reports those that it cannot decode. */
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { avro, proto, registryAt, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();

/** Follows the pages of a search, and returns the offsets of its matches. */
async function searchOverHttp(topic: string, search: string, { get = ask, query = '' } = {}) {
  const offsets: number[] = [];
  let undecoded = 0;
  for (let page = { more: true, next: {} }; page.more;) {
    const parameters = new URLSearchParams({ topic, search, decode: 'true', ...page.next });
    const { body } = await get(`GET /consume?${parameters}${query}`);
    offsets.push(...body.messages.map(({ offset }: { offset: number }) => offset));
    undecoded += body.undecoded;
    page = body;
  }
  return { offsets, undecoded };
}

async function searchInCli(topic: string, search: string, ...flags: string[]) {
  const args = ['consume', topic, '-e', '-f', '%o ', `--search=${search}`, ...flags];
  const { code, stdout, stderr } = await cli(broker.port, args);
  expect(code, stderr).toBe(0);
  return { offsets: stdout.split(' ').filter(Boolean).map(Number), stderr };
}

async function register(subject: string, schema: object): Promise<number> {
  return (await ask(`POST /subjects/${subject}/versions`, schema)).body.id;
}

/** Adds Confluent's prefix. */
function framed(id: number, ...data: Uint8Array[]): Buffer {
  const head = Buffer.alloc(5);
  head.writeInt32BE(id, 1);
  return Buffer.concat([head, ...data]);
}

describe('the same rows as JSON, Avro and Protobuf', async () => {
  const STATES = ['NEW', 'DONE'];
  const PROTO = `
    message Order {
      bool paid = 1; int32 stock = 2; State state = 3; string customer_id = 4; sint64 delta = 5; string amount = 6;
      Address ship_to = 7;
    }
    message Address { int32 floor_number = 1 [json_name = "level"]; }
    enum State { NEW = 0; DONE = 1; }`;
  const AVRO = avro([
    { name: 'paid', type: 'boolean' },
    { name: 'stock', type: 'int' },
    { name: 'state', type: { type: 'enum', name: 'State', symbols: STATES } },
    'customer_id',
    { name: 'delta', type: 'long' },
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 30, scale: 2 } },
    { name: 'ship_to', type: { type: 'record', name: 'Address', fields: [{ name: 'floor_number', type: 'int' }] } },
  ]);

  // Small sets make matches frequent. Neighbours above 2^53 are the same double.
  const counts = fc.constantFrom(0n, 1n, 5n, -5n);
  const longs = fc.constantFrom(
    0n,
    5n,
    -5n,
    2n ** 53n,
    2n ** 53n + 1n,
    -(2n ** 53n) - 1n,
    2n ** 63n - 2n,
    2n ** 63n - 1n,
  );
  const cents = fc.constantFrom(0n, 500n, 599n, -500n, 1250n, 9900n, 10n ** 20n, 10n ** 20n + 1n, -(10n ** 20n) - 1n);
  const customers = fc.constantFrom('', 'c7', 'c70');
  const states = fc.constantFrom(...STATES);
  const rows = fc.record({
    paid: fc.boolean(),
    stock: counts,
    state: states,
    customer: customers,
    delta: longs,
    cents,
    floor: counts,
  });
  type Row = typeof rows extends fc.Arbitrary<infer Each> ? Each : never;

  const decimal = (hundredths: bigint): string =>
    String(hundredths).replace(/\d+/, (digits) => digits.padStart(3, '0').replace(/\d\d$/, '.$&'));
  const shortDecimal = (hundredths: bigint): string => decimal(hundredths).replace(/\.?0{1,2}$/, '');

  function asJson(row: Row): string {
    return (
      `{"paid":${row.paid},"stock":${row.stock},"state":"${row.state}","customer_id":"${row.customer}",` +
      `"delta":${row.delta},"amount":${shortDecimal(row.cents)},"ship_to":{"floor_number":${row.floor}}}`
    );
  }

  /** An Avro long is encoded like a Protobuf sint64. */
  function asAvro(row: Row): Uint8Array {
    const unscaled = Buffer.from(BigInt.asUintN(96, row.cents).toString(16).padStart(24, '0'), 'hex');
    const writer = protobuf.Writer.create().bool(row.paid).sint64(String(row.stock)).sint64(STATES.indexOf(row.state));
    writer.sint64(row.customer.length).raw(Buffer.from(row.customer));
    writer.sint64(String(row.delta));
    writer.sint64(unscaled.length).raw(unscaled);
    return writer.sint64(String(row.floor)).finish();
  }

  /** Leaves out default values, as every Protobuf serializer does. */
  function asProtobuf(row: Row): Uint8Array {
    const type = protobuf.parse(proto(PROTO).schema, { keepCase: true }).root.lookupType('Order');
    const message = type.fromObject({
      paid: row.paid || undefined,
      stock: Number(row.stock) || undefined,
      state: STATES.indexOf(row.state) || undefined,
      customer_id: row.customer || undefined,
      delta: row.delta === 0n ? undefined : String(row.delta),
      amount: decimal(row.cents),
      ship_to: { floor_number: Number(row.floor) || undefined },
    });
    return type.encode(message).finish();
  }

  interface Term {
    readonly text: string;
    readonly holds: (row: Row) => boolean;
  }

  const OPERATORS: Readonly<Record<string, (a: bigint, b: bigint) => boolean>> = {
    '': (a, b) => a === b,
    '<': (a, b) => a < b,
    '<=': (a, b) => a <= b,
    '>': (a, b) => a > b,
    '>=': (a, b) => a >= b,
  };
  const numeric = (
    field: string,
    values: fc.Arbitrary<bigint>,
    of: (row: Row) => bigint,
    print: (value: bigint) => string = String,
  ) =>
    fc.tuple(fc.constantFrom('', '', ...Object.keys(OPERATORS)), values).map(
      ([operator, value]): Term => ({
        text: `${field}:${operator}${print(value)}`,
        holds: (row) => OPERATORS[operator]!(of(row), value),
      }),
    );
  const positiveTerms = fc.oneof(
    fc.boolean().map((paid): Term => ({ text: `paid:${paid}`, holds: (row) => row.paid === paid })),
    states.map((state): Term => ({ text: `state:${state}`, holds: (row) => row.state === state })),
    states.map((state): Term => ({ text: state, holds: (row) => row.state === state })),
    customers.map((id): Term => ({ text: `customer_id:"${id}"`, holds: (row) => row.customer === id })),
    customers.map((id): Term => ({ text: `/"customer_id":"${id}"/`, holds: (row) => row.customer === id })),
    numeric('stock', counts, (row) => row.stock),
    numeric('value.ship_to.floor_number', counts, (row) => row.floor),
    numeric('delta', longs, (row) => row.delta),
    longs.map((delta): Term => ({ text: `delta:/^${delta}$/`, holds: (row) => row.delta === delta })),
    numeric('amount', cents, (row) => row.cents, decimal),
    numeric('amount', cents, (row) => row.cents, shortDecimal),
  );
  const terms = fc
    .tuple(positiveTerms, fc.boolean())
    .map(
      ([term, isExcluded]): Term => (isExcluded ? { text: `-${term.text}`, holds: (row) => !term.holds(row) } : term),
    );

  const ROWS = await fc.sample(rows, { numRuns: 60, seed: 1 });
  const offsetsWhere = (holds: Term['holds']): number[] => ROWS.flatMap((row, offset) => (holds(row) ? offset : []));

  async function writeRows(): Promise<void> {
    const avroId = await register('avro-value', AVRO);
    const protobufId = await register('protobuf-value', proto(PROTO));
    const encoders = {
      json: asJson,
      avro: (row: Row) => framed(avroId, asAvro(row)),
      protobuf: (row: Row) => framed(protobufId, Buffer.of(0), asProtobuf(row)),
    };
    for (const [topic, encode] of Object.entries(encoders)) {
      await broker.produce(
        topic,
        ROWS.map((row) => ({ value: encode(row) })),
      );
    }
  }

  // Each run of the CLI starts a thread for decoding, so it gets fewer searches.
  test.each([
    { where: 'over HTTP', find: searchOverHttp, numRuns: 100 },
    { where: 'in the CLI', find: searchInCli, numRuns: 6 },
  ])('have the same matches $where', async ({ find, numRuns }) => {
    await writeRows();
    const property = fc.property(fc.array(terms, { minLength: 1, maxLength: 2 }), async (all) => {
      const search = all.map(({ text }) => text).join(' ');
      const expected = offsetsWhere((row) => all.every(({ holds }) => holds(row)));
      for (const topic of ['json', 'avro', 'protobuf']) {
        expect((await find(topic, search)).offsets, `${search} in ${topic}`).toEqual(expected);
      }
    });
    await fc.assert(property, { numRuns, endOnFailure: true });
  });

  test.each(['ship_to.floor_number', 'shipTo.level', 'ship_to.level', 'shipTo.floor_number', 'ship_to'])(
    'the path %s finds a Protobuf field',
    async (path) => {
      await writeRows();
      const { offsets } = await searchOverHttp('protobuf', `${path}:0`, { query: '&raw=true' });
      expect(offsets).toEqual(offsetsWhere((row) => row.floor === 0n));
    },
  );
});

test('declared names apply to the fields of a Protobuf key, but not to the keys of a map', async () => {
  const id = await register('keys', proto('message Key { string shop_id = 1; map<string, string> tag_values = 2; }'));
  const key = { json: { shopId: 'a', tagValues: { shopId: 'b' } } };
  await ask('POST /produce', { topic: 't', key, value: null, keySchema: { id } });

  expect((await searchOverHttp('t', 'key.shop_id:a key.tag_values.shopId:b')).offsets).toEqual([0]);
  expect((await searchOverHttp('t', 'key.tag_values.shop_id:b')).offsets).toEqual([]);
});

test('a record whose Protobuf defaults are 200 times its size is still decoded', async () => {
  const fields = Array.from({ length: 20 }, (_, at) => `bool optionalFlag${at} = ${at + 1};`).join('');
  const id = await register('sparse', proto(`message List { repeated Item items = 1; } message Item { ${fields} }`));
  await broker.produce('t', { value: framed(id, Buffer.from(`00${'0a00'.repeat(500)}`, 'hex')) });

  expect(await searchOverHttp('t', 'items.optionalFlag7:false')).toEqual({ offsets: [0], undecoded: 0 });
});

describe('a search counts the records that it cannot decode', () => {
  const text = (value: string) => protobuf.Writer.create().sint64(value.length).raw(Buffer.from(value)).finish();

  test('such as large and damaged ones, and those with an unknown schema', async () => {
    const id = await register('t-value', avro(['city']));
    const graz = framed(id, text('Graz'));
    await broker.produce('t', [
      { value: graz },
      { value: framed(id, text(`Graz ${'x'.repeat(256 * 1024)}`)) },
      { value: graz.subarray(0, -1) },
      { value: framed(id + 1, text('Graz')) },
      { key: graz.subarray(0, -1), value: '{"city":"Linz"}' },
    ]);

    expect(await searchOverHttp('t', 'city:Graz')).toEqual({ offsets: [0], undecoded: 4 });
    expect(await searchOverHttp('t', 'city:Wien', { query: '&raw=true&order=newest' })).toEqual({
      offsets: [],
      undecoded: 4,
    });
    // The CLI has a higher size limit.
    expect(await searchInCli('t', 'city:Graz')).toEqual({
      offsets: [0, 1],
      stderr: expect.stringContaining('3 records could not be decoded'),
    });
    expect((await searchInCli('t', 'city:Graz', '--no-decode')).stderr).toBe('');
  });

  test('such as JSON with too many values to parse', async () => {
    await broker.produce('t', [{ value: `{"city":"Graz","all":[${'0,'.repeat(110_000)}0]}` }, { value: '{"city' }]);

    expect(await searchOverHttp('t', 'city:Graz')).toEqual({ offsets: [], undecoded: 1 });
    expect(await searchOverHttp('t', 'Graz')).toEqual({ offsets: [0], undecoded: 0 });
    expect((await searchInCli('t', 'city:Graz')).stderr).toContain('1 record could not be decoded');
  });

  test('also if the registry is off', async () => {
    const other = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0', 'schema.registry': 'off' } });
    onTestFinished(() => other.close());
    await other.produce('t', { value: framed(1, text('Graz')) });

    const get = registryAt(other.httpUrl);
    expect(await searchOverHttp('t', 'city:Wien', { get })).toEqual({ offsets: [], undecoded: 1 });
  });

  test("but not the numbers that Kafka's LongSerializer writes, which also start with a zero byte", async () => {
    await broker.produce('t', [
      { key: Buffer.from('0000018f00000007', 'hex'), value: '{"city":"Graz"}' },
      { key: 'Graz', value: Buffer.from('0000000000000007', 'hex') },
    ]);

    expect(await searchOverHttp('t', 'Graz')).toEqual({ offsets: [0, 1], undecoded: 0 });
    expect(await searchInCli('t', 'Graz')).toEqual({ offsets: [0, 1], stderr: '' });
  });
});
