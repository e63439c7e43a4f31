/**
 * What one interface writes, the reference and every other interface read as the same value, and each reports what it
 * cannot decode. The reference is protobufjs, JSON.stringify, and Avro's specification.
 */
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import { cli } from '../../cli/commands/support.ts';
import { avro, jsonSchema, proto, sharedRegistry } from '../schema-registry/support.ts';

const { broker, ask } = await sharedRegistry();
const samsa = (command: string, stdin = '') => cli(broker.port, command.split(' '), { stdin });
const linesOf = (text: string) => (text.match(/.+/g) ?? []).map((line) => JSON.parse(line));

interface Row {
  readonly name: string;
  readonly count: number;
  readonly tags: readonly string[];
}

const AVRO = avro(['name', { name: 'count', type: 'int' }, { name: 'tags', type: { type: 'array', items: 'string' } }]);
/** The fingerprint is from fastavro. */
const SINGLE_OBJECT = Buffer.from('c301b0c145a8a6adc569', 'hex');
const PROTOBUF = proto('message Order { string name = 1; int32 count = 2; repeated string tags = 3; }');
const JSON_SCHEMA = jsonSchema({ type: 'object', required: ['name'] });
const Order = protobuf.parse(PROTOBUF.schema).root.lookupType('Order');

/** Avro's integers and lengths are encoded like a Protobuf sint64. */
function asAvro({ name, count, tags }: Row): Uint8Array {
  const writer = protobuf.Writer.create();
  const text = (each: string) => writer.sint64(Buffer.byteLength(each)).raw(Buffer.from(each));
  text(name).sint64(count);
  if (tags.length > 0) writer.sint64(tags.length);
  tags.forEach(text);
  return writer.sint64(0).finish();
}

const withoutDefaults = ({ name, count, tags }: Row) => ({ name: name || undefined, count: count || undefined, tags });
const asProtobuf = (row: Row) => Order.encode(withoutDefaults(row)).finish();
const asJson = (row: Row) => Buffer.from(JSON.stringify(row));

interface Layout {
  readonly name: string;
  readonly schema?: object;
  /** The saved plain schema, without its subject. */
  readonly plain?: { readonly framing?: string };
  readonly write: (row: Row) => Uint8Array;
}

const LAYOUTS: readonly Layout[] = [
  { name: 'avro-id', schema: AVRO, write: asAvro },
  { name: 'avro-plain', schema: AVRO, plain: {}, write: asAvro },
  {
    name: 'avro-single-object',
    schema: AVRO,
    plain: { framing: 'single-object' },
    write: (row) => Buffer.concat([SINGLE_OBJECT, asAvro(row)]),
  },
  // After a schema ID, the byte 0 selects the first message type.
  { name: 'protobuf-id', schema: PROTOBUF, write: (row) => Buffer.concat([Buffer.of(0), asProtobuf(row)]) },
  { name: 'protobuf-plain', schema: PROTOBUF, plain: {}, write: asProtobuf },
  {
    name: 'protobuf-length-prefix',
    schema: PROTOBUF,
    plain: { framing: 'length-prefix' },
    write: (row) => Order.encodeDelimited(withoutDefaults(row)).finish(),
  },
  { name: 'json-id', schema: JSON_SCHEMA, write: asJson },
  { name: 'json-plain', schema: JSON_SCHEMA, plain: {}, write: asJson },
];

/** Gives the keys or values of a topic a layout, and returns the reference's encoder. */
async function use(subject: string, { schema, plain, write }: Layout): Promise<(row: Row) => Buffer> {
  const { id } = (await ask(`POST /subjects/${subject}/versions`, schema)).body;
  if (plain) expect((await ask(`PUT /config/${subject}`, { plainSchema: { subject, ...plain } })).status).toBe(200);
  const prefix = plain ? Buffer.of() : Buffer.of(0, 0, 0, 0, id);
  return (row) => Buffer.concat([prefix, write(row)]);
}

/** Each layout is used once for keys and once for values. */
async function createTopics(shift: number) {
  const topics = [];
  for (const [at, layout] of LAYOUTS.entries()) {
    const keyLayout = LAYOUTS[(at + shift) % LAYOUTS.length]!;
    const topic = `${keyLayout.name}.${layout.name}`;
    topics.push({ topic, key: await use(`${topic}-key`, keyLayout), value: await use(`${topic}-value`, layout) });
  }
  return topics;
}

interface Pair {
  readonly key: Row;
  readonly value: Row;
}

const asLine = ({ key, value }: Pair) => ({ key: { json: key }, value: { json: value } });
const AUTOMATIC = { keySchema: { auto: true }, valueSchema: { auto: true } };

const WRITERS: Record<string, (topic: string, pairs: readonly Pair[]) => Promise<unknown>> = {
  embedded: (topic, pairs) => broker.produce(topic, pairs, { keySchema: {}, valueSchema: {} }),
  http: (topic, pairs) => ask('POST /produce', { topic, records: pairs.map(asLine), ...AUTOMATIC }),
  cli(topic, pairs) {
    const lines = pairs.map((each) => JSON.stringify(asLine(each))).join('\n');
    return samsa(`produce ${topic} --json --key-schema ${topic}-key --schema ${topic}-value`, lines);
  },
};

const text = fc.string({ unit: 'grapheme', maxLength: 12 });
const row = fc.record(
  { name: text, count: fc.oneof(fc.constant(0), fc.integer()), tags: fc.array(text, { maxLength: 3 }) },
  { noNullPrototype: true },
);
const pairs = fc.array(fc.record({ key: row, value: row }, { noNullPrototype: true }), {
  minLength: 20,
  maxLength: 30,
});
const shifts = fc.nat(LAYOUTS.length - 1);
/** One run has some hundred records in every layout, so further runs would only add time. */
const ONCE = { numRuns: 1, endOnFailure: true };

test('every interface writes the bytes of the reference, and reads them as the same values', async () => {
  const property = fc.asyncProperty(pairs, shifts, async (given, shift) => {
    const topics = await createTopics(shift);
    for (const { topic, key, value } of topics) {
      const expected = given.map((each) => ({ key: key(each.key), value: value(each.value) }));
      for (const [name, write] of Object.entries(WRITERS)) {
        const before = (await broker.records(topic)).length;
        await write(topic, given);
        expect((await broker.records(topic)).slice(before), `${name} writes ${topic}`).toMatchObject(expected);
      }
    }

    const all = Object.keys(WRITERS).flatMap(() => given);
    const printed = await samsa(`consume ${topics.map(({ topic }) => topic).join(' ')} -e --json --values decoded`);
    expect(printed.stderr).toBe('');
    for (const { topic } of topics) {
      const page = (await ask(`GET /consume?topic=${topic}&decode=true&format=json`)).body;
      expect(page.messages, topic).toMatchObject(all.map(asLine));
      expect(page.undecoded).toBeUndefined();
      expect(await broker.records(topic, { decode: true }), topic).toMatchObject(all);
      expect(linesOf(printed.stdout).filter((each) => each.topic === topic)).toMatchObject(all.map(asLine));
    }
  });
  await fc.assert(property, ONCE);
});

test('every interface reports each key or value that it cannot decode, and leaves its bytes alone', async () => {
  const damages = fc.array(fc.constantFrom('key', 'value', 'none'), { minLength: 30, maxLength: 30 });
  const property = fc.asyncProperty(pairs, damages, shifts, async (given, damaged, shift) => {
    const offsets = [...given.keys()].filter((at) => damaged[at] !== 'none');
    fc.pre(offsets.length > 0);
    const reports = offsets.map((offset) => ({
      offset,
      decodeError: expect.stringMatching(`^the ${damaged[offset]} `),
    }));
    const reported = (all: readonly { decodeError?: string }[]) => all.filter((each) => each.decodeError !== undefined);

    const topics = await createTopics(shift);
    for (const { topic, key, value } of topics) {
      // No format allows an unfinished field at the end.
      const tail = (at: number, part: string) => Buffer.from(damaged[at] === part ? '\x0a\x7f' : '');
      const stored = given.map((each, at) => ({
        key: Buffer.concat([key(each.key), tail(at, 'key')]),
        value: Buffer.concat([value(each.value), tail(at, 'value')]),
      }));
      await broker.produce(topic, stored);

      const records = reported(await broker.records(topic, { decode: true }));
      expect(records, topic).toMatchObject(reports);
      expect(records).toMatchObject(
        offsets.map((at) => (damaged[at] === 'key' ? { key: stored[at]!.key } : { value: stored[at]!.value })),
      );

      const summary = {
        undecoded: offsets.length,
        firstUndecoded: { offset: offsets[0], detail: reports[0]!.decodeError },
      };
      const page = (await ask(`GET /consume?topic=${topic}&decode=true`)).body;
      expect(reported(page.messages), topic).toMatchObject(reports);
      expect(page, topic).toMatchObject(summary);
      expect((await ask(`GET /consume?topic=${topic}&decode=true&search=absent`)).body, topic).toMatchObject(summary);
    }

    const first = `The first is at offset ${offsets[0]} of \\S+: the ${damaged[offsets[0]!]} does not match version 1`;
    for (const flags of ['-e', '-e --search absent']) {
      const { stderr } = await samsa(`consume ${topics.map(({ topic }) => topic).join(' ')} ${flags}`);
      expect(stderr).toMatch(new RegExp(`^samsa: ${offsets.length * topics.length} records could not .*${first}.*\n$`));
    }
  });
  await fc.assert(property, ONCE);
});

const TEA = { name: 'tea', count: 1, tags: [] };
const layoutOf = (name: string) => LAYOUTS.find((each) => each.name === name)!;

test('JSON text is reported on a topic of plain Protobuf, and at once if the command has no end', async () => {
  await use('t-value', layoutOf('protobuf-plain'));
  await broker.produce('t', { value: asJson(TEA) });

  expect((await ask('GET /consume?topic=t&decode=true')).body.undecoded).toBe(1);
  const stop = new AbortController();
  const { stderr } = await cli(broker.port, ['consume', 't'], { signal: stop.signal, onOutput: () => stop.abort() });
  expect(stderr).toMatch(/^samsa: offset 0 of t-0 could not be decoded: the value does not match/);
});

describe('while the registry cannot be read', () => {
  const failRegistry = (error: 'NOT_LEADER_OR_FOLLOWER' | 'TOPIC_AUTHORIZATION_FAILED', count?: number) =>
    broker.faults.inject({ api: 'Fetch', topic: '_schemas', error, ...(count && { count }) });

  test('consume retries', async () => {
    await broker.produce('t', { value: (await use('t-value', layoutOf('avro-id')))(TEA) });
    failRegistry('NOT_LEADER_OR_FOLLOWER', 2);
    expect(await samsa('consume t -e')).toMatchObject({ code: 0, stdout: `${asJson(TEA)}\n` });
  });

  test('a user who is denied still reads text and 64-bit integers', async () => {
    await use('other-value', layoutOf('avro-id'));
    const epochMs = Buffer.from('0000019cb8c9e600', 'hex');
    await broker.produce('t', [{ value: asJson(TEA) }, { value: 'tea' }, { value: epochMs }]);

    failRegistry('TOPIC_AUTHORIZATION_FAILED');
    expect(await samsa('consume t -e -f %o')).toMatchObject({ code: 0, stdout: '012' });
  });

  test.each(['NOT_LEADER_OR_FOLLOWER', 'TOPIC_AUTHORIZATION_FAILED'] as const)(
    'consume fails with %s, and its group skips nothing',
    async (error) => {
      const encode = await use('t-value', layoutOf('avro-id'));
      await broker.createTopic('t', { numPartitions: 2 });
      await broker.produce(
        't',
        [0, 1].map((partition) => ({ partition, value: encode(TEA) })),
      );

      failRegistry(error);
      const failed = await samsa('consume t -e --group g -X default.api.timeout.ms=1000');
      expect(failed).toMatchObject({ code: 1, stdout: '', stderr: expect.stringMatching(`${error}.*--no-decode`) });
      expect((await samsa('consume t -e --group g --no-decode -f %o')).stdout).toBe('00');
    },
  );
});

test('a preview has the schemas and the partition that a record then gets, and writes nothing', async () => {
  await broker.createTopic('t', { numPartitions: 7 });
  const request = { topic: 't', ...asLine({ key: TEA, value: TEA }), ...AUTOMATIC };
  const preview = async (changes = {}) => (await ask('POST /produce', { ...request, ...changes, preview: true })).body;
  expect(await preview({ key: null })).toEqual({ offsets: [] });

  await use('t-key', layoutOf('avro-id'));
  await use('t-value', layoutOf('protobuf-plain'));
  const schemas = { keySchema: { type: 'AVRO', plain: false }, valueSchema: { message: 'Order', plain: true } };
  const previewed = await preview({ value: '' });
  expect(previewed).toMatchObject(schemas);
  expect(await preview({ key: '{' })).toEqual({ ...previewed, partition: undefined });

  await ask('POST /produce', request);
  expect(await broker.records('t')).toMatchObject([{ partition: previewed.partition }]);
});

test('a redrive can change a decoded value and a header, and keeps the rest as text', async () => {
  const encode = await use('t-value', layoutOf('protobuf-id'));
  const headers = { attempts: '5', trace: '12345678901234567890' };
  await broker.produce('dead', { key: '1.0', value: encode(TEA), headers });

  const [line] = linesOf((await samsa('consume dead -e --json --values decoded')).stdout);
  line.value.json.count = 2;
  await samsa('produce t --json --schema t-value -H attempts=0', JSON.stringify(line));

  const expected = { attempts: Buffer.from('0'), trace: Buffer.from(headers.trace) };
  expect(await broker.records('t')).toMatchObject([
    { key: Buffer.from('1.0'), value: encode({ ...TEA, count: 2 }), headers: expected },
  ]);
});
