/**
 * Tests behavior that users rely on when they migrate from Confluent Schema Registry. The expected GUIDs and schema
 * texts were computed by Confluent's Java client.
 */
import { describe, expect, test } from 'vitest';
import { avro, jsonSchema, optional, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const send = async (route: string, body?: unknown) => (await ask(route, body)).body;
const register = (subject: string, body: object, query = '') =>
  send(`POST /subjects/${subject}/versions${query}`, body);

const STRING = { schema: '"string"' };
const V1 = avro(['id']);
const V2 = avro(['id', optional('note')]);
const OWNER = { properties: { owner: 't' } };
const GUID = '00112233-4455-6677-8899-aabbccddeeff';
const rule = (name: string, more = {}) => ({ name, type: 'CEL', ...more });

describe('GUIDs', () => {
  const metadata = {
    tags: { b: ['PII', 'A'], a: ['x'] },
    properties: { z: 'ä', 10: '1', 9: '2' },
    sensitive: ['z', '9'],
  };
  const mask = { type: 'CEL_FIELD', tags: ['PII', 'A'], params: { b: '1', a: '2' }, expr: "'x'", disabled: true };
  const ruleSet = {
    domainRules: [rule('mask', { ...mask, onFailure: 'ERROR,NONE' })],
    migrationRules: [rule('up', { doc: 'd', kind: 'CONDITION', mode: 'UPGRADE', type: 'JSONATA', onSuccess: 'NONE' })],
  };

  test.each([
    ['2844865b-0ea5-cab5-a5a1-790c40a624ed', { ...avro([], 'In'), metadata: OWNER }],
    ['d1db814e-591e-ba61-f8af-1350eae40971', { ...STRING, metadata, ruleSet }],
    ['cecc02e2-232b-87f1-1b0c-aa0e70dbb74d', { ...STRING, ruleSet: { domainRules: [] } }],
  ])('are derived from the schema with its metadata and rules: %s', async (guid, body) => {
    expect(await register('a', body)).toMatchObject({ guid });
    expect(await send(`GET /schemas/guids/${guid}`)).toMatchObject({ schema: body.schema });
  });

  test("that are supplied in IMPORT mode are preserved, stored in the same field as in Confluent's registry, and never assigned to another schema", async () => {
    await send('PUT /mode', { mode: 'IMPORT' });
    expect(await register('a', { ...STRING, id: 7, guid: GUID })).toMatchObject({ id: 7, guid: GUID });
    expect(await send(`GET /schemas/guids/${GUID}`)).toMatchObject(STRING);
    expect(String((await broker.records('_schemas')).at(-1)?.value)).toContain('"md5":"ABEiM0RVZneImaq7zN3u/w=="');
    expect(await register('b', { ...V1, id: 8, guid: GUID })).toMatchObject({ error_code: 42_205 });
    expect(await register('b', { ...STRING, id: 7 })).toMatchObject({ guid: GUID });
  });

  test('IMPORT mode does not normalize schemas', async () => {
    const schema = jsonSchema({ type: 'string', title: 'A' });
    await send('PUT /config', { normalize: true });
    await send('PUT /mode', { mode: 'IMPORT' });
    expect(await register('a', { ...schema, id: 7 }, '?normalize=true')).toMatchObject(schema);
  });

  test('a normalized Avro schema has the same text as in Confluent, because the GUID is derived from that text', async () => {
    const z = { b: 1, a: [{ d: 1, c: 2 }] };
    const schema = JSON.stringify({
      type: 'bytes',
      z,
      'connect.name': 'x',
      scale: 2,
      precision: 5,
      logicalType: 'decimal',
    });
    expect((await register('a', { schema }, '?normalize=true')).schema).toBe(
      '{"type":"bytes","logicalType":"decimal","precision":5,"scale":2,"connect.name":"x","z":{"a":[{"c":2,"d":1}],"b":1}}',
    );
  });
});

describe('a lookup or a repeated registration', () => {
  const withProperties = (properties: object) => avro([{ name: 'id', type: 'string', ...properties }]);

  test.each([
    ['omits the metadata', { ...V1, metadata: OWNER }, V1],
    ['omits the empty rule set', { ...V1, ruleSet: {} }, V1],
    ['adds empty fields', { ...V1, metadata: OWNER }, { ...V1, metadata: { ...OWNER, tags: {}, sensitive: null } }],
    [
      'spells out rule defaults',
      { ...V1, ruleSet: { domainRules: [rule('a')] } },
      { ...V1, ruleSet: { domainRules: [rule('a', { kind: 'TRANSFORM', mode: 'WRITEREAD', disabled: false })] } },
    ],
    ['omits confluent:version', { ...V1, metadata: OWNER, version: 1 }, V1],
    [
      'orders the keys differently',
      withProperties({ a: 1, b: { c: 1, d: 2 } }),
      withProperties({ b: { d: 2, c: 1 }, a: 1 }),
    ],
  ])('finds the schema even if the request %s', async (_, registered, wanted) => {
    await register('a', registered);
    expect(await send('POST /subjects/a', wanted)).toMatchObject({ id: 1 });
    expect(await register('a', wanted)).toMatchObject({ id: 1, version: 1 });
  });

  test("finds an older version that has no metadata, unless the registry's config adds rules to the schema", async () => {
    await register('a', V1);
    await register('a', { ...V2, metadata: OWNER });
    expect(await register('a', V1)).toMatchObject({ version: 1 });
    const overrideRuleSet = { domainRules: [rule('encrypt')] };
    await send('PUT /config/a', { overrideRuleSet });
    expect(await register('a', V1)).toMatchObject({ version: 3, metadata: OWNER, ruleSet: overrideRuleSet });
  });

  test('makes an older schema the latest version if the request specifies an explicit version number', async () => {
    for (const each of [V1, V2]) await register('a', each);
    const third = { id: 3, version: 3, metadata: { properties: { 'confluent:version': '3' } } };
    expect(await register('a', { ...V1, version: -1 })).toMatchObject(third);
    expect(await register('a', { ...V1, version: -1 })).toMatchObject(third);
    expect(await register('a', { ...V1, version: 3 })).toMatchObject({ error_code: 42_201 });
  });
});

describe('an invalid Avro default', () => {
  const invalid = (name: string) => ({ name, type: 'string', default: null });

  test('is accepted with validateNewSchemas=false', async () => {
    expect((await register('a', avro([invalid('a')]))).message).toContain('validateNewSchemas=false');
    await send('PUT /config', { validateNewSchemas: false });
    expect(await register('a', avro([invalid('a')]))).toMatchObject({ id: 1 });
  });

  test('may be carried over from an imported schema version, but cannot be introduced by a new version', async () => {
    await send('PUT /mode', { mode: 'IMPORT' });
    await register('a', { ...avro([invalid('a')]), id: 1 });
    await send('PUT /mode', { mode: 'READWRITE' });
    expect(await register('a', avro([invalid('a'), optional('b')]))).toMatchObject({ version: 2 });
    expect((await register('a', avro([invalid('a'), invalid('c')]))).message).toContain('the field c');
  });
});

describe('routes', () => {
  test('accept a trailing slash', async () => {
    expect(await send('POST /subjects/a/versions/', V1)).toMatchObject({ id: 1 });
    expect(await send('POST /compatibility/subjects/a/versions/', avro(['other']))).toEqual({ is_compatible: false });
    expect(await send('POST /subjects/a/', V1)).toMatchObject({ id: 1 });
  });

  test("/schemas/ids/N returns the schema's timestamp and its version number in the queried subject", async () => {
    await register('a', V2);
    for (const each of [V1, V2]) await register('b', each);
    const ts = (await broker.records('_schemas')).at(-1)?.timestamp;
    expect(await send('GET /schemas/ids/1?subject=b')).toMatchObject({ subject: 'b', version: 2, ts, deleted: false });
  });

  test('/schemas lists aliases, filters by rule, and returns the schemas of only one context', async () => {
    await register('a', { ...V1, ruleSet: { domainRules: [rule('check')] } });
    for (const subject of ['b', ':.other:c']) await register(subject, V2);
    await send('PUT /config/x', { alias: 'b' });
    expect(await send('GET /schemas')).toMatchObject([{ subject: 'a' }, { subject: 'b' }]);
    expect(await send('GET /schemas?ruleType=CEL')).toMatchObject([{ subject: 'a' }]);
    expect(await send('GET /schemas?aliases=true&subjectPrefix=x')).toMatchObject([{ subject: 'b', aliases: ['x'] }]);
  });

  test('a version lookup also searches other contexts, and referenceFormat=qualified adds the context to each reference', async () => {
    await register(':.other:item', avro([], 'Item'));
    const references = [{ name: 'Item', subject: 'item', version: 1 }];
    await register(':.other:a', { ...avro([{ name: 'item', type: 'Item' }]), references });
    expect(await send('GET /subjects/a/versions/1?referenceFormat=qualified')).toMatchObject({
      references: [{ subject: ':.other:item' }],
    });
    expect(await send('GET /contexts/.other/contexts')).toEqual(['.', '.other']);
  });

  test('force=true skips the compatibility check, and verbose=true explains an invalid schema', async () => {
    await register('a', V1);
    expect(await register('a', avro(['other']), '?force=true')).toMatchObject({ version: 2 });
    expect(await send('POST /compatibility/subjects/a/versions?verbose=true', { schema: '{' })).toEqual({
      is_compatible: false,
      messages: [expect.stringContaining('Invalid schema')],
    });
  });

  test('a mode can be removed by setting it to null, and recursive=true removes the modes of a whole context', async () => {
    for (const scope of ['a', 'b', ':.other:a']) await send(`PUT /mode/${scope}`, { mode: 'READONLY' });
    await send('PUT /mode/a', { mode: null });
    await send('DELETE /mode/:.other:?recursive=true');
    const modes = await Promise.all(['a', 'b', ':.other:a'].map((scope) => send(`GET /mode/${scope}`)));
    expect(modes).toMatchObject([{ error_code: 40_409 }, { mode: 'READONLY' }, { error_code: 40_409 }]);
  });
});

describe('settings', () => {
  test('can be removed by setting them to null, and the response lists the remaining settings', async () => {
    await send('PUT /config', { compatibilityLevel: 'FULL', compatibilityGroup: 'major' });
    expect(await send('PUT /config', { compatibilityGroup: null })).toEqual({ compatibility: 'FULL' });
    expect(await send('GET /config')).toEqual({ compatibilityLevel: 'FULL' });
  });

  test('with validateFields enabled, a schema is rejected if it uses a reserved field name or removes a name from the reserved list', async () => {
    const reserving = (names: string) => ({ metadata: { properties: { 'confluent:reserved': names } } });
    await send('PUT /config', { validateFields: true });
    expect(await register('a', { ...V1, ...reserving('note, old') })).toMatchObject({ id: 1 });
    expect((await register('a', V2)).message).toContain('has a field named note');
    expect((await register('a', { ...V1, ...reserving('note') })).message).toContain('reserves the field old');
  });

  test.each([
    ['PUT /config', { validateRules: true }, 422],
    ['PUT /config', { compatibilty: 'NONE' }, 422],
    ['PUT /config', { aliasForDeks: 'a' }, 422],
    ['PUT /config', { defaultRuleSet: { domainRules: [{ name: 'a' }] } }, 42_210],
    ['PUT /mode', { mod: 'READONLY' }, 422],
    ['GET /schemas/ids/1?findTags=PII', undefined, 422],
    ['POST /subjects/a/versions', { ...V1, schemaTagsToAdd: [{ tags: ['PII'] }] }, 422],
    ['POST /subjects/a/versions', { ...V1, metadata: { tags: { id: 'PII' } } }, 422],
    ['POST /subjects/a/versions', { ...V1, ruleSet: { domainRules: [rule('a'), rule('a')] } }, 42_210],
    ['POST /subjects/a/versions', { ...V1, ruleSet: { migrationRules: [rule('a', { mode: 'READ' })] } }, 42_210],
  ])('%s with %j is rejected because it would have no effect', async (route, body, code) => {
    expect(await send(route, body)).toMatchObject({ error_code: code });
  });
});

describe('JSON Schema', () => {
  const accepts = async (json: unknown) =>
    (await ask('POST /produce', { topic: 't', value: { json }, valueSchema: { id: 1 } })).status === 200;

  test.each([
    'http://json-schema.org/draft-04/schema#',
    'http://json-schema.org/draft-06/schema',
    'http://json-schema.org/draft-07/schema#',
    'https://json-schema.org/draft/2019-09/schema',
    'https://json-schema.org/draft/2020-12/schema',
  ])('the meta-schema %s can be used without declaring it as a schema reference', async ($ref) => {
    expect(await register('a', jsonSchema({ properties: { rule: { $ref } } }))).toMatchObject({ id: 1 });
    expect([await accepts({ rule: { type: 'string' } }), await accepts({ rule: { type: 5 } })]).toEqual([true, false]);
  });

  test.each([
    [{ patternProperties: { '^(?!x-)': { type: 'string' } } }, { 'x-a': 1, b: 'b' }, { b: 1 }],
    [{ additionalProperties: false, patternProperties: { '(?<!_)id$': true } }, { uid: 1 }, { _id: 1 }],
    [{ properties: { a: { not: { pattern: '^(?=.*\\d)' } } } }, { a: 'x' }, { a: 'x1' }],
    [{ properties: { a: { pattern: '^[\\u0061-\\u007a]{2,4000}$' } } }, { a: 'xy' }, { a: 'x' }],
  ])('%j accepts %j and rejects %j', async (schema, valid, invalid) => {
    await register('a', jsonSchema(schema));
    expect([await accepts(valid), await accepts(invalid)]).toEqual([true, false]);
  });
});

describe('numbers in an Avro schema', () => {
  const withDefault = (text: string, type = '"double"') => ({
    schema: `{"type":"record","name":"O","fields":[{"name":"d","type":${type},"default":${text}}]}`,
  });

  test.each([
    ['0.00', '0.0'],
    ['-0', '0'],
    ['-0.0', '-0.0'],
    ['1e3', '1000.0'],
    ['12345678.90', '1.23456789E7'],
    ['"1.50"', '1.5'],
    ['"NaN"', '"NaN"'],
    ['12345678901234567890123', '12345678901234567890123'],
  ])('the default %s is stored as %s, and both have one ID in all subjects', async (given, stored) => {
    const { id } = await register('a', withDefault(given));
    expect(await send(`GET /schemas/ids/${id}`)).toMatchObject(withDefault(stored));
    expect(await send('POST /subjects/a', withDefault(stored))).toMatchObject({ id });
    expect(await register('b', withDefault(stored))).toMatchObject({ id });
  });

  test('are printed the same way inside defaults and properties', async () => {
    const array = (min: string) => `{"type":"array","items":"double","min":${min}}`;
    const { id } = await register('a', withDefault('[0.50,1]', array('[1.10,{"a":2e0}]')));
    expect(await send(`GET /schemas/ids/${id}`)).toMatchObject(withDefault('[0.5,1]', array('[1.1,{"a":2.0}]')));
  });

  test('an integer default and a fractional one are different schemas', async () => {
    expect((await register('a', withDefault('0'))).id).not.toBe((await register('a', withDefault('0.0'))).id);
  });

  /** Writes a version of the subject `a` to the topic, with its text unchanged. */
  async function store(version: number, id: number, text: string): Promise<void> {
    await register('other', STRING);
    const key = JSON.stringify({ keytype: 'SCHEMA', subject: 'a', version, magic: 1 });
    const value = JSON.stringify({ subject: 'a', version, id, ...withDefault(text), deleted: false });
    await broker.produce('_schemas', { key, value });
    await expect.poll(() => send(`GET /schemas/ids/${id}`)).toMatchObject(withDefault(text));
  }

  test('a version that is stored with 0.00 keeps its ID and text, and is found by both spellings', async () => {
    await store(1, 41, '0.00');
    for (const text of ['0.00', '0.0']) expect(await register('a', withDefault(text))).toMatchObject({ id: 41 });
  });

  test.each(['0.00', '"1.50"'])('a schema that is stored with %s keeps its ID in a new subject', async (text) => {
    await store(1, 41, text);
    const file = { schema: withDefault(text).schema.replaceAll(',', ',\n  ') };
    expect(await register('b', file)).toMatchObject({ id: 41 });

    await send('PUT /mode/c', { mode: 'IMPORT' });
    expect(await register('c', { ...file, id: 41, version: 1 })).toMatchObject({ id: 41 });
  });

  test('each spelling finds its own version in a subject that has both', async () => {
    await store(1, 41, '0.00');
    await store(2, 42, '0.0');
    expect(await send('POST /subjects/a', withDefault('0.00'))).toMatchObject({ id: 41, version: 1 });
    expect(await register('a', withDefault('0.00'))).toMatchObject({ id: 41 });
    expect(await register('a', withDefault('0.0'))).toMatchObject({ id: 42 });
  });
});
