/**
 * Detects offline and under-replicated partitions, and topics that would not survive the loss of one broker, and
 * suggests fixes.
 */

import type { Advice, SuggestedCommand } from '../../../protocol/samsa/advice.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import { replicationFactor } from '../../common/config/cluster-size.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand } from '../../common/text/wording.ts';
import { byRootCause, CAUSES } from './root-causes.ts';

export const MIN_ISR = 'min.insync.replicas';
const MAX_PARTITIONS = 5;
/**
 * The maximum number of topics listed in a finding. The limit is high because the operator has to act on each topic.
 * JSON output always lists all of them.
 */
const MAX_TOPICS = 100;

export type Partition = TopicMetadata['partitions'][number] & {
  readonly topic: string;
  /** `min.insync.replicas` of the topic. */
  readonly minIsr: number;
  /** The replicas that a reassignment is adding. They are out of sync until they have copied the partition. */
  readonly adding: readonly number[];
};

export interface Brokers {
  /** The IDs of the brokers that are serving clients. */
  readonly live: ReadonlySet<number>;
  /** The IDs of all brokers in the cluster, including dead ones. */
  readonly registered: ReadonlySet<number>;
  /** The brokers that reassignments are adding to each partition, by partition name. */
  readonly adding?: ReadonlyMap<string, readonly number[]>;
}

/**
 * The state of the controller quorum. It determines which commands the cluster would accept, and therefore which ones
 * can be recommended.
 */
export interface Controllers {
  /** Whether there is an active controller. Without one, the cluster metadata cannot be changed. */
  readonly isActive: boolean;
  /** The IDs of the voters that cannot be removed from the controller quorum. */
  readonly staticVoters: ReadonlySet<number>;
}

/**
 * The findings, grouped by root cause. Their advice includes only commands that would work in the current state.
 * @param minIsrs `min.insync.replicas` by topic; topics whose configuration the user may not read are missing
 * @param controllers omitted if unknown
 */
export function partitionFindings(
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, string | null>,
  { live, registered, adding }: Brokers,
  controllers?: Controllers,
): Finding[] {
  const all = partitionsOf(topics, minIsrs, adding);
  // Also collect broker IDs from the replica lists, because a Metadata response omits brokers that are down from its
  // broker list.
  const known = [...new Set([...registered, ...all.flatMap(({ replicaNodes }) => replicaNodes)])].sort((a, b) => a - b);
  const down = known.filter((id) => !live.has(id));
  const isActive = controllers?.isActive !== false;

  const findings = [
    ...downBrokers(all, down, live, controllers),
    ...known.flatMap((id) => (live.has(id) ? missingReplicas(all, id) : [])),
    ...runningReassignments(all),
    ...asConsequences(
      all.filter(({ leaderId }) => leaderId < 0),
      live,
      (offline) => withoutLeader(offline, live, isActive),
    ),
    ...asConsequences(
      all.filter((partition) => partition.leaderId >= 0 && partition.isrNodes.length < needed(partition)),
      live,
      belowMinIsr,
    ),
  ];
  if (findings.length === 0) {
    findings.push({
      status: 'ok',
      text: `all ${count(all.length, 'partition')} have a leader and all replicas in sync`,
    });
  }

  const canAlter = isActive && down.length === 0 && all.every(({ leaderId }) => leaderId >= 0);
  return byRootCause([...findings, ...fragileTopics(all, known.length, live, canAlter)]);
}

export function partitionsOf(
  topics: readonly TopicMetadata[],
  minIsrs: ReadonlyMap<string, string | null>,
  added?: Brokers['adding'],
): Partition[] {
  return topics.flatMap(({ name, partitions }) => {
    const topic = name ?? '';
    const minIsr = Number(minIsrs.get(topic) ?? 1);
    return partitions.map((partition) => {
      const adding = added?.get(partitionName({ topic, partition: partition.partitionIndex })) ?? [];
      return { ...partition, topic, minIsr, adding };
    });
  });
}

/** Groups partitions by the root cause of their problem, and builds the findings for each cause. */
function asConsequences(
  partitions: readonly Partition[],
  live: ReadonlySet<number>,
  find: (partitions: readonly Partition[]) => Finding[],
): Finding[] {
  return [...Map.groupBy(partitions, (partition) => causeOf(partition, live))].flatMap(([cause, affected]) =>
    find(affected).map((finding) => (cause === undefined ? finding : { ...finding, cause, isConsequence: true })),
  );
}

function causeOf(partition: Partition, live: ReadonlySet<number>): string | undefined {
  const { leaderId, replicaNodes, isrNodes, offlineReplicas, adding } = partition;
  const missing = leaderId < 0 ? candidatesOf(partition) : replicaNodes.filter((id) => !isrNodes.includes(id));
  if (missing.some((id) => !live.has(id))) return CAUSES.down;
  const withoutLog = missing.find((id) => offlineReplicas.includes(id));
  if (withoutLog !== undefined) return CAUSES.logDirOffline(withoutLog);
  if (leaderId < 0 || missing.length === 0) return undefined;
  const lagging = missing.find((id) => !adding.includes(id));
  return lagging === undefined ? CAUSES.reassigning : CAUSES.lagging(lagging);
}

/**
 * Returns the replicas that could become the leader of a leaderless partition. With eligible leader replicas (KIP-966),
 * such a partition has an empty ISR.
 */
function candidatesOf({ isrNodes, replicaNodes }: Partition): readonly number[] {
  return isrNodes.length > 0 ? isrNodes : replicaNodes;
}

function withoutLeader(offline: readonly Partition[], live: ReadonlySet<number>, isActive: boolean): Finding[] {
  return [
    {
      status: 'problem',
      text: `${count(offline.length, 'partition')} without a leader: ${names(offline)}`,
      ...leaderAdvice(offline, live, isActive),
    },
  ];
}

/**
 * Returns advice for partitions without a leader. It recommends restarting the last known ISR members, because they
 * have every acknowledged message.
 */
function leaderAdvice(offline: readonly Partition[], live: ReadonlySet<number>, isActive: boolean): Advice {
  const down = new Set<number>();
  const withoutLog = new Set<number>();
  for (const partition of offline) {
    for (const broker of candidatesOf(partition)) {
      if (!live.has(broker)) down.add(broker);
      else if (partition.offlineReplicas.includes(broker)) withoutLog.add(broker);
    }
  }
  const hasUsableReplica = ({ replicaNodes, offlineReplicas }: Partition): boolean =>
    replicaNodes.some((id) => live.has(id) && !offlineReplicas.includes(id));
  const canElect = isActive && offline.some(hasUsableReplica);
  const elect = (description: string) => (canElect ? [suggest(description, 'samsa cluster elect --unclean')] : []);
  if (down.size + withoutLog.size === 0) {
    const unknown = 'Their brokers are running, but no replica is known to have every record.';
    return {
      advice: canElect ? unknown : `${unknown} Start the controllers first.`,
      commands: elect('Elect one, which may lose records'),
    };
  }

  const steps = [
    ...(down.size > 0 ? [`Start broker ${list(down)}, or repair its disk.`] : []),
    ...(withoutLog.size > 0 ? [`Bring back the offline logs of broker ${list(withoutLog)}.`] : []),
  ];
  return {
    advice: steps.join(' '),
    commands: elect('If the data is unrecoverable, elect another replica and accept record loss'),
  };
}

function list(brokers: Iterable<number>): string {
  return [...brokers].sort((a, b) => a - b).join(' and ');
}

function belowMinIsr(refusing: readonly Partition[]): Finding[] {
  return [
    {
      status: 'problem',
      text: `${count(refusing.length, 'partition')} reject${refusing.length === 1 ? 's' : ''} acks=all, with fewer in-sync replicas than ${MIN_ISR}: ${names(refusing)}`,
      advice: 'Producers can write again when the missing replicas are back.',
    },
  ];
}

/** Builds a single finding that covers all brokers that are down. */
function downBrokers(
  all: readonly Partition[],
  down: readonly number[],
  live: ReadonlySet<number>,
  controllers: Controllers | undefined,
): Finding[] {
  if (down.length === 0) return [];
  const on = (id: number): Partition[] => all.filter(({ replicaNodes }) => replicaNodes.includes(id));
  const replicas = down.flatMap(on);
  const isOne = down.length === 1;
  const subject = isOne ? `broker ${down[0]} is down` : `brokers ${list(down)} are down`;
  const hosted = `, and ${isOne ? 'has' : 'have'} ${count(replicas.length, 'replica')}: ${names([...new Set(replicas)])}`;
  const start = isOne ? 'Start it.' : 'Start them.';
  // A broker without replicas looks harmless.
  const effects = "Samsa's new topics may wait for it, and partitions that it once held keep their tombstones";
  const advice = replicas.length > 0 ? start : `${start} While a broker is down, ${effects}.`;
  const commands: SuggestedCommand[] = [];
  if (controllers?.isActive === true) {
    // Apply the same preconditions as `planReplacement` and `prepareNodeRemoval`, so that the advice suggests only
    // commands that would succeed.
    const isSafeToEmpty = ({ leaderId, replicaNodes }: Partition): boolean =>
      leaderId >= 0 || replicaNodes.length === 1;
    const canMove = ({ leaderId, replicaNodes }: Partition): boolean =>
      leaderId >= 0 && [...live].some((id) => !replicaNodes.includes(id));
    const replaceable = down.find((id) => on(id).every(isSafeToEmpty));
    const removable = down.find((id) => !controllers.staticVoters.has(id) && on(id).every(canMove));
    const it = isOne ? 'it' : 'one';
    if (replaceable !== undefined) {
      commands.push(suggest(`If ${it} has lost its disk`, shellCommand`samsa cluster replace ${replaceable}`));
    }
    if (removable !== undefined) {
      commands.push(suggest(`If ${it} will not return, remove it`, shellCommand`samsa cluster remove ${removable}`));
    }
    // With too few brokers to take over, writes stay blocked until the replication factor is lowered.
    const blocked = replicas.find((each) => each.leaderId >= 0 && each.isrNodes.length < needed(each));
    const next = down.find((id) => !controllers.staticVoters.has(id) && on(id).every(({ leaderId }) => leaderId >= 0));
    if (
      removable === undefined &&
      blocked !== undefined &&
      next !== undefined &&
      blocked.replicaNodes.length > live.size
    ) {
      commands.push(
        suggest(
          `If ${isOne ? 'it' : 'they'} will not return, first drop replicas from each topic`,
          shellCommand`samsa topic alter ${blocked.topic} -r ${live.size}`,
        ),
        suggest(`Then remove ${isOne ? 'it' : 'each'}`, shellCommand`samsa cluster remove ${next}`),
      );
    }
  }
  const text = replicas.length === 0 ? subject : subject + hosted;
  return [{ status: 'warning', text, advice, commands, cause: CAUSES.down }];
}

/** Reports a live broker whose replicas are offline or out of sync. */
function missingReplicas(all: readonly Partition[], broker: number): Finding[] {
  const offline = all.filter(({ offlineReplicas }) => offlineReplicas.includes(broker));
  // The metadata does not show why: a broker also takes single replicas offline to hand their partitions over.
  if (offline.length > 0) {
    return [
      {
        status: 'problem',
        text: `broker ${broker} has ${count(offline.length, 'offline replica')}: ${names(offline)}`,
        advice:
          'Check its log for the cause. If the disk is full, free disk space. If it has failed, repair it and restart the broker.',
        cause: CAUSES.logDirOffline(broker),
      },
    ];
  }
  const behind = laggingOn(all, broker).filter(({ adding }) => !adding.includes(broker));
  if (behind.length === 0) return [];
  return [
    {
      status: 'warning',
      text: `broker ${broker} is lagging on ${count(behind.length, 'replica')}: ${names(behind)}`,
      advice: 'It should catch up on its own. If the count does not drop, check its log, disk and network.',
      cause: CAUSES.lagging(broker),
    },
  ];
}

function runningReassignments(all: readonly Partition[]): Finding[] {
  const moving = all.filter(({ adding }) => adding.length > 0);
  if (moving.length === 0) return [];
  return [
    {
      status: 'warning',
      text: `a reassignment of ${count(moving.length, 'partition')} is running: ${names(moving)}`,
      advice: 'The new replicas are out of sync until they have copied the data.',
      commands: [suggest('Show its progress', 'samsa cluster moves')],
      cause: CAUSES.reassigning,
    },
  ];
}

/** The partitions whose replica on this broker is online but out of sync, and has a leader to catch up with. */
export function laggingOn(all: readonly Partition[], broker: number): Partition[] {
  return all.filter(
    ({ leaderId, replicaNodes, isrNodes, offlineReplicas }) =>
      leaderId >= 0 && replicaNodes.includes(broker) && !isrNodes.includes(broker) && !offlineReplicas.includes(broker),
  );
}

/**
 * Reports topics that one more broker failure would make unavailable.
 * @param canAlter false during an outage, when changing a topic would fail or has to wait
 */
function fragileTopics(
  all: readonly Partition[],
  brokers: number,
  live: ReadonlySet<number>,
  canAlter: boolean,
): Finding[] {
  const fix = (what: string, command: SuggestedCommand): Advice =>
    canAlter ? { advice: `${what}.`, commands: [command] } : { advice: `${what} once the cluster has recovered.` };
  const lower = 'Add brokers and replicas, or lower the minimum';
  const setMinIsr = (topic: string, value: number): SuggestedCommand =>
    suggest(`Lower it for ${topic}`, shellCommand`samsa config set topic ${topic} ${MIN_ISR}=${value}`);

  if (brokers < 2) {
    const limited = all.filter(({ minIsr, replicaNodes }) => replicaNodes.length < minIsr);
    const advise = ({ topic }: Partition): Advice => fix(lower, setMinIsr(topic, 1));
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
      (first) =>
        fix(
          'Increase their replication factor',
          suggest(`Add replicas to ${first.topic}`, shellCommand`samsa topic alter ${first.topic} -r ${enough(first)}`),
        ),
    ),
    ...topicFinding(
      tooSmall.filter((partition) => enough(partition) > brokers),
      would,
      ({ topic, minIsr }) =>
        fix(`${MIN_ISR} is ${minIsr}, which leaves no replica to spare. ${lower}`, setMinIsr(topic, brokers - 1)),
    ),
    ...asConsequences(
      served.filter((partition) => !isTooSmall(partition) && partition.isrNodes.length <= needed(partition)),
      live,
      (atRisk) =>
        topicFinding(atRisk, 'until the missing replicas are back, the loss of another broker would stop', () => ({
          advice: 'Restore the missing replicas before you stop or restart another broker.',
        })),
    ),
  ];
}

/**
 * Builds a finding that lists the topics of these partitions. `advise` is called with the first partition and returns
 * the advice.
 */
export function topicFinding(
  partitions: readonly Partition[],
  consequence: string,
  advise: (first: Partition) => Advice,
): Finding[] {
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  if (topics.length === 0) return [];
  const hidden = topics.length - MAX_TOPICS;
  const more = hidden > 0 ? `, and ${hidden} more (use --json to list all)` : '';
  return [
    {
      status: 'warning',
      text: `${consequence} ${count(topics.length, 'topic')}: ${topics.slice(0, MAX_TOPICS).join(', ')}${more}`,
      ...advise(partitions[0]!),
      topics,
    },
  ];
}

/** The effective min ISR: `min.insync.replicas` capped at the replication factor, as in Kafka. */
export function needed({ minIsr, replicaNodes }: Partition): number {
  return Math.max(1, Math.min(minIsr, replicaNodes.length));
}

export function names(partitions: readonly Partition[]): string {
  const some = partitions
    .slice(0, MAX_PARTITIONS)
    .map(({ topic, partitionIndex }) => partitionName({ topic, partition: partitionIndex }));
  return `${some.join(', ')}${partitions.length > MAX_PARTITIONS ? ' …' : ''}`;
}
