import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Candidate, Follower, Leader, Prospective, Resigned } from './epoch-state.ts';
import {
  type LeaderView,
  NodeDownError,
  type Peer,
  type RaftApi,
  type RaftNetwork,
  type RequestOf,
  type ResponseOf,
  type Send,
  type VoteResponse,
} from './messages.ts';
import { reportMembership } from './own-membership.ts';
import { PeerRequests } from './peer-requests.ts';
import type { RaftCore } from './raft-core.ts';
import { RaftFetcher } from './raft-fetcher.ts';
import type { RaftRequests } from './raft-requests.ts';
import { electionStaggerMs, majorityOf, voterKey } from './voter-set.ts';
import type { Votes } from './votes.ts';

const NEVER = Number.POSITIVE_INFINITY;
/** Errors that are normal while replicas have different views of the quorum. They are not logged. */
const EXPECTED: readonly ErrorName[] = [
  'NONE',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'NOT_LEADER_OR_FOLLOWER',
  'BROKER_NOT_AVAILABLE',
  'SNAPSHOT_NOT_FOUND',
  'POSITION_OUT_OF_RANGE',
  'INVALID_VOTER_KEY',
  'UNSUPPORTED_VERSION',
];

type Enqueue = (work: () => Promise<void> | void) => void;

/** How often a restarted voter gives way. The voter that it waits for may be unable to win, as in a network partition. */
const MAX_CONTESTED_PRE_VOTES = 3;

/**
 * The actions that a replica initiates: state transitions on timeouts, requests to other replicas, and response
 * handling. `poll` runs after every task, and returns the time at which it must run again.
 */
export class RaftPoller {
  readonly #core: RaftCore;
  readonly #requests: RaftRequests;
  readonly #network: RaftNetwork;
  readonly #enqueue: Enqueue;
  readonly #peers: PeerRequests;
  readonly #fetcher: RaftFetcher;
  readonly #warnings: RepeatedWarnings;
  #hasExplained = false;
  /** The first pre-votes of this replica that a voter has rejected. See `#givesWay`. */
  readonly #contested = new Set<Votes>();
  #epoch = -1;
  #nextBootstrap = 0;
  #nextAskMs = 0;
  /** The voters that were down, or had lost their log directory, when this replica last contacted them. */
  readonly #down = new Set<number>();

  constructor(core: RaftCore, requests: RaftRequests, network: RaftNetwork, enqueue: Enqueue) {
    this.#core = core;
    this.#requests = requests;
    this.#network = network;
    this.#enqueue = enqueue;
    this.#peers = new PeerRequests(core.options.clock, core.options.config);
    this.#warnings = new RepeatedWarnings(core.options.clock);
    const send: Send = (...request) => this.#send(...request);
    this.#fetcher = new RaftFetcher(core, send, (response) => this.#learn(response));
  }

  /** Whether too few voters are running to elect a leader, as far as this replica knows. */
  get lacksMajority(): boolean {
    const { voters } = this.#core;
    return voters.filter(({ voterId }) => !this.#down.has(voterId)).length < majorityOf(voters);
  }

  /**
   * Whether this replica is the sole voter and should make itself leader now. If the previous leader has just removed
   * itself from the voter set, this replica first waits for that change to commit, so that the previous leader can
   * still respond to the RemoveRaftVoter request.
   */
  get #electsItself(): boolean {
    const { state, isOnlyVoter, isShuttingDown, history, highWatermark = 0 } = this.#core;
    if (!isOnlyVoter || state.name === 'leader' || isShuttingDown) return false;
    return state.name !== 'follower' || (history.votersOffset ?? -1) < highWatermark;
  }

  /**
   * Performs any actions that are due, and returns the time at which to poll again. `Infinity` means that no poll is
   * needed until the next event.
   */
  poll(): number {
    const core = this.#core;
    if (core.epoch !== this.#epoch) {
      this.#epoch = core.epoch;
      this.#peers.reset();
    }

    if (this.#electsItself) {
      if (core.state.name !== 'candidate') core.member.becomeCandidate();
      core.member.becomeLeader(core.nextOffset);
    }

    const { state } = core;
    switch (state.name) {
      case 'leader':
        return this.#pollLeader(state);
      case 'follower':
        return this.#pollFollower(state);
      case 'candidate':
        return this.#pollCandidate(state);
      case 'prospective':
        return this.#pollProspective(state);
      case 'unattached':
        if (!core.isVoter || core.isShuttingDown) return this.#discoverLeader();
        if (core.nowMs >= state.deadlineMs) {
          core.member.becomeProspective();
          return this.poll();
        }
        return Math.min(this.#discoverLeader(), state.deadlineMs);
      case 'resigned':
        return this.#pollResigned(state);
    }
  }

  #pollLeader(state: Leader): number {
    const core = this.#core;
    const { voters, nowMs } = core;
    const quorumDeadlineMs = state.progress.quorumDeadlineMs(voters);
    if (state.mustResign || nowMs >= quorumDeadlineMs || (core.isLeaving && this.lacksMajority)) {
      core.member.becomeResigned();
      return this.poll();
    }

    let nextMs = quorumDeadlineMs;
    for (const fetch of core.parked) {
      if (fetch.isDue() || nowMs >= fetch.deadlineMs) {
        core.parked.delete(fetch);
        fetch.retry();
      } else nextMs = Math.min(nextMs, fetch.deadlineMs);
    }

    if (voters.length === 1 && core.isVoter) return nextMs;
    const periodMs = core.options.config.fetchTimeoutMs / (core.isLeaving ? 20 : 2);
    for (const voter of state.progress.needingBeginEpoch(voters, nowMs, periodMs)) {
      const request = {
        clusterId: core.options.clusterId,
        voter: voterKey(voter),
        leaderId: core.local.id,
        leaderEpoch: core.epoch,
        leaderEndpoints: core.endpointsOf(core.local.id),
      };
      const peer = { id: voter.voterId, endpoints: voter.endpoints };
      nextMs = Math.min(
        nextMs,
        this.#send(peer, 'beginQuorumEpoch', request, (response) => this.#begun(peer, response)),
      );
    }

    return Math.min(nextMs, nowMs + periodMs);
  }

  #pollFollower(state: Follower): number {
    const core = this.#core;
    if (core.nowMs >= state.deadlineMs) {
      if (core.isVoter && !core.isShuttingDown) {
        core.member.becomeProspective();
        return this.poll();
      }
      // An observer that has lost contact with the leader queries the other nodes to discover the current leader.
      return this.#discoverLeader();
    }
    const sendMs =
      this.#pollMembership(state) ??
      (state.snapshot === null ? this.#fetcher.fetch(state.leader) : this.#fetcher.fetchSnapshot(state));
    return Math.min(sendMs, state.deadlineMs);
  }

  /** Sends a membership request in place of the next fetch, if one is due. Returns undefined if no request was sent. */
  #pollMembership(state: Follower): number | undefined {
    const core = this.#core;
    if (core.nowMs < state.membershipCheckMs || this.#peers.waitMs(state.leader.id) > 0) return undefined;
    state.membershipCheckMs = core.nowMs + core.options.config.fetchTimeoutMs;
    return reportMembership(core, state, (...request) => this.#send(...request));
  }

  #pollCandidate(state: Candidate): number {
    const core = this.#core;
    if (state.votes.isGranted) {
      core.member.becomeLeader(core.nextOffset);
      return this.poll();
    }
    if (core.nowMs >= state.deadlineMs) {
      core.member.becomeProspective();
      return this.poll();
    }
    // A candidate that has lost the election waits for its election timeout before trying again. Otherwise two
    // candidates could keep rejecting each other.
    return Math.min(state.votes.isRejected ? NEVER : this.#askForVotes(state, false), state.deadlineMs);
  }

  #pollProspective(state: Prospective): number {
    const core = this.#core;
    if (state.votes.isGranted && !this.#givesWay(state)) {
      core.member.becomeCandidate();
      return this.poll();
    }
    if (state.votes.isRejected || core.nowMs >= state.deadlineMs) {
      if (state.votes.needsAll && core.nextOffset === 0) this.#explainFirst(state.votes);
      if (state.leader !== null) core.member.becomeFollower(core.epoch, state.leader);
      else core.member.becomeUnattached(core.epoch);
      return this.poll();
    }
    return Math.min(this.#askForVotes(state, true), state.deadlineMs);
  }

  /**
   * Whether this replica lets another voter stand first, although a majority would elect it. After a restart, that
   * majority may include a voter that was restored from an old copy of its disk. Only a voter with a longer log can tell,
   * by rejecting the pre-vote (ADR 0086).
   */
  #givesWay({ votes, deadlineMs }: Prospective): boolean {
    const { hasHadLeader, nowMs } = this.#core;
    if (hasHadLeader || this.#contested.size > MAX_CONTESTED_PRE_VOTES) return false;
    if (this.#contested.has(votes)) return true;
    return nowMs < deadlineMs && votes.pending.some(({ voterId }) => !this.#down.has(voterId));
  }

  /** Logs why the first election is stalled. Logs only once, because the election is retried every second or two. */
  #explainFirst({ pending }: Votes): void {
    if (this.#hasExplained || pending.length === 0) return;
    this.#hasExplained = true;
    const voters = pending.map(({ voterId }) => voterId);
    const message =
      'this node has no metadata yet: waiting for a leader, or for all voters to start and bootstrap the cluster';
    this.#core.options.logger.warn({ pending: voters }, message);
  }

  #pollResigned(state: Resigned): number {
    const core = this.#core;
    if (core.nowMs >= state.deadlineMs) {
      // Move to the next epoch, because a replica must not vote in an epoch in which it was the leader.
      core.member.becomeUnattached(core.epoch + 1);
      return this.poll();
    }
    let nextMs = state.deadlineMs;
    for (const voter of core.voters) {
      if (voter.voterId === core.local.id || state.acknowledged.has(voter.voterId)) continue;
      const request = {
        clusterId: core.options.clusterId,
        leaderId: core.local.id,
        leaderEpoch: core.epoch,
        preferredCandidates: state.successors,
        leaderEndpoints: core.endpointsOf(core.local.id),
      };
      const peer = { id: voter.voterId, endpoints: voter.endpoints };
      const sendMs = this.#send(peer, 'endQuorumEpoch', request, (response) => {
        this.#learn(response);
        if (response.error === 'NONE' && core.state === state) state.acknowledged.add(peer.id);
      });
      nextMs = Math.min(nextMs, sendMs);
    }
    return nextMs;
  }

  // Requesting votes

  #askForVotes(state: Candidate | Prospective, preVote: boolean): number {
    const core = this.#core;
    let nextMs = NEVER;
    const { endOffset, epoch } = core.endOffset;
    for (const voter of state.votes.pending) {
      const request = {
        clusterId: core.options.clusterId,
        voter: voterKey(voter),
        replica: core.local,
        replicaEpoch: core.epoch,
        lastOffset: endOffset,
        lastOffsetEpoch: epoch,
        preVote,
      };
      const peer = { id: voter.voterId, endpoints: voter.endpoints };
      nextMs = Math.min(
        nextMs,
        this.#send(peer, 'vote', request, (response) => this.#voted(peer, state, response)),
      );
    }
    return nextMs;
  }

  #voted({ id }: Peer, asked: Candidate | Prospective, response: VoteResponse): void {
    this.#learn(response);
    const { state } = this.#core;
    // Ignore responses that belong to an earlier election. The election is identified by its `votes` object, because
    // the state object is replaced whenever this replica casts a vote.
    const isSame = state.name === asked.name && state.epoch === asked.epoch && state.votes === asked.votes;
    if (!isSame) return;
    // Treat a voter that does not support pre-votes as if it had granted the pre-vote (KIP-996).
    const isOlder = response.error === 'UNSUPPORTED_VERSION' && state.name === 'prospective';
    const isContested = state.name === 'prospective' && response.error === 'NONE' && !response.voteGranted;
    if (isContested && this.#contested.size <= MAX_CONTESTED_PRE_VOTES) this.#contested.add(state.votes);
    state.votes.record(id, isOlder || (response.error === 'NONE' && response.voteGranted));
  }

  #begun({ id }: Peer, response: LeaderView): void {
    this.#learn(response);
    const { state } = this.#core;
    if (state.name === 'leader') state.progress.recordBeginEpochResponse(id, this.#core.nowMs);
    // The node's directory ID no longer matches its entry in the voter set, so it cannot vote. Count it as down.
    if (response.error === 'INVALID_VOTER_KEY') this.#down.add(id);
  }

  /** Discovers the leader by sending a fetch to each voter in turn. Their error responses name the leader. */
  #discoverLeader(): number {
    const core = this.#core;
    const { voters, local, options } = core;
    const others = voters
      .filter(({ voterId }) => voterId !== local.id)
      .map(({ voterId, endpoints }): Peer => ({ id: voterId, endpoints }));
    const peers = [...others, ...options.bootstrap];
    if (peers.length === 0) return NEVER;
    this.#nextBootstrap %= peers.length;
    if (core.nowMs >= this.#nextAskMs) {
      this.#nextAskMs = core.nowMs + options.config.electionTimeoutMs / 10;
      this.#fetcher.fetch(peers[this.#nextBootstrap++]!);
    }
    return this.#nextAskMs;
  }

  // Handling responses

  /** Updates the local state with the leader named in a response. */
  #learn({ leaderId, leaderEpoch, leaderEndpoints, error }: LeaderView): void {
    if (!EXPECTED.includes(error)) return;
    if (leaderEpoch > this.#core.epoch || (leaderEpoch === this.#core.epoch && leaderId >= 0)) {
      if (leaderId === this.#core.local.id) {
        // This node was the leader of `leaderEpoch` before it restarted.
        if (leaderEpoch > this.#core.epoch) this.#core.member.becomeUnattached(leaderEpoch);
        return;
      }
      // Ignore responses that point to the leader with which this replica has just lost contact. Otherwise two
      // followers that time out together would keep redirecting each other to the dead leader.
      const { state } = this.#core;
      if (state.name === 'prospective' && state.leader?.id === leaderId && state.epoch === leaderEpoch) return;
      this.#requests.observeLeader(leaderId, leaderEpoch, leaderEndpoints);
    }
  }

  /**
   * See `RaftRequests.namesSecondLeader`. Throws if this replica and the peer each report themselves as the leader,
   * because then both have won the same election and their logs may diverge unnoticed.
   */
  #namesSecondLeader(peer: Peer, response: LeaderView): boolean {
    if (!this.#requests.namesSecondLeader(response)) return false;
    const { leaderId, local, epoch } = this.#core;
    if (response.leaderId === peer.id && leaderId === local.id) {
      throw new Error(`nodes ${peer.id} and ${local.id} both claim to be the leader of epoch ${epoch}`);
    }
    return true;
  }

  /** Logs an unexpected error response. Rate-limited, because the error recurs with every request. */
  #warnOf({ id, endpoints }: Peer, error: ErrorName): void {
    if (EXPECTED.includes(error)) return;
    const { logger, clusterId } = this.#core.options;
    const reason =
      error === 'INCONSISTENT_CLUSTER_ID'
        ? `it is not in this node's cluster (${clusterId}). Empty the directories of the node that is new ` +
          'or has lost its disk, and start it with the right CLUSTER_ID or with --join'
        : error === 'CLUSTER_AUTHORIZATION_FAILED'
          ? `${error}. Add this node's principal to super.users on every node`
          : error;
    this.#warnings.warn(`${id} ${error}`, (leftOut) =>
      logger.warn({ error, nodeId: id, endpoints, leftOut }, `another controller rejected a request: ${reason}`),
    );
  }

  /**
   * Handles a request that got no response. If the peer is the leader and is down, this replica starts an election
   * without waiting for the fetch timeout (ADR 0034).
   *
   * @param isDown whether the peer's process has exited
   */
  #missed(id: number, isDown: boolean): void {
    const { state, nowMs } = this.#core;
    if (isDown) this.#down.add(id);
    if (state.name === 'follower' && state.leader.id === id) {
      // Retry the fetch immediately to find out whether the leader's process has exited.
      if (state.hasFetched) this.#peers.retryNow(id);
      // Clear `hasFetched` so that this replica grants pre-votes. Another voter may have noticed the leader's failure
      // first and started an election.
      state.hasFetched = false;
      if (isDown) {
        const { voters, local, options } = this.#core;
        const others = voters.filter(({ voterId }) => voterId !== id);
        state.deadlineMs = Math.min(state.deadlineMs, nowMs + electionStaggerMs(others, local.id, options.config));
      }
    } else if (state.name === 'prospective' && state.leader?.id === id && isDown) {
      state.votes.record(id, false);
    } else if (state.name === 'resigned' && isDown) {
      state.acknowledged.add(id);
    }
  }

  /**
   * Sends a request once the quorum state has been persisted, unless another request to the same replica is in flight.
   * Returns the time at which to poll again.
   */
  #send<A extends RaftApi>(
    peer: Peer,
    api: A,
    request: RequestOf<A>,
    onResponse: (response: ResponseOf<A>) => Promise<void> | void,
  ): number {
    const core = this.#core;
    const waitMs = this.#peers.waitMs(peer.id, api);
    if (waitMs > 0) return core.nowMs + waitMs;

    const token = this.#peers.sent(peer.id);
    core.outbox.push(() => {
      this.#network.send(peer, api, request).then(
        (response) =>
          this.#enqueue(() => {
            this.#down.delete(peer.id);
            if ('leaderEpoch' in response) this.#warnOf(peer, response.error);
            const isDiscarded = 'leaderEpoch' in response && this.#namesSecondLeader(peer, response);
            const isExpected =
              response.error === 'NONE' && !isDiscarded
                ? this.#peers.responded(peer.id, token)
                : this.#peers.refused(peer.id, token, api);
            return isExpected && !isDiscarded ? onResponse(response) : undefined;
          }),
        (failure) =>
          this.#enqueue(() => {
            if (!this.#peers.failed(peer.id, token)) return;
            this.#missed(peer.id, failure instanceof NodeDownError);
            core.options.logger.debug({ peer: peer.id, api, err: failure }, 'no response from a metadata log replica');
          }),
      );
    });

    return core.nowMs + core.options.config.requestTimeoutMs;
  }

  /**
   * Sends a request immediately, without waiting for the quorum state to be persisted. Used when the voter set is being
   * changed. The promise rejects if the peer does not respond.
   */
  ask<A extends RaftApi>(peer: Peer, api: A, request: RequestOf<A>): Promise<ResponseOf<A>> {
    return this.#network.send(peer, api, request).catch((failure: unknown) => {
      throw failure instanceof KafkaError
        ? failure
        : new KafkaError('REQUEST_TIMED_OUT', `node ${peer.id} did not respond`);
    });
  }
}
