/**
 * Detects offline and under-replicated partitions, and topics that would not survive the loss of one broker, and
 * suggests fixes.
 */

import { partitionName } from '../../../protocol/topic-partition.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import { replicationFactor } from '../../common/config/cluster-size.ts';
import { count, type Finding } from './finding.ts';

export const MIN_ISR = 'min.insync.replicas';
const MAX_PARTITIONS = 5;
/** Maximum number of topics listed in a finding; high because each one needs action. JSON output lists them all. */
const MAX_TOPICS = 100;

export type Partition = TopicMetadata['partitions'][number] & {
  readonly topic: string;
  /** `min.insync.replicas` of the topic. */
  readonly minIsr: number;
};

export interface Brokers {
  /** The IDs of the brokers that are serving clients. */
  readonly live: ReadonlySet<number>;
  /** The IDs of all brokers in the cluster, including dead ones. */
  readonly registered: ReadonlySet<number>;
}

/** @param minIsrs `min.insync.replicas` by topic; topics whose configuration the user may not read are missing */
export function partitionFindings(
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, string | null>,
  brokers: Brokers,
): Finding[] {
  const all = partitionsOf(topics, minIsrs);
  // In client metadata, brokers that are down appear only in replica lists.
  const known = new Set([...brokers.registered, ...all.flatMap(({ replicaNodes }) => replicaNodes)]);
  const findings = [
    ...withoutLeader(all, brokers.live),
    ...belowMinIsr(all),
    ...missingReplicas(all, known, brokers.live),
  ];
  if (findings.length === 0) {
    findings.push({
      status: 'ok',
      text: `all ${count(all.length, 'partition')} have a leader and all replicas in sync`,
    });
  }
  return [...findings, ...fragileTopics(all, known.size)];
}

export function partitionsOf(
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, string | null>,
): Partition[] {
  return topics.flatMap(({ name, partitions }) => {
    const topic = name ?? '';
    const minIsr = Number(minIsrs.get(topic) ?? 1);
    return partitions.map((partition) => ({ ...partition, topic, minIsr }));
  });
}

function withoutLeader(all: readonly Partition[], live: ReadonlySet<number>): Finding[] {
  const offline = all.filter(({ leaderId }) => leaderId < 0);
  if (offline.length === 0) return [];
  return [
    {
      status: 'problem',
      text: `${count(offline.length, 'partition')} without a leader: ${names(offline)}`,
      advice: leaderAdvice(offline, live),
    },
  ];
}

/** Recommends bringing back the last known ISR members, since they have every acknowledged message. */
function leaderAdvice(offline: readonly Partition[], live: ReadonlySet<number>): string {
  const down = new Set<number>();
  const withoutLog = new Set<number>();
  for (const { isrNodes, replicaNodes, offlineReplicas } of offline) {
    // With eligible leader replicas (KIP-966), a leaderless partition has an empty ISR.
    for (const broker of isrNodes.length > 0 ? isrNodes : replicaNodes) {
      if (!live.has(broker)) down.add(broker);
      else if (offlineReplicas.includes(broker)) withoutLog.add(broker);
    }
  }
  const elect = 'samsa cluster elect --unclean';
  if (down.size + withoutLog.size === 0) {
    return `Their brokers are running, but no replica is known to have every message. Elect one, which may lose messages: ${elect}.`;
  }
  const list = (brokers: Set<number>): string => [...brokers].sort((a, b) => a - b).join(' and ');
  return [
    ...(down.size > 0 ? [`Start broker ${list(down)}, or repair its disk.`] : []),
    ...(withoutLog.size > 0 ? [`Repair the offline log directory of broker ${list(withoutLog)}.`] : []),
    `If the data is unrecoverable, elect another replica and accept message loss: ${elect}.`,
  ].join(' ');
}

function belowMinIsr(all: readonly Partition[]): Finding[] {
  const refusing = all.filter((partition) => partition.leaderId >= 0 && partition.isrNodes.length < needed(partition));
  if (refusing.length === 0) return [];
  return [
    {
      status: 'problem',
      text: `${count(refusing.length, 'partition')} reject${refusing.length === 1 ? 's' : ''} acks=all, with fewer in-sync replicas than ${MIN_ISR}: ${names(refusing)}`,
      advice: 'Producers can write again when the missing replicas are back.',
    },
  ];
}

/** A finding for each broker that is down, or whose replicas are not in sync. */
function missingReplicas(
  all: readonly Partition[],
  brokers: ReadonlySet<number>,
  live: ReadonlySet<number>,
): Finding[] {
  return [...brokers]
    .sort((a, b) => a - b)
    .flatMap((broker): Finding[] => {
      const isLive = live.has(broker);
      const missing = all.filter(
        ({ replicaNodes, isrNodes }) => replicaNodes.includes(broker) && !(isLive && isrNodes.includes(broker)),
      );
      const replicas = `${count(missing.length, 'replica')}: ${names(missing)}`;
      if (!isLive) {
        return [
          {
            status: 'warning',
            text: `broker ${broker} is down${missing.length === 0 ? '' : `, and has ${replicas}`}`,
            advice: `Start it. If it will not return, remove it: samsa cluster remove ${broker}`,
          },
        ];
      }
      if (missing.length === 0) return [];
      if (missing.some(({ offlineReplicas }) => offlineReplicas.includes(broker))) {
        return [
          {
            status: 'problem',
            text: `broker ${broker} has an offline log directory, affecting some of ${replicas}`,
            advice:
              'Check its log for the error. If the disk is full, free disk space. Otherwise repair it and restart the broker.',
          },
        ];
      }
      return [
        {
          status: 'warning',
          text: `broker ${broker} is lagging on ${replicas}`,
          advice: 'It should catch up on its own. If the count does not drop, check its log, disk and network.',
        },
      ];
    });
}

/** Reports topics that one more broker failure would make unavailable. */
function fragileTopics(all: readonly Partition[], brokers: number): Finding[] {
  if (brokers < 2) {
    const limited = all.filter(({ minIsr, replicaNodes }) => replicaNodes.length < minIsr);
    const advise = ({ topic }: Partition): string =>
      `Add brokers and replicas, or lower the minimum: samsa config set topic ${topic} ${MIN_ISR}=1`;
    return topicFinding(limited, `the replication factor is below ${MIN_ISR} for`, advise);
  }
  const served = all.filter(({ leaderId }) => leaderId >= 0);
  const isTooSmall = (partition: Partition): boolean => partition.replicaNodes.length <= needed(partition);
  const enough = ({ minIsr }: Partition): number => Math.max(replicationFactor(brokers), minIsr + 1);
  const tooSmall = served.filter(isTooSmall);
  const would = 'the loss of one broker would stop';
  return [
    ...topicFinding(
      tooSmall.filter((partition) => enough(partition) <= brokers),
      would,
      (first) => `Increase their replication factor: samsa topic alter ${first.topic} -r ${enough(first)}`,
    ),
    ...topicFinding(
      tooSmall.filter((partition) => enough(partition) > brokers),
      would,
      ({ topic, minIsr }) =>
        `${MIN_ISR} is ${minIsr}, which leaves no replica to spare. Add brokers and replicas, or lower the minimum: ` +
        `samsa config set topic ${topic} ${MIN_ISR}=${brokers - 1}`,
    ),
    ...topicFinding(
      served.filter((partition) => !isTooSmall(partition) && partition.isrNodes.length <= needed(partition)),
      'until the missing replicas are back, the loss of another broker would stop',
      () => 'Bring them back before you stop or restart another broker.',
    ),
  ];
}

/** Builds a finding that lists the topics of these partitions. `advise` receives the first partition. */
export function topicFinding(
  partitions: readonly Partition[],
  consequence: string,
  advise: (first: Partition) => string,
): Finding[] {
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  if (topics.length === 0) return [];
  const hidden = topics.length - MAX_TOPICS;
  const more = hidden > 0 ? `, and ${hidden} more (use --json to list all)` : '';
  return [
    {
      status: 'warning',
      text: `${consequence} ${count(topics.length, 'topic')}: ${topics.slice(0, MAX_TOPICS).join(', ')}${more}`,
      advice: advise(partitions[0]!),
      topics,
    },
  ];
}

/** The effective min ISR: `min.insync.replicas` capped at the replication factor, as in Kafka. */
export function needed({ minIsr, replicaNodes }: Partition): number {
  return Math.max(1, Math.min(minIsr, replicaNodes.length));
}

function names(partitions: readonly Partition[]): string {
  const some = partitions
    .slice(0, MAX_PARTITIONS)
    .map(({ topic, partitionIndex }) => partitionName({ topic, partition: partitionIndex }));
  return `${some.join(', ')}${partitions.length > MAX_PARTITIONS ? ' …' : ''}`;
}
