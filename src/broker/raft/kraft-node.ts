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
import { type AppendResult, RaftCore, type RaftCoreOptions } from './raft-core.ts';
import { RaftPoller } from './raft-poller.ts';
import { RaftRequests } from './raft-requests.ts';
import { VoterChanges } from './voter-changes.ts';
import { isVoter } from './voter-set.ts';

export interface KRaftNodeOptions extends RaftCoreOptions {
  readonly network: RaftNetwork;
  /** The listener through which voters reach each other: the first of `controller.listener.names`. */
  readonly listenerName: string;
  /** Called once, when the node can no longer write. Uncommitted appends are rejected. */
  readonly onFailure: (failure: Error) => void;
}

type Work = () => Promise<void> | void;

/** A no-op task, enqueued to make the node check for records to flush and messages to send. */
const nothing: Work = () => {};

/**
 * A node of the KRaft quorum. Requests, responses and timeouts become tasks that run one at a time. After each task,
 * the node persists the quorum state if it changed, begins its epoch if it was elected, and only then sends the
 * messages in the outbox. Records are flushed concurrently, with one flush for all pending appends. A single-voter
 * quorum works the same way, but sends no requests.
 */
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
  /**
   * The reject callbacks of pending `alone` calls. These calls normally settle through the outbox, but the outbox is
   * no longer processed after a failure, so they must then be rejected directly.
   */
  readonly #pending = new Set<(failure: Error) => void>();

  private constructor(options: KRaftNodeOptions, core: RaftCore) {
    this.#options = options;
    this.#core = core;
    this.#requests = new RaftRequests(core);
    this.#poller = new RaftPoller(core, this.#requests, options.network, (work) => this.#enqueue(work));
    this.#changes = new VoterChanges(core, this.#poller, (work) => this.alone(work), options.listenerName);
    core.onWork = () => this.#enqueue(nothing);
  }

  /**
   * Opens the node and reads its log. Nothing is sent or written until `start` is called. The node takes ownership of
   * the log and is responsible for closing it, even if this call fails.
   */
  static async open(options: KRaftNodeOptions): Promise<KRaftNode> {
    try {
      return new KRaftNode(options, await RaftCore.open(options));
    } catch (failure) {
      // Report the original failure, not a follow-up failure from closing the log.
      await options.log.close().catch(() => {});
      throw failure;
    }
  }

  /**
   * If this node is the sole voter, delivers all committed records to the listener before the node writes anything new.
   * Otherwise does nothing.
   */
  async load(): Promise<void> {
    if (this.isOnlyVoter) await this.#core.commitAlone();
  }

  /** @param endpoints this voter's current endpoints */
  start(endpoints: readonly VoterEndpoint[] = []): void {
    this.#core.endpoints = endpoints;
    this.#isStarted = true;
    // A snapshot's content is always committed, so it can be delivered immediately.
    this.#enqueue(() => this.#core.deliver());
  }

  get nodeId(): number {
    return this.#core.local.id;
  }

  get epoch(): number {
    return this.#core.epoch;
  }

  /** −1 while this node knows of no leader. */
  get leaderId(): number {
    return this.#core.leaderId;
  }

  /** The candidate that this node voted for in the current epoch; −1 if none. */
  get votedId(): number {
    return durableState(this.#core.state, this.#core.local).votedId;
  }

  /** The leader and its endpoints, or undefined if unknown. */
  get leader(): Peer | undefined {
    const { leaderId, leaderEndpoints } = this.#core.leaderView();
    return leaderId < 0 ? undefined : { id: leaderId, endpoints: leaderEndpoints };
  }

  /**
   * Whether this node is shutting down and the quorum can no longer elect a leader, because a majority of the voters
   * have already stopped.
   */
  get isStranded(): boolean {
    return this.#core.isLeaving && this.#poller.lacksMajority;
  }

  /**
   * Whether this node is in contact with a quorum leader. False while there is no leader, or while this node cannot
   * reach it.
   */
  get hasLeaderContact(): boolean {
    return this.#core.hasLeaderContact;
  }

  get isLeader(): boolean {
    return this.#core.mayAppend && this.#failure === undefined;
  }

  /** Whether the node can no longer write, because it was closed or its log failed. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Whether the quorum can rely on this node's vote: it is a committed voter, and is not refilling an empty disk. */
  get isSettledVoter(): boolean {
    const core = this.#core;
    const committed = core.history.at(core.highWatermark ?? 0).voters;
    return core.isVoter && isVoter(committed, core.local) && core.options.catchUp?.isPending !== true;
  }

  get isOnlyVoter(): boolean {
    return this.#core.isOnlyVoter;
  }

  get state(): RaftCore['state']['name'] {
    return this.#core.state.name;
  }

  get nextOffset(): number {
    return this.#core.nextOffset;
  }

  /** The high watermark known to this node; undefined if not known yet. */
  get highWatermark(): number | undefined {
    return this.#core.highWatermark;
  }

  get voters(): Voters {
    return this.#core.voters;
  }

  /**
   * The offset below which this node's log is on disk. On the leader, it can be below the high watermark,
   * because the followers alone can commit a record.
   */
  get flushedOffset(): number {
    return this.#core.log.recoveryPoint;
  }

  /** The kraft.version level: 0 if the voters are configured statically, 1 if they are stored in the log. */
  get kraftVersion(): number {
    return this.#core.history.kraftVersion;
  }

  /** Returns the voters and the kraft.version as of `endOffset`, for inclusion in a snapshot. */
  quorumAt(endOffset: number): { readonly kraftVersion: number; readonly voters: Voters } {
    return this.#core.history.at(endOffset);
  }

  /** Appends one batch of metadata records. Leader only. Batches are written in call order. */
  append(frames: readonly Buffer[]): AppendResult {
    if (!this.isLeader) {
      throw new KafkaError('NOT_CONTROLLER', 'this node does not lead the metadata quorum', { cause: this.#failure });
    }
    return this.#core.appendFrames(frames);
  }

  /**
   * Upgrades a static quorum to a dynamic one by storing the voters in the log. Only the leader may call this. Throws
   * INVALID_UPDATE_VERSION if the upgrade is not possible.
   */
  upgradeVersion(): void {
    this.#core.upgradeVersion();
  }

  /** Resolves when everything appended so far is committed. */
  committed(): Promise<void> {
    return this.#core.pending.committed();
  }

  // Requests from other nodes

  vote(request: VoteRequest): Promise<VoteResponse> {
    return this.alone(() => this.#requests.vote(request));
  }

  beginQuorumEpoch(request: BeginQuorumEpochRequest): Promise<LeaderView> {
    return this.alone(() => this.#requests.beginQuorumEpoch(request));
  }

  endQuorumEpoch(request: EndQuorumEpochRequest): Promise<LeaderView> {
    return this.alone(() => this.#requests.endQuorumEpoch(request));
  }

  /**
   * Handles a fetch from another replica. Resolves once there are new records or other changes to report, or when
   * `maxWaitMs` expires.
   */
  async fetch(request: FetchRequest): Promise<FetchResponse> {
    const core = this.#core;
    const now = await this.alone(() => this.#requests.fetch(request));
    if (now !== undefined) return now;
    const deadlineMs = core.nowMs + request.maxWaitMs;
    await new Promise<void>((retry) => {
      core.parked.add({ deadlineMs, isDue: () => this.#requests.hasNews(request), retry });
      core.onWork();
    });
    return this.alone(() => this.#requests.completeFetch(request));
  }

  fetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse> {
    return this.alone(() => this.#requests.fetchSnapshot(request));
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

  /** Deletes the log records that are covered by snapshot `id`. */
  async trimBefore(id: OffsetAndEpoch): Promise<void> {
    const { log, history } = this.#core;
    log.incrementLogStartOffset(Math.min(id.endOffset, this.highWatermark ?? 0));
    history.trimBefore(id.endOffset);
    await log.deleteOldSegments();
  }

  // Lifecycle

  /**
   * Prepares for shutdown. The node keeps taking part in the quorum, but from now on it checks more quickly whether a
   * majority of the voters have stopped as well.
   */
  leave(): void {
    this.#core.isLeaving = true;
    this.#enqueue(nothing);
  }

  /** Resigns as leader if there is another voter. Unlike after `resign`, this node may be elected again. */
  stepDown(): void {
    this.#enqueue(() => this.#stepDown());
  }

  #stepDown(): void {
    if (this.#core.state.name === 'leader' && !this.#core.isOnlyVoter) this.#core.member.becomeResigned();
  }

  /**
   * Resigns as leader if there is another voter, so that an election starts immediately. Resolves when the other voters
   * have acknowledged the resignation, or after the election timeout.
   */
  async resign(): Promise<void> {
    await this.alone(() => {
      this.#core.isShuttingDown = true;
      this.#stepDown();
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

  /** Simulates a crash: the node stops writing and sending. */
  kill(): void {
    this.#failure ??= new Error('killed');
    this.#timer?.cancel();
    this.#queue = [];
  }

  async committedOrFailed(): Promise<void> {
    // Wait for the commit only if this node is the sole voter. In a larger quorum, the wait would never end if a
    // majority were unavailable.
    if (this.isOnlyVoter) await this.committed().catch(() => {});
  }

  /** Runs `work` while no other task is running. Changes to the snapshots or the log start offset need this too. */
  alone<T>(work: () => Promise<T> | T): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(shuttingDown(this.#failure));
        return;
      }
      this.#pending.add(reject);
      this.#enqueue(async () => {
        // An invalid request is rejected without stopping the node.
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
      for (let at = 0; at < this.#queue.length && this.#failure === undefined;) {
        await this.#queue[at++]!();
        // Run all queued tasks first, so that the state is persisted and messages are sent only once for all of them.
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
      this.#drainOutbox();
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
    this.#drainOutbox();
    this.#schedule(nextMs);
    if (core.pending.hasUnflushed && !this.#isFlushing) void this.#flush();
  }

  #drainOutbox(): void {
    const { outbox, leaderId } = this.#core;
    if (leaderId !== this.#knownLeaderId) {
      this.#knownLeaderId = leaderId;
      this.#options.listener.onLeaderChange();
    }
    this.#core.outbox = [];
    for (const send of outbox) send();
  }

  async #flush(): Promise<void> {
    this.#isFlushing = true;
    try {
      // Yield for one microtask, so that batches appended in the same event loop iteration are written by a single flush.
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
    this.#timer = this.#options.clock.after(nextMs - this.#core.nowMs, () => {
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

  /** Resolves when the node next becomes idle. */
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
