/**
 * Computes a partition's next state: leader, ISR, eligible leader replicas (KIP-966), and replicas during a
 * reassignment. Returns a PartitionChangeRecord, or nothing if the partition does not change.
 */
import { LeaderRecoveryState, NO_LEADER } from '../../../../protocol/constants.ts';
import type { Encodable } from '../../../../protocol/schema/table.ts';
import { MetadataVersion } from '../features.ts';
import { DirectoryId, type PartitionRegistration } from '../image/image.ts';
import type { metadataRecords } from '../image/records.ts';
import { type Assignment, completedReassignment } from './reassignment.ts';

type PartitionChange = Encodable<(typeof metadataRecords)['PartitionChangeRecord']>;

/**
 * The election type: `preferred` favors the first replica, `online` accepts any in-sync replica, and `unclean` falls
 * back to an out-of-sync replica.
 */
export type Election = 'preferred' | 'online' | 'unclean';

/** Whether the replicas that stay in sync have all the records of those that a reassignment removes. */
export type RemovalCheck = (
  place: { readonly topicId: string; readonly partition: number },
  removed: readonly number[],
  inSync: readonly number[],
) => boolean;

export interface PartitionSituation {
  readonly topicId: string;
  readonly partition: PartitionRegistration;
  readonly targetIsr: readonly number[];
  /**
   * Replicas that shut down uncleanly and may have lost acknowledged records. They are removed from the eligible leader
   * replicas (ELR).
   */
  readonly uncleanShutdownReplicas: readonly number[];
  readonly isAcceptableLeader: (replica: number) => boolean;
  readonly election: Election;
  /**
   * The replica that unclean recovery has chosen. It becomes the leader only if no member of the ISR or ELR can be
   * elected.
   */
  readonly uncleanLeader?: number | undefined;
  /** Returns the minimum ISR that the partition has with these replicas. */
  readonly minIsr: (assignment: Assignment) => number;
  readonly elrEnabled: boolean;
  readonly metadataVersion: number;
  /** The target assignment. Defaults to the current replicas. */
  readonly assignment?: Assignment;
  /** Whether a reassignment that removes replicas may complete with this change. */
  readonly mayRemove: RemovalCheck;
  /** Returns the log directory in which to place a new replica of the partition. */
  readonly defaultDirectory?: (replica: number) => string;
  /** The leader recovery state that the leader reports. If omitted, the state is left unchanged. */
  readonly leaderRecoveryState?: number;
}

interface Elected {
  readonly leader: number;
  readonly unclean: boolean;
}

export function partitionChange(given: PartitionSituation): PartitionChange | undefined {
  // The ELR feature may have been disabled while this partition's ISR was empty. Keep applying the ELR election rules
  // in that case, because no leader could be elected otherwise.
  const situation = given.partition.isr.length === 0 ? { ...given, elrEnabled: true } : given;
  const { partition, elrEnabled, metadataVersion } = situation;

  const wanted = situation.assignment ?? partition;
  const completed = completion(situation, wanted);
  const assignment = completed ?? wanted;
  const targetIsr = completed?.isr ?? situation.targetIsr;
  const minIsr = situation.minIsr(assignment);

  let isr = targetIsr;
  let elr = elrEnabled && isr.length < minIsr ? eligibleReplicas(situation, assignment.replicas, isr) : [];
  const { leader, unclean } = elect(situation, assignment.replicas, isr, elr);
  const leaderChanges = leader !== partition.leader;
  if (leaderChanges && unclean) {
    isr = [leader];
    elr = [];
  } else if (leaderChanges && elr.includes(leader)) {
    isr = [leader];
    // If the minimum ISR is 1, the new leader can commit records on its own, so the other eligible replicas may fall
    // behind and must leave the ELR.
    elr = minIsr > 1 ? elr.filter((replica) => replica !== leader) : [];
  }

  // If eligible leader replicas (ELR) are disabled, the last in-sync replica stays in the ISR, so that it can be
  // re-elected.
  const isrChanges = !same(isr, partition.isr) && (isr.length > 0 || elrEnabled);
  const elrChanges = !same(elr, partition.elr);
  const shrinks = isrChanges && partition.isr.some((replica) => !isr.includes(replica));
  const needsEpoch =
    partition.replicas.some((replica) => !assignment.replicas.includes(replica)) ||
    // A replica that has taken itself offline may discard its log, so the leader must forget its earlier fetches.
    (shrinks && partition.isr.some((replica) => isLost(partition, replica))) ||
    (shrinks && metadataVersion < MetadataVersion.LEADER_EPOCH_KEPT_ON_ISR_SHRINK);

  const lastKnownElr = elrEnabled && leaderChanges ? lastKnown(partition, leader) : undefined;
  const reportedState = situation.leaderRecoveryState ?? partition.leaderRecoveryState;
  const isRecovering = reportedState === partition.leaderRecoveryState && leaderChanges && unclean;
  const leaderRecoveryState = isRecovering ? LeaderRecoveryState.RECOVERING : reportedState;

  const changes: Omit<PartitionChange, 'topicId' | 'partitionId'> = {
    ...(isrChanges ? { isr } : {}),
    ...(leaderChanges || needsEpoch ? { leader } : {}),
    ...(leaderRecoveryState === partition.leaderRecoveryState ? {} : { leaderRecoveryState }),
    ...(elrChanges ? { eligibleLeaderReplicas: elr } : {}),
    ...(lastKnownElr === undefined ? {} : { lastKnownElr }),
    ...assignmentChanges(situation, assignment),
  };
  if (Object.keys(changes).length === 0) return undefined;
  return { partitionId: partition.partition, topicId: situation.topicId, ...changes };
}

function completion(situation: PartitionSituation, wanted: Assignment): ReturnType<typeof completedReassignment> {
  const { topicId, partition, targetIsr, mayRemove } = situation;
  const completed = completedReassignment(wanted, targetIsr);
  if (completed === undefined || wanted.removingReplicas.length === 0) return completed;
  const place = { topicId, partition: partition.partition };
  return mayRemove(place, wanted.removingReplicas, completed.isr) ? completed : undefined;
}

function isLost({ replicas, directories }: PartitionRegistration, replica: number): boolean {
  return directories[replicas.indexOf(replica)] === DirectoryId.LOST;
}

function assignmentChanges(situation: PartitionSituation, assignment: Assignment): Partial<PartitionChange> {
  const { partition, metadataVersion } = situation;
  if (assignment === partition) return {};
  const { replicas, removingReplicas, addingReplicas } = assignment;
  const directories = replicas.map(
    (replica) =>
      partition.directories[partition.replicas.indexOf(replica)] ??
      situation.defaultDirectory?.(replica) ??
      DirectoryId.UNASSIGNED,
  );
  const includesDirectories =
    metadataVersion >= MetadataVersion.DIRECTORY_ASSIGNMENT && !same(directories, partition.directories);
  return {
    ...(includesDirectories ? { directories } : {}),
    ...(same(replicas, partition.replicas) ? {} : { replicas }),
    ...(same(removingReplicas, partition.removingReplicas) ? {} : { removingReplicas }),
    ...(same(addingReplicas, partition.addingReplicas) ? {} : { addingReplicas }),
  };
}

/**
 * Returns the eligible leader replicas: those that left the ISR while it was smaller than min.insync.replicas, and
 * therefore have all acknowledged records. Unlike in Kafka, replicas that a reassignment removed are excluded, because
 * they can never become the leader and would block the election of the last known leader.
 */
function eligibleReplicas(
  situation: PartitionSituation,
  replicas: readonly number[],
  targetIsr: readonly number[],
): readonly number[] {
  const { partition, uncleanShutdownReplicas } = situation;
  const candidates = new Set([...partition.elr, ...partition.isr]);
  return [...candidates]
    .filter((replica) => replicas.includes(replica) && !targetIsr.includes(replica))
    .filter((replica) => !uncleanShutdownReplicas.includes(replica))
    .sort((a, b) => a - b);
}

function elect(
  situation: PartitionSituation,
  replicas: readonly number[],
  isr: readonly number[],
  elr: readonly number[],
): Elected {
  const { partition, isAcceptableLeader, election, elrEnabled, uncleanLeader } = situation;
  const isValid = (replica: number): boolean =>
    (isr.includes(replica) || (isr.length === 0 && elr.includes(replica))) && isAcceptableLeader(replica);

  const [preferred] = replicas;
  if (election === 'preferred' && preferred !== undefined && isValid(preferred)) {
    return { leader: preferred, unclean: false };
  }
  if (isValid(partition.leader)) return { leader: partition.leader, unclean: false };
  const clean = replicas.find(isValid);
  if (clean !== undefined) return { leader: clean, unclean: false };

  if (uncleanLeader !== undefined && isAcceptableLeader(uncleanLeader)) return { leader: uncleanLeader, unclean: true };
  // Another replica may have records that the last known leader has lost, so wait for unclean recovery.
  if (replicas.length > 1 && election !== 'unclean') return { leader: NO_LEADER, unclean: false };

  // If the partition has a single replica, that replica must have been the last leader, even if a ClearElrRecord has
  // since cleared `lastKnownElr`.
  const lastLeaders = partition.replicas.length === 1 ? partition.replicas : partition.lastKnownElr;
  const [lastLeader] = lastLeaders;
  const lastLeaderMay = elrEnabled && isr.length === 0 && elr.length === 0 && lastLeaders.length === 1;
  if (lastLeaderMay && lastLeader !== undefined && isAcceptableLeader(lastLeader)) {
    return { leader: lastLeader, unclean: true };
  }

  const unclean = election === 'unclean' ? replicas.find(isAcceptableLeader) : undefined;
  return unclean === undefined ? { leader: NO_LEADER, unclean: false } : { leader: unclean, unclean: true };
}

/**
 * Returns the new value of `lastKnownElr`, which records the last leader while the partition has no leader. Returns
 * undefined if the value does not change.
 */
function lastKnown({ leader, lastKnownElr }: PartitionRegistration, newLeader: number): readonly number[] | undefined {
  if (newLeader === NO_LEADER) return lastKnownElr.length === 0 ? [leader] : undefined;
  return lastKnownElr.length > 0 ? [] : undefined;
}

function same<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((value, i) => value === b[i]);
}
