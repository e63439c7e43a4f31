/** Tests the default `min.insync.replicas`, and that eligible leader replicas stay complete when the minimum changes. */
import { describe, expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { ALTER_CONFIGS } from '../../protocol/schema/33-alter-configs.ts';
import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import { removeNode } from '../../src/admin/nodes/removal.ts';
import { changeTopics, planTopicChanges } from '../../src/admin/topic-changes.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import { alterConfigs, describeConfigs } from '../../src/client/resources/configs.ts';
import * as api from '../support/apis.ts';
import { reassign } from '../support/reassign.ts';
import { imageOf } from './broker-cluster.ts';
import { ObservedCluster } from './observed-cluster.ts';

const MIN_ISR = 'min.insync.replicas';
const SAFE = 'samsa.safe.min.insync.replicas';
const TOPIC = { type: ConfigResourceType.TOPIC, name: 'orders' };
const CLUSTER = { type: ConfigResourceType.BROKER, name: '' };
const DERIVED = { value: '2', configSource: ConfigSource.DEFAULT_CONFIG };
const REFUSED = { error: 'NOT_ENOUGH_REPLICAS' };

async function set(
  world: ObservedCluster,
  resource: { type: number; name: string },
  name: string,
  value: string | null,
) {
  const configOperation = value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET;
  await world.finish(alterConfigs(world.client, resource, [{ name, value, configOperation }]));
  await world.run(100);
}

async function described(world: ObservedCluster) {
  return (await world.finish(describeConfigs(world.client, TOPIC))).find(({ name }) => name === MIN_ISR);
}

async function assign(world: ObservedCluster, replicas: number[]) {
  await world.finish(reassign(world.client, 'orders', [{ partitionIndex: 0, replicas }]));
  await world.run(2000);
}

/** Starts three replicas, of which only the leader is left. */
async function withLeaderAlone(settings = {}) {
  const world = await ObservedCluster.start([1, 2, 3], settings);
  await world.kill(3);
  await world.kill(2);
  return world;
}

describe('the default min.insync.replicas', () => {
  it('is 2 with three replicas, and is reported as a default and not stored', async () => {
    const world = await withLeaderAlone();
    await expect(world.produce('a')).rejects.toMatchObject(REFUSED);
    expect(world.registration.elr).toEqual([2]);
    expect(await described(world)).toMatchObject(DERIVED);
    expect(imageOf(world.node(1)).configs(TOPIC.type, TOPIC.name).size).toBe(0);
    expect(await world.metric('underminisrpartitioncount')).toBe(1);
  });

  it('is in the response to CreateTopics', async () => {
    const world = await ObservedCluster.start([1, 2, 3]);
    const { configs } = await world.finish(world.createTopic(world.node(1), 'new', 3));
    expect(configs).toContainEqual(expect.objectContaining({ name: MIN_ISR, ...DERIVED }));
  });

  it('survives an AlterConfigs request that replaces all configs', async () => {
    const world = await withLeaderAlone();
    const configs = [{ name: 'retention.ms', value: '1000000' }];
    const resources = [{ resourceType: TOPIC.type, resourceName: TOPIC.name, configs }];
    const link = await world.finish(world.client.any());
    throwIfFailed((await world.finish(link.send(ALTER_CONFIGS, { resources }))).responses[0]!);
    await expect(world.produce('a')).rejects.toMatchObject(REFUSED);
  });

  it('yields to a cluster-wide 3 that is set later', async () => {
    const world = await ObservedCluster.start([1, 2, 3]);
    await set(world, CLUSTER, MIN_ISR, '3');
    await world.kill(3);
    await expect(world.produce('a')).rejects.toMatchObject(REFUSED);
    expect(await described(world)).toMatchObject({ value: '3' });
  });

  it.each([
    [TOPIC, MIN_ISR, '1'],
    [CLUSTER, MIN_ISR, '1'],
    [CLUSTER, SAFE, 'false'],
    [{ ...CLUSTER, name: '1' }, SAFE, 'false'],
  ])('yields to %j %s=%s during an outage, after which no other replica is eligible', async (resource, name, value) => {
    const world = await withLeaderAlone();
    await set(world, resource, name, value);
    await world.produce('a');
    expect(world.registration.elr).toEqual([]);
    expect(await described(world)).toMatchObject({ value: '1' });

    await set(world, resource, resource === TOPIC ? MIN_ISR : SAFE, null);
    await expect(world.produce('b')).rejects.toMatchObject(REFUSED);
    expect(world.registration.elr).toEqual([]);
  });

  it.each([{ [MIN_ISR]: '1' }, { [SAFE]: 'false' }])('yields to %j in the properties', async (settings) => {
    const world = await withLeaderAlone(settings);
    await world.produce('a');
    expect(world.registration.elr).toEqual([]);
  });

  it('yields to a 1 that only the first controller has in its properties', async () => {
    const world = new ObservedCluster(1);
    await world.boot([1], [1], { [MIN_ISR]: '1' });
    expect(imageOf(world.node(1)).configs(CLUSTER.type, '').get(SAFE)).toBe('false');
  });

  it('is not reported for a topic that a broker without it may lead', async () => {
    const world = await ObservedCluster.start([1, 2, 3]);
    await set(world, { ...CLUSTER, name: '3' }, SAFE, 'false');
    const options = { keys: [MIN_ISR], nodeId: 1 };
    expect(await world.finish(describeConfigs(world.client, TOPIC, options))).toMatchObject([{ value: '1' }]);
  });

  it('falls to 1 when the third replica is removed', async () => {
    const world = await withLeaderAlone();
    world.start(world.machines[1]!);
    await world.untilIsr(2);
    await assign(world, [1, 2]);
    await world.kill(2);
    await world.produce('a');
    expect(world.registration.elr).toEqual([]);
    expect(await described(world)).toMatchObject({ value: '1' });
  });

  it('rises to 2 only once the added replicas are in sync', async () => {
    const world = await ObservedCluster.start([1, 2, 3]);
    await assign(world, [1]);
    await world.kill(2);
    await world.kill(3);
    await assign(world, [1, 2, 3]);
    await world.produce('a');

    for (const machine of world.machines.slice(1)) world.start(machine);
    await world.untilIsr(3);
    await world.kill(3);
    await world.kill(2);
    await expect(world.produce('b')).rejects.toMatchObject(REFUSED);
  });
});

it('a leader that has yet to see a higher minimum commits nothing that an eligible replica lacks', async () => {
  const world = await ObservedCluster.start([2, 3], { 'replica.lag.time.max.ms': '1000' });
  world.network.cut('node2', 'node3');
  await world.produceWith(1, 'a');
  // The leader can still ask the controller to shrink the ISR, but cannot append to its metadata log.
  world.node(2).machine.stallDisk('all');
  await set(world, TOPIC, MIN_ISR, '2');
  await world.untilIsr(1);
  await world.run(100);
  expect(world.registration).toMatchObject({ leader: 2, elr: [3] });
  expect(world.log(2).highWatermark).toBe(0);
});

it('DeleteRecords does not wait for a replica that is down once min.insync.replicas is 1', async () => {
  const world = await ObservedCluster.start([1, 2, 3]);
  await world.produce('a');
  await world.kill(3);
  await world.kill(2);
  const deleteRecords = async () => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }];
    const link = await world.finish(world.client.any());
    return (await world.finish(link.send(api.deleteRecords, { topics, timeoutMs: 1000 }))).topics[0]!.partitions[0]!;
  };
  expect(await deleteRecords()).toMatchObject({ errorCode: ErrorCode.REQUEST_TIMED_OUT });
  await set(world, CLUSTER, MIN_ISR, '1');
  expect(await deleteRecords()).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 1 });
});

it('health names the cure for a new topic that waits for brokers that were switched off', async () => {
  const world = new ObservedCluster(1);
  await world.boot([1, 2, 3], [1]);
  await world.kill(3);
  await world.kill(2);
  await world.finish(world.createTopic(world.node(1), 'orders', -1, {}, 1));
  await world.run(100);
  await expect(world.produce('a')).rejects.toMatchObject(REFUSED);
  const { findings } = await world.finish(clusterHealth(world.client, 5000));
  expect(findings.flatMap(({ commands = [] }) => commands.map(({ command }) => command))).toEqual(
    expect.arrayContaining(['samsa topic alter orders -r 1', 'samsa cluster remove 2']),
  );

  const options = { signal: new AbortController().signal, onEvent: () => {}, bytesPerSecond: 1e9, wait: true };
  const request = { topics: ['orders'], replicationFactor: 1, configs: {} };
  const plan = await world.finish(planTopicChanges(world.client, request));
  await world.finish(changeTopics(world.client, request, plan, options));
  for (const id of [2, 3]) await world.finish(removeNode(world.client, id, options));
  await world.produce('a');
  expect(await world.findings()).not.toContainEqual(expect.stringContaining('down'));
});
