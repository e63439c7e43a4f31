/**
 * Checks that a value is either encoded without loss or rejected, and that decoded JSON re-encodes to the same bytes
 * (ADR 0074). `compat-tests/features/schemas/values.py` compares the results with those of the reference libraries.
 */
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import { parseAvro } from '../../../src/services/schema-registry/formats/avro/avro.ts';
import type { Parse, ParsedSchema } from '../../../src/services/schema-registry/formats/format.ts';
import { parseJsonSchema } from '../../../src/services/schema-registry/formats/json/json.ts';
import { parseProtobuf } from '../../../src/services/schema-registry/formats/protobuf/protobuf.ts';
import { decode, encode, load } from './codecs.ts';

const parsed = (parse: Parse, text: string) => parse({ text, references: [], isNew: true });
const avro = (schema: unknown) => parsed(parseAvro, JSON.stringify(schema));
const IMPORTS = ['any', 'duration', 'field_mask', 'struct', 'timestamp', 'wrappers']
  .map((name) => `import "google/protobuf/${name}.proto";`)
  .join('');
const proto = (fields: string, syntax = 'proto3') =>
  parsed(
    parseProtobuf,
    `syntax = "${syntax}"; ${IMPORTS} message M { ${fields.replaceAll('@', 'google.protobuf.')} } enum E { A = 0; B = 1; }`,
  );
const shown = (schema: ParsedSchema, hex: string) => decode(schema, Buffer.from(hex, 'hex'), 1e6);
const encoded = (schema: ParsedSchema, json: string) => encode(schema, json).toString('hex');

const RUNS = { numRuns: 300, seed: 57 };
/**
 * Generates strings, with a bias towards those that look like a value of another type or like the name of a union
 * branch.
 */
const texts = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 4 }),
  fc.constantFrom('A', 'NaN', 'abcd', '2', '1', 'long', 'map', 'null', '1.50', '1970-01-02', '9007199254740993'),
  fc.constant('__proto__'),
);
const integers = (bits: number, min = -(2n ** BigInt(bits - 1))) =>
  fc.oneof(fc.bigInt(min, min + 2n ** BigInt(bits) - 1n), fc.bigInt(0n, 9n));

describe('Avro', () => {
  const record = (name: string, field: string, type: unknown) => ({
    type: 'record',
    name,
    fields: [{ name: field, type }],
  });
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 20, scale: 2 };
  const date = { type: 'int', logicalType: 'date' };
  const millis = { type: 'long', logicalType: 'timestamp-millis' };
  const time = { type: 'int', logicalType: 'time-millis' };
  const local = { type: 'long', logicalType: 'local-timestamp-micros' };
  const uuid = { type: 'string', logicalType: 'uuid' };
  const bigDecimal = { type: 'bytes', logicalType: 'big-decimal' };
  /** Kafka Connect declares this for Oracle's `NUMBER`. */
  const oracle = { ...decimal, precision: 64, scale: 127 };
  const events = [record('Created', 'id', 'string'), record('Deleted', 'id', 'string')];

  test.each([
    [['null', decimal], '123456789012345678.91', '021200ab54a98ceb1f0ad3'],
    [['null', decimal], '1.5e1', '020405dc'],
    [decimal, '1234', '01e208'],
    [decimal, '"1234.0"', '01e208'],
    [decimal, '"100000000000000000"', '008ac7230489e80000'],
    [{ ...decimal, scale: 0 }, '"12"', '0c'],
    [['null', decimal], '{"bytes":123.45}', '02043039'],
    [['null', 'string'], '{"string":"a"}', '020261'],
    [{ type: 'array', items: ['int', 'long', 'bytes'] }, '[{"int":1},"AQ=="]', '04000204020100'],
    [time, '"00:00:01.5"', 'b817'],
    [local, '"1970-01-01T00:00:00.000001"', '02'],
    [
      { ...uuid, type: 'fixed', name: 'U', size: 16 },
      '"00112233-4455-6677-8899-AABBCCDDEEFF"',
      '00112233445566778899aabbccddeeff',
    ],
    [bigDecimal, '"BDA5BA=="', '04303904'],
    ['long', '9007199254740993', '8280808080808020'],
    ['long', '9.007199254740993e15', '8280808080808020'],
    ['float', '0.10000000149011612', 'cdcccc3d'],
    ['double', '0.10000000000000001', '9a9999999999b93f'],
    [['null', 'float', 'double'], '1e300', '049c7500883ce4377e'],
    [['float', 'long'], '16777217', '0282808010'],
    [['bytes', 'string'], '"abcd"', '020861626364'],
    [millis, '"1970-01-01T01:00:00.001000+01:00"', '02'],
  ])('%j: %s is encoded as %s', (schema, json, hex) => {
    expect(encoded(avro(schema), json)).toBe(hex);
  });

  test.each([
    ['float', '1e300', 'within the range of a float'],
    ['float', '1e-300', 'the nearest is 0'],
    ['float', '16777217', 'the nearest is 16777216'],
    ['float', '3.141592653589793', 'the nearest is 3.1415927'],
    ['double', '1e999', 'within the range of a double'],
    ['double', '9007199254740993', 'the nearest is 9007199254740992'],
    ['int', '1.0000000000000000001', 'a 32-bit integer'],
    ['long', '9223372036854775808', 'a 64-bit integer'],
    [decimal, '1.0000000000000000001', 'at most 2 digits after the point'],
    [['null', decimal], '{"bytes":"09"}', "Avro's own JSON encoding"],
    [['null', 'bytes'], '{"bytes":"order123"}', "Avro's own JSON encoding"],
    [decimal, '"12"', 'a number, or text such as "12.0"'],
    [oracle, '1500', 'its decimal type has an invalid precision or scale'],
    [bigDecimal, '"1500"', 'base64 of a big-decimal'],
    [uuid, '"order-1"', 'must be a UUID'],
    [{ type: 'record', name: 'R', fields: [{ name: 'id', type: uuid, default: '' }] }, '{}', 'id is missing'],
    [time, '86400000', 'a valid time of day'],
    [time, '"24:00:00"', 'a valid time of day'],
    [local, '"2023-02-01T00:00:00Z"', 'without a time zone'],
    [date, '"2023-02-30"', 'a valid date'],
    [millis, '"2023-02-30T00:00:00Z"', 'a valid timestamp'],
    [millis, '"2023-02-01T00:00:00.0001Z"', 'at most 3 digits'],
    [millis, '"2023-02-01T00:00:00"', 'a valid timestamp'],
    ['string', '"\\ud800"', 'unpaired surrogate'],
    [{ type: 'map', values: 'int' }, '{"\\udc00":1}', 'unpaired surrogate'],
    [{ type: 'map', values: 'int' }, '{"a":1,"a":2}', 'free of repeated properties'],
    [events, '{"id":"7"}', 'matches both Created and Deleted; specify its type'],
  ])('%j: %s is rejected', (schema, json, message) => {
    expect(() => encode(avro(schema), json)).toThrow(message);
  });

  test.each([
    [events, '000237', '{"Created":{"id":"7"}}'],
    [events, '020237', '{"Deleted":{"id":"7"}}'],
    [['null', events[1]], '020237', '{"id":"7"}'],
    [['string', record('R', 'string', 'string')], '020237', '{"R":{"string":"7"}}'],
    [['int', 'long'], '000a', '5'],
    [['int', 'long'], '020a', '{"long":5}'],
    [['string', 'bytes'], '020201', '{"bytes":"AQ=="}'],
    [['null', oracle], '020201', '"AQ=="'],
    [{ ...decimal, precision: 0 }, '01', '"AQ=="'],
    [{ ...decimal, scale: '2' }, '01', '"AQ=="'],
    [{ ...decimal, type: 'fixed', name: 'F', size: 1, precision: 3 }, '01', '"AQ=="'],
    [{ ...decimal, type: 'fixed', name: 'F', size: 1, precision: 2 }, '01', '"0.01"'],
    [{ ...uuid, type: 'int' }, '02', '1'],
    ['double', '0000000000000080', '-0.0'],
    ['float', '01000000', '1e-45'],
    [{ type: 'map', values: 'null' }, '040232023100', '{"2":null,"1":null}'],
  ])('%j: %s is decoded as %s', (schema, hex, json) => {
    expect([shown(avro(schema), hex), encoded(avro(schema), json)]).toEqual([json, hex]);
  });

  test.each([
    ['string', '02ff'],
    ['boolean', '02'],
    ['int', '8080808010'],
    ['long', 'ffffffffffffffffff7f'],
    [['null', { ...decimal, precision: 2 }], '020264'],
  ])('with schema %j, decoding %s fails instead of silently returning a different value', (schema, hex) => {
    expect(() => shown(avro(schema), hex)).toThrow();
  });

  // An Avro long is encoded like a Protobuf sint64.
  const write = (work: (writer: protobuf.Writer) => protobuf.Writer) =>
    Buffer.from(work(protobuf.Writer.create()).finish());
  const long = (value: bigint | number) => write((writer) => writer.sint64(String(value)));
  const sized = (bytes: Uint8Array) => Buffer.concat([long(bytes.length), bytes]);

  test("a value in Avro's own JSON encoding is exact, or refused", async () => {
    // That encoding has one character per byte, so these are the bytes that can pass for a number or for base64.
    const characters = fc.string({ unit: fc.constantFrom(...'0129-+eAb'), minLength: 1, maxLength: 4 });
    const fields = fc.record({
      type: fc.constantFrom<unknown>(decimal, 'bytes', 'string'),
      isOptional: fc.boolean(),
      text: characters,
    });
    const property = fc.property(fc.array(fields, { minLength: 1, maxLength: 3 }), (all) => {
      // Without a union, nothing tells four such bytes from base64.
      fc.pre(all.some(({ isOptional }) => isOptional) || all.every(({ type }) => type !== 'bytes'));
      const declared = all.map(({ type, isOptional }, at) => ({
        name: `f${at}`,
        type: isOptional ? ['null', type] : type,
      }));
      const schema = avro({ type: 'record', name: 'R', fields: declared });
      const values = all.map(({ type, isOptional, text }, at) => {
        return [`f${at}`, isOptional ? { [type === 'string' ? type : 'bytes']: text } : text];
      });
      const json = JSON.stringify(Object.fromEntries(values));

      if (all.some(({ type }) => type !== 'string')) expect(() => encode(schema, json)).toThrow();
      else {
        const bytes = all.flatMap(({ isOptional, text }) => [
          ...(isOptional ? [long(1)] : []),
          sized(Buffer.from(text)),
        ]);
        expect(encode(schema, json)).toEqual(Buffer.concat(bytes));
      }
    });
    await fc.assert(property, RUNS);
  });

  test('a stored value that its logical type forbids is shown, and is refused when it is sent again', async () => {
    const cutUuids = fc.tuple(fc.uuid(), fc.nat(35)).map(([id, at]) => id.slice(0, at) + id.slice(at + 1));
    const outside = (end: number) =>
      fc
        .oneof(
          fc.integer({ max: -1 }),
          fc.nat(1e6).map((more) => end + more),
        )
        .map(long);
    const forbidden = fc.oneof(
      fc.tuple(
        fc.constant(uuid),
        fc.oneof(texts, cutUuids).map((text) => sized(Buffer.from(text))),
      ),
      fc.tuple(fc.constant(time), outside(86_400_000)),
      fc.tuple(fc.constant({ type: 'long', logicalType: 'time-micros' }), outside(86_400_000_000)),
      fc.tuple(fc.constant(bigDecimal), fc.uint8Array({ maxLength: 2 }).map(sized)),
    );
    const rivals = fc.subarray<unknown>([
      'null',
      'double',
      { type: 'fixed', name: 'F', size: 3 },
      { type: 'map', values: ['string', 'long'] },
    ]);
    const property = fc.property(forbidden, rivals, ([type, bytes], others) => {
      const schema = avro([...others, type]);
      const json = decode(schema, Buffer.concat([long(others.length), bytes]));
      expect(() => encode(schema, json)).toThrow('must be');
    });
    await fc.assert(property, RUNS);
  });

  test('decoding and re-encoding yields the same bytes', async () => {
    const blocks = (items: Buffer[]) =>
      Buffer.concat([...(items.length > 0 ? [long(items.length)] : []), ...items, long(0)]);
    const strings = texts.map((text) => sized(Buffer.from(text)));
    interface Type {
      readonly name: string;
      readonly schema: unknown;
      readonly bytes: fc.Arbitrary<Buffer>;
    }
    const epochTimes = fc
      .tuple(fc.bigInt(-(10n ** 9n), 4n * 10n ** 9n), fc.bigInt(0n, 9n))
      .map(([seconds, digits]) => seconds * 10n ** digits);
    let names = 0;
    const plain = (name: string, bytes: Type['bytes'], schema: unknown = name): fc.Arbitrary<Type> =>
      fc.constant({ name, schema, bytes });
    const named = (schema: object, bytes: Type['bytes']): Type => {
      const name = `T${names++}`;
      return { name, schema: { name, ...schema }, bytes };
    };
    const fresh = (schema: object, bytes: Type['bytes']) => fc.constant(null).map(() => named(schema, bytes));
    const three = fc.uint8Array({ minLength: 3, maxLength: 3 }).map((bytes) => Buffer.from(bytes));
    const scalars = fc.oneof(
      plain('null', fc.constant(Buffer.alloc(0))),
      plain('boolean', fc.constantFrom(Buffer.of(0), Buffer.of(1))),
      ...['int', date].map((schema) => plain('int', integers(32).map(long), schema)),
      plain('int', fc.nat(86_399_999).map(long), time),
      ...['long', millis, local, { ...millis, logicalType: 'timestamp-nanos' }].map((schema) =>
        plain('long', fc.oneof(integers(64), epochTimes).map(long), schema),
      ),
      plain(
        'float',
        fc.float().map((value) => write((writer) => writer.float(value))),
      ),
      plain(
        'double',
        fc.oneof(fc.double(), fc.nat(9)).map((value) => write((writer) => writer.double(value))),
      ),
      plain('string', strings),
      plain(
        'string',
        fc.uuid().map((id) => sized(Buffer.from(id))),
        uuid,
      ),
      plain('bytes', fc.uint8Array({ maxLength: 4 }).map(sized)),
      ...[oracle, { ...decimal, precision: 1 }, { ...decimal, precision: -1, scale: 0 }].map((schema) =>
        plain('bytes', fc.uint8Array({ maxLength: 60, size: 'max' }).map(sized), schema),
      ),
      // Avoid a first byte of 0 or 255, because such a byte may be redundant sign extension and would not be preserved.
      plain(
        'bytes',
        fc
          .tuple(fc.integer({ min: 1, max: 254 }), fc.uint8Array({ maxLength: 7 }))
          .map(([first, rest]) => sized(Buffer.of(first, ...rest))),
        decimal,
      ),
      fresh({ type: 'enum', symbols: ['A', 'NaN', 'abcd'] }, fc.nat(2).map(long)),
      fresh({ type: 'fixed', size: 3 }, three),
      // Three bytes cannot hold every number of seven digits, so this type is invalid.
      fresh({ ...decimal, type: 'fixed', size: 3, precision: 7 }, three),
      fresh(
        { ...decimal, type: 'fixed', size: 3, precision: 6 },
        fc.integer({ min: -999_999, max: 999_999 }).map((value) => Buffer.of(value >> 16, value >> 8, value)),
      ),
    );
    const { type: types } = fc.letrec<{ type: Type; branch: Type }>((tie) => ({
      type: fc.oneof(
        tie('branch'),
        fc.uniqueArray(tie('branch'), { minLength: 1, maxLength: 6, selector: ({ name }) => name }).map((all) => ({
          name: 'union',
          schema: all.map(({ schema }) => schema),
          bytes: fc.oneof(...all.map(({ bytes }, index) => bytes.map((each) => Buffer.concat([long(index), each])))),
        })),
      ),
      branch: fc.oneof(
        { maxDepth: 3 },
        { arbitrary: scalars, weight: 4 },
        tie('type').map(({ schema, bytes }) => ({
          name: 'array',
          schema: { type: 'array', items: schema },
          bytes: fc.array(bytes, { maxLength: 3 }).map(blocks),
        })),
        tie('type').map(({ schema, bytes }) => ({
          name: 'map',
          schema: { type: 'map', values: schema },
          bytes: fc
            .uniqueArray(fc.tuple(strings, bytes), { maxLength: 3, selector: ([key]) => key.toString('hex') })
            .map((entries) => blocks(entries.map((entry) => Buffer.concat(entry)))),
        })),
        fc
          .tuple(fc.constantFrom('id', 'long', 'map'), tie('type'))
          .map(([name, { schema, bytes }]) => named({ type: 'record', fields: [{ name, type: schema }] }, bytes)),
      ),
    }));
    const samples = types.chain(({ schema, bytes }) =>
      fc.tuple(fc.constant(schema), fc.array(bytes, { minLength: 5 })),
    );
    const property = fc.property(samples, ([type, values]) => {
      const schema = avro({
        type: 'record',
        name: 'Root',
        fields: [
          { name: 'n', type: 'int' },
          { name: 'value', type },
        ],
      });
      for (const hex of values.map((each) => `00${each.toString('hex')}`)) {
        const json = shown(schema, hex);
        expect(encoded(schema, json)).toBe(hex);
        // The conversion of an edited field leaves the others as they are.
        expect(load(schema, json.replace('"n":0', '"n":"0"')).toString('hex')).toBe(hex);
      }
    });
    await fc.assert(property, RUNS);
  });
});

describe('Protobuf', () => {
  test.each([
    ['int64 a = 1;', '{"a":9007199254740993.0}', '088180808080808010'],
    ['int64 a = 1;', '{"a":"9.007199254740993e15"}', '088180808080808010'],
    ['float a = 1;', '{"a":3.4028235e38}', '0dffff7f7f'],
    ['bytes a_b = 1; int32 c = 2;', '{"c":0,"a_b":"-_8"}', '0a02fbff'],
    ['@Value a = 1;', '{"a":18014398509481984}', '0a09110000000000005043'],
  ])('%s: %s is encoded as %s', (fields, json, hex) => {
    expect(encoded(proto(fields), json)).toBe(`00${hex}`);
  });

  test.each([
    ['int32 a = 1;', '{"a":1.0000000000000000001}', 'a must be an integer of type int32'],
    ['uint64 a = 1;', '{"a":-1}', 'a must be an integer of type uint64'],
    ['repeated float a = 1;', '{"a":[1,16777217]}', 'a[1] must be a number that a float can hold'],
    ['float a = 1;', '{"a":1e-300}', 'the nearest is 0'],
    ['double a = 1;', '{"a":9007199254740993}', 'the nearest is 9007199254740992'],
    ['@Struct a = 1;', '{"a":{"id":9007199254740993}}', 'a[id] must be a number that a double can hold'],
    ['string a = 1;', '{"a":12345678901234567890}', 'a must be a string'],
    ['string a = 1;', '{"a":"\\ud800"}', 'unpaired surrogate'],
    ['bytes a = 1;', '{"a":"AQ==AQ=="}', 'a must be base64'],
    ['int32 a = 1;', '{"a":1,"a":2}', 'a cannot be set together with a'],
    ['int32 a_b = 1;', '{"a_b":1,"aB":2}', 'aB cannot be set together with a_b'],
    ['M a = 1;', '{"a":{"b":1}}', 'a.b is not a field of M'],
    ['oneof o { int32 a = 1; int32 b = 2; }', '{"a":1,"b":2}', 'b cannot be set together with a'],
    ['map<int32, bool> a = 1;', '{"a":{"1":true,"01":false}}', 'a[01] is a duplicate map key'],
    ['@Timestamp a = 1;', '{"a":"2023-02-30T00:00:00Z"}', 'a valid timestamp'],
    ['@Any a = 1;', '{"a":{"id":1}}', 'a.@type must be'],
    ['@Any a = 1;', '{"a":{"@type":"/google.protobuf.Duration","value":"1s","b":1}}', 'only @type and value'],
    ['@Any a = 1;', '{"a":{"@type":"/X"}}', 'no message for the @type /X'],
    ['@Any a = 1;', '{"a":{"@type":"/X","@unknown":"CAE=","b":1}}', 'no message for the @type /X'],
    ['int32 a = 1;', '{"@unknown":"CAE="}', 'fields that M does not declare'],
    ['int32 a = 1;', '{"@unknown":"EA=="}', 'fields that M does not declare'],
  ])('%s: %s is rejected', (fields, json, message) => {
    expect(() => encode(proto(fields), json)).toThrow(message);
  });

  test.each([
    ['int32 a = 1;', '08011007', '{"a":1,"@unknown":"EAc="}'],
    ['double a = 1;', '090000000000000080', '{"a":-0.0}'],
    ['float a = 1;', '0dcdcccc3d', '{"a":0.1}'],
    ['E a = 1;', '0807', '{"a":7}'],
    ['map<int32, bool> a = 1;', '0a04080210010a0408011000', '{"a":{"2":true,"1":false}}'],
    ['@Duration a = 1;', '0a0b10ffffffffffffffffff01', '{"a":"-0.000000001s"}'],
    ['@FieldMask a = 1;', '0a050a03615f62', '{"a":"aB"}'],
    ['@Any a = 1; int32 b = 2;', '0a080a022f58120208011007', '{"a":{"@type":"/X","@unknown":"CAE="},"b":7}'],
    ['@Any a = 1;', '0a040a022f58', '{"a":{"@type":"/X","@unknown":""}}'],
    ['@Any a = 1;', '0a0412020801', '{"a":{"@type":"","@unknown":"CAE="}}'],
  ])('%s: %s is decoded as %s', (fields, hex, json) => {
    expect([shown(proto(fields), `00${hex}`), encoded(proto(fields), json)]).toEqual([json, `00${hex}`]);
  });

  // See https://protobuf.dev/programming-guides/field_presence/.
  test.each([
    ['bool a = 2; E b = 1; int64 c = 3; string d = 4; bytes e = 5;', '{"b":"A","a":false,"c":"0","d":"","e":""}'],
    ['repeated M a = 1; map<string, M> b = 2; double c = 3;', '{"a":[],"b":{},"c":0}'],
    ['optional int32 a = 1; oneof o { int32 b = 2; } M c = 3; @Int32Value d = 4;', '{}'],
  ])('%s: an empty message is decoded as %s', (fields, json) => {
    expect([shown(proto(fields), '00'), encoded(proto(fields), json)]).toEqual([json, '00']);
  });

  test.each([
    ['syntax = "proto2"; message M { optional int32 a = 1 [default = 5]; repeated int32 b = 2; }', '{"b":[]}'],
    ['edition = "2023"; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; }', '{"b":0}'],
    ['edition = "2023"; option features.field_presence = IMPLICIT; message M { int32 a = 1; M b = 2; }', '{"a":0}'],
  ])('%s: an empty message is decoded as %s', (file, json) => {
    expect(shown(parsed(parseProtobuf, file), '00')).toBe(json);
  });

  // The expected results follow https://protobuf.dev/programming-guides/encoding/#last-one-wins and the #packed section
  // of the same page.
  test.each([
    ['int32 a = 1;', '08010802', '{"a":2}'],
    ['M a = 1; int32 b = 2; int32 c = 3;', '0a0210010a021802', '{"a":{"b":1,"c":2},"b":0,"c":0}'],
    ['oneof o { int32 a = 1; int32 b = 2; }', '08011002', '{"b":2}'],
    ['repeated int32 a = 1;', '08010a020203', '{"a":[1,2,3]}'],
  ])('%s: the non-canonical encoding %s is decoded as %s', (fields, hex, json) => {
    expect(shown(proto(fields), `00${hex}`)).toBe(json);
  });

  test.each([
    ['string a = 1;', '0a01ff'],
    ['string a = 1;', '0801'],
    ['oneof o { string a = 1; int32 b = 2; }', '08011002'],
    ['@Value a = 1;', '0a0911000000000000f87f'],
    ['@Int32Value a = 1;', '0a021001'],
    ['@Timestamp a = 1;', '0a06108094ebdc03'],
    ['@FieldMask a = 1;', '0a040a026142'],
  ])('with the field %s, decoding %s fails instead of silently returning a different value', (fields, hex) => {
    expect(() => shown(proto(fields), `00${hex}`)).toThrow();
  });

  test('supports proto2 required fields, closed enums, groups and extensions', () => {
    const schema = proto(
      `required int32 a = 1; optional E e = 2; optional group G = 3 { optional int32 b = 1; } repeated int32 r = 4;
      extensions 9; extend M { optional bool x = 9; }`,
      'proto2',
    );
    const hex = '0008001b08011c200120024801';
    const json = '{"a":0,"g":{"b":1},"r":[1,2],"[M.x]":true}';
    expect([shown(schema, hex), encoded(schema, json)]).toEqual([json, hex]);
    expect(() => encode(schema, '{}')).toThrow('a is missing');
    expect(() => encode(schema, '{"a":1,"e":"C"}')).toThrow('e must be one of A, B');
    const newer = '{"a":0,"e":7,"r":[]}';
    expect(shown(schema, '0008001007')).toBe(newer);
    expect(() => encode(schema, newer)).toThrow('e must be one of A, B');
  });

  test('supports extensions at the top level of a file, and in its imports', () => {
    const order = 'syntax = "proto2"; package shop; message Order { optional int32 id = 1; extensions 100 to 199; }';
    const text = `syntax = "proto2"; package app; import "order.proto"; import "google/protobuf/descriptor.proto";
      message M { optional shop.Order order = 1; }
      extend google.protobuf.FieldOptions { optional bool secret = 5000; }
      extend shop.Order { optional M origin = 101; repeated int32 codes = 102 [packed = true]; }`;
    const references = [{ name: 'order.proto', text: `${order} extend Order { optional string note = 100; }` }];
    const schema = parseProtobuf({ text, references, isNew: true });

    const hex = '000a0f0807a206026869aa0600b206020102';
    const json = '{"order":{"id":7,"[shop.note]":"hi","[app.origin]":{},"[app.codes]":[1,2]}}';
    expect([shown(schema, hex), encoded(schema, json)]).toEqual([json, hex]);
  });

  // See https://protobuf.dev/editions/features/.
  test.each([
    ['syntax = "proto2";', 'repeated int32 a = 1 [packed = true];', '{"a":[1]}', '0a0101'],
    ['syntax = "proto3";', 'repeated int32 a = 1 [packed = false];', '{"a":[1]}', '0801'],
    ['edition = "2023";', 'repeated int32 a = 1;', '{"a":[1]}', '0a0101'],
    [
      'edition = "2023"; option features.repeated_field_encoding = EXPANDED;',
      'repeated int32 a = 1;',
      '{"a":[1]}',
      '0801',
    ],
    ['edition = "2023";', 'M a = 1 [features = { message_encoding: DELIMITED }];', '{"a":{}}', '0b0c'],
    [
      'edition = "2023"; option features.message_encoding = DELIMITED;',
      'map<bool, M> a = 1;',
      '{"a":{"true":{"a":{}}}}',
      '0a0408011200',
    ],
    [
      'edition = "2023"; option features.field_presence = IMPLICIT;',
      'int32 a = 1 [features.field_presence = EXPLICIT];',
      '{"a":0}',
      '0800',
    ],
    [
      'syntax = "proto3"; import "google/protobuf/descriptor.proto";',
      'google.protobuf.FieldDescriptorProto a = 1;',
      '{"a":{"oneofIndex":0}}',
      '0a024800',
    ],
  ])('%s %s: %s is %s', (head, field, json, hex) => {
    const schema = parsed(parseProtobuf, `${head} message M { ${field} }`);
    expect([shown(schema, `00${hex}`), encoded(schema, json)]).toEqual([json, `00${hex}`]);
  });

  test('a field of an edition can be required', () => {
    const file = 'edition = "2023"; message M { int32 a = 1 [features.field_presence = LEGACY_REQUIRED]; }';
    expect(() => encode(parsed(parseProtobuf, file), '{}')).toThrow('a is missing');
  });

  test('a Value of no kind is shown as null', () => {
    expect(shown(proto('@Value a = 1;'), '000a00')).toBe('{"a":null}');
    expect(shown(proto('@Struct a = 1;'), '000a050a030a016b')).toBe('{"a":{"k":null}}');
  });

  test('the standard google.type messages have their oneofs', () => {
    const schema = parsed(
      parseProtobuf,
      `syntax = "proto3"; import "google/type/phone_number.proto"; import "google/type/datetime.proto";
      message M { google.type.PhoneNumber a = 1; google.type.DateTime b = 2; }`,
    );
    expect(shown(schema, '000a051203120131')).toBe('{"a":{"shortCode":{"regionCode":"","number":"1"},"extension":""}}');
    expect(() => encode(schema, '{"b":{"utcOffset":"0s","timeZone":{}}}')).toThrow('cannot be set together');
  });

  test('decoding and re-encoding yields the same bytes', async () => {
    const longs = (min?: bigint) => integers(64, min).map(String);
    const ints = (min?: bigint) => integers(32, min).map(Number);
    const scalars = Object.entries<fc.Arbitrary<unknown>>({
      int32: ints(),
      sint32: ints(),
      sfixed32: ints(),
      uint32: ints(0n),
      fixed32: ints(0n),
      int64: longs(),
      sint64: longs(),
      sfixed64: longs(),
      uint64: longs(0n),
      fixed64: longs(0n),
      float: fc.float(),
      double: fc.double(),
      bool: fc.boolean(),
      string: texts,
      E: ints(),
      bytes: fc.uint8Array({ maxLength: 4 }),
    });
    const fields = scalars.flatMap(([type, values]): [string, fc.Arbitrary<unknown>][] => [
      [type, values],
      [`optional ${type}`, values],
      [`repeated ${type}`, fc.array(values, { maxLength: 3 })],
      [
        `map<string, ${type}>`,
        fc.dictionary(
          texts.filter((key) => key !== '__proto__'),
          values,
          { maxKeys: 3 },
        ),
      ],
    ]);
    // The schema under test omits the last few fields, as if the data had been written with a newer schema.
    const declare = (all: typeof fields) =>
      `M next = 1; ${all.map(([type], at) => `${type} f${at} = ${at + 2};`).join('')}`;
    const schema = proto(declare(fields.slice(0, -4)));
    const { root } = protobuf.parse(`syntax = "proto3"; message M { ${declare(fields)} } enum E { A = 0; B = 1; }`);
    const writer = root.lookupType('M');
    const messages = fc.record(Object.fromEntries(fields.map(([, values], at) => [`f${at}`, values])), {
      requiredKeys: [],
    });
    const property = fc.property(messages, fc.option(messages), (message, next) => {
      const hex = `00${Buffer.from(writer.encode(writer.fromObject({ ...message, next })).finish()).toString('hex')}`;
      const json = shown(schema, hex);
      expect(encoded(schema, json)).toBe(hex);
      // The conversion of an edited field leaves the others as they are.
      expect(load(schema, json.replace(/"f48":(\w+)/, '"f48":"$1"')).toString('hex')).toBe(hex);
    });
    await fc.assert(property, { ...RUNS, numRuns: 100 });
  });
});

describe('JSON Schema', () => {
  test.each([
    [
      '0.01',
      ['19.99', '0.07', '1.15', '4.35', '-9.99', '20', '0', '1e21', '"text"'],
      ['19.995', '0.001', '1e-20', '1e999'],
    ],
    ['0.05', ['0.15', '1.1', '3'], ['0.12']],
    ['1e-8', ['0.00000029', '21000000.00000001'], ['1e-9']],
    ['3', ['9', '9.0'], ['10', '4.5', '1e22']],
    ['1024', ['1152921504606846976'], ['1000']],
  ])('multipleOf %s accepts %j and rejects %j', (step, accepted, rejected) => {
    const schema = parsed(parseJsonSchema, `{"multipleOf":${step}}`);
    for (const value of accepted) expect(String(encode(schema, value))).toBe(value);
    for (const value of rejected) expect(() => encode(schema, value), value).toThrow(`must be multiple of ${step}`);
  });

  const schema = parsed(parseJsonSchema, '{}');

  test('invalid UTF-8 is rejected instead of decoded as U+FFFD', () => {
    expect(() => shown(schema, '22ff22')).toThrow('not UTF-8');
  });

  test('decoding and re-encoding yields the same bytes', async () => {
    const property = fc.property(
      fc.jsonValue({ stringUnit: 'binary' }),
      integers(128),
      fc.nat(2),
      (value, id, indent) => {
        const hex = Buffer.from(`{"2": ${id}, "1": ${JSON.stringify(value, null, indent)}}`).toString('hex');
        expect(encoded(schema, shown(schema, hex))).toBe(hex);
      },
    );
    await fc.assert(property, RUNS);
  });
});
