/** The one reader of internal topics follows a new leader at once, and never keeps records that the log has lost. */
import { expect, it } from 'vitest';
import { throwIfFailed } from '../../src/client/errors.ts';
import { IDEMPOTENCY_KEYS_TOPIC } from '../../src/common/config/system-topics.ts';
import { KEY_HASH_BYTES, KeyStore } from '../../src/services/http/idempotency/key-store.ts';
import * as api from '../support/apis.ts';
import { imageOf, SOON_MS } from './broker-cluster.ts';
import { ObservedCluster } from './observed-cluster.ts';

const LIMITS = { maxBytes: 1024 ** 2, keepMs: 15 * 60_000 };
const UNCLEAN = 1;
const hashOf = (name: string): Buffer => Buffer.alloc(KEY_HASH_BYTES, name);

/** The topic is on brokers 2, which leads it, and 3. The stores are on broker 1. */
async function start() {
  const world = await ObservedCluster.start([2, 3], {
    'offsets.topic.replication.factor': '2',
  });
  const assignments = [{ partitionIndex: 0, brokerIds: [2, 3] }];
  const topics = [{ name: IDEMPOTENCY_KEYS_TOPIC, numPartitions: -1, replicationFactor: -1, assignments }];
  const link = await world.finish(world.client.any());
  throwIfFailed((await world.finish(link.send(api.createTopics, { topics }))).topics[0]!);
  await world.run(100);

  const registration = () => imageOf(world.node(1)).topicsByName.get(IDEMPOTENCY_KEYS_TOPIC)!.partitions.get(0)!;
  const open = () => {
    const store = new KeyStore<string>(world.node(1).broker.idempotencyTopic, LIMITS, world.time);
    const set = (name: string) => store.set(hashOf(name), name, undefined, true);
    return { set, get: async (name: string) => (await store.get(hashOf(name)))?.value };
  };
  return { world, registration, open };
}

it('requests to a silent leader end when it has a successor', async () => {
  const { world, registration, open } = await start();
  const store = open();
  await world.finish(store.set('a'));

  world.node(2).machine.losePower();
  const results: unknown[] = [];
  void store.get('a').then((value) => results.push(value));
  void store.set('b').catch(({ error }) => results.push(error));
  await world.until('broker 3 leads', () => registration().leader === 3, SOON_MS);
  await world.run(1000);

  expect(results.sort()).toEqual(['BROKER_NOT_AVAILABLE', 'a']);
  expect(await world.finish(store.set('b'))).toBeDefined();
});

it.each([[[]], [['x']], [['x', 'y']], [['x', 'y', 'z']]])(
  'after an unclean election has replaced two records by %j, a reader has exactly the new log',
  async (later: string[]) => {
    const { world, registration, open } = await start();
    const [, , three] = world.machines;
    const store = open();
    await world.finish(store.set('a'));
    three!.kill();
    await world.until('broker 3 has left the ISR', () => registration().isr.length === 1, 2 * SOON_MS);
    for (const name of ['b', 'c']) await world.finish(store.set(name));
    await world.kill(2);
    world.start(three!);
    await world.until('broker 3 is back', () => world.allKnow([1, 3]), SOON_MS);
    const topicPartitions = [{ topic: IDEMPOTENCY_KEYS_TOPIC, partitions: [0] }];
    const link = await world.finish(world.client.at({ host: 'node1', port: 9092 }));
    await world.finish(link.send(api.electLeaders, { electionType: UNCLEAN, topicPartitions }));
    await world.until('broker 3 leads', () => registration().leader === 3, 2 * SOON_MS);
    await world.run(1000);

    const other = open();
    for (const name of later) await world.finish(other.set(name));

    const values = await world.finish(Promise.all(['a', 'b', 'c', ...later].map(store.get)));
    expect(values).toEqual(['a', undefined, undefined, ...later]);
  },
);
