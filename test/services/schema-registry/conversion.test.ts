/** Checks that a value gets the type of its field by the same rules in CSV and JSON, and in every schema format. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseAvro } from '../../../src/services/schema-registry/formats/avro/avro.ts';
import type { Parse, ParsedSchema } from '../../../src/services/schema-registry/formats/format.ts';
import { parseJsonSchema } from '../../../src/services/schema-registry/formats/json/json.ts';
import { parseProtobuf } from '../../../src/services/schema-registry/formats/protobuf/protobuf.ts';
import { decode, load } from './codecs.ts';

const parsed = (parse: Parse, text: string) => parse({ text, references: [], isNew: true });
const record = (name: string, types: object) => {
  return { type: 'record', name, fields: Object.entries(types).map(([field, type]) => ({ name: field, type })) };
};
const avro = (type: unknown) => parsed(parseAvro, JSON.stringify(record('R', { a: type })));
const time = (logicalType: string, type = 'long') => avro({ type, logicalType });
const jsonSchema = (a: object) => parsed(parseJsonSchema, JSON.stringify({ properties: { a } }));
const proto = (type: string) =>
  parsed(
    parseProtobuf,
    `syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message M { ${type} a = 1; } message N { bool b = 1; } enum E { A = 0; B = 1; }`,
  );
const TIMESTAMP = proto('google.protobuf.Timestamp');

/** Returns what is stored for the field `a`. */
const stored = (schema: ParsedSchema, json: string, csv = false): unknown =>
  JSON.parse(decode(schema, load(schema, `{"a":${json}}`, { csv }))).a;

describe.each([
  ['CSV', true],
  ['JSON', false],
])('text in %s', (_, csv) => {
  test.each([
    ['Avro', avro(['null', 'int']), avro('double'), avro('boolean')],
    ['Protobuf', proto('int32'), proto('double'), proto('bool')],
    ['JSON Schema', jsonSchema({ type: 'integer' }), jsonSchema({ type: 'number' }), jsonSchema({ type: 'boolean' })],
  ])('becomes a number or a boolean of %s', (_, integer, number, boolean) => {
    for (const text of ['"7"', '"007"', '" +7 "', '"7.0"']) expect(stored(integer, text, csv)).toBe(7);
    expect(stored(number, '"-.5"', csv)).toBe(-0.5);
    expect([stored(boolean, '"Yes"', csv), stored(boolean, '"0"', csv)]).toEqual([true, false]);
    expect(() => stored(number, '"1,250"', csv)).toThrow('a has a comma');
    expect(() => stored(integer, '"7.5"', csv)).toThrow('a must be');
  });

  test.each([
    [proto('E'), '1', 'B'],
    [proto('E'), 'B', 'B'],
    [TIMESTAMP, '1772619300.25', '2026-03-04T10:15:00.250Z'],
    [TIMESTAMP, '-1500ms', '1969-12-31T23:59:58.500Z'],
    [TIMESTAMP, '2026-03-04 11:15:00+01', '2026-03-04T10:15:00Z'],
    [time('timestamp-millis'), '631152000000.0', '1990-01-01T00:00:00.000Z'],
    [time('timestamp-millis'), '1772619300s', '2026-03-04T10:15:00.000Z'],
    [time('timestamp-millis'), '0', '1970-01-01T00:00:00.000Z'],
    [time('date', 'int'), '2026/3/4', '2026-03-04'],
    [time('date', 'int'), '1d', '1970-01-02'],
  ])('case %#: an enum or a time is converted', (schema, text, expected) => {
    expect(stored(schema, JSON.stringify(text), csv)).toBe(expected);
  });

  test.each([
    [TIMESTAMP, '631152000000'],
    [time('timestamp-millis'), '202603041015'],
    [time('date', 'int'), '46085'],
    [time('time-millis', 'int'), '930'],
  ])('case %#: a number of unknown unit is refused', (schema, text) => {
    expect(() => stored(schema, JSON.stringify(text), csv)).toThrow('a is a number of unknown unit');
  });
});

test('an epoch time in any unit is stored as that time, or refused if the field declares another unit', async () => {
  const fields = ['millis', 'micros', 'nanos'].map((unit) => time(`timestamp-${unit}`));
  const property = fc.property(fc.integer({ min: 1e9, max: 4e9 }), fc.nat(3), fc.boolean(), (seconds, unit, csv) => {
    const digits = seconds + '000'.repeat(unit);
    const msIn = (schema: ParsedSchema) => Date.parse(String(stored(schema, csv ? `"${digits}"` : digits, csv)));
    expect(msIn(TIMESTAMP)).toBe(1000 * seconds);
    for (const [at, field] of fields.entries()) {
      if (at + 1 === unit) expect(msIn(field)).toBe(1000 * seconds);
      else expect(() => msIn(field)).toThrow('unknown unit');
    }
  });
  await fc.assert(property);
});

test.each(['0001-01-01T00:00:00.000Z', '9999-12-31T23:59:59.999Z'])('the placeholder %s may be a number', (iso) => {
  expect(stored(time('timestamp-millis'), String(Date.parse(iso)))).toBe(iso);
});

test('a JSON number counts days, unless it is a date without separators or an epoch time', () => {
  const date = time('date', 'int');
  expect([stored(date, '20516'), stored(date, '20260304')]).toEqual(['2026-03-04', '2026-03-04']);
  expect(() => stored(date, '1772619300')).toThrow('unknown unit');
});

test("a default needs no plausible size, because the schema's author knows the unit", () => {
  const field = { name: 'a', type: { type: 'long', logicalType: 'timestamp-millis' }, default: -1 };
  const schema = parsed(parseAvro, JSON.stringify({ type: 'record', name: 'R', fields: [field] }));
  expect(load(schema, '{}').toString('hex')).toBe('01');
});

test.each([
  ['Avro', avro({ type: 'array', items: ['null', record('N', { b: 'boolean' })] })],
  ['Protobuf', proto('repeated N')],
  ['JSON Schema', jsonSchema({ items: { properties: { b: { type: 'boolean' } } } })],
])('nested values of %s are converted', (_, schema) => {
  expect(stored(schema, '[{"b":"no"},{"b":1}]')).toEqual([{ b: false }, { b: true }]);
});

test('in JSON, empty text is not null, and quoted bytes and decimals keep their meaning', () => {
  expect(() => stored(avro(['null', 'int']), '""')).toThrow('a must be a 32-bit integer');
  expect(() => stored(avro({ type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 }), '"12"')).toThrow(
    "Avro's own JSON encoding",
  );
  const schema = avro(record('N', { bytes: 'bytes', n: 'int' }));
  expect(stored(schema, '{"bytes":"0x68","n":"1"}')).toEqual({ bytes: '0x68', n: 1 });
});

test.each([
  ['Avro', avro('int')],
  ['Protobuf', proto('int32')],
])('a repeated property is named in %s', (_, schema) => {
  expect(() => stored(schema, '1,"a":2')).toThrow('the property a is repeated');
});

test.each([
  ['Avro', avro({ type: 'map', values: 'boolean' })],
  ['Protobuf', proto('map<string, bool>')],
])('the values of a map of %s are converted', (_, schema) => {
  expect(stored(schema, '{"k":"yes"}')).toEqual({ k: true });
});
