/**
 * The actions that a replica takes by itself: changes of state after time-outs, requests to other replicas, and the
 * handling of their answers. `poll` is called after every piece of work, and at the time that it returned.
 */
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
import { OwnMembership } from './own-membership.ts';
import { PeerRequests } from './peer-requests.ts';
import type { RaftCore } from './raft-core.ts';
import { RaftFetcher } from './raft-fetcher.ts';
import type { RaftRequests } from './raft-requests.ts';
import { electionTurnMs, majorityOf, voterKey } from './voter-set.ts';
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

export class RaftPoller {
  readonly #core: RaftCore;
  readonly #requests: RaftRequests;
  readonly #network: RaftNetwork;
  readonly #enqueue: Enqueue;
  readonly #peers: PeerRequests;
  readonly #membership: OwnMembership;
  readonly #fetcher: RaftFetcher;
  readonly #warnings: RepeatedWarnings;
  #hasExplained = false;
  #epoch = -1;
  #nextBootstrap = 0;
  #nextAskMs = 0;
  /** Voters whose process had ended when they were last asked, or that had lost their directory. */
  readonly #down = new Set<number>();

  constructor(core: RaftCore, requests: RaftRequests, network: RaftNetwork, enqueue: Enqueue) {
    this.#core = core;
    this.#requests = requests;
    this.#network = network;
    this.#enqueue = enqueue;
    this.#peers = new PeerRequests(core.options.clock, core.options.config);
    this.#warnings = new RepeatedWarnings(core.options.clock);
    const send: Send = (...request) => this.#send(...request);
    this.#membership = new OwnMembership(core, send);
    this.#fetcher = new RaftFetcher(core, send, (response) => this.#learn(response));
  }

  /** Whether too few voters run to elect a leader, as far as this replica has noticed. */
  get lacksMajority(): boolean {
    const { voters } = this.#core;
    return voters.filter(({ voterId }) => !this.#down.has(voterId)).length < majorityOf(voters);
  }

  /**
   * Whether this is the only voter and has to lead. If its leader has just removed itself from the voters, this replica
   * waits until that is committed, so that the leader can answer the request.
   */
  get #electsItself(): boolean {
    const { state, isOnlyVoter, isShuttingDown, history, highWatermark = 0 } = this.#core;
    if (!isOnlyVoter || state.name === 'leader' || isShuttingDown) return false;
    return state.name !== 'follower' || (history.votersOffset ?? -1) < highWatermark;
  }

  /** Returns when to poll next. `Infinity` means not before something happens. */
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
        if (!core.isVoter || core.isShuttingDown) return this.#askAnyone();
        if (core.nowMs >= state.deadlineMs) {
          core.member.becomeProspective();
          return this.poll();
        }
        return Math.min(this.#askAnyone(), state.deadlineMs);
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
    for (const voter of state.progress.unheard(voters, nowMs, periodMs)) {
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
      // An observer that lost its leader asks the other nodes.
      return this.#askAnyone();
    }
    const sendMs =
      this.#tellLeader(state) ??
      (state.snapshot === null ? this.#fetcher.fetch(state.leader) : this.#fetcher.fetchSnapshot(state));
    return Math.min(sendMs, state.deadlineMs);
  }

  /** Takes the place of a fetch now and then. Returns undefined if there is nothing to tell. */
  #tellLeader(state: Follower): number | undefined {
    const core = this.#core;
    if (core.nowMs < state.tellMs || this.#peers.waitMs(state.leader.id) > 0) return undefined;
    state.tellMs = core.nowMs + core.options.config.fetchTimeoutMs;
    return this.#membership.tell(state);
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
    // A refused candidate waits until its time is over. Otherwise two candidates could refuse each other again and
    // again.
    return Math.min(state.votes.isRejected ? NEVER : this.#askForVotes(state, false), state.deadlineMs);
  }

  #pollProspective(state: Prospective): number {
    const core = this.#core;
    if (state.votes.isGranted) {
      core.member.becomeCandidate();
      return this.poll();
    }
    if (state.votes.isRejected || core.nowMs >= state.deadlineMs) {
      if (state.votes.isFirst) this.#explainFirst(state.votes);
      if (state.leader !== null) core.member.becomeFollower(core.epoch, state.leader);
      else core.member.becomeUnattached(core.epoch);
      return this.poll();
    }
    return Math.min(this.#askForVotes(state, true), state.deadlineMs);
  }

  /** Once, since this node tries again every second or two. */
  #explainFirst({ pending }: Votes): void {
    if (this.#hasExplained || pending.length === 0) return;
    this.#hasExplained = true;
    const voters = pending.map(({ voterId }) => voterId);
    const message =
      'this node has no metadata yet: it waits for a leader, or until all voters run and found the cluster';
    this.#core.options.logger.warn({ pending: voters }, message);
  }

  #pollResigned(state: Resigned): number {
    const core = this.#core;
    if (core.nowMs >= state.deadlineMs) {
      // It must not vote in the epoch in which it was the leader.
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

  // Votes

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
    // Accept answers to the same election only. A vote can change a prospective replica's state while the election goes
    // on.
    const isSame = state.name === asked.name && state.epoch === asked.epoch && state.votes === asked.votes;
    if (!isSame) return;
    // Voters that do not know pre-votes agree to an election (KIP-996).
    const isOlder = response.error === 'UNSUPPORTED_VERSION' && state.name === 'prospective';
    state.votes.record(id, isOlder || (response.error === 'NONE' && response.voteGranted));
  }

  #begun({ id }: Peer, response: LeaderView): void {
    this.#learn(response);
    const { state } = this.#core;
    if (state.name === 'leader') state.progress.told(id, this.#core.nowMs);
    // The node runs, but with another directory. This voter cannot vote any more.
    if (response.error === 'INVALID_VOTER_KEY') this.#down.add(id);
  }

  /** Without a known leader, the replica sends a fetch to one voter after the other. Their refusals name the leader. */
  #askAnyone(): number {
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

  // Answers

  /** Takes over the leader that an answer names. */
  #learn({ leaderId, leaderEpoch, leaderEndpoints, error }: LeaderView): void {
    if (!EXPECTED.includes(error)) return;
    if (leaderEpoch > this.#core.epoch || (leaderEpoch === this.#core.epoch && leaderId >= 0)) {
      if (leaderId === this.#core.local.id) {
        // This node led that epoch before it was restarted.
        if (leaderEpoch > this.#core.epoch) this.#core.member.becomeUnattached(leaderEpoch);
        return;
      }
      // Another replica may still follow a leader that this one no longer hears from. That is not news. Otherwise two
      // followers whose time-outs end together would send each other back to a lost leader again and again.
      const { state } = this.#core;
      if (state.name === 'prospective' && state.leader?.id === leaderId && state.epoch === leaderEpoch) return;
      this.#requests.meetLeader(leaderId, leaderEpoch, leaderEndpoints);
    }
  }

  /** The same mistake repeats with every request. */
  #warnOf({ id, endpoints }: Peer, error: ErrorName): void {
    if (EXPECTED.includes(error)) return;
    const { logger, clusterId } = this.#core.options;
    const reason =
      error === 'INCONSISTENT_CLUSTER_ID'
        ? `it belongs to another cluster than this node (${clusterId}). Empty the directories of the one that is new ` +
          'or has lost its disk, and start it with the right CLUSTER_ID or with --join'
        : error;
    this.#warnings.warn(`${id} ${error}`, (leftOut) =>
      logger.warn({ error, nodeId: id, endpoints, leftOut }, `another controller refused a request: ${reason}`),
    );
  }

  /**
   * Another replica did not answer. If it was the leader, this one need not wait for a time-out (ADR 0034).
   *
   * @param isDown whether the other replica's process has ended
   */
  #missed(id: number, isDown: boolean): void {
    const { state, nowMs } = this.#core;
    if (isDown) this.#down.add(id);
    if (state.name === 'follower' && state.leader.id === id) {
      // The next fetch will show whether the leader's process has ended.
      if (state.hasFetched) this.#peers.retryNow(id);
      // Another voter may have noticed earlier and need this one's vote.
      state.hasFetched = false;
      if (isDown) {
        const { voters, local, options } = this.#core;
        const others = voters.filter(({ voterId }) => voterId !== id);
        state.deadlineMs = Math.min(state.deadlineMs, nowMs + electionTurnMs(others, local.id, options.config));
      }
    } else if (state.name === 'prospective' && state.leader?.id === id && isDown) {
      state.votes.record(id, false);
    } else if (state.name === 'resigned' && isDown) {
      state.acknowledged.add(id);
    }
  }

  /**
   * Sends a request after the state was saved, unless another one to the same replica is pending. Returns when to check
   * again.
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
            const isExpected =
              response.error === 'NONE'
                ? this.#peers.responded(peer.id, token)
                : this.#peers.refused(peer.id, token, api);
            return isExpected ? onResponse(response) : undefined;
          }),
        (failure) =>
          this.#enqueue(() => {
            if (!this.#peers.failed(peer.id, token)) return;
            this.#missed(peer.id, failure instanceof NodeDownError);
            core.options.logger.debug(
              { peer: peer.id, api, err: failure },
              'a replica of the metadata log did not answer',
            );
          }),
      );
    });
    return core.nowMs + core.options.config.requestTimeoutMs;
  }

  /**
   * Sends a request that does not depend on the replica's state, for changes of voters. Rejects if there is no answer.
   */
  ask<A extends RaftApi>(peer: Peer, api: A, request: RequestOf<A>): Promise<ResponseOf<A>> {
    return this.#network.send(peer, api, request).catch((failure: unknown) => {
      throw failure instanceof KafkaError
        ? failure
        : new KafkaError('REQUEST_TIMED_OUT', `node ${peer.id} does not answer`);
    });
  }
}
