import { expect, test } from 'vitest';
import { machineFindings } from '../../src/admin/health/machine-health.ts';
import type { TopicMetadata } from '../../src/client/cluster.ts';
import { adviceLine } from '../../src/common/text/advice.ts';

/** Nodes 11 and 12 are on machine m1, 21 and 22 on m2, and so on. */
const hostsOf = (ids: readonly number[]) => new Map(ids.map((id) => [id, `m${Math.floor(id / 10)}`]));

function findings(brokers: number[], voters: number[], replicas: number[], minIsr: number): string[] {
  const partition = { partitionIndex: 0, leaderId: replicas[0]!, replicaNodes: replicas, isrNodes: replicas };
  const topics = [{ name: 't', partitions: [partition] }] as TopicMetadata[];
  const machines = { brokers: hostsOf(brokers), voters: hostsOf(voters) };
  return machineFindings(machines, topics, new Map([['t', String(minIsr)]])).map(
    (finding) => `${finding.text}. ${adviceLine(finding)}`,
  );
}

const TWO = [11, 12, 21, 22];
const THREE = [11, 12, 21, 22, 31];

test.each([
  ['reports nothing for a single machine', [11, 12, 13], [11, 12, 13], [11, 12, 13], 2, []],
  ['reports nothing with one node per machine, which other findings cover', [11, 21], [11], [11], 1, []],
  ['reports nothing if three machines each have a voter and a replica', THREE, [11, 21, 31], [11, 21, 31], 2, []],
  ['accepts one replica on a second machine if min.insync.replicas is 1', TWO, [], [11, 12, 21], 1, []],
  [
    'recommends min.insync.replicas=2 on three machines',
    THREE,
    [11, 21, 31],
    [11, 12, 21],
    1,
    [/single broker .* t min.insync.replicas=2$/],
  ],
  ['does not recommend min.insync.replicas=2 for two replicas', THREE, [11, 21, 31], [11, 21], 1, []],
  [
    'recommends adding a third machine if there are only two',
    TWO,
    [11],
    [11, 21],
    1,
    [/m1 would stop the quorum: it has 1 of 1.* Add a third/],
  ],
  [
    'reports a machine that hosts half of the voters',
    THREE,
    [11, 12, 21, 31],
    [11, 21],
    1,
    [/m1 would stop the quorum.* each of three machines/],
  ],
  [
    'reports a machine that hosts all replicas of a topic',
    TWO,
    [],
    [21, 22],
    1,
    [/m2 would stop 1 topic: t\. Spread the replicas/],
  ],
  [
    'reports a machine whose loss would violate min.insync.replicas',
    THREE,
    [],
    [11, 12, 21],
    2,
    [/m1 would stop 1 topic: t\. Spread the replicas/],
  ],
  [
    'reports that there are too few machines for min.insync.replicas',
    TWO,
    [],
    [11, 12, 21],
    2,
    [/m1 would stop 1 topic.* 2 machines are too few/],
  ],
])('%s', (_, brokers, voters, replicas, minIsr, expected) => {
  expect(findings(brokers, voters, replicas, minIsr)).toEqual(expected.map((each) => expect.stringMatching(each)));
});
