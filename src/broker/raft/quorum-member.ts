import assert from 'node:assert';
import { isDeepStrictEqual } from 'node:util';
import { type Clock, steadyMs } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Random } from '../../common/platform/random.ts';
import type { CatchUp } from './catch-up.ts';
import { durableState, type EpochState } from './epoch-state.ts';
import { LeaderProgress } from './leader-progress.ts';
import type { Peer } from './messages.ts';
import {
  CorruptQuorumStateError,
  initialQuorumState,
  type QuorumState,
  type QuorumStateForm,
  type QuorumStateStore,
} from './quorum-state.ts';
import type { RaftConfig } from './raft-config.ts';
import type { ReplicaKey } from './replica-key.ts';
import type { VoterHistory } from './voter-history.ts';
import { electionStaggerMs, isVoter, voterKey, voterWithId } from './voter-set.ts';
import { Votes } from './votes.ts';

/**
 * How many epochs may pass without a commit before the timeouts are extended. A normal leader change takes two epochs:
 * one for the resignation and one for the election.
 */
const EPOCHS_WITHOUT_BACKOFF = 2;
const MAX_BACKOFF = 16;

export interface QuorumMemberOptions {
  readonly local: ReplicaKey;
  readonly config: RaftConfig;
  readonly store: QuorumStateStore;
  /** The voting restriction of a static voter that started with an empty directory, until it has caught up. */
  readonly catchUp?: CatchUp | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * A replica's quorum state machine. It tracks the replica's state in the current epoch, performs state transitions, and
 * persists the state. The only information that it needs from the log is the end offset and the last epoch.
 */
export class QuorumMember {
  state: EpochState;
  readonly #options: QuorumMemberOptions;
  readonly #history: VoterHistory;
  readonly #lastEpoch: () => number;
  /** Called with the previous state after each transition. */
  readonly #onLeft: (before: EpochState) => void;
  #written: QuorumState | undefined;
  /** The number of epochs that this replica has entered since its high watermark last advanced. */
  #epochsWithoutCommit = 0;

  /**
   * Resumes from the stored state if it is consistent with the log. `lastEpoch` returns the epoch of the log's last
   * batch, or 0 if the log is empty.
   */
  constructor(
    options: QuorumMemberOptions,
    history: VoterHistory,
    lastEpoch: () => number,
    onLeft: (before: EpochState) => void,
  ) {
    this.#options = options;
    this.#history = history;
    this.#lastEpoch = lastEpoch;
    this.#onLeft = onLeft;
    this.#written = this.#readStored();
    this.state = this.#initialState(this.#written, lastEpoch());
  }

  /** A sole voter or an observer cannot have voted for another node, so it can take its epoch from the log instead. */
  #readStored(): QuorumState | undefined {
    const { store, logger } = this.#options;
    try {
      return store.read();
    } catch (failure) {
      const { voters } = this.#history;
      const mayHaveVoted = voters.length > 1 && isVoter(voters, this.#local);
      if (mayHaveVoted || !(failure instanceof CorruptQuorumStateError)) throw failure;
      logger.warn({ path: failure.path }, 'the quorum state is corrupt; rebuilding it from the metadata log');
      return undefined;
    }
  }

  get #local(): ReplicaKey {
    return this.#options.local;
  }

  get #nowMs(): number {
    return steadyMs(this.#options.clock);
  }

  /**
   * The factor by which the election and fetch timeouts are extended. An election requires several consecutive disk
   * writes, so with fixed timeouts, voters with slow disks might never manage to elect a leader (ADR 0101).
   */
  get #backoff(): number {
    return Math.min(2 ** Math.max(this.#epochsWithoutCommit - EPOCHS_WITHOUT_BACKOFF, 0), MAX_BACKOFF);
  }

  /**
   * Resets the timeouts to their normal values. Called when the high watermark advances, which shows that the quorum is
   * making progress.
   */
  resetBackoff(): void {
    this.#epochsWithoutCommit = 0;
  }

  /**
   * Counts a newly entered epoch towards the timeout backoff. Call this before computing the deadlines of the new
   * state.
   */
  #enter(epoch: number): void {
    if (epoch === this.state.epoch) return;
    const before = this.#backoff;
    this.#epochsWithoutCommit++;
    if (this.#backoff === before) return;
    const { logger, config } = this.#options;
    const electionTimeoutMs = config.electionTimeoutMs * this.#backoff;
    // Log the first timeout increase only at debug level, because a single split vote is normal.
    logger[before === 1 ? 'debug' : 'warn'](
      { nodeId: this.#local.id, epoch, electionTimeoutMs },
      `the metadata quorum has committed nothing in ${this.#epochsWithoutCommit} epochs; raising the election ` +
        `timeout to ${electionTimeoutMs} ms. Check the disk latency, CPU load and network of the controllers`,
    );
  }

  /**
   * Enters the unattached state. Called when this replica discovers a higher epoch whose leader is unknown or
   * unreachable, and when it loses an election.
   */
  becomeUnattached(epoch: number, leaderId = -1): void {
    this.#enter(epoch);
    const { state } = this;
    const isSameEpoch = epoch === state.epoch;
    const votedKey = isSameEpoch && 'votedKey' in state ? state.votedKey : null;
    let deadlineMs = this.#electionDeadline();
    // Reset the election timeout only if this replica has lost its own election. Keep the existing deadline when
    // another replica starts an election.
    if (state.name === 'unattached' || state.name === 'candidate' || state.name === 'resigned') {
      deadlineMs = state.deadlineMs;
    } else if (state.name === 'prospective' && !state.votes.isRejected && state.deadlineMs > this.#nowMs) {
      deadlineMs = state.deadlineMs;
    }
    if (deadlineMs <= this.#nowMs) deadlineMs = this.#electionDeadline();
    this.#become({ name: 'unattached', epoch, leaderId, votedKey, deadlineMs });
  }

  /** Casts this replica's single vote in the epoch. */
  vote(candidate: ReplicaKey): void {
    const { state } = this;
    assert(!('votedKey' in state) || state.votedKey === null, 'a replica votes once per epoch');
    // The candidate is likely to win, so reset this replica's election timeout.
    const deadlineMs = this.#electionDeadline();
    if (state.name === 'unattached') this.#become({ ...state, votedKey: candidate, deadlineMs });
    else if (state.name === 'prospective') this.#become({ ...state, votedKey: candidate });
    else throw new Error(`a replica in state ${state.name} cannot vote`);
  }

  becomeFollower(epoch: number, leader: Peer): void {
    this.#enter(epoch);
    const { state } = this;
    const votedKey = epoch === state.epoch && 'votedKey' in state ? state.votedKey : null;
    this.#become({ name: 'follower', epoch, leader, votedKey, ...this.#newFollower() });
  }

  becomeProspective(): void {
    const { state } = this;
    const leader = state.name === 'follower' ? state.leader : null;
    const votedKey = 'votedKey' in state ? state.votedKey : state.name === 'candidate' ? this.#local : null;
    const votes = this.#newVotes();
    this.#become({
      name: 'prospective',
      epoch: this.state.epoch,
      leader,
      votedKey,
      votes,
      deadlineMs: this.#electionDeadline(),
    });
  }

  becomeCandidate(): void {
    this.#enter(this.state.epoch + 1);
    const votes = this.#newVotes();
    this.#become({ name: 'candidate', epoch: this.state.epoch + 1, votes, deadlineMs: this.#electionDeadline() });
  }

  /**
   * A candidate whose log is empty or that is still catching up needs a unanimous vote. It may have lost its disk, and
   * as leader it would make the other replicas truncate committed records. This rule is unnecessary if voters are
   * identified by directory ID (KIP-853).
   */
  #newVotes(): Votes {
    const { voters, kraftVersion } = this.#history;
    const mayLackRecords = this.#lastEpoch() === 0 || this.#options.catchUp?.isPending === true;
    return new Votes(voters, this.#local, mayLackRecords && kraftVersion === 0);
  }

  becomeLeader(epochStartOffset: number): void {
    const { state } = this;
    if (state.name !== 'candidate' || !state.votes.isGranted) {
      throw new Error('only an elected candidate can become leader');
    }
    const progress = new LeaderProgress({
      local: this.#local,
      epochStartOffset,
      granting: state.votes.granting,
      fetchTimeoutMs: this.#options.config.fetchTimeoutMs,
      backoff: this.#backoff,
      nowMs: this.#nowMs,
    });
    const { epoch } = state;
    const flags = { hasBegun: false, isAnnounced: false, mustResign: false };
    this.#become({ name: 'leader', epoch, progress, ...flags, updates: new Map() });
  }

  becomeResigned(): void {
    const { state } = this;
    if (state.name !== 'leader') throw new Error('only a leader can resign');
    const successors = state.progress.successors(this.#history.voters);
    this.#become({
      name: 'resigned',
      epoch: state.epoch,
      successors,
      acknowledged: new Set(),
      deadlineMs: this.#electionDeadline(),
    });
  }

  #become(next: EpochState): void {
    const before = this.state;
    assertTransition(before.name, next.name);
    if (next.epoch < before.epoch) throw new Error(`epoch cannot decrease from ${before.epoch} to ${next.epoch}`);
    this.state = next;
    const level = next.name === 'leader' || next.name === 'resigned' ? 'info' : 'debug';
    this.#options.logger[level](
      { nodeId: this.#local.id, epoch: next.epoch, from: before.name, to: next.name },
      `became ${next.name} in the metadata quorum`,
    );
    this.#onLeft(before);
  }

  #initialState(stored: QuorumState | undefined, lastEpoch: number): EpochState {
    const { leaderEpoch, leaderId, votedId, votedDirectoryId } = stored ?? initialQuorumState;
    const deadlineMs = this.#electionDeadline();
    const votedKey = votedId < 0 ? null : { id: votedId, directoryId: votedDirectoryId };

    if (leaderEpoch < lastEpoch) {
      return { name: 'unattached', epoch: lastEpoch, leaderId: -1, votedKey: null, deadlineMs };
    }

    if (leaderId === this.#local.id) {
      // A replica must not resume leading the same epoch after a restart: unflushed records may be lost, and new
      // records would reuse their offsets.
      const successors = this.#history.voters.filter(({ voterId }) => voterId !== leaderId).map(voterKey);
      return { name: 'resigned', epoch: leaderEpoch, successors, acknowledged: new Set(), deadlineMs };
    }

    if (
      leaderId < 0 &&
      votedId === this.#local.id &&
      votedDirectoryId === this.#local.directoryId &&
      isVoter(this.#history.voters, this.#local)
    ) {
      return { name: 'candidate', epoch: leaderEpoch, votes: this.#newVotes(), deadlineMs };
    }

    const endpoints = leaderId < 0 ? [] : (voterWithId(this.#history.voters, leaderId)?.endpoints ?? []);
    if (endpoints.length > 0) {
      return {
        name: 'follower',
        epoch: leaderEpoch,
        leader: { id: leaderId, endpoints },
        votedKey,
        ...this.#newFollower(),
      };
    }

    const state = { name: 'unattached', epoch: leaderEpoch, leaderId, votedKey } as const;
    if (leaderEpoch > 0) return { ...state, deadlineMs };

    // There has never been a leader, so the first election can start without waiting for the election timeout.
    const staggerMs = electionStaggerMs(this.#history.voters, this.#local.id, this.#options.config);
    return { ...state, deadlineMs: this.#nowMs + staggerMs };
  }

  #newFollower() {
    const deadlineMs = this.fetchDeadline();
    return { deadlineMs, hasFetched: false, membershipCheckMs: deadlineMs, hasUpdated: false, snapshot: null };
  }

  fetchDeadline(): number {
    return this.#nowMs + this.#options.config.fetchTimeoutMs * this.#backoff;
  }

  #electionDeadline(): number {
    const { random, config } = this.#options;
    const timeoutMs = config.electionTimeoutMs * this.#backoff;
    return this.#nowMs + timeoutMs + Math.floor(random.float() * timeoutMs);
  }

  /** Writes the state to disk if it has changed. */
  persist(): Promise<void> | undefined {
    const state = durableState(this.state, this.#local);
    if (isDeepStrictEqual(state, this.#written)) return undefined;
    this.#written = state;
    const form: QuorumStateForm =
      this.#history.kraftVersion === 0
        ? { kraftVersion: 0, voters: this.#history.voters.map(({ voterId }) => voterId) }
        : { kraftVersion: 1 };
    return this.#options.store.write(state, form);
  }
}

export type QuorumStateName = EpochState['name'];

export const quorumTransitions: Readonly<Record<QuorumStateName, readonly QuorumStateName[]>> = {
  // An unattached replica stays unattached when it sees a higher epoch or casts a vote. It becomes prospective when its
  // election timeout expires, a candidate if it is the sole voter, and a follower when it discovers the leader.
  unattached: ['unattached', 'prospective', 'candidate', 'follower'],
  // A prospective replica becomes unattached when it sees a higher epoch or receives too few pre-votes, and stays
  // prospective when it casts a vote. It becomes a candidate when it wins a majority of the pre-votes, and a follower
  // when it discovers the leader.
  prospective: ['unattached', 'prospective', 'candidate', 'follower'],
  // A candidate becomes unattached on a higher epoch, prospective on an election timeout, the leader with a majority of
  // votes, and a follower when it discovers another leader.
  candidate: ['unattached', 'prospective', 'leader', 'follower'],
  // A leader becomes unattached on a higher epoch, or a follower if that epoch's leader is known. It resigns when it
  // shuts down, loses contact with the majority, or is removed from the voter set.
  leader: ['unattached', 'follower', 'resigned'],
  // A follower becomes unattached on a higher epoch, prospective on a fetch timeout, and a candidate if it is the sole
  // voter. It stays a follower when it discovers a new leader.
  follower: ['unattached', 'prospective', 'candidate', 'follower'],
  // A resigned leader becomes unattached on a higher epoch or an election timeout, a candidate if it is the sole voter,
  // and a follower when it discovers the leader of a higher epoch.
  resigned: ['unattached', 'candidate', 'follower'],
};

/**
 * The states of a replica in an epoch, and the valid transitions. Corresponds to Kafka's `QuorumState` with pre-vote
 * (KIP-996). Observers (non-voting replicas) can only be unattached or followers.
 */
export function assertTransition(from: QuorumStateName, to: QuorumStateName): void {
  if (!quorumTransitions[from].includes(to)) throw new Error(`invalid quorum state transition from ${from} to ${to}`);
}
