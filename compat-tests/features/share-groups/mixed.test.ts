/**
 * Share groups in a mixed cluster of Samsa and Apache Kafka. The partition leader
 * and the group coordinator run on one kind of broker, and the share coordinator on the other. Then a queue's leader
 * and coordinators move to the other kind.
 */

import { beforeAll, describe, test } from 'vitest';
import { useCluster } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { finishTheRest, leaveUnfinished } from './handover.ts';
import { Queue, quickSettings } from './queue.ts';
import { runScenario, scenarios } from './scenarios.ts';
import { type ShareClient, startClient } from './workers.ts';

const oneReplica = ['offsets.topic', 'share.coordinator.state.topic', 'transaction.state.log', 'default'].map(
  (prefix) => `${prefix}.replication.factor=1`,
);

// Give the two internal topics different partition counts. If both had two partitions, the choice of a group's
// coordinator would also determine its share coordinator.
const cluster = useCluster(['samsa', 'kafka:broker'], {
  settings: [...quickSettings, ...oneReplica, 'offsets.topic.num.partitions=3'],
});
let client: ShareClient;

beforeAll(async () => {
  const { address } = cluster.node(1);
  const admin = new Queue(address);
  await until('two brokers', async () => (await admin.ask('Metadata', 12, { topics: [] })).brokers.length === 2);
  client = startClient('java', cluster.address);
  const first = await new Queue(address).create();
  await Promise.all([first.groupCoordinator(), first.shareCoordinator()]);
  await moveCoordinators(1, 2);
  return client.end;
});

describe.each([
  ['samsa', 'kafka', 1, 2],
  ['kafka', 'samsa', 2, 1],
])('%s is the leader and %s the share coordinator', (_kind, _otherKind, leader, other) => {
  const chooseGroup = async (queue: Queue) => {
    const isAsWanted = async () =>
      (await queue.groupCoordinator()).id === leader && (await queue.shareCoordinator()).id === other;
    for (let at = 0; !(await isAsWanted()); at++) queue.group = `${queue.topic}-${at}`;
  };

  test.each(Object.entries(scenarios))('%s', (_, scenario) =>
    runScenario(scenario, client, cluster.node(1).address, { leader, chooseGroup }),
  );

  test('then they swap roles', async () => {
    const queue = await new Queue(cluster.node(1).address).create({ leader });
    await chooseGroup(queue);
    await leaveUnfinished(queue, client);
    await move(queue, [other]);
    await moveCoordinators(other, leader);
    await finishTheRest(queue, client);
  });
});

async function moveCoordinators(one: number, other: number) {
  const { address } = cluster.node(1);
  await move(new Queue(address, '__consumer_offsets'), [one, other, one]);
  await move(new Queue(address, '__share_group_state'), [one, other]);
}

/** Reassigns each partition to a single broker. */
async function move(queue: Queue, brokerIds: number[]) {
  const partitions = brokerIds.map((id, partitionIndex) => ({ partitionIndex, replicas: [id] }));
  await queue.ask('AlterPartitionReassignments', 0, { timeoutMs: 30_000, topics: [{ name: queue.topic, partitions }] });
  for (const { address } of cluster.nodes) {
    const seen = new Queue(address, queue.topic);
    for (const [at, id] of brokerIds.entries()) {
      await until(`${queue.topic} to move`, async () => (await seen.leader(at)).id === id);
    }
  }
}
