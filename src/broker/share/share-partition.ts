import { AcknowledgeType } from '../../../protocol/constants.ts';
import { type ErrorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { keptCopy } from '../../common/collections/kept-copy.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { redeliveryDelayMs } from '../config/share-group-config.ts';
import { type SharePartitionKey, UNINITIALIZED } from '../coordinator/share/persister.ts';
import type { Partition } from '../replication/partition.ts';
import type { PartitionRead } from '../replication/partition-read.ts';
import type { Acknowledgement } from './acknowledgements.ts';
import { type Acquisition, acquire, type Demand, foundBatches } from './acquisition.ts';
import { firstOffsetOf, type NextRead, ReadPlanner } from './read-planner.ts';
import type { Retry, RetrySource, ShareGroup, SharePorts } from './share-ports.ts';
import {
  inState,
  isComplete,
  isMoving,
  NEVER,
  type OffsetRange,
  RecordState,
  type Run,
  sizeOf,
  storedStateOf,
  Window,
} from './window.ts';

const { AVAILABLE, ACQUIRED, ACKNOWLEDGED, ARCHIVING, ARCHIVED } = RecordState;
/**
 * The minimum delivery count limit at which prefetching is allowed. It is higher than 2 because 2 is the lowest limit
 * that Kafka accepts, so even a queue that is configured for a single attempt has a limit of 2.
 */
const MIN_ATTEMPTS_FOR_PREFETCH = 3;
/** The count is stored as an int32, which the gaps behind an unfinished record can exceed. */
const MAX_COMPLETE_COUNT = 2 ** 31 - 1;
const HELD_LOCK_CHECK_MS = 100;
/** More records than members can hold at once. Only a forged state has this many on their way to the retry topic. */
const MAX_MOVING = 20_000;

/** Share coordinator errors that invalidate the in-memory state, mapped to the errors that clients receive. */
const FENCING: Readonly<Partial<Record<ErrorName, ErrorName>>> = {
  FENCED_LEADER_EPOCH: 'NOT_LEADER_OR_FOLLOWER',
  FENCED_STATE_EPOCH: 'NOT_LEADER_OR_FOLLOWER',
  UNKNOWN_TOPIC_OR_PARTITION: 'UNKNOWN_TOPIC_OR_PARTITION',
  // The share coordinator returns INVALID_REQUEST if the group has no share state for the partition.
  INVALID_REQUEST: 'UNKNOWN_SERVER_ERROR',
};

/**
 * The leader's state for a partition that one share group consumes. Members' locks exist only in memory. All other record state
 * changes are persisted by the share coordinator, and an acknowledgement takes effect only once persisted (ADR 0052).
 */
export class SharePartition {
  readonly group: ShareGroup;
  readonly partition: Partition;
  /**
   * The key under which fetches wait in `ParkedRequests`. It contains a space, so it cannot collide with a partition
   * name.
   */
  readonly waitKey: string;
  /** The number of records whose lock expired, for metrics. */
  expiredLocks = 0;
  /** The monotonic time at which a member last acquired records, for diagnostics. */
  acquiredMs: number;
  /** Why the records that wait for their dead letters cannot be written; undefined if nothing is wrong. */
  deadLetterProblem: string | undefined;
  readonly #key: SharePartitionKey;
  readonly #ports: SharePorts;
  readonly #onClosed: () => void;
  readonly #isRetryTopic: boolean;
  readonly #planner = new ReadPlanner();
  #leaderEpoch: number;
  /**
   * The in-flight records. The window is replaced when the state is first loaded, and when it is reloaded after an
   * administrator has altered it.
   */
  #window = new Window(UNINITIALIZED);
  #stateEpoch: number | undefined;
  #storedStartOffset = UNINITIALIZED;
  #isLoading = false;
  #isReading = false;
  #isWanted = false;
  #mayBeStale = false;
  #writes = 0;
  /** Cancels the search for the start offset. */
  #searching: AbortController | undefined;
  /** Cancels the moves to the retry topic. */
  #moving: AbortController | undefined;
  /** The number of moves to the retry or dead-letter topic that were interrupted, and are being finished. */
  #resumptions = 0;
  /** Set while dead-letter records are being written. */
  #archiving: AbortController | undefined;
  /** Whether the loaded state has records that wait for dead letters, and writing these has yet to start. */
  #hasLoadedDead = false;
  /** The number of pending writes that complete records whose retries or dead letters are written. */
  #archiveWrites = 0;
  #failure: KafkaError | undefined;
  #timer: Timer | undefined;
  #timerMs = NEVER;
  #heldTimer: Timer | undefined;
  #wakeUps = 0;

  /** @param onClosed called once, when the share partition has failed or is no longer needed */
  constructor(group: ShareGroup, partition: Partition, ports: SharePorts, onClosed: () => void) {
    this.group = group;
    this.partition = partition;
    this.waitKey = `${partition.name} ${group.id}`;
    this.#key = { groupId: group.id, topicId: partition.topicId, partition: partition.topicPartition.partition };
    this.#ports = ports;
    this.#onClosed = onClosed;
    this.#isRetryTopic = partition.topicPartition.topic === retryTopicOf(group.id);
    this.#leaderEpoch = partition.leaderEpoch;
    this.acquiredMs = ports.clock.monotonic();
  }

  /** The error that closed the share partition; undefined while it is open. */
  get failure(): KafkaError | undefined {
    return this.#failure;
  }

  /** Whether records may be available shortly: the state is loading, or another fetch is reading from disk. */
  get isBusy(): boolean {
    return this.#isLoading || this.#isReading;
  }

  /** Whether the persisted state has yet to note that some retries or dead letters are written. */
  get isStoringArchived(): boolean {
    return this.#archiveWrites > 0;
  }

  /** Whether a job may be both here and in the retry or dead-letter topic, because a fault has interrupted its move. */
  get isResuming(): boolean {
    return this.#resumptions > 0 && this.deadLetterProblem === undefined;
  }

  /** A read-only view of the in-flight records, used for metrics. */
  get window(): Pick<Window, 'startOffset' | 'size' | 'runs' | 'count'> {
    return this.#window;
  }

  // Lifecycle

  /**
   * Call this when a session starts using the share partition. It loads the persisted state or, if that is already
   * loaded, checks that it was not altered while the group had no session.
   */
  open(): void {
    // Do not reload while members hold locks, because a failed load would discard those locks. If the state was
    // altered, the next write will detect it anyway.
    const mustCheck = this.#mayBeStale && this.#window.count(({ deliveryState }) => deliveryState === ACQUIRED) === 0;
    this.#mayBeStale = false;
    if (this.#isWanted && !mustCheck) return;
    this.#isWanted = true;
    this.load();
  }

  /** Loads the persisted state. Unless a session uses it, the share partition closes once its dead letters are written. */
  load(): void {
    if (this.#isLoading) return;
    this.#isLoading = true;
    this.#load().then(
      () =>
        this.#withinBudget(() => {
          this.#isLoading = false;
          this.followLog();
          this.#changed();
        }),
      (thrown) => this.#loadFailed(toKafkaError(thrown)),
    );
  }

  /** Makes the next call to `open` check whether the persisted state has changed. */
  markStale(): void {
    this.#mayBeStale = true;
  }

  /**
   * Call when the group has no more sessions on this broker. The share partition closes once all writes and redelivery
   * delays have finished.
   */
  abandon(): void {
    this.#isWanted = false;
    this.#changed();
  }

  /** Closes the share partition: discards all acquisition locks and fails any waiting fetches with `failure`. */
  close(failure: KafkaError): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    this.#timer?.cancel();
    this.#heldTimer?.cancel();
    this.#archiving?.abort(failure);
    this.#searching?.abort(failure);
    this.#moving?.abort(failure);
    this.#onClosed();
    this.#wake();
  }

  async #load(): Promise<void> {
    const { persister, clock, stats } = this.#ports;
    const startedMs = clock.monotonic();
    const { stateEpoch, startOffset, stateBatches } = await persister.read(this.#key, this.#leaderEpoch);
    const isNew = startOffset === UNINITIALIZED;
    if (this.#failure !== undefined || (stateEpoch === this.#stateEpoch && !isNew)) return;
    // A retry topic is created when its first record is written, so the group must read it from the beginning.
    const settings = this.#isRetryTopic ? { offsetReset: 'earliest' as const } : this.group.settings();
    const requesterOf = () => {
      this.#searching = new AbortController();
      return { client: this.group.client, signal: this.#searching.signal };
    };
    const first = isNew ? await firstOffsetOf(this.partition, settings, clock.now(), requesterOf) : startOffset;
    const { timeBudget } = this.#ports;
    const { owner } = this.group;
    await timeBudget.call(owner, () => {
      if (this.#failure !== undefined) throw this.#failure;
      this.#window = new Window(first, stateBatches);
      this.#hasLoadedDead = stateBatches.some(({ deliveryState }) => deliveryState === ARCHIVING);
      this.#stateEpoch = stateEpoch;
      this.#storedStartOffset = startOffset;
      const moving = this.#window.runs.filter(isMoving);
      if (moving.length > 0) void this.#resumeMove(moving);
    });
    // Persist the start offset. Otherwise, the next leader would apply the `latest` reset strategy again and skip the
    // records produced in the meantime.
    if (isNew) await this.#write([]);
    stats.loads++;
    stats.loadMs += clock.monotonic() - startedMs;
  }

  #loadFailed(cause: KafkaError): void {
    const message = `share group ${this.group.id} cannot read ${this.partition.name}: ${cause.message}`;
    if (this.#failure === undefined) this.#ports.warn(`load ${cause.error}`, message);
    // Report a leadership error, which clients treat as retriable. A coordinator error would make the Java client throw
    // an exception.
    this.close(new KafkaError(FENCING[cause.error] ?? 'NOT_LEADER_OR_FOLLOWER', message, { cause }));
  }

  /** Updates the share partition after the underlying partition's leadership or log start offset has changed. */
  followLog(): void {
    if (this.#failure !== undefined) return;
    const { partition } = this;
    try {
      // Keep the locks if the leader epoch has increased by only one. After a larger jump, another broker may have been
      // the leader in between.
      partition.checkLeader(-1);
      if (partition.leaderEpoch > this.#leaderEpoch + 1) {
        throw new KafkaError(
          'NOT_LEADER_OR_FOLLOWER',
          `the leader epoch of ${partition.name} has changed, so its share state may be stale`,
        );
      }
    } catch (thrown) {
      this.close(toKafkaError(thrown));
      return;
    }
    this.#leaderEpoch = partition.leaderEpoch;
    if (this.#isLoading || partition.log.logStartOffset <= this.#window.startOffset) return;
    this.#window.moveStart(partition.log.logStartOffset);
    this.#writeLater([]);
    this.#changed();
  }

  /** Called whenever the underlying partition changes, for example when records are appended. */
  partitionChanged(): void {
    this.followLog();
    this.#wake();
  }

  // Fetching

  /** Plans a read of up to `maxRecords` records; undefined if there is currently nothing to acquire. */
  nextRead(maxRecords: number): NextRead | undefined {
    if (this.#failure !== undefined || this.isBusy) return undefined;
    return this.#planner.next(this.#window, this.partition, this.group.settings(), maxRecords);
  }

  #withinBudget(step: () => void): void {
    this.#ports.timeBudget.run(this.group.owner, step);
  }

  /**
   * Whether a member may acquire records before it is ready to process them. If the member crashed, each prefetched
   * record would lose one delivery attempt, so prefetching is allowed only for first deliveries, and only if several
   * attempts remain (ADR 0053).
   */
  get allowsPrefetch(): boolean {
    if (this.#isRetryTopic || this.group.settings().deliveryCountLimit < MIN_ATTEMPTS_FOR_PREFETCH) return false;
    return !this.#window.runs.some((run) => run.deliveryState === AVAILABLE && run.deliveryCount > 0);
  }

  /** Prevents other fetches from reading the same records until the returned function is called. */
  reserve(): () => void {
    this.#isReading = true;
    return () => {
      this.#isReading = false;
      this.#wake();
    };
  }

  /**
   * Acquires records from the result of a read that `nextRead` planned. Returns undefined if the in-memory state was
   * replaced during the read.
   */
  acquire(demand: Demand, { fetchOffset }: NextRead, { data, recordsBytes }: PartitionRead): Acquisition | undefined {
    const window = this.#window;
    if (this.#failure !== undefined || this.#isLoading || fetchOffset > window.endOffset) return undefined;

    const found = foundBatches(data);
    if (found.length === 0) return undefined;
    this.#planner.learn(found, recordsBytes);

    const settings = this.group.settings();
    const dueMs = this.#ports.clock.monotonic() + settings.lockDurationMs;
    const read = { fetchOffset, found };
    const acquisition = acquire(window, read, demand, settings, dueMs, this.#graceOf(demand.memberId));

    // Persist archived offsets, because the group's lag is computed from the persisted state.
    if (acquisition.archived.length > 0) this.#writeLater(acquisition.archived);
    this.#setTimer();
    if (acquisition.acquired.length > 0) this.acquiredMs = dueMs - settings.lockDurationMs;
    return acquisition;
  }

  // Acknowledgement, release and expiry

  /**
   * Applies the acknowledgements atomically and resolves when they are persisted. Offsets before the window are
   * ignored. If a record is released without the retry that came with it, resolves with the reason.
   * @param ownerOf see `SharePorts.retries`
   * @throws INVALID_RECORD_STATE if the member does not hold a record, COORDINATOR_NOT_AVAILABLE (the member keeps its
   * records), INVALID_REQUEST, NOT_LEADER_OR_FOLLOWER
   */
  async acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
    ownerOf = (): string => '',
  ): Promise<KafkaError | undefined> {
    if (this.#failure !== undefined) throw this.#failure;
    const window = this.#window;
    const { startOffset } = window;
    const ending = this.#begin(memberId, acknowledgements).filter(({ nextState }) => nextState !== undefined);
    // If the acknowledgement covers offsets below the start offset, persist the start offset before confirming the
    // acknowledgement, so that those records are never redelivered.
    const reliesOnStart = acknowledgements[0]!.firstOffset < startOffset && this.#storedStartOffset < startOffset;
    const finish = (failure?: KafkaError): void => {
      const delayed = this.#delays();
      window.change(ending, (run) =>
        failure === undefined
          ? delayed(inState(run, run.nextState!))
          : { ...run, nextState: undefined, isRejected: false, error: undefined },
      );
      this.#changed();
      if (failure !== undefined) throw failure;
      for (const each of acknowledgements) this.#ports.stats.acknowledged[each.type]! += sizeOf(each);
    };
    if (ending.length === 0 && !reliesOnStart) return void finish();
    // The share partition must stay open until the outcome is applied, which may start dead-lettering.
    this.#writes++;
    const failure = await this.#write(ending).then(() => undefined, toKafkaError);
    await this.#ports.timeBudget.call(this.group.owner, () => {
      this.#writes--;
      finish(failure);
    });

    const moving = ending.filter(({ nextState }) => nextState === ACQUIRED);
    if (moving.length === 0 || window !== this.#window) return undefined;
    const retries = acknowledgements.flatMap(({ firstOffset: offset, retry: batch }) =>
      batch && offset >= startOffset ? { offset, batch } : [],
    );
    return this.#move(moving, retries, ownerOf);
  }

  /** Extends the locks of renewed records, and marks all other acknowledged records with their next state. */
  #begin(memberId: string, acknowledgements: readonly Acknowledgement[]): Run[] {
    const { lockDurationMs, mayRenew } = this.group.settings();
    const { lastOffset } = acknowledgements.at(-1)!;
    if (lastOffset >= this.#window.endOffset) {
      const error = this.#window.size === 0 ? 'INVALID_RECORD_STATE' : 'INVALID_REQUEST';
      throw new KafkaError(
        error,
        `offset ${lastOffset} was not delivered by the current leader of ${this.partition.name}`,
      );
    }

    const dueMs = this.#ports.clock.monotonic() + lockDurationMs;
    const failing = failingWithError();
    const edit = (run: Run, { type, error, isUnused, retry }: Acknowledgement): Run => {
      if (run.memberId !== memberId || run.nextState !== undefined) {
        const why = 'its lock has expired, or it was already acknowledged';
        throw new KafkaError(
          'INVALID_RECORD_STATE',
          `this member does not hold the acquisition lock for offset ${run.firstOffset}: ${why}`,
        );
      }

      switch (type) {
        case AcknowledgeType.ACCEPT:
          return { ...run, nextState: ACKNOWLEDGED };
        case AcknowledgeType.RELEASE:
          // The member never processed these records, so undo their acquisition. No write is needed, because
          // acquisitions are not persisted.
          if (isUnused) return { ...inState(run, AVAILABLE), deliveryCount: run.deliveryCount - 1 };
          // The stored state makes a later leader look for the retry, instead of delivering the record again.
          if (retry) return { ...failing(run, this.#stateAfterFailure(run), error), nextState: ACQUIRED };
          return failing(run, this.#stateAfterFailure(run), error);
        case AcknowledgeType.REJECT:
          return { ...failing(run, this.#archiveState(), error), isRejected: true };
        case AcknowledgeType.GAP:
          return { ...run, nextState: ARCHIVED };
        default:
          if (mayRenew) return { ...run, dueMs, isHeld: this.#graceOf(memberId) };
          throw new KafkaError(
            'INVALID_RECORD_STATE',
            'the group has share.renew.acknowledge.enable=false; set it to true to renew locks',
          );
      }
    };

    return this.#window.change(acknowledgements, edit);
  }

  /**
   * Releases the records of a member whose session has ended.
   * @param hasFailed false if the member closed its session, in which case its records are redelivered without delay
   */
  release(memberId: string, hasFailed: boolean): void {
    const delayed = this.#delays();
    const released = this.#window.changeAll((run) => {
      if (run.memberId !== memberId || run.nextState !== undefined) return run;
      const freed = inState(run, this.#stateAfterFailure(run));
      return hasFailed ? delayed(freed) : freed;
    });
    if (released.length === 0) return;
    this.#writeLater(released);
    this.#changed();
  }

  /** Processes the acquisition locks and redelivery delays whose time has elapsed. */
  expire(): void {
    if (this.#failure !== undefined) return;
    this.#timerMs = NEVER;
    const nowMs = this.#ports.clock.monotonic();
    const isDue = ({ dueMs, nextState }: Run): boolean => dueMs <= nowMs && nextState === undefined;
    const delayed = this.#delays();
    this.#window.changeAll((run) => (run.deliveryState === AVAILABLE && isDue(run) ? inState(run, AVAILABLE) : run));
    if (this.#ports.memberGrace !== undefined) this.#holdLocks(nowMs);
    const expired = this.#window.changeAll((run) =>
      run.deliveryState === ACQUIRED && isDue(run) ? delayed(inState(run, this.#stateAfterFailure(run))) : run,
    );
    for (const run of expired) this.expiredLocks += sizeOf(run);
    if (expired.length > 0) this.#writeLater(expired);
    this.#changed();
  }

  #graceOf(memberId: string): Run['isHeld'] {
    return this.#ports.memberGrace?.(this.group.id, this.group.settings().lockDurationMs, () => [memberId]);
  }

  /** Suspends the expiry of locks that are due only because a test has advanced the clock, and resumes it for others. */
  #holdLocks(nowMs: number): void {
    let isAnyHeld = false;
    this.#window.changeAll((run) => {
      if (run.memberId === '' || (run.dueMs > nowMs && run.dueMs !== NEVER)) return run;
      const isHeld = run.isHeld?.() === true;
      isAnyHeld ||= isHeld;
      return { ...run, dueMs: isHeld ? NEVER : nowMs };
    });
    this.#heldTimer?.cancel();
    if (!isAnyHeld) return;
    this.#heldTimer = this.#ports.clock.after(
      HELD_LOCK_CHECK_MS,
      () => this.#withinBudget(() => this.expire()),
      'upkeep',
    );
  }

  #stateAfterFailure({ deliveryCount }: Run): number {
    return deliveryCount < this.group.settings().deliveryCountLimit ? AVAILABLE : this.#archiveState();
  }

  #archiveState(): number {
    return this.group.settings().deadLetters === undefined ? ARCHIVED : ARCHIVING;
  }

  /**
   * Returns a function that applies the redelivery delay to released records. Records that are released together get
   * the same delay, so that they can still be stored as one range.
   */
  #delays(): (run: Run) => Run {
    const settings = this.group.settings();
    if (settings.backoff === undefined) return (run) => run;
    const nowMs = this.#ports.clock.monotonic();
    const chance = this.#ports.random.float();
    return (run) => {
      const delayMs = run.deliveryState === AVAILABLE ? redeliveryDelayMs(settings, run.deliveryCount, chance) : 0;
      return delayMs > 0 ? { ...run, dueMs: nowMs + delayMs } : run;
    };
  }

  /**
   * Writes the records to the dead-letter topic and then archives them. Until then they stay in the window, whose size
   * limits how many can wait.
   */
  async #archive(runs: readonly Run[], archiving: AbortController): Promise<void> {
    const { group, partition } = this;
    const window = this.#window;
    const isResumed = this.#hasLoadedDead;
    this.#archiving = archiving;
    if (isResumed) this.#resumptions++;
    const records = { group, partition, runs, stateEpoch: this.#stateEpoch!, isResumed };
    this.#hasLoadedDead = false;
    try {
      // A lock that ends without an acknowledgement is stored in the background. If the letter overtook that write, a
      // restart could deliver the job again.
      if (group.settings().isQueue && runs.some(({ isRejected }) => !isRejected)) await this.#write(runs);
      const checkState = () => this.#writeLater([]);
      const onProblem = (problem: string | undefined): void => {
        this.deadLetterProblem = problem;
      };
      await this.#ports.writeDeadLetters({ ...records, signal: archiving.signal, checkState, onProblem });
      onProblem(undefined);
    } catch (thrown) {
      // The records stay in the stored state as archiving, so the next load writes their letters.
      this.close(new KafkaError('NOT_LEADER_OR_FOLLOWER', toKafkaError(thrown).message, { cause: thrown }));
      return;
    }
    this.#withinBudget(() => {
      this.#archiving = undefined;
      if (isResumed) this.#resumptions--;
      if (window === this.#window) {
        const archived = window.change(runs, (run) => ({ ...inState(run, ARCHIVED), error: undefined }));
        this.#archiveWrites++;
        this.#writeLater(archived, () => this.#archiveWrites--);
      }
      this.#changed();
    });
  }

  // Retries

  get #retrySource(): RetrySource {
    const { groupId: queue, topicId, partition } = this.#key;
    this.#moving ??= new AbortController();
    const { signal } = this.#moving;
    if (this.#failure !== undefined) this.#moving.abort(this.#failure);
    return { queue, topicId, partition, stateEpoch: this.#stateEpoch!, leaderEpoch: this.#leaderEpoch, signal };
  }

  /** Replaces records by their retries. It no longer depends on the member, so the member's death cannot repeat a job. */
  async #move(runs: readonly Run[], retries: readonly Retry[], ownerOf: () => string): Promise<KafkaError | undefined> {
    const window = this.#window;
    const { offsets, problem } = await this.#ports.retries.schedule(this.#retrySource, retries, ownerOf);
    if (offsets !== undefined) await this.#endMove(window, runs, offsets);
    else if (window === this.#window) void this.#resumeMove(runs);
    return problem;
  }

  /** Finishes a move whose outcome is unknown. The records wait for as long as it stays unknown. */
  async #resumeMove(runs: readonly Run[]): Promise<void> {
    const { clock, retries } = this.#ports;
    const window = this.#window;
    const offsets = offsetsIn(runs).take(MAX_MOVING).toArray();
    const find = () => retries.find(this.#retrySource, offsets);
    const backoffMs = (_: unknown, count: number) => exponentialBackoff(50, 2000, count);

    this.#resumptions++;
    // This fails only if the share partition is closed. The next load then continues.
    const found = await retry(clock, find, backoffMs, this.#retrySource.signal).catch(() => undefined);
    if (found !== undefined) await this.#endMove(window, runs, found);
    this.#resumptions--;
  }

  /** Completes the records at the `stored` offsets, and releases the others. */
  #endMove(window: Window, runs: readonly Run[], stored: readonly number[]): Promise<void> {
    return this.#ports.timeBudget.call(this.group.owner, () => {
      if (window !== this.#window || this.#failure !== undefined) return undefined;
      const delayed = this.#delays();
      const ranges = stored.map((offset) => ({ firstOffset: offset, lastOffset: offset }));
      const moved = window.change(ranges, (run) => inState(run, ACKNOWLEDGED));
      const released = window.change(runs, (run) =>
        isMoving(run) ? delayed(inState(run, this.#stateAfterFailure(run))) : run,
      );

      // If this write is lost, the next leader comes to the same result.
      const changed = [...moved, ...released].sort((a, b) => a.firstOffset - b.firstOffset);
      this.#archiveWrites++;
      const written = new Promise<void>((resolve) => this.#writeLater(changed, resolve));
      this.#changed();
      return written.then(() => void this.#archiveWrites--);
    });
  }

  // Persistence

  async #write(runs: readonly Run[]): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const window = this.#window;
    const { startOffset } = window;
    const completeCount = window.count(({ nextState, deliveryState }) => isComplete(nextState ?? deliveryState));

    this.#writes++;
    try {
      await this.#ports.persister.write(this.#key, {
        stateEpoch: this.#stateEpoch!,
        leaderEpoch: this.#leaderEpoch,
        startOffset,
        deliveryCompleteCount: Math.min(completeCount, MAX_COMPLETE_COUNT),
        stateBatches: runs.map(storedStateOf),
      });
      if (window === this.#window) this.#storedStartOffset = Math.max(this.#storedStartOffset, startOffset);
    } catch (thrown) {
      const cause = toKafkaError(thrown);
      const message = `failed to persist the state of ${this.partition.name} in share group ${this.group.id}: ${cause.message}`;
      const error = new KafkaError(FENCING[cause.error] ?? cause.error, message, { cause });
      if (cause.error in FENCING && window === this.#window) this.close(error);
      throw error;
    } finally {
      this.#writes--;
    }
  }

  /**
   * Persists the state without waiting for the write to complete. If the write is lost, a later leader redelivers the
   * records.
   */
  #writeLater(runs: readonly Run[], onSettled?: () => void): void {
    void this.#write(runs)
      .catch(({ message }: KafkaError) => {
        if (this.#failure === undefined) this.#ports.warn('write', message);
      })
      .then(() => {
        onSettled?.();
        this.#closeIfIdle();
      });
  }

  // Reacting to state changes

  #changed(): void {
    if (this.#failure !== undefined) return;
    this.#setTimer();
    if (this.#archiving === undefined && !this.#isLoading) {
      const dead = this.#window.runs.filter(({ deliveryState }) => deliveryState === ARCHIVING);
      if (dead.length > 0) void this.#archive(dead, new AbortController());
    }
    this.#wake();
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#isWanted || this.#writes > 0 || this.#archiving !== undefined || this.#window.nextDueMs < NEVER) return;
    if (this.#window.runs.some(isMoving)) return;
    this.close(new KafkaError('NOT_LEADER_OR_FOLLOWER', `share group ${this.group.id} has no session on this broker`));
  }

  /**
   * Sets the single timer that is shared by all lock expirations and redelivery delays. The timer is not reset when a
   * lock is released, because that would happen for nearly every lock.
   */
  #setTimer(): void {
    const { nextDueMs } = this.#window;
    if (nextDueMs >= this.#timerMs) return;
    const { clock } = this.#ports;
    this.#timer?.cancel();
    this.#timerMs = nextDueMs;
    this.#timer = clock.after(Math.ceil(nextDueMs - clock.monotonic()), () => this.#withinBudget(() => this.expire()));
  }

  /** Notifies waiting fetches of appends, releases and expired locks. Safe to call reentrantly. */
  #wake(): void {
    if (this.#wakeUps++ > 0) return;
    for (let served = 0; served < this.#wakeUps;) {
      served = this.#wakeUps;
      this.#ports.parked.checkAndComplete(this.waitKey);
    }
    this.#wakeUps = 0;
  }
}

function* offsetsIn(ranges: readonly OffsetRange[]): Generator<number> {
  for (const { firstOffset, lastOffset } of ranges) {
    for (let offset = firstOffset; offset <= lastOffset; offset++) yield offset;
  }
}

/**
 * Returns a function that sets the next state of records that were released or rejected. It keeps the error only for
 * records that will be dead-lettered. Runs that were given the same error share one copy of it.
 */
function failingWithError(): (run: Run, nextState: number, error: Buffer | undefined) => Run {
  let last: { readonly error: Buffer; readonly kept: Buffer } | undefined;
  return (run, nextState, error) => {
    if (nextState !== ARCHIVING || error === undefined) return { ...run, nextState, error: undefined };
    if (last?.error !== error) last = { error, kept: keptCopy(error) };
    return { ...run, nextState, error: last.kept };
  };
}
