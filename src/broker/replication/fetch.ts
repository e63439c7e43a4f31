import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { SyncPromise } from '../../common/async/sync-promise.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { PIECE_BYTES } from '../../common/platform/files/file-system.ts';
import { queueMicrotask } from '../../common/platform/microtasks.ts';
import { ABORTED_HEAP_BYTES, ABORTED_WIRE_BYTES, abortedCount } from '../log/fetch-data.ts';
import type { FetchData, Isolation } from '../log/log.ts';
import type { FetchMemory } from './fetch-memory.ts';
import { FetchWait, type PartitionSnapshot } from './fetch-wait.ts';
import type { DivergingEpoch } from './follower.ts';
import type { ParkedRequests } from './parked-requests.ts';
import type { Partition } from './partition.ts';
import { type FetchPartition, failedRead, NO_RECORDS, type PartitionRead, readOf } from './partition-read.ts';
import type { ReplicationThrottle } from './replication-throttle.ts';

/** Resources shared by all fetches on a broker. */
export interface FetchPorts {
  readonly clock: Clock;
  readonly parked: ParkedRequests;
  readonly fetchMemory: FetchMemory;
  /** The pool from which some of the record buffers are allocated. */
  readonly buffers: BufferPool;
}

/** The identity of the reader and the limits that apply to its fetch. */
export interface FetchOptions {
  /** The client whose share of `FetchMemory` the fetched records count against. */
  readonly client: string;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  /**
   * Set only if the sender is authorized to fetch as a follower, because `find` is skipped for its idle partitions.
   * `brokerEpoch` is −1 if the follower did not send its epoch.
   */
  readonly follower:
    | { readonly brokerId: number; readonly brokerEpoch: number; readonly isSamsa?: boolean }
    | undefined;
  /** The replication throttle. Applies only to follower fetches. */
  readonly throttle: ReplicationThrottle | undefined;
  /** Whether this fetch may be served by a follower as well as by the leader. */
  readonly readsAnyReplica: boolean;
  /** Returns the preferred read replica, if the reader should use one instead of this leader. */
  readonly closestReplica: ((partition: Partition, fetchOffset: number) => number | undefined) | undefined;
  /** Whether records may be sent directly from their file, without being read into memory. */
  readonly mayStayInFile: boolean;
  /** Returns the partition, or throws if this reader may not read it. Called again after a wait. */
  readonly find: (wanted: FetchPartition) => Partition;
}

/** The response that will carry the records, usually the response to a client request. */
export interface FetchOutcome {
  /**
   * Resolves with true when the fetch may read, or false if the client has disconnected. A connection buffers only one
   * large response at a time.
   */
  whenResponseIsNext(): boolean | Promise<boolean>;
  /** Calls `callback` once if the client disconnects. Returns an unsubscribe function. */
  onDisconnect(callback: () => void): () => void;
  /** Calls `callback` once when the response has been sent or discarded. */
  onResponseSent(callback: () => void): void;
  /** Called when the fetch stops waiting for records. */
  waitEnded(): void;
  /** Whether the response already has records from an earlier part of the same request. Set by the fetch. */
  hasRecords: boolean;
  /** The monotonic time at which the response counts as full, for all its parts. Set by the fetch. */
  fullAtMs?: number | undefined;
}

/** The result for each partition; null if the client has disconnected. */
export type FetchReads = readonly PartitionRead[] | null;

/**
 * For a response smaller than this, the fetch memory is released immediately rather than after the response has been
 * sent.
 */
const UNCOUNTED_BYTES = 1024;

/**
 * Kafka counts only records toward `maxBytes`. So that ordinary responses are the same as Kafka's, a response may list
 * this many aborted transactions before they count too.
 */
const FREE_ABORTED = 1000;

/**
 * A consumer's response counts as full once its reads have taken this long, if it is `read_committed` or has many
 * partitions. The size limits bound neither the searches for aborted transactions, nor the reads of batches that turn
 * out not to fit.
 */
const MAX_READS_MS = 200;
/** A fetch of up to this many partitions takes about as long as any small request. */
const FEW_PARTITIONS = 100;

interface Progress {
  readonly reads: PartitionRead[];
  bytesLeft: number;
  hasRecords: boolean;
}

/**
 * A fetch by a consumer, a follower or a share group. Reads the partitions within the memory limit shared by all
 * fetches, and waits if there are too few bytes. Corresponds to Kafka's `ReplicaManager.fetchMessages` and
 * `DelayedFetch`.
 */
export class Fetch extends SyncPromise<FetchReads> {
  readonly #partitions: readonly FetchPartition[];
  readonly #options: FetchOptions;
  readonly #response: FetchOutcome;
  readonly #ports: FetchPorts;
  /** Bytes charged to `fetchMemory` for records that were read but not yet sent. */
  #heldBytes = 0;
  /** The number of aborted transactions listed for those records. */
  #abortedCount = 0;
  /** Whether some of the records are still in their files, from which they are sent one piece at a time. */
  #hasRegions = false;
  /** The pooled record buffers that this fetch is currently holding. */
  #held: Buffer[] = [];
  #hasWaited = false;
  #mayWait = true;
  #endWait: (() => void) | undefined;

  constructor(partitions: readonly FetchPartition[], options: FetchOptions, response: FetchOutcome, ports: FetchPorts) {
    super();
    this.#partitions = partitions;
    this.#options = options;
    this.#response = response;
    this.#ports = ports;
  }

  /**
   * Starts the fetch and returns the results in partition order. If the fetch has to wait for the connection, a file
   * read or new records, it returns itself instead, and the caller can await it like a promise.
   */
  start(): FetchReads | this {
    const reads = this.#read();
    if (!(reads instanceof Promise) && !this.#mustWait(reads)) {
      this.#releaseWhenSent();
      this.#noteRecords(reads);
      return reads;
    }
    this.#when(reads, (first) => {
      if (this.#mustWait(first)) this.#park(first!);
      else this.#finish(first);
    });
    return this;
  }

  /**
   * Calls `goOn` with the results, immediately if they are available. Must not throw, because it runs on the append
   * path.
   */
  #when(reads: FetchReads | Promise<FetchReads>, goOn: (reads: FetchReads) => void): void {
    const tryOn = (read: FetchReads): void => {
      try {
        goOn(read);
      } catch (error) {
        this.#fail(error);
      }
    };
    if (reads instanceof Promise) reads.then(tryOn, (error) => this.#fail(error));
    else tryOn(reads);
  }

  #finish(reads: FetchReads): void {
    this.#releaseWhenSent();
    this.#noteRecords(reads);
    this.resolve(reads);
  }

  /**
   * Records whether the response now contains any records. Only the first batch in a response may exceed the size
   * limits, even if the request is handled in several parts.
   */
  #noteRecords(reads: FetchReads): void {
    this.#response.hasRecords ||= reads?.some(({ recordsBytes }) => recordsBytes > 0) ?? false;
  }

  #fail(error: unknown): void {
    this.#releaseWhenSent();
    this.reject(error);
  }

  // Waiting for records

  /**
   * Whether the fetch must wait for more records. It waits if it has read too few bytes, no partition has an error, and
   * `maxWaitMs` allows waiting.
   */
  #mustWait(reads: FetchReads): boolean {
    if (!this.#mayWait || reads === null || reads.length === 0) return false;
    let bytes = 0;
    let isPending = false;
    for (const { errorCode, availableBytes, mustRespond, pending } of reads) {
      if (errorCode !== ErrorCode.NONE || mustRespond) return false;
      bytes += availableBytes;
      isPending ||= pending !== undefined;
    }
    // As in Kafka, a fetch waits for a remote storage read regardless of `maxWaitMs`. Unlike in Kafka, it does not wait
    // if it already has records from other partitions.
    if (isPending) return bytes === 0 || reads.some(isRepeated);
    return this.#options.maxWaitMs > 0 && bytes < this.#minBytes;
  }

  /** The fetch's `minBytes`, capped at the response size limit. */
  get #minBytes(): number {
    return Math.min(this.#options.minBytes, this.#options.maxBytes);
  }

  /**
   * Parks the fetch until it has enough data, times out or loses its connection, and then reads again. A
   * single-partition fetch is re-read synchronously, so that the consumer gets the new records before the producer gets
   * its acknowledgement. A multi-partition fetch is re-read in a microtask, after all of its partitions have been
   * updated.
   */
  #park(reads: readonly PartitionRead[]): void {
    const pending = reads.find((read) => read.pending !== undefined)?.pending;
    const enough = reads.some(isRepeated) ? Number.POSITIVE_INFINITY : 1;
    const minBytes = pending === undefined ? this.#minBytes : enough;
    const wait = new FetchWait(reads, minBytes, this.#options.isolation, (each) => this.#isHeldBack(each));

    // Release the records while the fetch is waiting. Only their sizes are needed until the next read.
    this.#release();
    const { keys } = wait;

    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      this.#readAgain();
    };

    // V8 would allocate a function that is assigned straight to a field in its old generation (ADR 0006).
    const endWait = (): void => {
      unpark?.();
      forget();
      end();
    };
    this.#endWait = endWait;

    const forget = this.#response.onDisconnect(() => {
      unpark?.();
      // Defer to a microtask, so that the connection discards its responses first and the read is skipped.
      queueMicrotask(end);
    });

    const unpark: (() => void) | undefined = this.#ports.parked.park({
      operation: 'Fetch',
      keys,
      timeoutMs: pending?.maxWaitMs ?? this.#options.maxWaitMs,
      isSatisfied: (key) => wait.isOver(key),
      complete: () => {
        if (keys.length > 1) queueMicrotask(end);
        else end();
        forget();
      },
    });
  }

  /** Stops waiting for records and responds with what is available. */
  endWait(): void {
    this.#mayWait = false;
    this.#endWait?.();
  }

  #readAgain(): void {
    this.#hasWaited = true;
    this.#response.fullAtMs = undefined;
    this.#response.waitEnded();
    try {
      this.#when(this.#read(), (reads) => this.#finish(reads));
    } catch (error) {
      this.#fail(error);
    }
  }

  // Memory accounting

  /** Releases the memory once the response is sent or discarded. Must not be called while a read is running. */
  #releaseWhenSent(): void {
    if (this.#held.length === 0 && this.#heldBytes < UNCOUNTED_BYTES) this.#release();
    else this.#response.onResponseSent(() => this.#release());
  }

  #release(): void {
    const { fetchMemory, buffers } = this.#ports;
    fetchMemory.release(this.#options.client, this.#heldBytes);
    this.#heldBytes = 0;
    this.#abortedCount = 0;
    this.#hasRegions = false;
    for (const records of this.#held) buffers.release(records);
    this.#held = [];
  }

  /** Charges the records until the response is sent. */
  #hold(data: FetchData): FetchData {
    const { fetchMemory, buffers } = this.#ports;
    const recordBytes = data.region === undefined ? data.sizeInBytes : this.#hasRegions ? 0 : PIECE_BYTES;
    const bytes = recordBytes + abortedCount(data) * ABORTED_HEAP_BYTES;
    fetchMemory.take(this.#options.client, bytes);
    this.#heldBytes += bytes;
    this.#abortedCount += abortedCount(data);
    this.#hasRegions ||= data.region !== undefined;
    for (const each of data.records) if (buffers.owns(each)) this.#held.push(each);
    return data;
  }

  // Reading partitions

  /** Waits until this fetch may use the connection's response buffer, then reads all partitions. */
  #read(): FetchReads | Promise<FetchReads> {
    const isNext = this.#response.whenResponseIsNext();
    if (isNext instanceof Promise) return isNext.then((isHere) => (isHere ? this.#readAll() : null));
    return isNext ? this.#readAll() : null;
  }

  #readAll(): FetchReads | Promise<FetchReads> {
    return this.#readOn({ reads: [], bytesLeft: this.#options.maxBytes, hasRecords: this.#response.hasRecords });
  }

  /** Whether the reads have taken `MAX_READS_MS`, counted from the first call. */
  #isOutOfTime(): boolean {
    const { isolation, follower } = this.#options;
    if (isolation !== 'lastStable' && (follower !== undefined || this.#partitions.length <= FEW_PARTITIONS)) {
      return false;
    }
    const nowMs = this.#ports.clock.monotonic();
    this.#response.fullAtMs ??= nowMs + MAX_READS_MS;
    return nowMs >= this.#response.fullAtMs;
  }

  #isAbandoned(): boolean {
    return this.#response.whenResponseIsNext() === false;
  }

  /** Reads the remaining partitions. Returns a promise only if a read is asynchronous. */
  #readOn(progress: Progress): FetchReads | Promise<FetchReads> {
    const { reads } = progress;
    if (this.#isOutOfTime() && progress.hasRecords) progress.bytesLeft = 0;
    while (reads.length < this.#partitions.length) {
      const wanted = this.#partitions[reads.length]!;
      const quiet = this.#stillQuiet(wanted);
      if (quiet !== undefined) {
        reads.push(quiet);
        continue;
      }
      const abortedBytes = Math.max(0, this.#abortedCount - FREE_ABORTED) * ABORTED_WIRE_BYTES;
      const read = this.#readPartition(wanted, Math.max(0, progress.bytesLeft - abortedBytes), !progress.hasRecords);
      if (read instanceof Promise) {
        return read.then((late) => {
          // Stop reading for a client that has disconnected.
          if (this.#isAbandoned()) return null;
          addTo(progress, late);
          return this.#readOn(progress);
        });
      }
      wanted.quiet = this.#isQuiet(read, wanted) ? read : undefined;
      addTo(progress, read);
    }
    return reads;
  }

  /**
   * Returns the previous result if the partition has not changed since then. This matters because followers fetch
   * thousands of mostly idle partitions. A new fetch from a consumer never reuses a result, because the consumer's
   * permissions may have changed.
   */
  #stillQuiet({ quiet }: FetchPartition): PartitionRead | undefined {
    const { follower, isolation } = this.#options;
    if (quiet?.standing === undefined || !(this.#hasWaited || follower !== undefined)) return undefined;
    const { partition, leaderEpoch, endOffset } = quiet.standing;
    const { log } = partition;
    const isSame =
      partition.isServing &&
      partition.leaderEpoch === leaderEpoch &&
      partition.endOffset(isolation) === endOffset &&
      log.highWatermark === quiet.highWatermark &&
      log.logStartOffset === quiet.logStartOffset;
    if (!isSame) return undefined;
    if (follower !== undefined && !this.#hasWaited) partition.leader.stillCaughtUp(follower.brokerId);
    return quiet;
  }

  /**
   * Whether the reader has reached the end of the partition, so that the result can be reused. For a follower, all
   * records must also be committed, because its next fetch could otherwise advance the high watermark.
   */
  #isQuiet(
    { standing, errorCode, mustRespond, highWatermark }: PartitionRead,
    { fetchOffset }: FetchPartition,
  ): boolean {
    if (errorCode !== ErrorCode.NONE || mustRespond || standing?.endOffset !== fetchOffset) return false;
    return this.#options.follower === undefined || highWatermark === fetchOffset;
  }

  #readPartition(
    wanted: FetchPartition,
    bytesLeft: number,
    minOneMessage: boolean,
  ): PartitionRead | Promise<PartitionRead> {
    let partition: Partition | undefined;
    try {
      partition = this.#options.find(wanted);
      const { follower, readsAnyReplica, closestReplica } = this.#options;
      if (readsAnyReplica) partition.checkReplica(wanted.currentLeaderEpoch, wanted.fetchOffset);
      else partition.checkLeader(wanted.currentLeaderEpoch);
      const closest = partition.isLeader ? closestReplica?.(partition, wanted.fetchOffset) : undefined;
      if (closest !== undefined) return readOf(this.#standingOf(partition), NO_RECORDS, 0, 0, undefined, closest);
      if (follower !== undefined) partition.leader.checkFollower(follower.brokerId, wanted.currentLeaderEpoch >= 0);
      const read = this.#readLog(partition, wanted, bytesLeft, minOneMessage);
      if (!(read instanceof Promise)) return this.#noteFollower(wanted, read);
      return read.then((late) => this.#noteFollower(wanted, late)).catch((error) => failedRead(error, partition));
    } catch (error) {
      return failedRead(error, partition);
    }
  }

  /**
   * Updates the follower's progress on the leader. Skipped when re-reading after a wait, since the fetch offset is
   * unchanged.
   */
  #noteFollower(wanted: FetchPartition, read: PartitionRead): PartitionRead {
    const { follower } = this.#options;
    if (follower === undefined || this.#hasWaited || read.divergingEpoch !== undefined) return read;
    const { partition, endOffset } = read.standing!;
    // Leadership may have changed during the file read, and the follower may have truncated its log for another leader.
    partition.checkLeader(wanted.currentLeaderEpoch);
    const { fetchOffset, logStartOffset } = wanted;
    partition.followerFetched(follower.brokerId, {
      fetchOffset,
      logStartOffset,
      brokerEpoch: follower.brokerEpoch,
      isSamsa: follower.isSamsa,
      leaderEndOffset: endOffset,
    });
    return read;
  }

  /** Followers in the ISR are never throttled, because producers wait for them. */
  #isHeldBack(partition: Partition): boolean {
    const { throttle, follower } = this.#options;
    if (throttle === undefined || follower === undefined || !throttle.concerns(partition)) return false;
    return !partition.leader.isInSync(follower.brokerId) && throttle.isExceeded;
  }

  #standingOf(partition: Partition): PartitionSnapshot {
    const { isolation } = this.#options;
    return {
      partition,
      leaderEpoch: partition.leaderEpoch,
      endOffset: partition.endOffset(isolation),
      readableBytes: partition.readableBytes(isolation),
    };
  }

  #readLog(
    partition: Partition,
    wanted: FetchPartition,
    bytesLeft: number,
    minOneMessage: boolean,
  ): PartitionRead | Promise<PartitionRead> {
    const { isolation } = this.#options;
    const standing = this.#standingOf(partition);
    // While the partition is being restored from a backup, return no records rather than OFFSET_OUT_OF_RANGE, so that
    // consumers keep their positions.
    if (partition.isHiddenFrom(isolation)) return readOf(standing, NO_RECORDS, 0, 0);
    const divergingEpoch = this.#divergingEpoch(partition, wanted);
    // Skip the read if the reader is already caught up. This minimizes the cost of serving idle consumers.
    const isAtEnd = wanted.fetchOffset === standing.endOffset;
    if (divergingEpoch !== undefined || isAtEnd || this.#isHeldBack(partition)) {
      return readOf(standing, NO_RECORDS, 0, 0, divergingEpoch);
    }
    const { logStartOffset, localStartOffset } = partition.log;
    if (wanted.fetchOffset < localStartOffset && wanted.fetchOffset >= logStartOffset) {
      return this.#readRemote(standing, wanted, bytesLeft, minOneMessage);
    }
    return this.#readLocal(standing, wanted, bytesLeft, minOneMessage);
  }

  #divergingEpoch(partition: Partition, wanted: FetchPartition): DivergingEpoch | undefined {
    const diverging = partition.divergingEpoch(wanted.lastFetchedEpoch, wanted.fetchOffset);
    if (diverging === undefined || this.#options.follower?.isSamsa !== true) return diverging;
    return {
      ...diverging,
      isLeaderDurable: partition.isDurableUpTo(diverging.endOffset),
      previousLeaderEpoch: partition.previousLeaderEpoch,
    };
  }

  #readLocal(
    standing: PartitionSnapshot,
    wanted: FetchPartition,
    bytesLeft: number,
    minOneMessage: boolean,
  ): PartitionRead | Promise<PartitionRead> {
    const { client, follower, isolation, mayStayInFile } = this.#options;
    const { fetchMemory } = this.#ports;
    // Clamp the size at zero, because reserving a negative amount would release memory that other fetches are holding.
    const maxBytes = Math.max(Math.min(wanted.maxBytes, bytesLeft, fetchMemory.available(client)), 0);
    const isAbandoned = () => this.#isAbandoned();
    const limits = {
      maxBytes,
      minOneMessage,
      isolation,
      mayStayInFile,
      // A follower verifies what it appends.
      verifies: follower === undefined,
      stopsAtHoles: true,
      client,
      isAbandoned,
    };
    const data = standing.partition.read(wanted.fetchOffset, limits);
    if (!(data instanceof Promise)) return resultOf(standing, wanted, this.#hold(data), minOneMessage);
    // Reserve the memory, so that other fetches cannot use it while this read runs.
    fetchMemory.take(client, maxBytes);
    return data
      .finally(() => fetchMemory.release(client, maxBytes))
      .then((late) => resultOf(standing, wanted, this.#hold(late), minOneMessage));
  }

  /**
   * Reads from remote storage without waiting, so that other partitions are not delayed. The read continues in the
   * background, and a later fetch returns its records.
   */
  #readRemote(
    standing: PartitionSnapshot,
    wanted: FetchPartition,
    bytesLeft: number,
    minOneMessage: boolean,
  ): PartitionRead {
    const { client, follower, isolation } = this.#options;
    const { log, name } = standing.partition;
    if (follower !== undefined) {
      // An error would hide the follower's offsets from the leader, which needs them to settle its missing records.
      if (log.missingHead !== undefined) return readOf(standing, NO_RECORDS, 0, 0);
      throw new KafkaError(
        'OFFSET_MOVED_TO_TIERED_STORAGE',
        `the local log of ${name} starts at offset ${log.localStartOffset}`,
      );
    }
    const maxBytes = Math.max(Math.min(wanted.maxBytes, bytesLeft), 0);
    const found = log.tiered.requireRemote().poll(wanted.fetchOffset, { maxBytes, minOneMessage, isolation, client });
    if (!('records' in found)) return { ...readOf(standing, NO_RECORDS, 0, 0), pending: found };
    // Respond without waiting for more records. Waiting would release these records, and they would have to be read
    // from remote storage again.
    if (found.sizeInBytes > 0) this.#mayWait = false;
    return resultOf(standing, wanted, this.#hold(found), minOneMessage);
  }
}

function resultOf(
  standing: PartitionSnapshot,
  wanted: FetchPartition,
  data: FetchData,
  minOneMessage: boolean,
): PartitionRead {
  const { sizeInBytes, nextOffset } = data;
  // Determine whether the read was cut short by a size limit or a segment boundary, in which case waiting for more
  // records is pointless. A read that is empty even though `minOneMessage` is set was not cut short: there is no
  // batch to return.
  const isCut = nextOffset < standing.endOffset && (sizeInBytes > 0 || !minOneMessage);
  return readOf(standing, data, sizeInBytes, isCut ? Math.max(sizeInBytes, wanted.maxBytes) : sizeInBytes);
}

function isRepeated({ pending }: PartitionRead): boolean {
  return pending?.isRepeated === true;
}

function addTo(progress: Progress, read: PartitionRead): void {
  progress.bytesLeft = Math.max(0, progress.bytesLeft - read.recordsBytes);
  progress.hasRecords ||= read.recordsBytes > 0;
  progress.reads.push(read);
}
