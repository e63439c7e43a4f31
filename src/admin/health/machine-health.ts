/** Detects machines that are single points of failure. Nodes with the same host name are assumed to share a machine. */

import type { Advice } from '../../../protocol/samsa/advice.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { MIN_ISR, needed, type Partition, partitionsOf, topicFinding } from './partition-health.ts';

export interface Machines {
  /** The hosts of the live brokers, by node ID. */
  readonly brokers: ReadonlyMap<number, string>;
  /** The hosts of the voters, by node ID. Empty if unknown. */
  readonly voters: ReadonlyMap<number, string>;
}

/** With voters spread over this many machines, the quorum survives the loss of any one machine. */
const ENOUGH_MACHINES = 3;

/**
 * Reports outages that the loss of one machine would cause. Skips single-machine clusters, and outages that the loss of
 * a single node would also cause.
 * @param minIsrs `min.insync.replicas` by topic
 */
export function machineFindings(
  machines: Machines,
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, string | null>,
): Finding[] {
  const ofBrokers = new Set(machines.brokers.values());
  if (ofBrokers.size < 2) return [];
  const partitions = partitionsOf(topics, minIsrs);
  const all = new Set([...ofBrokers, ...machines.voters.values()]);
  const outages = [...all].sort().flatMap((host) => {
    const stopped = partitions.filter((partition) => stopsWith(host, partition, machines));
    return [
      ...quorumFinding(host, machines, all.size),
      ...topicFinding(stopped, `losing machine ${host} would stop`, (first) => advise(first, ofBrokers.size)),
    ];
  });
  if (ofBrokers.size < ENOUGH_MACHINES) return outages;
  // Warn only if there are enough machines and replicas. With fewer, raising `min.insync.replicas` would block writes
  // as soon as one of them fails.
  const unsafe = partitions.filter(({ topic, replicaNodes }) => minIsrs.get(topic) === '1' && replicaNodes.length > 2);
  const raise = ({ topic }: Partition): Advice => ({
    advice: "Those writes are lost if that broker's machine fails.",
    commands: [suggest('Require a second copy', shellCommand`samsa config set topic ${topic} ${MIN_ISR}=2`)],
  });
  return [...outages, ...topicFinding(unsafe, `with ${MIN_ISR}=1, a single broker may acknowledge writes to`, raise)];
}

function quorumFinding(host: string, { brokers, voters }: Machines, machineCount: number): Finding[] {
  const ids = [...voters].flatMap(([id, at]) => (at === host ? [id] : []));
  const hasSeveralNodes = [...brokers, ...voters].some(([id, at]) => at === host && id !== ids[0]);
  if (ids.length === 0 || !hasSeveralNodes || 2 * ids.length < voters.size) return [];
  const consequence = 'Topic creation and leader election would then fail.';
  const fix =
    machineCount < ENOUGH_MACHINES
      ? {
          advice: `${consequence} Add a third machine.`,
          commands: [suggest('On that machine, join the cluster', 'samsa start --brokers N --join HOST')],
        }
      : {
          advice: `${consequence} Run one controller on each of three machines. With samsa.auto.voters=true, voters are spread automatically.`,
        };
  return [
    {
      status: 'warning',
      text: `losing machine ${host} would stop the quorum: it has ${ids.length} of ${voters.size} voters`,
      ...fix,
    },
  ];
}

function stopsWith(host: string, partition: Partition, { brokers }: Machines): boolean {
  const { isrNodes, leaderId } = partition;
  const left = isrNodes.filter((id) => brokers.get(id) !== host).length;
  return leaderId >= 0 && isrNodes.length > needed(partition) && left < needed(partition);
}

function advise(partition: Partition, machineCount: number): Advice {
  const { length } = partition.replicaNodes;
  const canSpread = length - Math.ceil(length / machineCount) >= needed(partition);
  const advice = canSpread
    ? 'Spread the replicas over the machines. For this, set broker.rack so that each machine is a separate rack.'
    : `With min.insync.replicas=${partition.minIsr}, ${machineCount} machines are too few. Add one.`;
  return { advice, commands: [suggest('Then move the replicas', 'samsa cluster balance')] };
}
