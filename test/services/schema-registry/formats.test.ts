/**
 * Expected results are from Confluent's documentation. `compat-tests/features/schemas` checks the Avro results against
 * Confluent's code.
 */
import { describe, expect, test } from 'vitest';
import { parseAvro } from '../../../src/services/schema-registry/formats/avro/avro.ts';
import { ValueTooLargeError } from '../../../src/services/schema-registry/formats/bytes/output.ts';
import type { Parse } from '../../../src/services/schema-registry/formats/format.ts';
import { parseJsonSchema } from '../../../src/services/schema-registry/formats/json/json.ts';
import { parseProtobuf } from '../../../src/services/schema-registry/formats/protobuf/protobuf.ts';
import { decode, encode } from './codecs.ts';

const parser = (parse: Parse, textOf: (schema: unknown) => string) => (schema: unknown) =>
  parse({ text: textOf(schema), references: [], isNew: true });
const avro = parser(parseAvro, JSON.stringify);
const json = parser(parseJsonSchema, JSON.stringify);
const proto = parser(parseProtobuf, (text) =>
  /^(syntax|\w+=*$)/.test(String(text)) ? String(text) : `syntax = "proto3"; ${text}`,
);

const record = (fields: Record<string, unknown>, name = 'R') => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const symbols = (all: string, more = {}) => ({ type: 'enum', name: 'E', symbols: [...all], ...more });
const object = (properties: object, more = {}) => ({ type: 'object', properties, ...more });
const CLOSED = { additionalProperties: false };
const TEXT = { type: 'string' };
const NUMBER = { type: 'number' };

describe.each([
  {
    name: 'Avro',
    parse: avro,
    changes: [
      ['int', 'double', null],
      ['long', 'int', 'TYPE_MISMATCH'],
      ['int', ['null', 'long'], null],
      [['null', 'int'], 'int', 'TYPE_MISMATCH'],
      [['int', 'string'], ['int', 'null'], 'MISSING_UNION_BRANCH'],
      [symbols('AB'), symbols('A'), 'MISSING_ENUM_SYMBOLS'],
      [symbols('AB'), symbols('A', { default: 'A' }), null],
      [record({}), record({}, 'S'), 'NAME_MISMATCH'],
      [record({}), { ...record({}, 'S'), aliases: ['R'] }, null],
      [record({ next: ['null', 'R'], a: 'int' }), record({ next: ['null', 'R'], a: 'long' }), null],
    ],
    invalid: [
      'Unknown',
      ['int', 'int'],
      [['int']],
      record({ '1a': 'int' }),
      symbols('AA'),
      { type: 'fixed', name: 'F' },
    ],
  },
  {
    name: 'JSON Schema',
    parse: json,
    changes: [
      [{ type: 'integer' }, NUMBER, null],
      [NUMBER, { type: 'integer' }, 'TYPE_NARROWED'],
      [TEXT, { type: ['null', 'string'] }, null],
      [{ oneOf: [TEXT, NUMBER] }, { oneOf: [NUMBER] }, 'SUM_TYPE_NARROWED'],
      [{ ...TEXT, maxLength: 5 }, { ...TEXT, maxLength: 4 }, 'MAX_LENGTH_DECREASED'],
      [{ multipleOf: 0.3 }, { multipleOf: 0.1 }, null],
      [{ ...TEXT, enum: ['a', 'b'] }, { ...TEXT, enum: ['b', 'c', 'a'] }, null],
      [{ enum: [1, 2] }, { enum: [1] }, 'ENUM_ARRAY_NARROWED'],
      [object({}), object({ a: TEXT }), 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL'],
      [object({}, CLOSED), object({ a: TEXT }, CLOSED), null],
      [object({}, CLOSED), object({ a: TEXT }, { required: ['a'] }), 'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL'],
      [object({ a: TEXT }, CLOSED), object({}, CLOSED), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL'],
      [object({ a1: TEXT }, CLOSED), object({}, { patternProperties: { '^a': TEXT }, ...CLOSED }), null],
      [object({}), object({}, CLOSED), 'ADDITIONAL_PROPERTIES_REMOVED'],
      [{ prefixItems: [TEXT], items: false }, { items: [TEXT, NUMBER] }, null],
      [object({ a: TEXT, next: { $ref: '#' } }), object({ a: NUMBER, next: { $ref: '#' } }), 'TYPE_CHANGED'],
    ],
    invalid: [
      5,
      { type: 'text' },
      { required: 'a' },
      { properties: { a: 5 } },
      { $ref: '#' },
      { $ref: 'http://127.0.0.1:1/a' },
    ],
  },
  {
    name: 'Protobuf',
    parse: proto,
    changes: [
      ['message M { int32 a = 1; }', 'message N {} message M { uint64 b = 1; string c = 2; }', null],
      ['message M { int32 a = 1; }', 'message M { sint32 a = 1; }', 'FIELD_SCALAR_KIND_CHANGED'],
      ['message M { int32 a = 1; }', 'message M { M a = 1; }', 'FIELD_KIND_CHANGED'],
      [
        'message M { map<string, int32> a = 1; }',
        'message M { map<string, string> b = 1; }',
        'FIELD_SCALAR_KIND_CHANGED',
      ],
      ['message M { message N {} }', 'message M {}', 'MESSAGE_REMOVED'],
      ['package a; message M {}', 'package b; message M {}', 'PACKAGE_CHANGED'],
      ['message M { bool a = 1; }', 'message M { oneof o { bool a = 1; bool b = 2; } }', null],
      [
        'message M { bool a = 1; bool b = 2; }',
        'message M { oneof o { bool a = 1; bool b = 2; } }',
        'MULTIPLE_FIELDS_MOVED_TO_ONEOF',
      ],
      [
        'message M { oneof o { bool a = 1; bool b = 2; } }',
        'message M { oneof o { bool a = 1; } }',
        'ONEOF_FIELD_REMOVED',
      ],
      [
        'syntax = "proto2"; message M {}',
        'syntax = "proto2"; message M { required bool a = 1; }',
        'REQUIRED_FIELD_ADDED',
      ],
    ],
    invalid: [
      'message M {',
      'message M { N a = 1; } message O { message N {} }',
      'message M { bool a = 1; bool b = 1; }',
      'import "a.proto"; message M { A a = 1; }',
      'message M { bool a = 1 [(b) = { c: }]; }',
    ],
  },
])('$name', ({ parse, changes, invalid }) => {
  test.each<unknown[]>(changes)('the first incompatibility when changing %j to %j is %s', (before, after, problem) => {
    const problems = parse(after).problemsReading(parse(before));
    expect(problems[0]?.type ?? null).toBe(problem);
  });

  test.each(invalid.map((each) => [each]))('the invalid schema %j is rejected', (schema) => {
    expect(() => parse(schema)).toThrow(/^Invalid schema: /);
  });
});

describe('Avro values', () => {
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 6, scale: 2 };
  // The first five cases are examples from the Avro specification.
  test.each([
    ['long', -64, '7f'],
    ['long', 64, '8001'],
    [record({ a: 'long', b: 'string' }), { a: 27, b: 'foo' }, '3606666f6f'],
    [{ type: 'array', items: 'long' }, [3, 27], '04063600'],
    [['null', 'string'], 'a', '020261'],
    ['long', '-9223372036854775808', 'ffffffffffffffffff01'],
    ['float', 0.1, 'cdcccc3d'],
    [{ type: 'map', values: symbols('AB') }, { k: 'B' }, '02026b0200'],
    [record({ a: decimal }), { a: '-1.28' }, '0280'],
    [{ type: 'int', logicalType: 'date' }, '1970-01-03', '04'],
    [{ type: 'long', logicalType: 'timestamp-micros' }, '1969-12-31T23:59:59.999999Z', '01'],
    ['bytes', 'AQI=', '0102'],
  ])('%j: %j round-trips as %s', (schema, value, hex) => {
    expect(encode(avro(schema), JSON.stringify(value)).toString('hex')).toBe(hex);
    expect(JSON.parse(decode(avro(schema), Buffer.from(hex, 'hex'), 1000))).toEqual(value);
  });

  test('default values keep their full precision and are used for missing fields', () => {
    const text = '{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":9223372036854775807}]}';
    const schema = parser(parseAvro, String)(text);
    expect([schema.stored(false).text, encode(schema, '{}').toString('hex')]).toEqual([text, 'feffffffffffffffff01']);
  });

  test.each([
    [{ items: [{ n: 1.5 }] }, 'items[0].n must be a 32-bit integer'],
    [{ items: [{}] }, 'items[0].n is missing'],
    [{ item: [] }, 'item is not a field of R'],
  ])('%j is rejected with "%s"', (value, message) => {
    const schema = avro(record({ items: ['null', { type: 'array', items: record({ n: 'int' }, 'Item') }] }));
    expect(() => encode(schema, JSON.stringify(value))).toThrow(message);
  });
});

describe('Protobuf', () => {
  const text = `package shop; import "google/protobuf/timestamp.proto"; import "google/type/money.proto";
    option java_package = "com.shop"; option optimize_for = SPEED;
    message First { int32 a = 1; }
    message Order {
      reserved 9 to 11; optional string note = 1 [json_name = "n"]; map<string, Line> lines = 2;
      oneof paid { google.type.Money money = 3; google.protobuf.Timestamp due_at = 4 [deprecated = true]; }
      message Line { repeated int64 counts = 1; Kind kind = 2; } enum Kind { NEW = 0; USED = 1; }
    }
    service Shop { rpc Buy (Order) returns (stream First); }`;

  test('a serialized descriptor and its .proto text count as the same schema', () => {
    const schema = proto(text);
    expect(parser(parseProtobuf, String)(schema.serialized?.()).stored(false).identity).toBe(
      schema.stored(false).identity,
    );
    expect(proto(text.replace('com.shop', 'org.shop')).stored(false).identity).not.toBe(schema.stored(false).identity);
  });

  test.each([
    // The example from Protobuf's encoding guide.
    [undefined, { a: 150 }, '00089601'],
    ['shop.Order', { lines: {}, dueAt: '1970-01-01T00:00:05Z' }, '020222020805'],
    ['Order', { lines: { k: { counts: [], kind: 'USED' } } }, '020212070a016b12021001'],
    ['Order.Line', { counts: ['1', '2'], kind: 'NEW' }, '0402000a020102'],
  ])('with message type %s, %j round-trips as %s', (message, value, hex) => {
    expect(encode(proto(text), JSON.stringify(value), message).toString('hex')).toBe(hex);
    expect(JSON.parse(decode(proto(text), Buffer.from(hex, 'hex'), 1000))).toEqual(value);
  });

  test.each([
    'syntax = "proto2"; message M { optional group G = 1 { required int32 a = 2 [default = 5]; } extensions 10 to 20; }',
    'syntax = "proto3"; import "google/protobuf/api.proto"; message M { google.protobuf.Api api = 1; }',
    'edition = "2023"; option features.field_presence = IMPLICIT; message M { int32 a = 1; }',
    'edition = "2023"; message M { reserved old, older; reserved 2; enum E { reserved GONE; A = 0; } } enum F { reserved B; C = 0; }',
    'syntax = "proto3"; message M { reserved "old"; } enum E { reserved "GONE"; A = 0; }',
  ])('the descriptor and the text of %s count as the same schema', (file) => {
    const parse = parser(parseProtobuf, String);
    expect(parse(parse(file).serialized?.()).stored(false).identity).toBe(parse(file).stored(false).identity);
    expect(encode(parse(file), '{}')).toEqual(Buffer.alloc(1));
  });

  test('a parse error includes the line number', () => {
    expect(() => proto('message A {}\n/* two\nthree */ message B {\n  string = 1;\n}')).toThrow(/line 4/);
  });
});

test.each([
  [object({ a: { $ref: '#/$defs/a' } }, { $defs: { a: TEXT } }), { a: 'x' }, { a: 1 }, 'a must be string'],
  [object({}, CLOSED), {}, { b: 1 }, 'must NOT have additional properties: b'],
  [{ minimum: 1, exclusiveMinimum: true }, 2, 1, 'must be > 1'],
  [{ prefixItems: [TEXT], items: false }, ['a'], ['a', 'b'], 'more than 1 items'],
  [
    { uniqueItems: true },
    [{ a: 1 }, { a: 2 }],
    [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
    ],
    'duplicate',
  ],
  [object({ a: { pattern: '^x' }, b: { pattern: '^y' } }), { a: 'x', b: 'y' }, { b: 'x' }, 'b must match pattern'],
])('the JSON Schema %j accepts %j and rejects %j', (schema, good, bad, message) => {
  expect(JSON.parse(encode(json(schema), JSON.stringify(good)).toString())).toEqual(good);
  expect(() => encode(json(schema), JSON.stringify(bad))).toThrow(message);
});

describe('hostile input', () => {
  const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
  /** Each definition references the next one twice, so the expanded schema grows exponentially. */
  const doubling = (keyword: string) => ({
    $ref: '#/$defs/0',
    $defs: { ...times(50, (at) => ({ [keyword]: times(2, () => ({ $ref: `#/$defs/${at + 1}` })) })), 50: NUMBER },
  });

  test('deep nesting is rejected', () => {
    expect(() => parser(parseAvro, String)('['.repeat(100_000))).toThrow(/nested more than/);
    expect(() => proto('message M {'.repeat(1000) + '}'.repeat(1000))).toThrow(/^Invalid schema/);
    expect(() => decode(avro(record({ self: 'R' })), Buffer.alloc(1), 1e6)).toThrow(/nested more than/);
  });

  test('comparing schemas does not take exponential time', () => {
    expect(json(doubling('anyOf')).problemsReading(json(doubling('anyOf')))).toEqual([]);
  });

  test('simple regex patterns do not cause backtracking, and decoding stops when it reaches its limit', () => {
    expect(() => encode(json({ pattern: '^(a+)+$' }), `"${'a'.repeat(100)}!"`)).toThrow(/must match/);
    const billionNulls = Buffer.from('80a8d6b90700', 'hex');
    expect(() => decode(avro({ type: 'array', items: 'null' }), billionNulls, 1e6)).toThrow(ValueTooLargeError);
  });

  test('encoding stops at its size limit, and union branches that did not match do not count towards that limit', () => {
    const text = { name: 'text', type: 'string', default: 'x'.repeat(100) };
    const branch = (name: string, type: string) => ({ type: 'record', name, fields: [text, { name: 'n', type }] });
    const schema = avro([branch('A', 'boolean'), branch('B', 'string'), branch('C', 'int')]);
    // The encoded value consists of the union branch index, a two-byte string length, the string itself and the field
    // `n`.
    expect(encode(schema, '{"n":1}', undefined, 104)).toHaveLength(104);
    expect(() => encode(schema, '{"n":1}', undefined, 103)).toThrow(ValueTooLargeError);
  });
});

// Confluent loads drafts 4 to 7 with Everit, and later ones with json-sKema. These are the results of those libraries,
// given that Confluent first copies the top-level `definitions` to `$defs`.
describe('a $ref without a target', () => {
  const unused = { a: object({ b: { $ref: '#/missing' } }) };
  const $schema = 'https://json-schema.org/draft/2020-12/schema';

  test.each([
    { definitions: unused },
    { $defs: unused },
    { $defs: { a: { $ref: 'missing.json' } } },
    { $schema, properties: { c: { definitions: unused } } },
  ])('is accepted in %j', (more) => {
    const schema = json({ type: 'object', ...more });
    expect(String(encode(schema, '{}'))).toBe('{}');
    expect(schema.problemsReading(schema)).toEqual([]);
  });

  test.each([
    { $ref: '#/definitions/a', definitions: unused },
    { items: [{ $ref: '#/$defs/a' }], $defs: unused },
    { $schema, $defs: unused },
    { $schema, definitions: unused },
    { $schema, properties: { c: { $defs: unused } } },
  ])('is rejected in %j', (schema) => expect(() => json(schema)).toThrow('the $ref #/missing is neither'));
});
