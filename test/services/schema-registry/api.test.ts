/** Expected responses are from https://docs.confluent.io/platform/current/schema-registry/develop/api.html. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { startBroker } from '../../../src/index.ts';
import { ALICE, allowAlice, BOB, startSasl, WITH_ACLS } from '../http/logins.ts';
import { avro, jsonSchema, optional, proto, registryAt, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const response = async (route: string, body?: unknown) => (await ask(route, body)).body;
const code = async (route: string, body?: unknown) => (await response(route, body)).error_code;
const register = (subject: string, body: object) => response(`POST /subjects/${subject}/versions`, body);

const V1 = avro(['id']);
const V2 = avro(['id', optional('note')]);

test("the server version has the fields of Confluent's SchemaRegistryServerVersion", async () => {
  expect(await response('GET /v1/metadata/version')).toEqual({
    version: expect.stringMatching(/^\d+\.\d+\.\d+/),
    commitId: 'Unknown',
  });
});

// Confluent's Go serializer falls back to `TOPIC-value` only if it can read the error code.
test.each(['/associations/resources/-/orders?resourceType=topic', '/dek-registry/v1/keks', '/exporters'])(
  "%s is missing in the registry's own error format, also on the HTTP listener",
  async (path) => {
    const missing = await fetch(broker.httpUrl + path);
    expect([missing.status, await missing.json()]).toMatchObject([404, { error_code: 404 }]);
  },
);

describe('subjects', () => {
  test('a schema has the same ID in every subject, but a separate version number in each', async () => {
    expect(await response('GET /subjects')).toEqual([]);
    await expect(broker.getTopicMetadata('_schemas')).rejects.toMatchObject({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
    expect(await register('a', V1)).toMatchObject({ id: 1, version: 1 });
    expect(await register('a', V2)).toMatchObject({ id: 2, version: 2 });
    expect(await register('b%2Fc', V2)).toMatchObject({ id: 2, version: 1 });
    expect(await register('a', { schema: JSON.stringify(JSON.parse(V1.schema), null, 2) })).toMatchObject({ id: 1 });
    expect(await response('GET /subjects')).toEqual(['a', 'b/c']);
    expect(await response('GET /subjects?offset=1&limit=1')).toEqual(['b/c']);
    expect(await response('GET /subjects/a/versions')).toEqual([1, 2]);
    expect(await response('GET /subjects/a/versions/latest')).toMatchObject({ subject: 'a', version: 2, id: 2, ...V2 });
    expect(await response('GET /subjects/a/versions/1/schema')).toEqual(JSON.parse(V1.schema));
    expect(await response('POST /subjects/a', V1)).toMatchObject({ subject: 'a', version: 1, id: 1 });
    expect(await response('GET /schemas/ids/2')).toEqual({
      ...V2,
      guid: expect.any(String),
      ts: expect.any(Number),
      deleted: false,
    });
    expect(await response('GET /schemas/ids/2/versions')).toEqual([
      { subject: 'a', version: 2 },
      { subject: 'b/c', version: 1 },
    ]);
    expect(await response('GET /schemas?latestOnly=true&subjectPrefix=a')).toMatchObject([{ version: 2 }]);
  });

  test('the GUID is the MD5 digest of the schema text', async () => {
    // The expected GUID is the output of `printf '"string"' | md5sum`.
    const guid = '095d71cf-1255-6b9d-5e33-0ad575b3df5d';
    expect(await register('a', { schema: '{"type": "string"}' })).toMatchObject({ guid });
    expect(await response(`GET /schemas/guids/${guid}`)).toMatchObject({ schema: '"string"' });
  });

  test.each([
    ['GET /subjects/b/versions', undefined, 40_401],
    ['GET /subjects/a/versions/2', undefined, 40_402],
    ['GET /subjects/a/versions/0', undefined, 42_202],
    ['GET /schemas/ids/2', undefined, 40_403],
    ['POST /subjects/b', V1, 40_401],
    ['POST /subjects/a', V2, 40_403],
    ['POST /subjects/a/versions', avro(['id', 'note']), 40_901],
    ['POST /subjects/a/versions', jsonSchema({}), 40_901],
    ['POST /subjects/b/versions', { schema: '{' }, 42_201],
    ['POST /subjects/b/versions', {}, 42_201],
    ['POST /subjects/b/versions', { ...V1, schemaType: 'XML' }, 42_201],
    ['POST /subjects/b/versions', { schema: {} }, 422],
    ['POST /subjects/b/versions', { ...V1, id: 7 }, 42_205],
    ['POST /subjects/b%00/versions', V1, 42_208],
    ['PUT /config', { compatibility: 'SOME' }, 42_203],
    ['PUT /mode', { mode: 'SOME' }, 42_204],
    ['GET /config/a', undefined, 40_408],
    ['GET /mode/a', undefined, 40_409],
    ['GET /subjects/a/nothing', undefined, 404],
  ])('%s with %j returns error code %i', async (route, body, errorCode) => {
    await register('a', V1);
    const status = Number(String(errorCode).slice(0, 3));
    expect(await ask(route, body)).toEqual({ status, body: { error_code: errorCode, message: expect.any(String) } });
  });

  test('error messages contain the words that Kafka UI, rpk, Redpanda Connect, scripts and tests match', async () => {
    const message = async (route: string, body?: unknown) => (await response(route, body)).message;
    for (const each of [V1, V2]) await register('a', each);

    expect(await message('POST /subjects/a/versions', avro(['other']))).toMatch(
      /^Schema being registered is incompatible with an earlier schema for subject "a".* details: \[\{errorType:/,
    );
    expect(await message('GET /subjects/b/versions')).toMatch(/Subject .* not found/);
    expect(await message('GET /subjects/a/versions/x')).toMatch(/The specified version .*is not a valid version id/);
    expect(await message('PUT /config', { compatibility: 'INVALID' })).toContain('Invalid compatibility level');
    expect(await message('GET /mode/a')).toContain('does not have subject-level mode configured');
    expect(await message('GET /config/a')).toContain('does not have subject-level compatibility configured');

    for (const route of ['DELETE /subjects/a/versions/2', 'DELETE /subjects/a']) {
      await response(route);
      expect(await message(route)).toContain('was soft deleted');
    }
  });

  test('schemas that differ only in property order are treated as identical when normalize is set', async () => {
    const one = jsonSchema({ type: 'string', title: 'A' });
    const other = jsonSchema({ title: 'A', type: 'string' });
    await register('a', one);
    expect(await code('POST /subjects/a', other)).toBe(40_403);
    expect(await response('POST /subjects/a?normalize=true', other)).toMatchObject({ id: 1 });
  });

  test('metadata is part of a schema, and later versions of the subject inherit the metadata', async () => {
    const metadata = { properties: { major: '1' } };
    await response('PUT /config/a', { compatibilityGroup: 'major' });
    await register('a', { ...V1, metadata });
    expect(await register('a', V2)).toMatchObject({ id: 2, metadata });
    expect(await register('a', { ...avro(['other']), metadata: { properties: { major: '2' } } })).toMatchObject({
      id: 3,
    });
    expect(await response('GET /subjects/a/metadata?key=major&value=1')).toMatchObject({ version: 2 });
  });
});

describe('deletions', () => {
  test('a soft delete hides versions but keeps their schema IDs, and is required before a permanent delete', async () => {
    for (const each of [V1, V2]) await register('a', each);
    await response('PUT /config/a', { compatibility: 'FULL' });
    expect(await code('DELETE /subjects/a/versions/1?permanent=true')).toBe(40_407);
    expect(await response('DELETE /subjects/a/versions/latest')).toBe(2);
    expect(await code('DELETE /subjects/a/versions/2')).toBe(40_406);
    expect(await code('DELETE /subjects/a?permanent=true')).toBe(40_405);
    expect(await response('DELETE /subjects/a')).toEqual([1]);
    expect(await code('DELETE /subjects/a')).toBe(40_404);
    expect([await response('GET /subjects'), await response('GET /subjects?deleted=true')]).toEqual([[], ['a']]);
    expect(await response('GET /schemas/ids/2')).toMatchObject(V2);
    expect(await register('a', V1)).toMatchObject({ id: 1, version: 3 });
    await response('DELETE /subjects/a');
    expect(await response('DELETE /subjects/a?permanent=true')).toEqual([2, 3]);
    expect([await code('GET /schemas/ids/1'), await code('GET /config/a')]).toEqual([40_403, 40_408]);
    expect(await register('a', V1)).toMatchObject({ id: 3, version: 1 });
  });
});

describe('references', () => {
  test.each([
    { name: 'Item', inner: avro(['sku'], 'Item'), outer: avro([{ name: 'item', type: 'Item' }]) },
    {
      name: 'item.json',
      inner: jsonSchema({ $defs: { sku: {} } }),
      outer: jsonSchema({ $ref: 'item.json#/$defs/sku' }),
    },
    {
      name: 'item.proto',
      inner: proto('message Item {}'),
      outer: proto('import "item.proto"; message Order { Item i = 1; }'),
    },
  ])(
    'a schema that is referenced as $name must already exist, and cannot be deleted while it is referenced',
    async ({ name, inner, outer }) => {
      const references = [{ name, subject: 'item', version: 1 }];
      expect(await code('POST /subjects/order/versions', outer)).toBe(42_201);
      expect(await code('POST /subjects/order/versions', { ...outer, references })).toBe(42_201);
      await register('item', inner);
      await register('order', { ...outer, references: [{ ...references[0], version: -1 }] });
      expect(await response('GET /schemas/ids/2')).toMatchObject({ ...outer, references });
      expect(await response('GET /subjects/item/versions/1/referencedby')).toEqual([2]);
      expect(await code('DELETE /subjects/item')).toBe(42_206);
      await response('DELETE /subjects/order');
      expect(await response('DELETE /subjects/item')).toEqual([1]);
      expect(await code('DELETE /subjects/item?permanent=true')).toBe(42_206);
    },
  );

  test.each([
    { context: '.c', length: 1001 },
    { context: `.${'c'.repeat(255)}`, length: 1 },
  ])('a schema whose references the registry would not load is refused ($length)', async ({ context, length }) => {
    await register('item', avro(['sku'], 'Item'));
    const references = Array(length).fill({ name: 'Item', subject: ':.:item', version: 1 });
    const order = { ...avro([{ name: 'item', type: 'Item' }]), references };
    expect(await register(`:${context}:order`, order)).toMatchObject({
      error_code: 42_201,
      message: expect.stringContaining('at most 1000 references'),
    });
  });

  test('a lookup also finds an Avro schema if the request has its references inlined', async () => {
    const item = avro(['sku'], 'Item');
    const whole = avro([{ name: 'item', type: JSON.parse(item.schema) }]);
    await register('item', item);
    await register('order', {
      ...avro([{ name: 'item', type: 'Item' }]),
      references: [{ name: 'Item', subject: 'item', version: 1 }],
    });
    expect(await response('POST /subjects/order', whole)).toMatchObject({ id: 2 });
    expect(await response('GET /schemas/ids/2?format=resolved')).toMatchObject(whole);
  });
});

describe('compatibility levels', () => {
  // The third schema can read data written with the second schema, but not data written with the first. Data written
  // with the third schema can be read by the second schema, but not by the first.
  const versions = [
    avro(['a']),
    avro([
      { name: 'a', type: 'string', default: '' },
      { name: 'b', type: 'string', default: '' },
    ]),
  ];
  test.each([
    ['NONE', true],
    ['BACKWARD', true],
    ['BACKWARD_TRANSITIVE', false],
    ['FORWARD', true],
    ['FORWARD_TRANSITIVE', false],
    ['FULL', true],
    ['FULL_TRANSITIVE', false],
  ])(
    'compatibility level %s reports is_compatible=%s for the third schema in a sequence',
    async (compatibility, isAccepted) => {
      for (const each of versions) await register('a', each);
      expect(await response('PUT /config', { compatibility })).toEqual({ compatibility });
      expect(await response('POST /compatibility/subjects/a/versions', avro(['b']))).toEqual({
        is_compatible: isAccepted,
      });
      expect((await ask('POST /subjects/a/versions', avro(['b']))).status).toBe(isAccepted ? 200 : 409);
    },
  );

  test('a subject can have its own compatibility level, and incompatibility messages name the offending field', async () => {
    await register('a', V1);
    const check = () => response('POST /compatibility/subjects/a/versions/1?verbose=true', avro(['id', 'note']));
    expect((await check()).messages[0]).toMatch(
      /READER_FIELD_MISSING_DEFAULT_VALUE.*note needs a default in the new schema/,
    );
    await response('PUT /config/a', { compatibility: 'forward' });
    expect(await check()).toEqual({ is_compatible: true, messages: [] });
    expect(await response('GET /config')).toEqual({ compatibilityLevel: 'BACKWARD' });
    expect(await response('DELETE /config/a')).toEqual({ compatibilityLevel: 'FORWARD' });
    expect(await response('GET /config/a?defaultToGlobal=true')).toEqual({ compatibilityLevel: 'BACKWARD' });
  });

  test('a request for a subject alias is served from the subject that the alias points to', async () => {
    await register('a', V1);
    await response('PUT /config/b', { alias: 'a' });
    expect(await response('GET /subjects/b/versions/1')).toMatchObject({ subject: 'a' });
  });
});

describe('modes and contexts', () => {
  test('READONLY mode rejects changes, but still returns registered schemas', async () => {
    await register('a', V1);
    expect(await response('PUT /mode', { mode: 'READONLY' })).toEqual({ mode: 'READONLY' });
    expect(await register('a', V1)).toMatchObject({ id: 1 });
    expect([await code('POST /subjects/a/versions', V2), await code('DELETE /subjects/a')]).toEqual([42_205, 42_205]);
    await response('PUT /mode/a', { mode: 'READWRITE' });
    expect(await register('a', V2)).toMatchObject({ id: 2 });
  });

  test('IMPORT mode preserves the given IDs and versions, and never overwrites existing ones', async () => {
    await response('PUT /mode', { mode: 'IMPORT' });
    expect(await register('a', { ...V1, id: 100, version: 5 })).toMatchObject({ id: 100, version: 5 });
    expect(await code('POST /subjects/b/versions', { ...V2, id: 100 })).toBe(42_205);
    expect(await code('POST /subjects/a/versions', { ...V2, id: 101, version: 5 })).toBe(42_205);
    await response('PUT /mode', { mode: 'READWRITE' });
    expect(await register('a', V2)).toMatchObject({ id: 101, version: 6 });
    expect(await code('PUT /mode', { mode: 'IMPORT' })).toBe(42_205);
  });

  test('each context has its own schema IDs and settings', async () => {
    await register('a', V1);
    expect(await response('POST /contexts/.test/subjects/b/versions', V2)).toMatchObject({ id: 1 });
    expect(await response('GET /contexts')).toEqual(['.', '.test']);
    expect(await response('GET /subjects')).toEqual([':.test:b', 'a']);
    expect(await response('GET /contexts/.test/subjects')).toEqual([':.test:b']);
    for (const path of [
      '/contexts/.test/schemas/ids/1',
      '/schemas/ids/1?subject=:.test:',
      '/schemas/ids/1?subject=b',
    ]) {
      expect(await response(`GET ${path}`)).toMatchObject(V2);
    }
    expect(await response('GET /schemas/ids/1')).toMatchObject(V1);
    await response('PUT /config/:.test:', { compatibility: 'NONE' });
    expect(await register(':.test:b', avro(['other']))).toMatchObject({ id: 2 });
    expect(await code('POST /subjects/a/versions', avro(['other']))).toBe(40_901);
    expect(await code('DELETE /contexts/.test')).toBe(42_211);
  });
});

describe('access to the schema registry', () => {
  test('schemaRegistry: true opens a dedicated port, and reset() clears the registry', async () => {
    const own = await startBroker({ schemaRegistry: true });
    onTestFinished(() => own.close());
    const askOwn = registryAt(own.schemaRegistryUrl);
    expect((await askOwn('POST /subjects/a/versions', V1)).body.id).toBe(1);
    expect([await askOwn('GET /'), (await askOwn('GET /topics')).status]).toEqual([{ status: 200, body: {} }, 404]);
    await own.reset();
    expect((await askOwn('POST /subjects/b/versions', V2)).body.id).toBe(1);
    expect((await askOwn('GET /subjects')).body).toEqual(['b']);
  });

  test('authentication and the ACLs on _schemas apply, even to cached schemas', async () => {
    const http = await startSasl(WITH_ACLS);
    const alice = registryAt(http.url, { authorization: ALICE });
    const bob = registryAt(http.url, { authorization: BOB });
    expect((await registryAt(http.url)('GET /subjects')).body.error_code).toBe(40_101);
    await bob('POST /subjects/a/versions', V1);
    await allowAlice(http, [[ResourceType.TOPIC, '_schemas', AclOperation.DESCRIBE]]);
    expect((await alice('GET /schemas/ids/1')).body.error_code).toBe(40_301);
    await allowAlice(http, [[ResourceType.TOPIC, '_schemas', AclOperation.READ]]);
    expect((await alice('POST /subjects/a/versions', V1)).body.id).toBe(1);
    expect((await alice('POST /subjects/a/versions', V2)).body.error_code).toBe(40_301);
    await allowAlice(http, [[ResourceType.TOPIC, '_schemas', AclOperation.WRITE]]);
    expect((await alice('POST /subjects/a/versions', V2)).body.id).toBe(2);
  });

  test('permissions are checked before values are encoded or schemas are parsed or compared', async () => {
    const http = await startSasl(WITH_ACLS);
    const alice = registryAt(http.url, { authorization: ALICE });
    const bob = registryAt(http.url, { authorization: BOB });
    // Each of these requests would fail with a different error if it were processed before the permission check.
    const check = () => alice('POST /compatibility/subjects/a/versions', { schema: '{' });
    const register = () => alice('POST /subjects/a/versions', { schema: '"int"' });
    const body = { topic: 't', value: '{', valueSchema: { id: 1 } };
    const once = registryAt(http.url, { authorization: ALICE, 'idempotency-key': 'k' });
    await allowAlice(http, [[ResourceType.TOPIC, '_schemas', AclOperation.DESCRIBE]]);
    expect.soft((await check()).status).toBe(403);
    await bob('POST /subjects/a/versions', V1);
    await allowAlice(http, [[ResourceType.TOPIC, '_schemas', AclOperation.READ]]);
    expect((await check()).status).toBe(422);
    expect.soft((await register()).status).toBe(403);
    expect.soft((await alice('POST /produce', body)).status).toBe(403);
    expect.soft((await once('POST /produce', body)).status).toBe(403);
    await allowAlice(http, [
      [ResourceType.TOPIC, '_schemas', AclOperation.WRITE],
      [ResourceType.TOPIC, 't', AclOperation.WRITE],
    ]);
    expect((await register()).status).toBe(409);
    expect((await alice('POST /produce', body)).status).toBe(400);
  });

  test('client quotas apply to schema registry requests', async () => {
    const values = { producer_byte_rate: 1 };
    await registryAt(broker.httpUrl, { 'content-type': 'application/json' })('PATCH /quotas', {
      clientId: 'http',
      values,
    });
    await ask('POST /subjects/a/versions', { schema: JSON.stringify({ type: 'string', doc: 'x'.repeat(1000) }) });
    expect((await ask('POST /subjects/b/versions', V1)).status).toBe(429);
  });

  test.each([
    ['read-only', 422],
    ['off', 404],
  ])('schema.registry=%s rejects requests that would modify the registry', async (setting, status) => {
    const own = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0', 'schema.registry': setting } });
    onTestFinished(() => own.close());
    const askOwn = registryAt(own.httpUrl, { 'content-type': 'application/json' });
    expect((await askOwn('POST /subjects/a/versions', V1)).status).toBe(status);
    expect((await askOwn('PUT /config', { compatibility: 'NONE' })).status).toBe(status);
  });
});
