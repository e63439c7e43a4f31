/** Tests what a killed reassignment command leaves behind: health reports it, and a rerun removes it. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { balanceCluster, type RunOptions } from '../../../src/admin/balance.ts';
import type { RunEvent } from '../../../src/admin/changes/change.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { prepareCancellation, runManualReassignments } from '../../../src/admin/manual-reassignments.ts';
import { replaceNode } from '../../../src/admin/nodes/replacement.ts';
import { listThrottles, prepareThrottle, prepareThrottleRemoval } from '../../../src/admin/replication-throttles.ts';
import { changeTopics, planTopicChanges } from '../../../src/admin/topic-changes.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import * as configs from '../../../src/client/resources/configs.ts';
import * as api from '../../support/apis.ts';
import { applied } from '../../support/changes.ts';
import { LOG_DIR } from '../broker-cluster.ts';
import { damageFile } from '../storage/damage.ts';
import { type GrowingCluster, INTERVAL_MS, threeNodes } from './growing-cluster.ts';

const MIN_ISR = 'min.insync.replicas';
const TOPIC = { type: ConfigResourceType.TOPIC, name: 'events' };
const OPTIONS: RunOptions = { bytesPerSecond: 1000, signal: new AbortController().signal, onEvent() {} };

type Command = (client: Cluster, options: RunOptions) => Promise<void>;

/** Starts a cluster whose default `min.insync.replicas` is 2, and creates the topic `events` with 10 KB. */
async function withTopic(brokerIds: number[], minIsr?: string): Promise<GrowingCluster> {
  const world = await threeNodes(1, 1, { 'samsa.auto.balance': 'false', [MIN_ISR]: '2' });
  const topic = {
    name: TOPIC.name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds }],
    configs: minIsr === undefined ? [] : [{ name: MIN_ISR, value: minIsr }],
  };
  await world.finish(world.client.any().then((link) => link.send(api.createTopics, { topics: [topic] })));
  await world.run(INTERVAL_MS);
  await fill(world, 10);
  return world;
}

async function fill(world: GrowingCluster, kilobytes: number): Promise<void> {
  const producer = new Producer(world.client, { acks: -1 });
  for (let sent = 0; sent < kilobytes; sent++) {
    await world.finish(producer.send(TOPIC.name, [{ partition: 0, value: 'x'.repeat(1000) }]));
  }
}

function alter(replicationFactor: number | undefined, wanted: Record<string, string> = {}): Command {
  const request = { topics: [TOPIC.name], replicationFactor, configs: wanted };
  return async (client, options) => changeTopics(client, request, await planTopicChanges(client, request), options);
}

async function run(world: GrowingCluster, command: Command, options = OPTIONS): Promise<void> {
  await world.finish(command(world.client, options));
  await world.run(INTERVAL_MS);
}

/** Closes the command's client as its last move completes, so that it can send no cleanup requests. */
async function kill(world: GrowingCluster, command: Command): Promise<void> {
  const client = world.newClient();
  const onEvent = (event: RunEvent): void => {
    if (event.type === 'progress' && event.done === event.moves) client.close();
  };
  await expect(world.finish(command(client, { ...OPTIONS, onEvent }))).rejects.toThrow();
  await world.run(INTERVAL_MS);
}

function setMinIsr(world: GrowingCluster, value: string): Promise<void> {
  return configs.alterConfigs(world.client, TOPIC, [{ name: MIN_ISR, value, configOperation: AlterConfigOp.SET }]);
}

function configsOf(world: GrowingCluster) {
  return Object.fromEntries(world.image!.configs(TOPIC.type, TOPIC.name));
}

async function warnings(world: GrowingCluster) {
  const { findings } = await world.finish(clusterHealth(world.client, 5000));
  return findings.filter(({ status }) => status !== 'ok');
}

test.each([
  { from: [1], own: undefined, factor: 3, wanted: {} },
  { from: [1], own: '2', factor: 2, wanted: { [MIN_ISR]: '2' } },
  { from: [1, 2], own: '3', factor: 3, wanted: { [MIN_ISR]: '3' } },
  { from: [1, 2, 3], own: '2', factor: 2, wanted: { [MIN_ISR]: '1' } },
])(
  'after a killed change from $from to $factor replicas, health reports the lowered min.insync.replicas and a rerun sets $wanted',
  async ({ from, own, factor, wanted }) => {
    const world = await withTopic(from, own);
    const lowered = expect.objectContaining({
      text: expect.stringContaining(`has lowered ${MIN_ISR}`),
      commands: [expect.objectContaining({ command: `samsa topic alter events -r ${factor}` })],
      topics: ['events'],
    });
    await kill(world, alter(factor));
    expect(await warnings(world)).toContainEqual(lowered);

    await run(world, alter(factor));
    expect(configsOf(world)).toEqual(wanted);
    expect(world.leftovers).toEqual([]);
    expect(await warnings(world)).not.toContainEqual(lowered);
  },
);

test('a min.insync.replicas that the user chose before, during or after a change is left alone', async () => {
  const world = await withTopic([1], '1');
  await kill(world, alter(2));
  expect(await warnings(world)).toEqual([]);
  await run(world, alter(2));
  expect(configsOf(world)).toEqual({ [MIN_ISR]: '1' });

  await run(world, alter(1, { [MIN_ISR]: '2' }));
  await kill(world, alter(2));
  await run(world, () => setMinIsr(world, '1'));
  expect(await warnings(world)).toEqual([]);
  await run(world, alter(2));
  expect(configsOf(world)).toEqual({ [MIN_ISR]: '1' });

  await run(world, alter(1, { [MIN_ISR]: '2' }));
  let setting: Promise<void> | undefined;
  const onEvent = (): void => {
    setting ??= setMinIsr(world, '3');
  };
  await run(world, alter(3), { ...OPTIONS, onEvent });
  await setting;
  expect(configsOf(world)).toEqual({ [MIN_ISR]: '3' });
});

test('if the cluster cannot store the pending min.insync.replicas, the command shows how to restore it', async () => {
  const world = await withTopic([1], '2');
  const { alterConfigs } = configs;
  // Apache Kafka rejects topic configs that it does not know.
  const spy = vi.spyOn(configs, 'alterConfigs').mockImplementation(async (cluster, resource, changes, options) => {
    if (changes.some(({ name }) => name.startsWith('samsa.'))) throw new KafkaError('INVALID_CONFIG', 'unknown');
    return alterConfigs(cluster, resource, changes, options);
  });
  onTestFinished(() => spy.mockRestore());
  const events: RunEvent[] = [];
  await run(world, alter(3), { ...OPTIONS, onEvent: (event) => events.push(event) });
  expect(events).toContainEqual({ type: 'step', text: expect.stringContaining(`again with -c ${MIN_ISR}=2`) });
  expect(configsOf(world)).toEqual({ [MIN_ISR]: '2' });
});

test('rerunning a killed reassignment removes its throttle', async () => {
  const world = await withTopic([1, 2]);
  const move: Command = (client, options) =>
    runManualReassignments(client, [{ topic: TOPIC.name, partition: 0, replicas: [1, 2, 3] }], options);
  await kill(world, move);
  expect(world.leftovers).not.toEqual([]);
  const events: RunEvent[] = [];
  await run(world, move, { ...OPTIONS, onEvent: (event) => events.push(event) });
  expect(world.leftovers).toEqual([]);
  expect(events).toEqual([
    { type: 'step', text: 'removed the throttle of topic events' },
    ...[1, 2, 3].map((id) => ({ type: 'step', text: `removed the throttle rate of broker ${id}` })),
  ]);
});

test('other commands keep the throttle of a running replacement, which removes it when it is stopped', async () => {
  const world = await withTopic([1, 2, 3]);
  await world.stop(3);
  await fill(world, 30);
  await world.finish(applied(world.client, prepareThrottle(world.client, 10, [TOPIC.name])));
  world.start(world.machine(3));
  await world.serves(3);

  // The operator's throttle has kept broker 3 behind so far. Now the command's takes over.
  await world.finish(applied(world.client, prepareThrottleRemoval(world.client, [TOPIC.name])));
  const stopping = new AbortController();
  const options = { ...OPTIONS, bytesPerSecond: 10, signal: stopping.signal };
  const replacing = replaceNode(world.newClient(), 3, options).catch((failure: unknown) => failure);
  await world.run(INTERVAL_MS);
  const throttles = await world.finish(listThrottles(world.client));
  expect(throttles.topics).toEqual([{ topic: TOPIC.name, leader: '0:1,0:2', follower: '0:3' }]);
  expect(throttles.brokers).toHaveLength(3);

  const balance: Command = async (client, options) => void (await balanceCluster(client, { ...options, sampleMs: 0 }));
  const cancel: Command = async (client) => {
    await applied(client, prepareCancellation(client, { topics: [] }));
  };
  for (const command of [alter(3), balance, cancel]) {
    await run(world, command);
    expect(await world.finish(listThrottles(world.client))).toEqual(throttles);
  }

  const assignments = [{ partitionIndex: 0, brokerIds: [1] }];
  const empty = { name: 'empty', numPartitions: -1, replicationFactor: -1, assignments };
  await world.finish(world.client.any().then((link) => link.send(api.createTopics, { topics: [empty] })));
  await world.run(INTERVAL_MS);
  const move: Command = (client, options) =>
    runManualReassignments(client, [{ topic: 'empty', partition: 0, replicas: [1, 2] }], options);
  const events: RunEvent[] = [];
  await run(world, move, { ...OPTIONS, onEvent: (event) => events.push(event) });
  expect(await world.finish(listThrottles(world.client))).toEqual(throttles);
  expect(events).toContainEqual({ type: 'step', text: expect.stringContaining('throttle of 10 bytes per second') });

  stopping.abort();
  expect(await world.finish(replacing)).toBe(stopping.signal.reason);
  await world.run(INTERVAL_MS);
  expect(world.leftovers).toEqual([]);
});

test('a command with nothing to move keeps a deliberate throttle', async () => {
  const world = await withTopic([1, 2, 3]);
  await world.finish(applied(world.client, prepareThrottle(world.client, 10, [TOPIC.name])));
  await world.run(INTERVAL_MS);
  const deliberate = await world.finish(listThrottles(world.client));
  expect(deliberate.brokers).toHaveLength(3);

  const move: Command = (client, options) =>
    runManualReassignments(client, [{ topic: TOPIC.name, partition: 0, replicas: [1, 2, 3] }], options);
  const cancel: Command = async (client) => {
    await applied(client, prepareCancellation(client, { topics: [TOPIC.name] }));
  };
  for (const command of [alter(3), move, cancel]) {
    await run(world, command);
    expect(await world.finish(listThrottles(world.client))).toEqual(deliberate);
  }
});

test('health blames a corrupt leader epoch for a stalled follower, and not the throttle', async () => {
  const world = await withTopic([2], '1');
  await world.stop(2);
  const machine = world.machine(2);
  await damageFile(machine.disk, `${LOG_DIR}/events-0/${'0'.repeat(20)}.log`, 'flip the first leader epoch in');
  world.start(machine);
  await world.serves(2);
  await world.finish(applied(world.client, prepareThrottle(world.client, 1e6, [TOPIC.name])));
  const topics = [{ name: TOPIC.name, partitions: [{ partitionIndex: 0, replicas: [2, 3] }] }];
  await world.finish(world.client.any().then((link) => link.send(api.alterPartitionReassignments, { topics })));
  await world.run(10_000);

  const { findings } = await world.finish(clusterHealth(world.client, 5000));
  const causes = findings.map(({ text }) => text).filter((text) => /throttle|cannot serve/.test(text));
  expect(causes).toEqual([expect.stringContaining('broker 2 cannot serve events-0')]);
});

test('health names a throttle only while it applies to a lagging replica', async () => {
  const world = await withTopic([1, 2, 3]);
  const throttles = async () => (await warnings(world)).filter(({ text }) => text.includes('throttle'));
  await world.finish(applied(world.client, prepareThrottle(world.client, 10, [TOPIC.name])));
  await world.run(INTERVAL_MS);
  expect(await warnings(world)).toEqual([]);

  await world.stop(3);
  await fill(world, 30);
  expect(await throttles()).toEqual([]);
  world.start(world.machine(3));
  await world.serves(3);
  await world.run(INTERVAL_MS);
  expect(await throttles()).toMatchObject([
    {
      text: 'a replication throttle of 10 bytes per second is slowing broker 3 on 1 replica: events-0',
      commands: [{ command: 'samsa cluster throttle remove' }],
    },
  ]);
});
