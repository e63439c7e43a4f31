/** A Protobuf schema's text and descriptor (`format=serialized`) are equivalent, whichever was registered. */
import { describe, expect, test } from 'vitest';
import { proto, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const register = async (subject: string, body: object, query = '') =>
  (await ask(`POST /subjects/${subject}/versions${query}`, body)).body;
const serialized = async (id: number) => (await ask(`GET /schemas/ids/${id}?format=serialized`)).body.schema;
const descriptor = (schema: string) => ({ schemaType: 'PROTOBUF', schema });

const RULES = proto(`package acme;
  import "google/protobuf/descriptor.proto";
  enum Level { LOW = 0; HIGH = 1; }
  message Limits { sint64 min = 1; uint64 max = 2; double ratio = 3; repeated string names = 4; Limits inner = 5; bytes raw = 6; }
  extend google.protobuf.FieldOptions { optional Limits limits = 50001; optional Level level = 50002; }
  extend google.protobuf.FileOptions { string owner = 50001; }
  extend google.protobuf.OneofOptions { bool required = 50001; }
  extend google.protobuf.EnumValueOptions { int32 weight = 50001; }
  extend google.protobuf.MethodOptions { string path = 50001; }`);
const ORDER = proto(
  String.raw`package acme.shop;
  import "rules.proto";
  option java_package = "com.acme";
  option (owner) = "a\tb" 'ä';
  message Order {
    optional int64 id = 1 [default = 9223372036854775807, (acme.level) = HIGH, deprecated = true];
    optional bytes raw = 2 [default = "\001\377\"", (limits).min = -0x10, (limits).inner.ratio = -1.5e-3];
    optional string note = 3 [(.acme.limits) = { max: 18446744073709551615 names: ["a", "b"]; names: "c", raw: "\xff" }];
    oneof paid { option (required) = true; bool cash = 4; }
  }
  enum State { NEW = 0 [(weight) = -1]; }
  service Shop { rpc Buy (Order) returns (Order) { option idempotency_level = IDEMPOTENT; option (path) = "/buy"; } }`,
  'proto2',
);
/** From protoc 35.1, without the `json_name` that it adds to each field. */
const ORDER_DESCRIPTOR =
  'CgdkZWZhdWx0EglhY21lLnNob3AaC3J1bGVzLnByb3RvIqUBCgVPcmRlchInCgJpZBgBIAEoAzoTOTIyMzM3MjAzNjg1NDc3NTgwN0IGGAGQ' +
  'tRgBEioKA3JhdxgCIAEoDDoKXDAwMVwzNzdcIkIRirUYDQgfKgkZ+n5qvHSTWL8SKQoEbm90ZRgDIAEoCUIbirUYFxD///////////8BIgFh' +
  'IgFiIgFjMgH/Eg4KBGNhc2gYBCABKAhIAEIMCgRwYWlkEgSItRgBKh8KBVN0YXRlEhYKA05FVxAAGg2ItRj///////////8BMj4KBFNob3AS' +
  'NgoDQnV5EhAuYWNtZS5zaG9wLk9yZGVyGhAuYWNtZS5zaG9wLk9yZGVyIguQAgKKtRgEL2J1eUITCghjb20uYWNtZYq1GAVhCWLDpA==';

const TAGGED = proto(String.raw`import "confluent/meta.proto";
  message M {
    option (confluent.message_meta).doc = "ä \"q\"";
    string email = 1 [(confluent.field_meta).tags = "PII", (confluent.field_meta).tags = "EU"];
    bytes price = 2 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }];
  }`);
/** From Confluent's Java client, plus the label that protoc also sets on proto3 fields. */
const TAGGED_DESCRIPTOR =
  'CgdkZWZhdWx0GhRjb25mbHVlbnQvbWV0YS5wcm90byJNCgFNEhsKBWVtYWlsGAEgASgJQgyCRAkaA1BJSRoCRVUSHgoFcHJpY2UYAiABKAxC' +
  'D4JEDBIKCgVzY2FsZRIBMjoLgkQICgbDpCAicSJiBnByb3RvMw==';

describe.each([
  { name: "Confluent's tags", text: TAGGED, bytes: TAGGED_DESCRIPTOR },
  { name: 'custom options and defaults', text: ORDER, bytes: ORDER_DESCRIPTOR },
])('$name', ({ text, bytes }) => {
  const references = [{ name: 'rules.proto', subject: 'rules', version: 1 }];

  test.each([
    ['text', text, descriptor(bytes)],
    ['a descriptor', descriptor(bytes), text],
  ])('are preserved when registered as %s', async (_, registered, other) => {
    await register('rules', RULES);
    expect(await register('a', { ...registered, references })).toMatchObject({ id: 2 });
    expect(await serialized(2)).toBe(bytes);
    expect((await ask('POST /subjects/a', { ...other, references })).body).toMatchObject({ id: 2 });
  });
});

test("Confluent's tags need no import", async () => {
  await register('a', proto('message M { string a = 1 [(confluent.field_meta).tags = "PII"]; }'));
  // Option field 1088, containing field 3.
  expect(Buffer.from(await serialized(1), 'base64').toString('hex')).toContain('8244051a03504949');
});

test.each([
  ['(confluent.field_meta) = { tags: ["A", "B"] }', '(confluent.field_meta) = { tags: ["C", "B"] }'],
  ['(undeclared).tags = "A", (undeclared).tags = "B"', '(undeclared).tags = "C", (undeclared).tags = "B"'],
])('[%s] and [%s] are different versions', async (...options) => {
  for (const each of options) await register('a', proto(`message M { string a = 1 [${each}]; }`));
  expect((await ask('GET /subjects/a/versions')).body).toEqual([1, 2]);
});

test('an import that only declares options needs no reference, and is not in the descriptor', async () => {
  const text = proto('import "validate.proto"; message M { string a = 1 [(validate.rules).string.min_len = 1]; }');
  expect(await register('a', text)).toMatchObject({ id: 1, ...text });
  await register('b', proto('message M { string a = 1; }'));
  expect(await serialized(1)).toBe(await serialized(2));
  expect((await register('c', proto('import "item.proto"; message M { Item a = 1; }'))).message).toMatch(
    /Item is not declared or imported; the references lack item.proto/,
  );
});

test('a table with 1,000 decimal columns is accepted', async () => {
  const params = 'params: [{ key: "precision", value: "20" }, { key: "scale", value: "2" }]';
  const columns = Array.from(
    { length: 1000 },
    (_, at) => `confluent.type.Decimal c${at} = ${at + 1} [(confluent.field_meta) = { ${params} }];`,
  );
  const imports = 'import "confluent/meta.proto"; import "confluent/type/decimal.proto";';
  expect(await register('a', proto(`${imports} message Row { ${columns.join('\n')} }`))).toMatchObject({ id: 1 });
});

test('an error after a multi-line option reports the correct line', async () => {
  const text = proto('message M {\n  bool a = 1 [(b) = {\n    c: 1\n  }];\n  bool = 2;\n}');
  expect((await register('a', text)).message).toMatch(/line 6/);
});

describe('a map with an explicit entry type', () => {
  const LINE = 'message Line { string sku = 1; }';
  const ENTRY = 'message CountsEntry { option map_entry = true; string key = 1; int32 value = 2; }';
  const SHORT = proto(`message M { map<string, int32> counts = 1; ${LINE} }`);
  const LONG = proto(`message M { repeated .M.CountsEntry counts = 1; ${ENTRY} ${LINE} }`);
  const decoded = async (hex: string) => {
    await broker.produce('t', { value: Buffer.from(hex, 'hex') });
    return (await ask('GET /consume?topic=t&decode=true&format=json')).body.messages[0].value.json;
  };

  test('equals the map<> form with normalize=true', async () => {
    await register('a', SHORT);
    expect((await ask('POST /subjects/a?normalize=true', LONG)).body).toMatchObject({ id: 1 });
  });

  test('is decoded as a map', async () => {
    await register('a', LONG);
    expect(await decoded('0000000001' + '00' + '0a050a016b1007')).toEqual({ counts: { k: 7 } });
  });

  test('preserves nested message indexes in a descriptor', async () => {
    await register('a', LONG);
    const { id } = await register('b', descriptor(await serialized(1)));
    expect(await decoded(`000000000${id}0400020a0178`)).toEqual({ sku: 'x' });
  });

  test('does not shift nested message indexes if registered with normalize=true', async () => {
    await register('a', LONG, '?normalize=true');
    expect(await decoded('0000000001' + '040000' + '0a0178')).toEqual({ sku: 'x' });
  });
});

test.each([
  ['', 'message M { oneof o { bool a = 1; } bool b = 2; }', 'message M { bool b = 2; oneof o { bool a = 1; } }'],
  [
    '?normalize=true',
    'enum E { A = 0; C = 2; B = 1; reserved 9, 5; }',
    'enum E { reserved 5, 9; A = 0; B = 1; C = 2; }',
  ],
  [
    '?normalize=true',
    'message M { oneof p { bool b = 2; } oneof o { bool a = 1; } }',
    'message M { oneof o { bool a = 1; } oneof p { bool b = 2; } }',
  ],
])('a lookup%s finds %s as %s', async (query, registered, wanted) => {
  await register('a', proto(registered));
  expect((await ask(`POST /subjects/a${query}`, proto(wanted))).body).toMatchObject({ id: 1 });
});

test('a lookup finds a schema as normalized by the Java client', async () => {
  const file = (fallback: string, option: string) =>
    proto(
      `import "google/protobuf/descriptor.proto"; extend google.protobuf.MessageOptions { optional M m = 50000; }
      message M { option ${option}; optional double a = 1 [default = ${fallback}]; extensions 2; }
      extend M { optional bool b = 2; }`,
      'proto2',
    );
  await register('a', file('9.0', '(m).(b) = true'));
  expect((await ask('POST /subjects/a?normalize=true', file('9', '(m) = { b: true }'))).body).toMatchObject({ id: 1 });
});
