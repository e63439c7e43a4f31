/**
 * Finds running reassignments, and reports the settings that a reassignment changes temporarily, and that remain if its
 * command is killed (ADR 0063).
 */

import { ConfigSource } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { topicConfigs } from '../../client/resources/configs.ts';
import { describeBroker, fromBrokers } from '../../client/samsa/reports.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import { PENDING_MIN_ISR } from '../../common/config/topic-keys.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand } from '../../common/text/wording.ts';
import { isListed, RATES, SOURCES, TARGETS } from '../reassignment-throttles.ts';
import { listReassignments } from '../replicas.ts';
import { laggingOn, MIN_ISR, names, type Partition, topicFinding } from './partition-health.ts';
import { CAUSES } from './root-causes.ts';

const [LEADER_RATE, FOLLOWER_RATE] = RATES;

interface Sources {
  readonly cluster: Cluster;
  /** The connection on which to read topic configs. */
  readonly link: Pick<BrokerLink, 'send'>;
  /** The IDs of the brokers that are responding. */
  readonly brokers: readonly number[];
  readonly timeoutMs: number;
  /** The findings that the brokers have reported. */
  readonly reported: readonly Finding[];
}

/**
 * The brokers that reassignments are adding to each partition, by partition name. Sends no request if all replicas are in
 * sync. Empty if the user may not list the reassignments, or if there is no response in time.
 */
export async function replicasBeingAdded(
  cluster: Cluster,
  topics: readonly TopicMetadata[],
  timeoutMs: number,
): Promise<ReadonlyMap<string, readonly number[]>> {
  const adding = new Map<string, readonly number[]>();
  const partitions = topics.flatMap((topic) => topic.partitions);
  if (partitions.every(({ replicaNodes, isrNodes }) => replicaNodes.length === isrNodes.length)) return adding;

  // Use separate connections: without a controller, Apache Kafka's response would block all later ones.
  const child = cluster.createChild();
  const listing = listReassignments(child).then((reassignments) => {
    for (const each of reassignments) {
      const added = each.target.filter((id) => !each.origin.includes(id));
      adding.set(partitionName(each), added);
    }
  });
  await waitAtMost(cluster.ports.clock, timeoutMs, Promise.allSettled([listing]));
  await child.close();
  return adding;
}

export async function reassignmentFindings(all: readonly Partition[], from: Sources): Promise<Finding[]> {
  const findings = await Promise.all([throttleFindings(all, from), loweredMinIsrFindings(all, from)]);
  return findings.flat();
}

async function loweredMinIsrFindings(all: readonly Partition[], { link }: Sources): Promise<Finding[]> {
  const pending = await topicConfigs(link, [...new Set(all.map(({ topic }) => topic))], PENDING_MIN_ISR);
  return topicFinding(
    all.filter(({ topic }) => pending.has(topic)),
    `an unfinished change of the replication factor has lowered ${MIN_ISR} of`,
    ({ topic, replicaNodes }) => ({
      advice: 'If the change is no longer running, run it again to restore the value.',
      commands: [
        suggest(`Finish the change of ${topic}`, shellCommand`samsa topic alter ${topic} -r ${replicaNodes.length}`),
      ],
    }),
  );
}

/**
 * Reports the throttles that apply to lagging replicas. A throttle does not affect in-sync replicas, so this sends no
 * request if all replicas are in sync.
 */
async function throttleFindings(
  all: readonly Partition[],
  { cluster, link, brokers, timeoutMs, reported }: Sources,
): Promise<Finding[]> {
  // Damage stops a follower at any rate, so the throttle is not to blame.
  const faulty = new Set(reported.flatMap(({ status, topics = [] }) => (status === 'problem' ? topics : [])));
  const sound = all.filter(({ topic }) => !faulty.has(topic));
  const lagging = new Map(brokers.map((broker) => [broker, laggingOn(sound, broker)]));
  const topics = [...new Set([...lagging.values()].flat().map(({ topic }) => topic))];
  if (topics.length === 0) return [];

  const sources = await topicConfigs(link, topics, SOURCES);
  const targets = await topicConfigs(link, topics, TARGETS);
  if (![...sources.values(), ...targets.values()].some(Boolean)) return [];

  const described = await fromBrokers(cluster, { timeoutMs, brokers }, (id) => describeBroker(cluster, id, RATES));
  const rateOf = (broker: number, key: string): number => {
    const config = described.find(({ id }) => id === broker)?.report?.find(({ name }) => name === key);
    return config?.value && config.configSource !== ConfigSource.DEFAULT_CONFIG ? Number(config.value) : Infinity;
  };
  const limitOf = ({ topic, partitionIndex, leaderId }: Partition, follower: number): number =>
    Math.min(
      isListed(sources.get(topic), partitionIndex, leaderId) ? rateOf(leaderId, LEADER_RATE) : Infinity,
      isListed(targets.get(topic), partitionIndex, follower) ? rateOf(follower, FOLLOWER_RATE) : Infinity,
    );

  const findings: Finding[] = [];
  let reassignmentRate = Infinity;
  for (const [broker, partitions] of lagging) {
    const rateFor = (some: readonly Partition[]): number =>
      some.reduce((min, partition) => Math.min(min, limitOf(partition, broker)), Infinity);
    const added = partitions.filter(({ adding }) => adding.includes(broker));
    reassignmentRate = Math.min(reassignmentRate, rateFor(added));

    const slowed = partitions.filter((each) => !each.adding.includes(broker) && limitOf(each, broker) < Infinity);
    if (slowed.length === 0) continue;
    findings.push({
      status: 'warning',
      text: `a replication throttle of ${count(rateFor(slowed), 'byte')} per second is slowing broker ${broker} on ${count(slowed.length, 'replica')}: ${names(slowed)}`,
      advice: 'Unless it is deliberate or a running reassignment needs it, remove it.',
      commands: [suggest('Remove all throttles', 'samsa cluster throttle remove')],
      cause: CAUSES.lagging(broker),
    });
  }

  if (reassignmentRate < Infinity) {
    const text = `a replication throttle limits the reassignment to ${count(reassignmentRate, 'byte')} per second`;
    findings.push({ status: 'warning', text, cause: CAUSES.reassigning, isConsequence: true });
  }
  return findings;
}
