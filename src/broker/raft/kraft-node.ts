/**
 * A node of the KRaft quorum. Requests, answers and time-outs become pieces of work that run one at a time. After each
 * piece, the node saves the quorum state if it changed, begins its epoch if it was elected, and only then sends what
 * the work put into the outbox. Records are flushed in parallel, with one flush for all that wait. A quorum of one
 * works in the same way, but sends no requests.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { durableState } from './epoch-state.ts';
import type { Voters } from './logged-batch.ts';
import type {
  AddVoterRequest,
  BeginQuorumEpochRequest,
  EndQuorumEpochRequest,
  FetchRequest,
  FetchResponse,
  FetchSnapshotRequest,
  FetchSnapshotResponse,
  LeaderView,
  OffsetAndEpoch,
  Peer,
  QuorumDescription,
  RaftNetwork,
  RemoveVoterRequest,
  UpdateVoterRequest,
  VoteRequest,
  VoteResponse,
  VoterChangeResponse,
  VoterEndpoint,
} from './messages.ts';
import { type Appended, RaftCore, type RaftCoreOptions } from './raft-core.ts';
import { RaftPoller } from './raft-poller.ts';
import { RaftRequests } from './raft-requests.ts';
import { VoterChanges } from './voter-changes.ts';

export interface KRaftNodeOptions extends RaftCoreOptions {
  readonly network: RaftNetwork;
  /** The listener through which voters reach each other: the first of `controller.listener.names`. */
  readonly listenerName: string;
  /** Called once, when nothing can be written any more. Appends that were not committed are rejected. */
  readonly onFailure: (failure: Error) => void;
}

type Work = () => Promise<void> | void;

/** Empty work. After it, the node checks what to flush and send. */
const nothing: Work = () => {};

export class KRaftNode {
  readonly #options: KRaftNodeOptions;
  readonly #core: RaftCore;
  readonly #requests: RaftRequests;
  readonly #poller: RaftPoller;
  readonly #changes: VoterChanges;
  #queue: Work[] = [];
  #isWorking = false;
  #isFlushing = false;
  #isStarted = false;
  #failure: Error | undefined;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;
  #knownLeaderId = -1;
  #idle: (() => void)[] = [];
  /** Rejects the pending promises of `#alone`. After a failure the outbox is not sent any more. */
  readonly #pending = new Set<(failure: Error) => void>();

  private constructor(options: KRaftNodeOptions, core: RaftCore) {
    this.#options = options;
    this.#core = core;
    this.#requests = new RaftRequests(core);
    this.#poller = new RaftPoller(core, this.#requests, options.network, (work) => this.#enqueue(work));
    this.#changes = new VoterChanges(core, this.#poller, (work) => this.#alone(work), options.listenerName);
    core.onWork = () => this.#enqueue(nothing);
  }

  /**
   * Reads the log. Nothing is sent or written before `start`. From here on the node closes the log, even if this call
   * fails.
   */
  static async open(options: KRaftNodeOptions): Promise<KRaftNode> {
    try {
      return new KRaftNode(options, await RaftCore.open(options));
    } catch (failure) {
      // The first failure says more than a second one while closing the log.
      await options.log.close().catch(() => {});
      throw failure;
    }
  }

  /** Delivers all committed records to the listener of a sole voter, before anything is written. */
  async load(): Promise<void> {
    if (this.isOnlyVoter) await this.#core.commitAlone();
  }

  /** @param endpoints the addresses of this voter from now on */
  start(endpoints: readonly VoterEndpoint[] = []): void {
    this.#core.endpoints = endpoints;
    this.#isStarted = true;
    // The content of a snapshot is committed.
    this.#enqueue(() => this.#core.deliver());
  }

  get nodeId(): number {
    return this.#core.local.id;
  }

  get epoch(): number {
    return this.#core.epoch;
  }

  /** −1 when unknown. */
  get leaderId(): number {
    return this.#core.leaderId;
  }

  /** The candidate that got this node's vote in the epoch; −1 if none did. */
  get votedId(): number {
    return durableState(this.#core.state, this.#core.local).votedId;
  }

  /** The leader and its addresses as far as this node knows. Undefined if there is none. */
  get leader(): Peer | undefined {
    const { leaderId, leaderEndpoints } = this.#core.view();
    return leaderId < 0 ? undefined : { id: leaderId, endpoints: leaderEndpoints };
  }

  /** Whether this node is leaving a quorum that will have no leader any more, because most voters have stopped. */
  get isStranded(): boolean {
    return this.#core.isLeaving && this.#poller.lacksMajority;
  }

  get isLeader(): boolean {
    return this.#core.mayAppend && this.#failure === undefined;
  }

  /** Whether nothing can be written any more, because the node was closed or its log failed. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  get isOnlyVoter(): boolean {
    return this.#core.isOnlyVoter;
  }

  get state(): RaftCore['state']['name'] {
    return this.#core.state.name;
  }

  /** The offset of the next record. */
  get nextOffset(): number {
    return this.#core.nextOffset;
  }

  /** The committed offset as far as this node knows. Undefined if it knows none yet. */
  get highWatermark(): number | undefined {
    return this.#core.highWatermark;
  }

  get voters(): Voters {
    return this.#core.voters;
  }

  /** 0: the voters are configured. 1: the voters are stored in the log. */
  get kraftVersion(): number {
    return this.#core.history.kraftVersion;
  }

  /** The voters and kraft.version at `endOffset`, for a snapshot. */
  quorumAt(endOffset: number): { readonly kraftVersion: number; readonly voters: Voters } {
    return this.#core.history.at(endOffset);
  }

  /** Appends one batch of metadata records. Only the leader may do so. Batches keep the order of the calls. */
  append(frames: readonly Buffer[]): Appended {
    if (!this.isLeader) {
      throw new KafkaError('NOT_CONTROLLER', 'this node does not lead the metadata quorum', { cause: this.#failure });
    }
    return this.#core.appendFrames(frames);
  }

  /** Stores the voters in the log, as the leader of a quorum with configured voters. Throws INVALID_UPDATE_VERSION. */
  upgradeVersion(): void {
    this.#core.upgradeVersion();
  }

  /** Resolves when everything appended so far is committed. */
  committed(): Promise<void> {
    return this.#core.pending.committed();
  }

  // Requests of other nodes

  vote(request: VoteRequest): Promise<VoteResponse> {
    return this.#alone(() => this.#requests.vote(request));
  }

  beginQuorumEpoch(request: BeginQuorumEpochRequest): Promise<LeaderView> {
    return this.#alone(() => this.#requests.beginQuorumEpoch(request));
  }

  endQuorumEpoch(request: EndQuorumEpochRequest): Promise<LeaderView> {
    return this.#alone(() => this.#requests.endQuorumEpoch(request));
  }

  /** Resolves with records, or with other news for the replica, or when its waiting time is over. */
  async fetch(request: FetchRequest): Promise<FetchResponse> {
    const core = this.#core;
    const now = await this.#alone(() => this.#requests.fetch(request));
    if (now !== undefined) return now;
    const deadlineMs = core.nowMs + request.maxWaitMs;
    await new Promise<void>((retry) => {
      core.parked.add({ deadlineMs, isDue: () => this.#requests.hasNews(request), retry });
      core.onWork();
    });
    return this.#alone(() => this.#requests.completeFetch(request));
  }

  fetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse> {
    return this.#alone(() => this.#requests.fetchSnapshot(request));
  }

  describeQuorum(): QuorumDescription {
    return this.#requests.describeQuorum();
  }

  addVoter(request: AddVoterRequest): Promise<VoterChangeResponse> {
    return this.#changes.add(request);
  }

  removeVoter(request: RemoveVoterRequest): Promise<VoterChangeResponse> {
    return this.#changes.remove(request);
  }

  updateVoter(request: UpdateVoterRequest): Promise<LeaderView> {
    return this.#changes.update(request);
  }

  // Snapshots

  /** Runs `work` while no other work runs. For changes to the snapshots or to the start of the log. */
  alone<T>(work: () => Promise<T> | T): Promise<T> {
    return this.#alone(work);
  }

  /** Deletes the part of the log that the existing snapshot `id` covers. */
  async trimBefore(id: OffsetAndEpoch): Promise<void> {
    const { log, history } = this.#core;
    log.incrementLogStartOffset(Math.min(id.endOffset, this.highWatermark ?? 0));
    history.trimBefore(id.endOffset);
    await log.deleteOldSegments();
  }

  // Life

  /**
   * The node will soon be closed. It still takes part in the quorum, but finds out quickly whether most voters have
   * stopped, too.
   */
  leave(): void {
    this.#core.isLeaving = true;
    this.#enqueue(nothing);
  }

  /**
   * Leads no more, if there is another voter. Resolves when the others know it, so that they elect a leader at once, or
   * after the time of an election.
   */
  async resign(): Promise<void> {
    await this.#alone(() => {
      this.#core.isShuttingDown = true;
      if (this.#core.state.name === 'leader' && !this.#core.isOnlyVoter) this.#core.member.becomeResigned();
    }).catch(() => {});
    while (this.#core.isResigning && this.#failure === undefined) await this.#settled();
  }

  /** Waits for pending appends, resigns, and closes the log. */
  async close(): Promise<void> {
    await this.committedOrFailed();
    await this.resign();
    this.#failure ??= new Error('closed');
    this.#timer?.cancel();
    while (this.#isWorking || this.#isFlushing) await this.#settled();
    this.#core.pending.fail(this.#failure);
    this.#refuseAll(this.#failure);
    await this.#core.log.close();
  }

  /** Acts like a crash: nothing is written or sent any more. For simulations. */
  kill(): void {
    this.#failure ??= new Error('killed');
    this.#timer?.cancel();
    this.#queue = [];
  }

  async committedOrFailed(): Promise<void> {
    // Without a majority this could wait for ever. So only a sole voter waits.
    if (this.isOnlyVoter) await this.committed().catch(() => {});
  }

  #alone<T>(work: () => Promise<T> | T): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(shuttingDown(this.#failure));
        return;
      }
      this.#pending.add(reject);
      this.#enqueue(async () => {
        // An invalid request fails for its caller only. The node continues.
        try {
          const result = await work();
          this.#core.outbox.push(() => {
            this.#pending.delete(reject);
            resolve(result);
          });
        } catch (failure) {
          this.#pending.delete(reject);
          reject(failure);
        }
      });
    });
  }

  #refuseAll(failure: Error): void {
    const { parked } = this.#core;
    for (const fetch of parked) fetch.retry();
    parked.clear();
    for (const reject of this.#pending) reject(shuttingDown(failure));
    this.#pending.clear();
  }

  #enqueue(work: Work): void {
    if (this.#failure !== undefined) return;
    this.#queue.push(work);
    if (!this.#isWorking) void this.#work();
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    try {
      for (let at = 0; at < this.#queue.length && this.#failure === undefined; ) {
        await this.#queue[at++]!();
        // Save the state and poll only once for all work that was waiting.
        if (at < this.#queue.length) continue;
        this.#queue = [];
        at = 0;
        await this.#settle();
      }
    } catch (failure) {
      this.#fail(failure);
    } finally {
      this.#isWorking = false;
      this.#wakeIdle();
    }
  }

  /** Saves the state, then sends the messages that depend on it. */
  async #settle(): Promise<void> {
    const core = this.#core;
    if (!this.#isStarted) {
      this.#letOut();
      return;
    }
    let nextMs = this.#poller.poll();
    const written = core.member.persist();
    if (written !== undefined) await written;
    if (core.state.name === 'leader' && !core.state.hasBegun) {
      await core.beginEpoch();
      nextMs = this.#poller.poll();
    }
    if (this.#failure !== undefined) return;
    this.#letOut();
    this.#schedule(nextMs);
    if (core.pending.hasUnflushed && !this.#isFlushing) void this.#flush();
  }

  #letOut(): void {
    const { outbox, leaderId } = this.#core;
    if (leaderId !== this.#knownLeaderId) {
      this.#knownLeaderId = leaderId;
      this.#options.listener.onLeaderChange();
    }
    this.#core.outbox = [];
    for (const say of outbox) say();
  }

  async #flush(): Promise<void> {
    this.#isFlushing = true;
    try {
      // Batches appended in the same turn of the event loop share the first flush.
      await Promise.resolve();
      while (this.#core.pending.hasUnflushed && this.#failure === undefined) {
        const flushed = await this.#core.pending.flush();
        this.#enqueue(() => this.#core.flushed(flushed));
      }
    } catch (failure) {
      this.#fail(failure);
    } finally {
      this.#isFlushing = false;
      this.#wakeIdle();
    }
  }

  #schedule(nextMs: number): void {
    if (nextMs === this.#timerMs) return;
    this.#timer?.cancel();
    this.#timerMs = nextMs;
    if (nextMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#options;
    this.#timer = clock.after(nextMs - clock.now(), () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#enqueue(nothing);
    });
  }

  #fail(failure: unknown): void {
    if (this.#failure !== undefined) return;
    const error = failure instanceof Error ? failure : new Error(String(failure));
    this.#failure = error;
    this.#timer?.cancel();
    this.#core.pending.fail(error);
    this.#refuseAll(error);
    this.#options.onFailure(error);
  }

  /** Resolves after the next work. */
  #settled(): Promise<void> {
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  #wakeIdle(): void {
    if (this.#isWorking || this.#isFlushing) return;
    for (const resolve of this.#idle) resolve();
    this.#idle = [];
  }
}

function shuttingDown(cause: Error): KafkaError {
  return new KafkaError('BROKER_NOT_AVAILABLE', 'this node is shutting down', { cause });
}
