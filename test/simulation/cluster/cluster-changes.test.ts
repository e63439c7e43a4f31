/** Tests changes to topics, features and nodes under failures. */

import { expect, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { NO_PINS, type RunEvent } from '../../../src/admin/changes/change.ts';
import { prepareFeatureChange } from '../../../src/admin/nodes/features.ts';
import { prepareNodeRemoval, removeNode } from '../../../src/admin/nodes/removal.ts';
import { planReplacement, replaceNode } from '../../../src/admin/nodes/replacement.ts';
import { electLeaders } from '../../../src/admin/partitions.ts';
import { executeReassignments } from '../../../src/admin/reassignments.ts';
import { alterReassignments } from '../../../src/admin/replicas.ts';
import { changeTopics, planTopicChanges } from '../../../src/admin/topic-changes.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import * as api from '../../support/apis.ts';
import { applied } from '../../support/changes.ts';
import { GrowingCluster, INTERVAL_MS, loginOf, ORDERS, SECURED, threeNodes } from './growing-cluster.ts';

const long = { tags: 'long' };
const OFF = { 'samsa.auto.balance': 'false' };
const MIN_ISR = 'min.insync.replicas';

function command(onEvent: (event: RunEvent) => void = () => {}, signal = new AbortController().signal) {
  return { bytesPerSecond: 1e6, signal, onEvent };
}

/** Creates topics that have min.insync.replicas=2 but only one replica. */
async function createThin(world: GrowingCluster, names: readonly string[], broker = 1): Promise<void> {
  const assignments = [{ partitionIndex: 0, brokerIds: [broker] }];
  const configs = [{ name: MIN_ISR, value: '2' }];
  const topics = names.map((name) => ({ name, numPartitions: -1, replicationFactor: -1, assignments, configs }));
  await (await world.client.any()).send(api.createTopics, { topics });
  await world.sleep(INTERVAL_MS);
}

async function wipe(world: GrowingCluster, id: number): Promise<void> {
  world.machine(id).kill();
  world.machine(id).disk.copyFrom(new MemoryFileSystem({ random: world.random }));
  await world.run(10 * INTERVAL_MS);
}

test(
  'raising the replication factor places no replicas on excluded brokers, and preserves min.insync.replicas even if the command is interrupted',
  long,
  async () => {
    const world = await threeNodes(1, 1, OFF);
    const minIsrOf = (topic: string) => world.image!.configs(ConfigResourceType.TOPIC, topic).get(MIN_ISR);
    const alter = async (pattern: string, replicationFactor: number, options = command()) => {
      const wish = { topics: [pattern], replicationFactor, configs: {} };
      await changeTopics(world.client, wish, await planTopicChanges(world.client, wish), options);
    };
    await world.finish(createThin(world, ['a1', 'a2', 'b1', 'c1', 'c2']));

    // Delete a topic while the reassignment is in progress.
    let deleting: Promise<unknown> | undefined;
    const deleteFirst = (): void => {
      deleting ??= world.client.any().then((link) => link.send(api.deleteTopics, { topics: [{ name: 'a1' }] }));
    };
    await world.finish(alter('a*', 3, command(deleteFirst)));
    await deleting;
    await world.run(INTERVAL_MS);
    expect([world.image!.topicsByName.has('a1'), minIsrOf('a2')]).toEqual([false, '2']);

    // Abort the command immediately after its last reassignment.
    const stop = new AbortController();
    const stopAtEnd = (event: RunEvent): void => {
      if (event.type === 'progress' && event.done === 1) stop.abort(new Error('stopped'));
    };
    await expect(world.finish(alter('b*', 3, command(stopAtEnd, stop.signal)))).rejects.toThrow('stopped');
    await world.run(INTERVAL_MS);
    expect(minIsrOf('b1')).toBe('2');

    await world.configure('samsa.balance.excluded.brokers', '2');
    await world.run(INTERVAL_MS);
    await expect(world.finish(alter('c*', 3))).rejects.toThrow('samsa.balance.excluded.brokers: 2');
    await world.finish(alter('c*', 2));
    const replicasOf = (topic: string) => world.image!.topicsByName.get(topic)!.partitions.get(0)!.replicas.toSorted();
    expect(['c1', 'c2'].map(replicasOf).join(' ')).toBe('1,3 1,3');
  },
);

test(
  'a kraft.version upgrade waits until the voters have reported their supported versions to the new controller',
  long,
  async () => {
    const voters = '1@node1:9093,2@node2:9093,3@node3:9093';
    const settings = { ...OFF, 'controller.quorum.bootstrap.servers': '', 'controller.quorum.voters': voters };
    const world = await threeNodes(1, 1, settings);
    const wish = { direction: 'upgrade', levels: new Map([['kraft.version', 1]]) } as const;
    const { controllerId } = world.image!;
    await world.stop(controllerId);
    await expect(world.finish(applied(world.client, prepareFeatureChange(world.client, wish)))).rejects.toThrow(
      'All voters must be running',
    );
    world.start(world.machine(controllerId));
    const changes = await world.finish(applied(world.client, prepareFeatureChange(world.client, wish)));
    expect(changes.features).toEqual([{ feature: 'kraft.version', from: 0, to: 1 }]);
  },
);

test('a node is not removed while it hosts a topic that the user cannot describe', long, async () => {
  const settings = { ...OFF, ...SECURED, 'allow.everyone.if.no.acl.found': 'true' };
  const world = await threeNodes(1, 1, settings, loginOf('operator'));
  world.join(4);
  await world.serves(4);
  const createHidden = async (): Promise<void> => {
    await createThin(world, ['secret'], 4);
    const topic = {
      resourceType: ResourceType.TOPIC,
      resourceName: 'secret',
      resourcePatternType: PatternType.LITERAL,
    };
    const right = {
      principal: 'User:other',
      host: '*',
      operation: AclOperation.ALL,
      permissionType: AclPermission.ALLOW,
    };
    await (await world.client.any()).send(api.createAcls, { creations: [{ ...topic, ...right }] });
  };
  // The topic is created after the first check, while the command waits for a reassignment to a broker that is down.
  world.join(5);
  await world.serves(5);
  await world.stop(5);
  const move = (replicas: number[] | null) =>
    world.finish(alterReassignments(world.client, [{ topic: ORDERS, partition: 0, replicas }]));
  await move([1, 2, 5]);
  const removing = removeNode(world.client, 4, { ...command(), wait: false }).catch((failure) => failure);
  await world.run(INTERVAL_MS);
  await world.finish(createHidden());
  await world.run(INTERVAL_MS);
  await move(null);
  expect(await world.finish(removing)).toMatchObject({ error: 'TOPIC_AUTHORIZATION_FAILED' });
  await expect(
    world.finish(prepareNodeRemoval(world.client, 4, { bytesPerSecond: 1, wait: true }, NO_PINS)),
  ).rejects.toThrow('topic secret on broker 4');
});

test('a replaced controller-only node becomes a voter again', long, async () => {
  const world = new GrowingCluster(1, [1, 2, 9], OFF);
  for (const id of [1, 2]) world.join(id);
  world.join(9, 'controller');
  await world.serves(1, 2);
  await world.run(5 * INTERVAL_MS);
  await wipe(world, 9);
  const plan = () => world.finish(planReplacement(world.client, 9));
  expect(await plan()).toMatchObject({ isRunning: false, needsVote: true, replicas: 0 });
  const replacing = replaceNode(world.client, 9, command());
  world.start(world.machine(9));
  await world.finish(replacing);
  expect(await plan()).toMatchObject({ isRunning: true, needsVote: false });
  // Stop node 1, so that the quorum needs the new voter to form a majority.
  await world.stop(1);
  await world.configure('samsa.auto.balance', 'false');
});

test(
  "replacing a node reports any lost records, and the replacement is refused if the node's empty replica could be elected leader",
  long,
  async () => {
    const world = await threeNodes(1, 1, OFF);
    for (const id of [4, 5]) world.join(id);
    await world.serves(4, 5);
    await world.finish(createThin(world, ['single'], 4));
    await world.finish(alterReassignments(world.client, [{ topic: ORDERS, partition: 0, replicas: [4, 5] }], true));
    await world.run(5 * INTERVAL_MS);
    await world.stop(5);
    await wipe(world, 4);
    const plan = () => world.finish(planReplacement(world.client, 4));
    await expect(plan()).rejects.toThrow('these partitions have no leader: orders-0');
    world.start(world.machine(5));
    await world.serves(5);
    await world.finish(electLeaders(world.client, 'unclean', [{ topic: ORDERS, partition: 0 }]));
    await world.run(INTERVAL_MS);
    expect((await plan()).findings).toMatchObject([{ text: 'no other broker has the records of single-0' }]);
    const replacing = replaceNode(world.client, 4, command());
    world.start(world.machine(4));
    await world.finish(replacing);
    expect(world.partitions[0]!.isr.toSorted()).toEqual([4, 5]);
  },
);

test('the throttle also limits how many empty partitions are reassigned per second', async () => {
  const world = await threeNodes(1, 1, OFF);
  const topics = Array.from({ length: 9 }, (_, at) => `empty-${at}`);
  await world.finish(createThin(world, topics));
  const moves = topics.map((topic) => ({ topic, partition: 0, from: [1], to: [1, 2], bytes: 0 }));
  const arrivals: [second: number, done: number][] = [];
  const startMs = world.time.now();
  await world.finish(
    executeReassignments(world.client, moves, {
      bytesPerSecond: 3e6,
      mayResize: true,
      signal: new AbortController().signal,
      onEvent(event) {
        if (event.type === 'progress') arrivals.push([Math.floor((world.time.now() - startMs) / 1000), event.done]);
      },
    }),
  );
  expect(Object.fromEntries(arrivals)).toEqual({ 0: 3, 1: 6, 2: 9 });
});
