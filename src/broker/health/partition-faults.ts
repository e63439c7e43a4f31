/**
 * Finds the partitions that this broker cannot serve. `/health`, the metrics, the findings of `samsa cluster`,
 * `samsa doctor` and the console, and `samsa cluster accept-loss` all read this one list (ADR 0043).
 */

import { NO_LEADER } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { CAUSES } from '../../admin/health/root-causes.ts';
import { suggest } from '../../common/text/advice.ts';
import { count, shellCommand, someOf } from '../../common/text/wording.ts';
import type { Log } from '../log/log.ts';
import type { Partition } from '../replication/partition.ts';
import type { OfflineReplica, ReplicaManager } from '../replication/replica-manager.ts';
import type { SegmentRepair } from '../replication/segment-repair.ts';

export interface FaultSources {
  readonly replicas: Pick<ReplicaManager, 'all' | 'offline' | 'acceptLoss'>;
  readonly repair: Pick<SegmentRepair, 'corruptionIn' | 'acceptLoss'>;
}

/** Something that the operator can give up, and the action that does so. */
export interface Loss {
  readonly topicPartition: TopicPartition;
  /** What accepting the loss does, such as `restarts empty`. */
  readonly effect: string;
  readonly accept: () => Promise<void>;
}

interface Fault {
  readonly topicPartition: TopicPartition;
  /** Follows the partition's name in a finding. Unset if the cluster metadata already explains the fault. */
  readonly reason?: string;
  /** How to fix it without a loss. */
  readonly advice?: string;
  /** Whether the cluster metadata shows the replica as offline. */
  readonly isOffline?: boolean;
  readonly loss?: Omit<Loss, 'topicPartition'> | undefined;
}

/** Keeps the findings short enough to read. */
const MAX_FINDINGS = 10;
const START_OTHERS = 'If other brokers have replicas, start them, and the records are copied from there.';

export function partitionFaults(sources: FaultSources): Fault[] {
  const { replicas } = sources;
  const faults = replicas.offline().map((replica) => offlineFault(replica, sources));
  for (const partition of replicas.all()) {
    const fault = faultOf(partition, sources);
    if (fault !== undefined) faults.push(fault);
  }
  return faults;
}

function offlineFault({ mayRecreate, ...fault }: OfflineReplica, { replicas }: FaultSources): Fault {
  const { topicPartition } = fault;
  const loss = { effect: 'starts again with an empty log', accept: () => replicas.acceptLoss(topicPartition) };
  return { ...fault, isOffline: true, loss: mayRecreate ? loss : undefined };
}

function faultOf(partition: Partition, { repair }: FaultSources): Fault | undefined {
  const { topicPartition, log, leaderId } = partition;
  if (log.isOffline) {
    const advice = 'Fix the first error in the broker log, and restart the broker.';
    return { topicPartition, reason: 'the log is offline after an error', advice, isOffline: true };
  }

  // Any other replica gets the records from the leader, so it must not give them up on its own.
  const isLastCopy = partition.isLeader && partition.isLeaderAlone;
  const { missingHead, holeFrom } = log;
  if (holeFrom !== undefined) {
    const loss = { effect: `skips the records that are lost from offset ${holeFrom}`, accept: () => log.acceptLoss() };
    const reason = `records are lost at offset ${holeFrom}`;
    return { topicPartition, reason, advice: START_OTHERS + undecidedAdvice(log), loss: isLastCopy ? loss : undefined };
  }

  if (missingHead !== undefined && partition.isLeader) {
    const { to } = missingHead;
    const loss = {
      effect: `deletes the records below offset ${to} on all replicas`,
      accept: () => partition.skipMissingHead(to),
    };
    const reason = `the files below offset ${to} are missing, and another replica may have them`;
    const advice = 'Start the brokers of all replicas, and let them catch up.';
    return { topicPartition, reason, advice, loss: partition.hasBetterFollower ? undefined : loss };
  }

  const offset = repair.corruptionIn(log);
  if (offset !== undefined) {
    const loss = {
      effect: `skips the corrupt records from offset ${offset}`,
      accept: () => repair.acceptLoss(partition),
    };
    const reason = `records are corrupt at offset ${offset}, and no intact copy was found`;
    return { topicPartition, reason, advice: START_OTHERS, loss: isLastCopy ? loss : undefined };
  }

  return leaderId === NO_LEADER ? { topicPartition } : undefined;
}

/** Warns that accepting a loss would decide transactions whose markers may have been in a hole. */
export function undecidedAdvice({ holes, logStartOffset }: Log): string {
  const hole = holes
    .from(logStartOffset)
    .findLast(({ from, undecidedFrom }) => Math.max(undecidedFrom, logStartOffset) < from);
  if (hole === undefined) return '';
  return (
    ' Transactions were open at the lost offsets, so accepting the loss can make aborted records visible. To prevent that, ' +
    `first delete the records below offset ${hole.from}.`
  );
}

/** The message omits topic names and paths, because `/health` is unauthenticated. */
export function partitionProblems(sources: FaultSources): string[] {
  const { length } = partitionFaults(sources);
  return length === 0 ? [] : [`this broker cannot serve ${count(length, 'partition')}: samsa cluster shows the fix`];
}

export function partitionFaultFindings(nodeId: number, sources: FaultSources): Finding[] {
  const explained = partitionFaults(sources).filter(({ reason }) => reason !== undefined);
  const groups = Map.groupBy(explained, ({ reason, advice, loss }) => `${reason} ${advice} ${loss === undefined}`);
  return [...groups.values()].slice(0, MAX_FINDINGS).map((faults) => {
    const { reason, advice, isOffline, loss } = faults[0]!;
    const places = faults.map(({ topicPartition }) => topicPartition);
    const topics = [...new Set(places.map(({ topic }) => topic))];
    const scope = topics.length === 1 ? topics : [];
    const accept = suggest('To continue without the records', shellCommand`samsa cluster accept-loss ${scope}`);
    return {
      status: 'problem',
      text: `broker ${nodeId} cannot serve ${someOf(places.map(partitionName))}: ${reason}`,
      advice: advice!,
      commands: loss === undefined ? [] : [accept],
      topics: topics.slice(0, MAX_FINDINGS),
      ...(isOffline === true ? { cause: CAUSES.logDirOffline(nodeId) } : {}),
    };
  });
}
