import assert from 'node:assert';
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildKRaftControlBatch, type KRaftControl } from '../../../protocol/records/control.ts';
import { steadyMs } from '../../common/platform/clock.ts';
import { type EpochState, type Follower, leaderIdOf } from './epoch-state.ts';
import { type LoggedBatch, loggedControl, readBatch, type Voters } from './logged-batch.ts';
import type { LeaderView, OffsetAndEpoch, Peer, VoterEndpoint } from './messages.ts';
import { PendingAppends } from './pending-appends.ts';
import { QuorumMember, type QuorumMemberOptions } from './quorum-member.ts';
import type { RaftListener } from './raft-listener.ts';
import { MAX_BATCH_BYTES, type RaftLog } from './raft-log.ts';
import { readLog, readSnapshot, readSnapshotControls } from './replay.ts';
import { NO_DIRECTORY, type ReplicaKey } from './replica-key.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import { VoterHistory } from './voter-history.ts';
import { isVoter, type Voter, voterWithId, withEndpoints } from './voter-set.ts';

export interface RaftCoreOptions extends QuorumMemberOptions {
  readonly clusterId: string;
  readonly log: RaftLog;
  readonly snapshots: SnapshotStore;
  /** The voters from `controller.quorum.voters`. They are used until a voter set is written to the log. */
  readonly staticVoters: Voters;
  /** An offset that this node knew to be committed before it started, according to a file outside the log. */
  readonly committedBeforeStart?: number;
  /** The bootstrap servers to query while no leader is known. */
  readonly bootstrap: readonly Peer[];
  /**
   * Whether this replica, if it is an observer, asks the leader to add it as a voter
   * (`controller.quorum.auto.join.enable`).
   */
  readonly joinsQuorum?: boolean;
  readonly listener: RaftListener;
}

export interface AppendResult {
  readonly baseOffset: number;
  readonly lastOffset: number;
  /** Resolves once the batch has been committed and delivered to the listener. */
  readonly committed: Promise<void>;
}

export interface ParkedFetch {
  readonly deadlineMs: number;
  readonly isDue: () => boolean;
  /** Checks again whether the fetch can be completed. */
  readonly retry: () => void;
}

/**
 * One replica of the metadata log: its quorum state, its log, and the operations that change them. The decisions about
 * which operations to perform are made in `raft-requests.ts` and `raft-poller.ts`. `KRaftNode` runs their tasks one at
 * a time, persists the state after each task, and only then sends the resulting messages.
 */
export class RaftCore {
  readonly options: RaftCoreOptions;
  readonly log: RaftLog;
  readonly local: ReplicaKey;
  readonly history: VoterHistory;
  /** Fetch requests from fully caught-up followers, which are held until there is something new to report. */
  readonly parked = new Set<ParkedFetch>();
  /** Messages to send once the state is persisted. */
  outbox: (() => void)[] = [];
  /** Called when there is something to flush or to send. */
  onWork: () => void = () => {};
  /** The replica's role in its epoch. */
  readonly member: QuorumMember;
  /** The offset that the next appended batch will get. All earlier batches have been written or are being written. */
  nextOffset: number;
  lastEpoch: number;
  /** The high watermark known to this replica. */
  highWatermark: number | undefined;
  /** Whether the node is preparing to shut down; see `KRaftNode.leave`. */
  isLeaving = false;
  /** Set by `KRaftNode.resign`. A voter that is shutting down does not start an election when it loses its leader. */
  isShuttingDown = false;
  /**
   * The endpoints that this node advertises to other voters. If the list is empty, the endpoints already recorded for
   * this node in the voter set are left unchanged.
   */
  endpoints: readonly VoterEndpoint[] = [];
  /** The batches that this replica has appended as leader. */
  readonly pending: PendingAppends;
  /** The next offset to deliver to the listener. Undefined until `deliver` first runs. */
  #nextDelivery: number | undefined;
  /** The last time that this replica fetched from a leader or was the leader itself, on the monotonic clock. */
  #leaderContactMs = Number.NEGATIVE_INFINITY;

  private constructor(options: RaftCoreOptions, history: VoterHistory, lastEpoch: number) {
    this.options = options;
    this.log = options.log;
    this.local = options.local;
    this.pending = new PendingAppends(options.log);
    this.history = history;
    this.nextOffset = options.log.logEndOffset;
    this.lastEpoch = lastEpoch;
    const onLeft = (before: EpochState): void => this.#onStateExit(before);
    this.member = new QuorumMember(options, history, () => this.lastEpoch, onLeft);
  }

  /**
   * Reads the voters from the snapshot and the log. If the log ends before the latest snapshot, it is fully truncated
   * and restarts after the snapshot.
   */
  static async open(options: RaftCoreOptions): Promise<RaftCore> {
    const { log, snapshots, staticVoters } = options;
    const history = new VoterHistory(staticVoters);
    const snapshot = snapshots.ids.at(-1);
    if (snapshot !== undefined) {
      const header = await readSnapshotControls(snapshots, snapshot);
      history.loadSnapshot(header);
      const isBehind = log.logEndOffset < snapshot.endOffset || (log.latestEpoch() ?? snapshot.epoch) < snapshot.epoch;
      if (isBehind) await log.truncateFullyAndStartAt(snapshot.endOffset);
    }

    const from = Math.max(snapshot?.endOffset ?? 0, log.logStartOffset);
    if (log.logStartOffset > (snapshot?.endOffset ?? 0)) {
      throw new Error(
        `the metadata log begins at offset ${log.logStartOffset}, but no snapshot contains the records before it: restore the ` +
          "directory's .checkpoint files",
      );
    }
    for await (const view of readLog(log, from, log.logEndOffset)) {
      if (view.isControl) history.add(readBatch(view).controls, view.baseOffset);
    }
    return new RaftCore(options, history, log.latestEpoch() ?? snapshot?.epoch ?? 0);
  }

  // Accessors for the quorum state

  get state(): EpochState {
    return this.member.state;
  }

  get epoch(): number {
    return this.state.epoch;
  }

  /** The current time on the monotonic clock, which all quorum deadlines use. */
  get nowMs(): number {
    return steadyMs(this.options.clock);
  }

  get voters(): Voters {
    return this.history.voters;
  }

  get isVoter(): boolean {
    return isVoter(this.voters, this.local);
  }

  get isOnlyVoter(): boolean {
    return this.voters.length === 1 && this.isVoter;
  }

  get leaderId(): number {
    return leaderIdOf(this.state, this.local);
  }

  /** Whether this replica may append: it is the leader and its epoch has begun. */
  get mayAppend(): boolean {
    return this.state.name === 'leader' && this.state.hasBegun && !this.state.mustResign;
  }

  /**
   * Whether this replica is the leader or has been in contact with one within the fetch timeout. Checking `leaderId` is
   * not enough, because a follower remembers an unreachable leader until a new one is elected.
   */
  get hasLeaderContact(): boolean {
    const { clock, config } = this.options;
    return this.state.name === 'leader' || clock.monotonic() - this.#leaderContactMs <= config.fetchTimeoutMs;
  }

  /** Whether this replica has led, or fetched from a leader, since it started. */
  get hasHadLeader(): boolean {
    return this.#leaderContactMs > Number.NEGATIVE_INFINITY;
  }

  /** Whether some voters have not yet acknowledged this replica's resignation. */
  get isResigning(): boolean {
    const { state, voters, local } = this;
    if (state.name !== 'resigned') return false;
    return voters.some(({ voterId }) => voterId !== local.id && !state.acknowledged.has(voterId));
  }

  get endOffset(): OffsetAndEpoch {
    return { endOffset: this.nextOffset, epoch: this.lastEpoch };
  }

  endpointsOf(id: number): readonly VoterEndpoint[] {
    // If this node is the leader, use its current endpoints. It must advertise them even before `beginEpoch` has
    // written them to the log.
    const isOwn = id === this.local.id && this.history.kraftVersion > 0;
    return voterWithId(isOwn ? withEndpoints(this.voters, id, this.endpoints) : this.voters, id)?.endpoints ?? [];
  }

  /** The fields common to all responses. */
  leaderView(error: ErrorName = 'NONE'): LeaderView {
    const { state, leaderId } = this;
    let leaderEndpoints = leaderId < 0 ? [] : this.endpointsOf(leaderId);
    if (state.name === 'follower') leaderEndpoints = state.leader.endpoints;
    return { error, leaderId, leaderEpoch: this.epoch, leaderEndpoints };
  }

  /** Cleans up the previous state after each quorum state transition. */
  #onStateExit(before: EpochState): void {
    if (before.name === 'follower' && before.snapshot !== null) {
      const { snapshot } = before;
      this.outbox.push(() => void snapshot.abandon().catch(() => {}));
    }
    if (before.name === 'leader') this.#stopLeading(before.epoch, before.isAnnounced);
  }

  #stopLeading(epoch: number, wasAnnounced: boolean): void {
    this.#leaderContactMs = this.options.clock.monotonic();
    this.pending.lose();
    for (const fetch of this.parked) fetch.retry();
    this.parked.clear();
    if (wasAnnounced) this.options.listener.onLeaderLost(epoch);
  }

  // Operations of the leader

  /**
   * Appends the first batch of an epoch, once the epoch is persisted. The batch contains a LeaderChange record. It also
   * contains the voter set if the log has none yet or if this voter's endpoints have changed.
   */
  async beginEpoch(): Promise<void> {
    const { state } = this;
    if (state.name !== 'leader' || state.hasBegun) return;
    const { voters, kraftVersion } = this.history;
    const hadVoters = this.history.votersOffset !== undefined;

    // A replica that is catching up can win only by a unanimous vote. Since it has won, no voter has a more complete
    // log, and it can be considered caught up.
    if (this.options.catchUp?.isPending) await this.options.catchUp.complete();
    if (this.isOnlyVoter) {
      await this.pending.settle();
      state.progress.commitAll(this.nextOffset);
      await this.commitAlone();
    }

    state.hasBegun = true;
    const named = (voterId: number) => ({ voterId });
    const value = {
      leaderId: this.local.id,
      voters: voters.map(({ voterId }) => named(voterId)),
      grantingVoters: state.progress.granting.map(named),
    };
    const controls: KRaftControl[] = [{ type: 'leaderChange', value }];

    // `withEndpoints` returns the same array if the endpoints are unchanged.
    const present = withEndpoints(voters, this.local.id, this.endpoints);
    if (kraftVersion > 0 && (!hadVoters || present !== voters)) {
      controls.push({ type: 'kraftVersion', value: { version: 0, kRaftVersion: kraftVersion } });
      controls.push({ type: 'kraftVoters', value: { version: 0, voters: present } });
    }
    this.appendControls(controls);
    await this.deliver();
  }

  /**
   * Upgrades kraft.version from 0 to 1, after which the log stores the voters with their directory IDs. Leader only.
   * Throws INVALID_UPDATE_VERSION until every other voter has reported its directory ID to this leader.
   */
  upgradeVersion(): void {
    const { state } = this;
    const updates = state.name === 'leader' ? state.updates : new Map<number, Voter>();
    const voters = withEndpoints(this.voters, this.local.id, this.endpoints).map((voter) =>
      voter.voterId === this.local.id
        ? { ...voter, voterDirectoryId: this.local.directoryId }
        : (updates.get(voter.voterId) ?? voter),
    );
    if (voters.some(({ voterDirectoryId }) => voterDirectoryId === NO_DIRECTORY)) {
      // `whenVotersAreKnown` in admin/nodes/features.ts retries on "not all of the voters support it". It also works with
      // Apache Kafka, and the error code does not distinguish this case.
      throw new KafkaError(
        'INVALID_UPDATE_VERSION',
        'Some voters have not reported their directory IDs, so kraft.version stays at 0: not all of the voters support it yet',
      );
    }
    this.appendControls([
      { type: 'kraftVersion', value: { version: 0, kRaftVersion: 1 } },
      { type: 'kraftVoters', value: { version: 0, voters } },
    ]);
  }

  /** Appends one batch of control records. Leader only. */
  appendControls(controls: readonly KRaftControl[]): AppendResult {
    const timestamp = this.options.clock.now();
    const at = { baseOffset: this.nextOffset, timestamp, leaderEpoch: this.epoch };
    const logged = controls.map(loggedControl);
    const content = { timestamp, controls: logged, frames: [] };
    const appended = this.#append(buildKRaftControlBatch(controls, at), controls.length, content);
    this.history.add(logged, appended.baseOffset);
    return appended;
  }

  /** Appends one batch of metadata records. Leader only. */
  appendFrames(frames: readonly Buffer[]): AppendResult {
    const timestamp = this.options.clock.now();
    const buffer = buildBatch(
      frames.map((value) => ({ timestamp, key: null, value })),
      { baseOffset: this.nextOffset, partitionLeaderEpoch: this.epoch },
    );
    return this.#append(buffer, frames.length, { timestamp, controls: [], frames });
  }

  /**
   * Appends a batch. An oversized batch is rejected here with RECORD_LIST_TOO_LARGE, because a failed append would make
   * the whole log unusable.
   */
  #append(
    buffer: Buffer,
    count: number,
    content: Pick<LoggedBatch, 'timestamp' | 'controls' | 'frames'>,
  ): AppendResult {
    if (buffer.length > MAX_BATCH_BYTES) {
      throw new KafkaError('RECORD_LIST_TOO_LARGE', `a metadata log batch must not exceed ${MAX_BATCH_BYTES} bytes`);
    }
    assert(this.state.name === 'leader' && this.state.hasBegun, 'only the leader of an epoch appends in it');
    const { epoch } = this;
    const baseOffset = this.nextOffset;
    const lastOffset = baseOffset + count - 1;
    const batch: LoggedBatch = { ...content, baseOffset, lastOffset, epoch };
    this.nextOffset = lastOffset + 1;
    this.lastEpoch = epoch;
    const committed = this.pending.append(batch, buffer);
    this.onWork();
    return { baseOffset, lastOffset, committed };
  }

  /** Called when the leader's own log is durable up to this offset. */
  async flushed({ endOffset, epoch }: OffsetAndEpoch): Promise<void> {
    const { state } = this;
    if (state.name !== 'leader' || state.epoch !== epoch) return;
    if (state.progress.flushed(endOffset, this.voters)) await this.advanceHighWatermark();
  }

  /**
   * Commits the records that a majority of the voters have replicated. Does nothing unless this replica is the leader.
   */
  async advanceHighWatermark(): Promise<void> {
    if (this.state.name !== 'leader') return;
    const { highWatermark } = this.state.progress;
    if (highWatermark === undefined) return;
    assert(highWatermark <= this.nextOffset, 'a leader has every record that it commits');
    this.commitTo(highWatermark);
    await this.deliver();
  }

  // Committing records

  commitTo(offset: number): void {
    const reached = Math.min(offset, this.nextOffset);
    if (reached <= (this.highWatermark ?? -1)) return;
    this.highWatermark = reached;
    this.member.resetBackoff();
    this.log.updateHighWatermark(reached);
  }

  /** In a single-voter quorum, everything in the log is committed: no other voter could have different records. */
  async commitAlone(): Promise<void> {
    this.commitTo(this.nextOffset);
    await this.deliver();
  }

  /**
   * Delivers newly committed batches to the listener. If the next records that the listener needs have been deleted
   * from the log, a snapshot is delivered first.
   */
  async deliver(): Promise<void> {
    const { listener, snapshots } = this.options;
    const snapshot = this.#snapshotToDeliver();
    if (snapshot !== undefined) {
      listener.onSnapshot(await readSnapshot(snapshots, snapshot), snapshot);
      this.#nextDelivery = snapshot.endOffset;
      this.commitTo(snapshot.endOffset);
    }

    this.#nextDelivery ??= this.log.logStartOffset;
    const highWatermark = this.highWatermark ?? 0;
    while (this.#nextDelivery < highWatermark) {
      // A batch that this replica appended as the current leader is still in memory.
      const pending = this.pending.first;
      if (pending !== undefined && pending.baseOffset <= this.#nextDelivery) {
        if (pending.lastOffset >= highWatermark) break;
        assert(pending.baseOffset === this.#nextDelivery, 'each committed batch is delivered once');
        listener.onCommitted(pending);
        this.pending.commitFirst();
        this.#nextDelivery = pending.lastOffset + 1;
        continue;
      }

      // All other batches are read from the log, up to the first one that is in memory.
      const from: number = this.#nextDelivery;
      const to = Math.min(highWatermark, pending?.baseOffset ?? highWatermark);
      for await (const view of readLog(this.log, from, to)) {
        if (view.lastOffset >= highWatermark) break;
        listener.onCommitted(readBatch(view));
        this.#nextDelivery = view.lastOffset + 1;
      }
      // No progress: the next batch is not fully committed yet.
      if (this.#nextDelivery === from) break;
    }

    this.#maybeAnnounceLeadership(this.#nextDelivery);
  }

  /** The latest snapshot, if the listener has received nothing yet or its next records are no longer in the log. */
  #snapshotToDeliver(): OffsetAndEpoch | undefined {
    const snapshot = this.options.snapshots.ids.at(-1);
    if (snapshot === undefined || snapshot.endOffset === 0) return undefined;

    const canContinueFromLog = this.#nextDelivery !== undefined && this.#nextDelivery >= this.log.logStartOffset;
    return canContinueFromLog ? undefined : snapshot;
  }

  /** Tells the listener that this replica is the leader, once it has received all records of earlier epochs. */
  #maybeAnnounceLeadership(deliveredEndOffset: number): void {
    const { state } = this;
    if (state.name !== 'leader' || !state.hasBegun || state.isAnnounced) return;
    if (deliveredEndOffset < state.progress.epochStartOffset || this.highWatermark === undefined) return;

    state.isAnnounced = true;
    this.options.listener.onLeader(state.epoch);
  }

  // Operations of a follower

  /** Appends batches from the leader. They are durable when this resolves. */
  async appendAsFollower(records: readonly Buffer[]): Promise<void> {
    assert(this.state.name !== 'leader', 'a leader appends only its own batches');
    const bytes = records.length === 1 ? records[0]! : Buffer.concat(records);
    const all = [...batches(bytes)];
    const last = all.at(-1);
    if (last === undefined) return;
    if (all[0]!.baseOffset !== this.nextOffset) {
      throw new Error(`the leader sent a batch at offset ${all[0]!.baseOffset}, expected ${this.nextOffset}`);
    }
    const controls = all.filter((view) => view.isControl).map(readBatch);
    const { nextOffset, partitionLeaderEpoch } = last;
    await this.log.appendAsFollower(bytes);
    for (const batch of controls) this.history.add(batch.controls, batch.baseOffset);
    this.nextOffset = nextOffset;
    this.lastEpoch = partitionLeaderEpoch;
    await this.log.flush();
  }

  /**
   * Truncates the log to the offset at which it diverges from the leader's log. Finding that offset may take several
   * fetches.
   */
  async truncate(diverging: OffsetAndEpoch): Promise<void> {
    assert(this.state.name !== 'leader', 'a leader never truncates its log');
    const own = this.endOffsetForEpoch(diverging.epoch);
    const end = Math.min(
      this.nextOffset,
      own.endOffset,
      own.epoch === diverging.epoch ? diverging.endOffset : Infinity,
    );
    if (end < (this.highWatermark ?? 0)) {
      throw new Error(
        `the leader of epoch ${this.epoch} would truncate the metadata log to offset ${end}, below ${this.highWatermark}, ` +
          'which is committed',
      );
    }
    this.options.logger.info(
      { nodeId: this.local.id, from: this.nextOffset, to: end },
      'truncating the metadata log to match the leader',
    );
    await this.log.truncateTo(end);
    this.#onTruncated(end);
  }

  /**
   * Installs a snapshot that has been fully downloaded from the leader. The local log is emptied and continues from the
   * snapshot's end offset.
   */
  async installSnapshot(id: OffsetAndEpoch): Promise<void> {
    await this.log.truncateFullyAndStartAt(id.endOffset);
    this.history.loadSnapshot(await readSnapshotControls(this.options.snapshots, id));
    this.nextOffset = id.endOffset;
    this.lastEpoch = id.epoch;
    this.highWatermark = undefined;
    this.commitTo(id.endOffset);
    await this.deliver();
  }

  /** Updates the in-memory state after the log has been truncated to `end`. */
  #onTruncated(end: number): void {
    this.history.truncateTo(end);
    this.nextOffset = end;
    this.lastEpoch = this.log.latestEpoch() ?? this.options.snapshots.ids.at(-1)?.epoch ?? 0;
  }

  /**
   * The end offset of the largest epoch less than or equal to `epoch`. If that epoch ended at or before the start of
   * the log, returns the ID of the snapshot there. If the epoch cache has no answer, as for a future epoch, returns the
   * end of the log.
   */
  endOffsetForEpoch(epoch: number): OffsetAndEpoch {
    const first = this.earliestSnapshot;
    const ended = this.log.endOffsetForEpoch(epoch);
    if (ended === null) return this.endOffset;
    if (first !== undefined && ended.endOffset === this.log.logStartOffset && first.endOffset === ended.endOffset) {
      return first;
    }
    return { endOffset: ended.endOffset, epoch: ended.leaderEpoch };
  }

  /** The oldest snapshot from which the log continues without a gap. */
  get earliestSnapshot(): OffsetAndEpoch | undefined {
    return this.options.snapshots.ids.find(({ endOffset }) => endOffset >= this.log.logStartOffset);
  }

  /** Records a Fetch or FetchSnapshot response from the leader, and restarts the fetch timeout. */
  keepFollowing(state: Follower): void {
    state.hasFetched = true;
    this.#leaderContactMs = this.options.clock.monotonic();
    state.deadlineMs = this.member.fetchDeadline();
  }
}
