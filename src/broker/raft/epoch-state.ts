/** A replica's Raft state within an epoch, and the data that each state carries. */
import type { LeaderProgress } from './leader-progress.ts';
import type { Peer } from './messages.ts';
import { initialQuorumState, type QuorumState } from './quorum-state.ts';
import { matchesReplica, type ReplicaKey } from './replica-key.ts';
import type { PartialSnapshot } from './snapshot-store.ts';
import type { Voter } from './voter-set.ts';
import type { Votes } from './votes.ts';

interface Common {
  readonly epoch: number;
}

export interface Unattached extends Common {
  readonly name: 'unattached';
  /**
   * The leader's ID, or −1 if it is unknown. A replica that is not a follower can still know the leader's ID, if the
   * leader is unreachable.
   */
  readonly leaderId: number;
  readonly votedKey: ReplicaKey | null;
  readonly deadlineMs: number;
}

export interface Prospective extends Common {
  readonly name: 'prospective';
  readonly leader: Peer | null;
  readonly votedKey: ReplicaKey | null;
  readonly votes: Votes;
  readonly deadlineMs: number;
}

export interface Candidate extends Common {
  readonly name: 'candidate';
  readonly votes: Votes;
  readonly deadlineMs: number;
}

export interface Leader extends Common {
  readonly name: 'leader';
  readonly progress: LeaderProgress;
  /** Whether the leader has written the first record of its epoch. No other records may be appended until it has. */
  hasBegun: boolean;
  /**
   * Whether the listener has been notified that this replica is the leader. The notification is sent only after the
   * listener has received all records of earlier epochs.
   */
  isAnnounced: boolean;
  mustResign: boolean;
  /**
   * Voter details reported through UpdateRaftVoter. Needed to upgrade from kraft.version 0, where the log stores no
   * voters.
   */
  readonly updates: Map<number, Voter>;
}

export interface Follower extends Common {
  readonly name: 'follower';
  readonly leader: Peer;
  readonly votedKey: ReplicaKey | null;
  /** The time at which the replica starts an election, unless a fetch succeeds first. */
  deadlineMs: number;
  /** Whether the leader responded to the last fetch and has not resigned. */
  hasFetched: boolean;
  /** The time at which this replica next checks whether its entry in the voter set is up to date. */
  membershipCheckMs: number;
  /** Whether the leader has confirmed this voter's addresses and versions in this epoch. */
  hasUpdated: boolean;
  /** A snapshot that is being fetched from the leader. */
  snapshot: PartialSnapshot | null;
}

export interface Resigned extends Common {
  readonly name: 'resigned';
  readonly successors: readonly ReplicaKey[];
  readonly acknowledged: Set<number>;
  readonly deadlineMs: number;
}

export type EpochState = Unattached | Prospective | Candidate | Leader | Follower | Resigned;

/** The part of the state that must be persisted before the replica acts on it. */
export function durableState(state: EpochState, self: ReplicaKey): QuorumState {
  const votedKey = state.name === 'candidate' ? self : 'votedKey' in state ? state.votedKey : null;
  return {
    leaderEpoch: state.epoch,
    leaderId: leaderIdOf(state, self),
    votedId: votedKey?.id ?? initialQuorumState.votedId,
    votedDirectoryId: votedKey?.directoryId ?? initialQuorumState.votedDirectoryId,
  };
}

/** Returns the ID of the leader known to this replica, or −1 if there is none. */
export function leaderIdOf(state: EpochState, self: ReplicaKey): number {
  switch (state.name) {
    case 'leader':
    case 'resigned':
      return self.id;
    case 'candidate':
      return -1;
    case 'unattached':
      return state.leaderId;
    case 'prospective':
      return state.leader?.id ?? -1;
    case 'follower':
      return state.leader.id;
  }
}

/** Whether the replica grants a vote in this state (KIP-996). Assumes that it is already in the candidate's epoch. */
export function grantsVote(
  state: EpochState,
  candidate: ReplicaKey,
  { isLogUpToDate, preVote }: { readonly isLogUpToDate: boolean; readonly preVote: boolean },
): boolean {
  switch (state.name) {
    case 'leader':
      return false;
    case 'candidate':
    case 'resigned':
      return preVote && isLogUpToDate;
    case 'follower':
      // A follower that is in contact with its leader rejects pre-votes.
      return preVote && isLogUpToDate && !state.hasFetched;
    case 'unattached':
    case 'prospective': {
      if (preVote) return isLogUpToDate;
      const { votedKey } = state;
      // Compare the logs again even if this replica has already voted for the candidate. A candidate that repeats its
      // request after a crash may have lost unflushed records.
      if (votedKey !== null) return isLogUpToDate && matchesReplica(votedKey, candidate);
      const leaderId = state.name === 'unattached' ? state.leaderId : (state.leader?.id ?? -1);
      return leaderId === -1 && isLogUpToDate;
    }
  }
}
