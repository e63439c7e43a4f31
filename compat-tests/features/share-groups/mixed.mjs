/**
 * Share groups in a mixed cluster of Samsa and Apache Kafka: `npm run test:compat -- share-mixed`. The partition leader
 * and the group coordinator run on one kind of broker, and the share coordinator on the other. Then a queue's leader
 * and coordinators move to the other kind.
 */
import { Cluster } from '../../harness/cluster.ts';
import { step, until } from '../../harness/wait.ts';
import { startClient } from './workers.mjs';

// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { Queue, quickSettings } = await import('./queue.mjs');
const { finishTheRest, leaveUnfinished } = await import('./handover.mjs');
const { runScenarios } = await import('./scenarios.mjs');

const oneReplica = ['offsets.topic', 'share.coordinator.state.topic', 'transaction.state.log', 'default'].map(
  (prefix) => `${prefix}.replication.factor=1`,
);

// Give the two internal topics different partition counts. If both had two partitions, the choice of a group's
// coordinator would also determine its share coordinator.
const cluster = new Cluster({ settings: [...quickSettings, ...oneReplica, 'offsets.topic.num.partitions=3'] });
let client;
try {
  await cluster.start('samsa', 'kafka:broker');
  const { address } = cluster.node(1);
  const admin = new Queue(address);
  await until('two brokers', async () => (await admin.ask('Metadata', 12, { topics: [] })).brokers.length === 2);
  client = startClient('java', cluster.address);
  const first = await new Queue(address).create();
  await Promise.all([first.groupCoordinator(), first.shareCoordinator()]);
  await moveCoordinators(1, 2);

  for (const [leader, other] of [cluster.nodes, cluster.nodes.toReversed()]) {
    const chooseGroup = async (queue) => {
      const isAsWanted = async () =>
        (await queue.groupCoordinator()).id === leader.id && (await queue.shareCoordinator()).id === other.id;
      for (let at = 0; !(await isAsWanted()); at++) queue.group = `${queue.topic}-${at}`;
    };
    const title = `${leader.kind} is the leader and ${other.kind} the share coordinator`;
    if (await runScenarios(title, client, address, { leader: leader.id, chooseGroup })) process.exitCode = 1;
    await step(`${title}, then they swap roles`, async () => {
      const queue = await new Queue(address).create({ leader: leader.id });
      await chooseGroup(queue);
      await leaveUnfinished(queue, client);
      await move(queue, [other.id]);
      await moveCoordinators(other.id, leader.id);
      await finishTheRest(queue, client);
    });
  }
} finally {
  client?.end();
  await cluster.end();
}

async function moveCoordinators(one, other) {
  const { address } = cluster.node(1);
  await move(new Queue(address, '__consumer_offsets'), [one, other, one]);
  await move(new Queue(address, '__share_group_state'), [one, other]);
}

/** Reassigns each partition to a single broker. */
async function move(queue, brokerIds) {
  const partitions = brokerIds.map((id, partitionIndex) => ({ partitionIndex, replicas: [id] }));
  await queue.ask('AlterPartitionReassignments', 0, { timeoutMs: 30_000, topics: [{ name: queue.topic, partitions }] });
  for (const { address } of cluster.nodes) {
    const seen = new Queue(address, queue.topic);
    for (const [at, id] of brokerIds.entries())
      await until(`${queue.topic} to move`, async () => (await seen.leader(at)).id === id);
  }
}
