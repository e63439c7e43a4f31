/** What clients are told while a whole cluster shuts down, and after a coordinator has moved. */
import { expect, it } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { DESCRIBE_GROUPS } from '../../protocol/schema/15-describe-groups.ts';
import { LIST_GROUPS } from '../../protocol/schema/16-list-groups.ts';
import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import { commitOffsets, committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster, imageOf, type Node, SOON_MS } from './broker-cluster.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';

/** Stops all brokers at once. Returns the broker IDs in each Metadata response during the shutdown. */
async function listedDuringShutdown(seed: number): Promise<{ ids: number[]; wereAllFenced: boolean }[]> {
  const world = new BrokerCluster(seed);
  await world.boot([1, 2, 3]);
  const { nodes } = world;
  const client = world.newClient();
  const listed: { ids: number[]; wereAllFenced: boolean }[] = [];
  const poll = async (node: Node): Promise<void> => {
    const link = await client.at({ host: node.machine.name, port: 9092 });
    for (;;) {
      const wereAllFenced = [...imageOf(node).brokers.values()].every(({ fenced }) => fenced);
      const { brokers } = await link.send(api.metadata, { topics: [] });
      listed.push({ ids: brokers.map(({ nodeId }) => nodeId).sort(), wereAllFenced });
    }
  };
  // Each poll ends when its broker closes the connection.
  for (const node of nodes) poll(node).catch(() => {});
  await world.run(100);
  await world.finish(Promise.allSettled(nodes.map(({ broker }) => broker.stop())));
  return listed;
}

it('Metadata lists the registered brokers once a cluster that shuts down has fenced them all', async () => {
  // Only with a few seeds does a broker still respond after it has learned that all brokers are fenced. 94 is one.
  let listedWhenAllFenced: number[][] = [];
  for (let seed = 94; listedWhenAllFenced.length === 0 && seed <= 400; seed++) {
    const listed = await listedDuringShutdown(seed);
    expect(listed.map(({ ids }) => ids)).not.toContainEqual([]);
    listedWhenAllFenced = listed.filter(({ wereAllFenced }) => wereAllFenced).map(({ ids }) => ids);
  }

  expect(listedWhenAllFenced).not.toEqual([]);
  for (const ids of listedWhenAllFenced) expect(ids).toEqual([1, 2, 3]);
});

it('samsa cluster reports a fenced broker as down, although Metadata lists it', async () => {
  const world = await ObservedCluster.start([1]);
  const registration = () => imageOf(world.node(1)).brokers.get(1)!;
  const controller = await world.finish(world.client.at({ host: 'node1', port: 9093 }));
  const heartbeat = { brokerId: 1, brokerEpoch: registration().epoch, currentMetadataOffset: 0, wantFence: true };
  await world.finish(controller.send(api.brokerHeartbeat, heartbeat));
  await world.until('the broker is fenced', () => registration().fenced, SOON_MS);

  const { nodes } = await world.finish(clusterHealth(world.client, SOON_MS));

  expect(nodes).toMatchObject([{ id: 1, state: 'down' }]);
});

it.each([
  { when: 'after a wait', disabled: '' },
  { when: 'at once without the safeguard coordinator-reads', disabled: 'coordinator-reads' },
])('a new coordinator with too few replicas responds with all that was acknowledged, $when', async ({ disabled }) => {
  const world = await ObservedCluster.start([1, 2, 3], {
    'samsa.disabled.safeguards': disabled,
    'min.insync.replicas': '2',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  });
  const { client } = world;
  const names = ['__consumer_offsets', '__transaction_state'];
  await world.finish(client.retrying(() => client.coordinator('readers')));
  await world.finish(client.retrying(() => client.coordinator('writer', 'transaction')));
  const link = await world.finish(client.at({ host: 'node1', port: 9092 }));
  const topics = names.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas: [2, 1, 3] }] }));
  await world.finish(link.send(api.alterPartitionReassignments, { topics, timeoutMs: SOON_MS }));
  const topicPartitions = names.map((topic) => ({ topic, partitions: [0] }));
  await world.finish(link.send(api.electLeaders, { electionType: 0, topicPartitions, timeoutMs: SOON_MS }));
  await world.run(1000);

  const old = await world.finish(client.at({ host: 'node2', port: 9092 }));
  await world.finish(commitOffsets(world.newClient(), 'earlier', [{ ...ORDERS, offset: 3 }]));
  await world.finish(old.send(api.initProducerId, { transactionalId: 'earlier', transactionTimeoutMs: 60_000 }));
  await world.run(1000);

  // Node 3 is slow, so that node 1 has the records, but is cut off before it learns that they are committed.
  const logs = names.map((topic) => world.node(1).broker.replicas.get({ topic, partition: 0 }).log);
  world.network.slowDown('node3', 'node2', 400);
  const acknowledged = Promise.all([
    commitOffsets(world.newClient(), 'readers', [{ ...ORDERS, offset: 7 }]),
    old.send(api.initProducerId, { transactionalId: 'writer', transactionTimeoutMs: 60_000 }),
  ]);
  await world.run(200);
  world.network.cut('node2', 'node1');
  const [, { errorCode, producerId }] = await world.finish(acknowledged);
  expect(errorCode).toBe(ErrorCode.NONE);

  for (const { machine } of [world.node(2), world.node(3)]) machine.kill();
  const isAlone = (topic: string): boolean =>
    imageOf(world.node(1)).topicsByName.get(topic)!.partitions.get(0)!.isr.join() === '1';
  await world.until('only node 1 is in sync', () => names.every(isAlone), SOON_MS);
  await world.run(100);

  // Each read has its own connection, so that it does not queue behind the other.
  const connect = () => world.finish(world.newClient().at({ host: 'node1', port: 9092 }));
  const toGroups = await connect();
  const toTransactions = await connect();
  let responded = 0;
  const reads = [
    toGroups.send(DESCRIBE_GROUPS, { groups: ['readers'] }),
    toTransactions.send(api.describeTransactions, { transactionalIds: ['writer'] }),
  ].map((read) => read.then(() => responded++));
  await world.run(100);
  expect(responded).toBe(disabled === '' ? 0 : 2);
  await world.finish(Promise.all(reads));

  const offsets = await world.finish(committedOffsets(client, 'readers', null, { isStable: false }));
  expect(offsets.get('orders-0')?.offset).toBe(7);
  expect(await world.finish(link.send(DESCRIBE_GROUPS, { groups: ['readers'] }))).toMatchObject({
    groups: [{ errorCode: ErrorCode.NONE, groupState: 'Empty' }],
  });
  expect(await world.finish(link.send(LIST_GROUPS, {}))).toMatchObject({
    groups: [{ groupId: 'earlier' }, { groupId: 'readers' }],
  });
  expect(await world.finish(link.send(api.describeTransactions, { transactionalIds: ['writer'] }))).toMatchObject({
    transactionStates: [{ errorCode: ErrorCode.NONE, producerId }],
  });
  expect(await world.finish(link.send(api.listTransactions, {}))).toMatchObject({
    transactionStates: [{ transactionalId: 'earlier' }, { transactionalId: 'writer' }],
  });
  for (const log of logs) expect(log.highWatermark).toBeLessThan(log.logEndOffset);
});
