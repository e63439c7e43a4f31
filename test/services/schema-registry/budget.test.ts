/** Tests a registry that is full, with a small budget. */
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { guidOf } from '../../../src/client/schemas/schema-content.ts';
import { highestIdsRecord } from '../../../src/client/schemas/schemas-topic.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { deleteSubject, deleteVersion } from '../../../src/services/schema-registry/deletions.ts';
import { updateConfig } from '../../../src/services/schema-registry/settings.ts';
import { RegistryBudget } from '../../../src/services/schema-registry/store/budget.ts';
import { type StoreRecord, schemaKey, schemaRecord } from '../../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';
import { SchemaStore } from '../../../src/services/schema-registry/store/store.ts';
import { avro, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const FULL = { errorCode: 42_205, message: expect.stringMatching(/registry is full.*permanent=true/) };
const text = (length: number) => '"int"'.padEnd(length);

function setUp(maxKib = 256) {
  const clock = new SystemClock();
  const config = clientConfig(new Map([['bootstrap.servers', broker.bootstrapServers]]), () => '');
  const cluster = new Cluster(config, { clock, random: systemRandom });
  onTestFinished(() => cluster.close());
  const timeBudget = new TimeBudget(clock);
  const newStore = () => new SchemaStore('_schemas', timeBudget, maxKib * 1024);
  const store = newStore();
  const add = (subject: string, length: number) => {
    const content = { schemaType: 'AVRO', schema: text(length), references: [] };
    const stored = { ...content, subject, version: 1, id: 1, guid: guidOf(content), deleted: false };
    return store.change(cluster, () => ({ records: [schemaRecord(stored)], result: undefined }));
  };
  return {
    add,
    /** Adds subjects until one is refused, and returns their names. */
    async fill(prefix: string, length: number) {
      for (const subjects: string[] = []; ;) {
        const subject = `${prefix}${subjects.length}`;
        const failure = await add(subject, length).catch((error: unknown) => error);
        if (failure === undefined) subjects.push(subject);
        else {
          expect(failure).toMatchObject(FULL);
          return subjects;
        }
      }
    },
    configure: (alias: string) => store.change(cluster, (state) => updateConfig(state, 's', { alias })),
    deleteSubject: (subject: string, isPermanent: boolean) =>
      store.change(cluster, (state) => timeBudget.slices().run(deleteSubject(state, subject, isPermanent))),
    deleteVersion: (subject: string, isPermanent: boolean) =>
      store.change(cluster, (state) => timeBudget.slices().run(deleteVersion(state, subject, 1, isPermanent))),
    read: () => store.read(cluster),
    /** Reads the subjects as a restarted broker would. */
    load: async () => (await newStore().read(cluster)).subjects(),
  };
}

test('a write that would exceed the budget is refused, and the topic can still be loaded', async () => {
  const { fill, configure, load } = setUp();
  const subjects = await fill('s', 20_000);
  expect(subjects).toHaveLength(11);
  await expect(configure(text(30_000))).rejects.toMatchObject(FULL);
  expect(await load()).toEqual(subjects);
});

test('reads keep working when another writer takes the topic past the limit, and changes are refused', async () => {
  const { add, load, deleteSubject } = setUp();
  await add('first', 5);
  const value = (id: number) => JSON.stringify({ id, schema: text(100_000) });
  await broker.produce(
    '_schemas',
    ['a', 'b', 'c'].map((subject, at) => ({ key: schemaKey({ subject, version: 1 }), value: value(2 + at) })),
  );
  expect(await load()).toEqual(['first', 'a', 'b']);
  // The small schema would fit, but it could get the ID of the one that was not loaded.
  await expect(add('small', 5)).rejects.toMatchObject({
    errorCode: 42_205,
    message: expect.stringMatching(/1 record/),
  });
  await expect(deleteSubject('a', false)).rejects.toMatchObject({ errorCode: 42_205 });
});

test.for([
  ['deleteSubject', 5],
  ['deleteVersion', 5],
  ['deleteVersion', 5000],
] as const)('%s empties a full registry of %i-byte schemas, and frees the space at once', async ([how, length]) => {
  const registry = setUp(32);
  await registry.add('first', 5);
  const subjects = await registry.fill('a', length);
  for (const isPermanent of [false, true]) for (const subject of subjects) await registry[how](subject, isPermanent);
  const added = await registry.fill('b', length);
  expect(added).toHaveLength(subjects.length);
  expect(await registry.load()).toEqual(['first', ...added]);
});

test('a full registry can soft-delete a version whose record grows when it is rewritten', async () => {
  const { add, fill, deleteVersion } = setUp(128);
  await add('first', 5);
  await broker.produce('_schemas', {
    key: '{"keytype":"SCHEMA","subject":"old","version":1}',
    value: JSON.stringify({ id: 2, schema: text(2000) }),
  });
  await fill('s', 5);
  expect(await deleteVersion('old', false)).toBe(1);
});

test('rewriting a config does not fill the registry', async () => {
  const { configure, load } = setUp();
  for (let at = 0; at < 30; at++) await configure(text(15_000 + at));
  expect(await load()).toEqual([]);
});

test.for([
  ['is not JSON', 'x'],
  ['has no ID', '{}'],
])('a record that %s does not free the space of the version that it fails to replace', async ([, value]) => {
  const { add, fill } = setUp();
  await fill('s', 20_000);
  await broker.produce('_schemas', { key: schemaKey({ subject: 's0', version: 1 }), value: value! });
  await expect(add('more', 20_000)).rejects.toMatchObject(FULL);
});

test('the highest ID of a context stays charged after its schemas are deleted', async () => {
  const { add, load } = setUp();
  await add('first', 5);
  const keys = Array.from({ length: 30 }, (_, at) =>
    schemaKey({ subject: `:.${at}${'c'.repeat(10_000)}:s`, version: 1 }),
  );
  await broker.produce(
    '_schemas',
    keys.flatMap((key) => ['{"id":1,"schema":""}', null].map((value) => ({ key, value }))),
  );
  await expect(add('more', 20_000)).rejects.toMatchObject({ errorCode: 42_205 });
  expect(await load()).toEqual(['first']);
});

test('highest IDs that are only raised or rewritten do not fill the registry', async () => {
  const { add } = setUp();
  await add('first', 5);
  const value = (id: number) => JSON.stringify({ highestIds: { '.': id }, padding: text(100_000) });
  for (let id = 1; id <= 5; id++) await broker.produce('_schemas', { key: highestIds().key, value: value(id) });
  await add('more', 20_000);
});

test('highest IDs of new contexts stop being loaded at the limit', async () => {
  const { add, read } = setUp();
  await add('first', 5);
  const record = (round: number) => highestIds(...Array.from({ length: 2000 }, (_, at) => `.${round}-${at}`));
  await broker.produce('_schemas', [0, 1, 2].map(record));
  expect((await read()).highestIds.size).toBe(2001);
  await expect(add('more', 5)).rejects.toMatchObject({ errorCode: 42_205 });
});

/** Applies the records, and returns the bytes that a refusal reports as used. */
function chargeOf(records: readonly StoreRecord[]): number {
  const state = new RegistryState();
  const budget = new RegistryBudget(256 * 1024);
  for (const { key, value } of records) {
    const bytes = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) };
    budget.apply(state, { ...bytes, topic: '_schemas', partition: 0, offset: 0, headers: [], timestamp: 0 });
  }
  try {
    budget.checkFits([{ key: '{}', value: text(256 * 1024) }]);
  } catch (refusal) {
    return Number(/it uses (\d+)/.exec(String(refusal))![1]);
  }
  return expect.unreachable();
}

const put = (subject: string) => ({ key: schemaKey({ subject, version: 1 }), value: '{"id":1,"schema":""}' });
const remove = (subject: string, value: string | null = null) => ({ ...put(subject), value });
const highestIds = (...contexts: string[]) => highestIdsRecord(new Map(contexts.map((each) => [each, 1])));

test('compaction of the schemas that named a context does not change the charge', () => {
  const kept = [put(':.a:s'), put(':.b:s'), highestIds('.a', '.b', '.c')];
  expect(chargeOf(kept)).toBe(chargeOf([put(':.c:s'), ...kept, remove(':.c:s')]));
});

test('the charge for a context does not depend on the subject that named it first', () => {
  const long = `:.a:${'s'.repeat(500)}`;
  const kept = [put(long), highestIds('.a'), remove(long)];
  expect(chargeOf(kept)).toBe(chargeOf([put(':.a:s'), remove(':.a:s'), ...kept]));
});

test('the highest IDs are charged once, also if their key has no magic number', () => {
  expect(chargeOf([{ ...highestIds('.a'), key: '{"keytype":"NOOP"}' }])).toBe(chargeOf([highestIds('.a')]));
});

test("an empty value, which is Karapace's tombstone, frees as much as a null value", () => {
  expect(chargeOf([put('s'), remove('s', '')])).toBe(chargeOf([put('s'), remove('s')]));
});

test('a subject whose record could be neither read nor deleted is refused', async () => {
  await ask('PUT /config/a', { alias: '"'.repeat(9000) });
  expect((await ask('POST /subjects/a/versions', avro(['id']))).body).toMatchObject({ error_code: 42_208 });
});

test("the registry's size is reported as a named limit", async () => {
  await ask('POST /subjects/a/versions', {
    schema: JSON.stringify({ type: 'record', name: 'A', fields: [], doc: 'a'.repeat(50_000) }),
  });
  await ask('GET /subjects');
  const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
  const used = Number(/^samsa_limit_used\{.*limit="schemas".*\} (\d+)$/m.exec(metrics)?.[1]);
  expect(used).toBeGreaterThan(50_000);
  expect(used).toBeLessThan(55_000);
});
