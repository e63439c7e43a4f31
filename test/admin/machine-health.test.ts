import { expect, test } from 'vitest';
import { machineFindings } from '../../src/admin/health/machine-health.ts';
import type { TopicMetadata } from '../../src/client/cluster.ts';

/** Nodes 11 and 12 are on machine m1, 21 and 22 on m2, and so on. */
const hostsOf = (ids: readonly number[]) => new Map(ids.map((id) => [id, `m${Math.floor(id / 10)}`]));

function findings(brokers: number[], voters: number[], replicas: number[], minIsr: number): string[] {
  const partition = { partitionIndex: 0, leaderId: replicas[0]!, replicaNodes: replicas, isrNodes: replicas };
  const topics = [{ name: 't', partitions: [partition] }] as TopicMetadata[];
  const machines = { brokers: hostsOf(brokers), voters: hostsOf(voters) };
  return machineFindings(machines, topics, new Map([['t', String(minIsr)]])).map(
    ({ text, advice }) => `${text}. ${advice}`,
  );
}

const [TWO, THREE] = [
  [11, 12, 21, 22],
  [11, 12, 21, 22, 31],
];

test.each([
  ['a single machine is not reported', [11, 12, 13], [11, 12, 13], [11, 12, 13], 2, []],
  ['one node per machine is covered by other findings', [11, 21], [11], [11], 1, []],
  ['three machines with a voter and a replica each', THREE, [11, 21, 31], [11, 21, 31], 2, []],
  ['one replica elsewhere is enough without a minimum', TWO, [], [11, 12, 21], 1, []],
  [
    'three machines need a minimum',
    THREE,
    [11, 21, 31],
    [11, 12, 21],
    1,
    [/single broker .* t min.insync.replicas=2$/],
  ],
  ['two replicas have none to spare for a minimum', THREE, [11, 21, 31], [11, 21], 1, []],
  ['two machines need a third', TWO, [11], [11, 21], 1, [/m1 would stop the quorum: it has 1 of 1.* Add a third/]],
  [
    'half of the voters on one machine',
    THREE,
    [11, 12, 21, 31],
    [11, 21],
    1,
    [/m1 would stop the quorum.* each of three machines/],
  ],
  ['all replicas on one machine', TWO, [], [21, 22], 1, [/m2 would stop 1 topic: t\. Spread the replicas/]],
  ['two replicas on one machine', THREE, [], [11, 12, 21], 2, [/m1 would stop 1 topic: t\. Spread the replicas/]],
  ['too few machines for the minimum', TWO, [], [11, 12, 21], 2, [/m1 would stop 1 topic.* 2 machines are too few/]],
])('%s', (_, brokers, voters, replicas, minIsr, expected) => {
  expect(findings(brokers, voters, replicas, minIsr)).toEqual(expected.map((each) => expect.stringMatching(each)));
});
