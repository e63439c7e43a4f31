import { sameClusterId } from '../../../protocol/cluster-id.ts';
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { abridged } from '../../common/text/wording.ts';
import { isUpToDate } from './catch-up.ts';
import { type EpochState, grantsVote } from './epoch-state.ts';
import type {
  BeginQuorumEpochRequest,
  ClusterRequest,
  EndQuorumEpochRequest,
  FetchRequest,
  FetchResponse,
  FetchSnapshotRequest,
  FetchSnapshotResponse,
  LeaderView,
  OffsetAndEpoch,
  Peer,
  QuorumDescription,
  VoteRequest,
  VoteResponse,
  VoterEndpoint,
} from './messages.ts';
import type { RaftCore } from './raft-core.ts';
import { matchesReplica, type ReplicaKey } from './replica-key.ts';
import { sameSnapshot } from './snapshot-store.ts';
import { isVoter, voterKey } from './voter-set.ts';

/**
 * The largest epoch increase that this replica accepts from another node. Accepting an epoch near the protocol maximum
 * of 2^31 − 1 would leave no epochs for future elections.
 */
const MAX_EPOCHS_AHEAD = 1_000_000;
const CLOCK_JITTER_MS = 50;

/**
 * Handles requests from other replicas (KIP-595, KIP-630, KIP-853, KIP-996). Only one request is handled at a time, and
 * its response is sent once the quorum state has been persisted. A thrown `KafkaError` rejects the whole request;
 * partition-level errors are part of the response.
 */
export class RaftRequests {
  readonly #core: RaftCore;
  readonly #warnings: RepeatedWarnings;
  #originMs = 0;

  constructor(core: RaftCore) {
    this.#core = core;
    this.#warnings = new RepeatedWarnings(core.options.clock);
  }

  vote(request: VoteRequest): VoteResponse {
    const core = this.#core;
    this.#checkCluster(request);
    const { replica, replicaEpoch, lastOffset, lastOffsetEpoch, preVote } = request;
    const refused = (error: ErrorName): VoteResponse => ({ ...core.leaderView(error), voteGranted: false });
    // A candidate has just incremented its epoch, so its log cannot contain records from that epoch. That does not
    // apply to a pre-vote, which does not increment the epoch.
    const isEpochImpossible = preVote ? lastOffsetEpoch > replicaEpoch : lastOffsetEpoch >= replicaEpoch;
    if (lastOffset < 0 || lastOffsetEpoch < 0 || isEpochImpossible) return refused('INVALID_REQUEST');
    const error = this.#validateVoterRequest(replica.id, replicaEpoch);
    if (error !== undefined) return refused(error);
    if (replicaEpoch > core.epoch) core.member.becomeUnattached(replicaEpoch);
    if (!this.#isMeantForThis(request.voter)) return refused('INVALID_VOTER_KEY');
    const logEnd = { endOffset: lastOffset, epoch: lastOffsetEpoch };
    const isLogUpToDate = !this.#withholdsVote(replica.id, logEnd) && isUpToDate(logEnd, core.endOffset);
    const voteGranted = grantsVote(core.state, replica, { isLogUpToDate, preVote });
    if (voteGranted && !preVote && 'votedKey' in core.state && core.state.votedKey === null) core.member.vote(replica);
    return { ...core.leaderView(), voteGranted };
  }

  /**
   * Whether this replica must withhold its vote because its own log may be incomplete, and the candidate might be
   * missing committed records.
   */
  #withholdsVote(candidateId: number, logEnd: OffsetAndEpoch): boolean {
    const { catchUp, committedBeforeStart = -1, logger } = this.#core.options;
    // Startup checks only a voter's log, but this log may have lost the record that made this replica a voter.
    if (!this.#core.isVoter && logEnd.endOffset <= committedBeforeStart) return true;
    if (catchUp === undefined || this.#core.history.kraftVersion > 0) return false;
    const voters = catchUp.votersAheadOf(candidateId, logEnd);
    if (voters.length === 0) return false;
    this.#warnings.warn('vote withheld', (leftOut) =>
      logger.warn(
        { candidateId, voters, leftOut },
        `not voting for node ${candidateId}: this node started with an empty directory and has not caught up, and ` +
          `node ${voters.join(' or ')} may have newer metadata. Start all controllers. If that metadata is lost for ` +
          `good, stop this node, delete ${catchUp.markerPath}, and start it again`,
      ),
    );
    return true;
  }

  beginQuorumEpoch(request: BeginQuorumEpochRequest): LeaderView {
    const core = this.#core;
    this.#checkCluster(request);
    const error = this.#validateVoterRequest(request.leaderId, request.leaderEpoch);
    if (error !== undefined) return core.leaderView(error);
    if (this.namesSecondLeader(request)) return core.leaderView('INVALID_REQUEST');
    this.observeLeader(request.leaderId, request.leaderEpoch, request.leaderEndpoints);
    if (!this.#isMeantForThis(request.voter)) return core.leaderView('INVALID_VOTER_KEY');
    return core.leaderView();
  }

  endQuorumEpoch(request: EndQuorumEpochRequest): LeaderView {
    const core = this.#core;
    this.#checkCluster(request);
    const error = this.#validateVoterRequest(request.leaderId, request.leaderEpoch);
    if (error !== undefined) return core.leaderView(error);
    if (this.namesSecondLeader(request)) return core.leaderView('INVALID_REQUEST');
    this.observeLeader(request.leaderId, request.leaderEpoch, request.leaderEndpoints);
    const { state } = core;
    if (state.name === 'follower' && state.leader.id === request.leaderId) {
      state.hasFetched = false;
      state.deadlineMs = core.nowMs + this.#backoffMs(request.preferredCandidates);
    }
    return core.leaderView();
  }

  /**
   * Handles a fetch request. Returns undefined if there is nothing new for the fetching replica, so that the caller can
   * hold the request until there is.
   */
  async fetch(request: FetchRequest): Promise<FetchResponse | undefined> {
    this.#checkCluster(request);
    const { fetchOffset, lastFetchedEpoch, currentLeaderEpoch, maxWaitMs } = request;
    if (maxWaitMs < 0 || fetchOffset < 0 || lastFetchedEpoch < 0 || lastFetchedEpoch > currentLeaderEpoch) {
      return this.#emptyFetch('INVALID_REQUEST');
    }
    const response = await this.completeFetch(request);
    const mayWait =
      response.error === 'NONE' &&
      response.divergingEpoch === undefined &&
      response.snapshotId === undefined &&
      maxWaitMs > 0 &&
      !this.hasNews(request);
    return mayWait ? undefined : response;
  }

  /** Whether the leader has new records for the replica, or its high watermark is ahead of the replica's (KIP-1166). */
  hasNews({ fetchOffset, highWatermark }: FetchRequest): boolean {
    const { log } = this.#core;
    return (
      log.logEndOffset > fetchOffset ||
      (highWatermark !== undefined && highWatermark < (this.#leaderHighWatermark() ?? -1))
    );
  }

  /** Builds the response to a fetch request from the current state, without waiting for new records. */
  async completeFetch(request: FetchRequest): Promise<FetchResponse> {
    const core = this.#core;
    const { replica, fetchOffset, lastFetchedEpoch } = request;
    const error = this.#validateLeaderRequest(request.currentLeaderEpoch);
    if (error !== undefined) return this.#emptyFetch(error);
    const { state, log } = core;
    if (state.name !== 'leader') return this.#emptyFetch('NOT_LEADER_OR_FOLLOWER');
    const place = this.#place(fetchOffset, lastFetchedEpoch);
    if (place !== undefined) return { ...this.#emptyFetch('NONE'), ...place };
    if (replica.id >= 0) {
      if (replica.id === core.local.id) return this.#emptyFetch('INVALID_REQUEST');
      const hasMoved = state.progress.fetched(replica, fetchOffset, core.nextOffset, core.nowMs, core.voters);
      if (hasMoved) await core.advanceHighWatermark();
    }
    // Records that are still being written are returned by the next fetch.
    if (fetchOffset >= log.logEndOffset) return this.#emptyFetch('NONE');
    const maxBytes = Math.max(Math.min(request.maxBytes, core.options.config.fetchMaxBytes), 1);
    const { records } = await log.read(fetchOffset, { maxBytes, minOneMessage: true, isolation: 'logEnd' });
    return { ...this.#emptyFetch('NONE'), records };
  }

  async fetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse> {
    const core = this.#core;
    this.#checkCluster(request);
    const { snapshotId, position } = request;
    const response = (error: ErrorName, size = 0, bytes: Buffer = Buffer.alloc(0)): FetchSnapshotResponse => ({
      ...core.leaderView(error),
      snapshotId,
      size,
      position,
      bytes,
    });
    const error = this.#validateLeaderRequest(request.currentLeaderEpoch);
    if (error !== undefined) return response(error);
    const { snapshots } = core.options;
    if (!snapshots.ids.some((id) => sameSnapshot(id, snapshotId))) return response('SNAPSHOT_NOT_FOUND');
    const size = await snapshots.size(snapshotId);
    if (position < 0 || position >= size) return response('POSITION_OUT_OF_RANGE');
    const { state } = core;
    if (state.name === 'leader') state.progress.heardFrom(request.replica, core.nowMs, core.voters);
    const length = Math.min(request.maxBytes, core.options.config.fetchSnapshotMaxBytes, size - position);
    return response('NONE', size, await snapshots.read(snapshotId, position, Math.max(length, 0)));
  }

  describeQuorum(): QuorumDescription {
    const core = this.#core;
    const { state } = core;
    if (state.name !== 'leader') {
      // Before the first election, list the voters in the response, because that is how the other initial voters learn
      // the voter set (ADR 0035).
      const nodes = core.nextOffset === 0 ? core.voters : [];
      const unknown = { logEndOffset: -1, lastFetchTimestamp: -1, lastCaughtUpTimestamp: -1 };
      const voters = nodes.map((voter) => ({ ...voterKey(voter), ...unknown }));
      return { ...core.leaderView('NOT_LEADER_OR_FOLLOWER'), highWatermark: -1, voters, observers: [], nodes };
    }
    return {
      ...core.leaderView(),
      highWatermark: state.progress.highWatermark ?? -1,
      ...state.progress.describe(
        core.voters,
        core.nextOffset,
        core.nowMs,
        this.#wallClockOrigin(),
        core.options.clock.now(),
      ),
      nodes: core.voters,
    };
  }

  /**
   * Returns the offset between the wall clock and the monotonic clock. Small fluctuations are ignored, so that
   * consecutive responses report the same timestamp for the same fetch.
   */
  #wallClockOrigin(): number {
    const originMs = this.#core.options.clock.now() - this.#core.nowMs;
    if (Math.abs(originMs - this.#originMs) > CLOCK_JITTER_MS) this.#originMs = originMs;
    return this.#originMs;
  }

  /**
   * Whether a message names another leader for the current epoch than the one that this replica knows. If so, logs a
   * warning, and the caller must discard the message. This replica keeps running, because the sender may only be
   * repeating what a faulty node told it. Whichever replica is wrong times out and looks for the leader again.
   */
  namesSecondLeader({ leaderId, leaderEpoch }: Pick<LeaderView, 'leaderId' | 'leaderEpoch'>): boolean {
    const { state, epoch, leaderId: knownId, options } = this.#core;
    if (leaderEpoch !== epoch || leaderId < 0 || leaderId === knownId || !hasLeader(state)) return false;
    this.#warnings.warn('second leader', (leftOut) =>
      options.logger.warn(
        { leaderId, epoch, leftOut },
        `ignoring a message that names node ${leaderId} as the leader of epoch ${epoch}, whose leader is node ` +
          `${knownId}. Check for duplicate node IDs, and for controllers that have lost their data`,
      ),
    );
    return true;
  }

  /**
   * Records a leader that another replica has reported, either for a newer epoch or for the current epoch if its leader
   * was not known yet.
   */
  observeLeader(leaderId: number, epoch: number, endpoints: readonly VoterEndpoint[]): void {
    const core = this.#core;
    const { state } = core;
    if (epoch < core.epoch) return;
    const isNew = epoch > core.epoch;
    if (leaderId < 0) {
      if (isNew) core.member.becomeUnattached(epoch);
      return;
    }
    if (leaderId === core.local.id) {
      if (isNew) {
        throw new Error(
          `another replica reports this node as the leader of epoch ${epoch}, but the local epoch is ${core.epoch}`,
        );
      }
      return;
    }
    const known = endpoints.length > 0 ? endpoints : core.endpointsOf(leaderId);
    const leader: Peer = { id: leaderId, endpoints: known };
    if (!isNew && hasLeader(state)) return;
    if (known.length > 0) core.member.becomeFollower(epoch, leader);
    else if (isNew) core.member.becomeUnattached(epoch, leaderId);
  }

  /**
   * Validates a fetch position. Returns undefined if the position is consistent with this log. Otherwise, returns
   * either the epoch at which the two logs diverge or the snapshot that the replica must fetch first.
   */
  #place(
    fetchOffset: number,
    lastFetchedEpoch: number,
  ): { readonly divergingEpoch: OffsetAndEpoch } | { readonly snapshotId: OffsetAndEpoch } | undefined {
    const core = this.#core;
    const { log } = core;
    if (log.logStartOffset === 0 && fetchOffset === 0) return undefined;
    const { earliestSnapshot: first } = core;
    const latest = core.options.snapshots.ids.at(-1);
    const isBelow =
      first !== undefined &&
      (fetchOffset < log.logStartOffset ||
        (fetchOffset === log.logStartOffset && log.logStartOffset > 0 && lastFetchedEpoch !== first.epoch) ||
        lastFetchedEpoch < first.epoch);
    if (isBelow && latest !== undefined && latest.endOffset > 0) return { snapshotId: latest };
    if (fetchOffset === log.logStartOffset && first?.endOffset === fetchOffset && first.epoch === lastFetchedEpoch) {
      return undefined;
    }
    const end = core.endOffsetForEpoch(lastFetchedEpoch);
    if (end.epoch !== lastFetchedEpoch || end.endOffset < fetchOffset) return { divergingEpoch: end };
    return undefined;
  }

  #emptyFetch(error: ErrorName): FetchResponse {
    const core = this.#core;
    return {
      ...core.leaderView(error),
      highWatermark: error === 'NONE' ? (this.#leaderHighWatermark() ?? -1) : -1,
      logStartOffset: core.log.logStartOffset,
      divergingEpoch: undefined,
      snapshotId: undefined,
      records: [],
    };
  }

  #leaderHighWatermark(): number | undefined {
    const { state } = this.#core;
    return state.name === 'leader' ? state.progress.highWatermark : undefined;
  }

  #checkCluster({ clusterId }: ClusterRequest): void {
    const { clusterId: own, logger } = this.#core.options;
    if (clusterId === null || sameClusterId(clusterId, own)) return;
    this.#warnings.warn('another cluster', (leftOut) =>
      logger.warn(
        { clusterId, leftOut },
        'a node from another cluster is using this node as its controller. If this node lost its disk, it has mistakenly bootstrapped ' +
          'a second cluster: empty its directories, and start it with the right CLUSTER_ID or with --join',
      ),
    );
    throw new KafkaError('INCONSISTENT_CLUSTER_ID', otherClusterMessage(clusterId, own));
  }

  #validateVoterRequest(remoteId: number, epoch: number): ErrorName | undefined {
    if (epoch < this.#core.epoch) return 'FENCED_LEADER_EPOCH';
    if (remoteId < 0 || epoch - this.#core.epoch > MAX_EPOCHS_AHEAD) return 'INVALID_REQUEST';
    return undefined;
  }

  #validateLeaderRequest(epoch: number): ErrorName | undefined {
    const core = this.#core;
    if (epoch < core.epoch) return 'FENCED_LEADER_EPOCH';
    if (epoch > core.epoch) return 'UNKNOWN_LEADER_EPOCH';
    if (core.state.name !== 'leader' || !core.mayAppend) return 'NOT_LEADER_OR_FOLLOWER';
    return undefined;
  }

  #isMeantForThis(voter: ReplicaKey): boolean {
    return voter.id < 0 || matchesReplica(voter, this.#core.local);
  }

  /**
   * Returns how long to wait before starting an election after the leader has resigned. The more up to date this
   * replica's log is, the shorter the wait.
   */
  #backoffMs(preferred: readonly ReplicaKey[]): number {
    const { local, options, voters } = this.#core;
    const { electionBackoffMaxMs } = options.config;
    const position = preferred.findIndex((candidate) => matchesReplica(candidate, local));
    if (position === 0) return 0;
    if (position < 0 || !isVoter(voters, local)) return electionBackoffMaxMs;
    const base = electionBackoffMaxMs >> (preferred.length - 1);
    return Math.min(electionBackoffMaxMs, base << (position - 1));
  }
}

function hasLeader({ name }: EpochState): boolean {
  return name === 'leader' || name === 'resigned' || name === 'follower';
}

export function otherClusterMessage(clusterId: string, own: string): string {
  return `The request is for cluster ${abridged(clusterId)}, but this controller belongs to cluster ${own}. Check the controller's address.`;
}
