/** Tests how much memory the registry's state takes, and how many copies of it are built. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { RegistryBudget } from '../../../src/services/schema-registry/store/budget.ts';
import { schemaKey } from '../../../src/services/schema-registry/store/records.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';
import { SchemaStore } from '../../../src/services/schema-registry/store/store.ts';
import { sharedRegistry } from './support.ts';

const { broker } = await sharedRegistry();
const record = (version: number, id = version) => ({
  key: schemaKey({ subject: 's', version }),
  value: JSON.stringify({ id, schema: '"int"' }),
});

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

function tooLarge(): never {
  throw new KafkaError('MESSAGE_TOO_LARGE', 'over budget');
}

async function createTopic(): Promise<void> {
  await broker.createTopic('_schemas', { configs: { 'cleanup.policy': 'compact' } });
  await broker.produce('_schemas', record(1));
}

async function setUp() {
  await createTopic();
  const clock = new SystemClock();
  const config = clientConfig(new Map([['bootstrap.servers', broker.bootstrapServers]]), () => '');
  const cluster = new Cluster(config, { clock, random: systemRandom });
  const spend = vi.spyOn(RegistryBudget.prototype, 'apply');
  onTestFinished(() => {
    spend.mockRestore();
    return cluster.close();
  });
  const store = new SchemaStore('_schemas', new TimeBudget(clock));
  return { clock, spend, read: () => store.read(cluster) };
}

test('a small version with its own ID takes less than 600 bytes', () => {
  const state = new RegistryState();
  const before = heapBytes();
  for (let version = 1; version <= 16_000; version++) state.apply(record(version), 0);
  expect((heapBytes() - before) / state.versions('s').length).toBeLessThan(600);
});

test('the highest ID of a context does not keep the name of a deleted subject in memory', () => {
  const state = new RegistryState();
  const before = heapBytes();
  for (let at = 0; at < 500; at++) {
    const key = schemaKey({ subject: `:.a-long-context-name-${at}:${'s'.repeat(15_000)}`, version: 1 });
    for (const value of [record(1).value, null]) state.apply({ key, value }, 0);
  }
  expect((heapBytes() - before) / state.highestIds.size).toBeLessThan(3000);
});

test('versions that share an ID are found until the last one is removed', () => {
  const state = new RegistryState();
  const after = (version: number, value: string | null) => {
    state.apply({ ...record(version), value }, 0);
    return state.withId('.', 7).map((each) => each.version);
  };
  expect([1, 2, 3].map((version) => after(version, record(version, 7).value))).toEqual([[1], [1, 2], [1, 2, 3]]);
  expect([2, 1, 3].map((version) => after(version, null))).toEqual([[1, 3], [3], []]);
  expect([after(4, record(4, 7).value), after(4, null)]).toEqual([[4], []]);
});

test('a topic with an oversized record is loaded again only after a backoff', async () => {
  const { clock, spend, read } = await setUp();
  spend.mockImplementationOnce(tooLarge);
  const outcomes = await Promise.allSettled([read(), read()]);
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  await expect(read()).rejects.toMatchObject({ error: 'MESSAGE_TOO_LARGE', message: 'over budget' });
  expect(spend).toHaveBeenCalledOnce();
  const monotonic = clock.monotonic.bind(clock);
  vi.spyOn(clock, 'monotonic').mockImplementation(() => monotonic() + 15_000);
  expect((await read()).subjects()).toEqual(['s']);
});

test('a topic that had an oversized record is loaded at once if it has been recreated', async () => {
  const { spend, read } = await setUp();
  spend.mockImplementationOnce(tooLarge);
  await expect(read()).rejects.toThrow('over budget');
  await broker.reset();
  await createTopic();
  expect((await read()).subjects()).toEqual(['s']);
});

test('a discarded state is released before the topic is loaded again', async () => {
  const { apply } = RegistryBudget.prototype;
  const { spend, read } = await setUp();
  const old = await read().then((state) => new WeakRef(state));
  await broker.produce('_schemas', record(2));
  let isReleased = false;
  spend.mockImplementationOnce(tooLarge).mockImplementationOnce(function (this: RegistryBudget, ...args) {
    // The spy's record of earlier calls holds the old state too.
    spend.mockClear();
    heapBytes();
    isReleased = old.deref() === undefined;
    apply.apply(this, args);
  });
  expect((await read()).versions('s')).toHaveLength(2);
  expect(isReleased).toBe(true);
});
