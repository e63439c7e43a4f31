/**
 * A fetch by a consumer, a follower or a share group. Reads the partitions within the memory that all fetches share,
 * and waits if there are too few bytes. Corresponds to Kafka's `ReplicaManager.fetchMessages` and `DelayedFetch`.
 */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { SyncPromise } from '../../common/async/sync-promise.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import { PIECE_BYTES } from '../../common/platform/files/file-system.ts';
import { queueMicrotask } from '../../common/platform/microtasks.ts';
import type { FetchData, Isolation } from '../log/log.ts';
import type { FetchMemory } from './fetch-memory.ts';
import { FetchWait, type Standing } from './fetch-wait.ts';
import type { ParkedRequests } from './parked-requests.ts';
import type { Partition } from './partition.ts';
import { type FetchPartition, failedRead, NO_RECORDS, type PartitionRead, readOf } from './partition-read.ts';
import type { ReplicationThrottle } from './replication-throttle.ts';

/** Parts that all fetches of a broker share. */
export interface FetchPorts {
  readonly parked: ParkedRequests;
  readonly fetchMemory: FetchMemory;
  /** The pool that some of the records lie in. */
  readonly buffers: BufferPool;
}

/** The reader and its limits. */
export interface FetchOptions {
  /** Whose share of the `FetchMemory` the records use. */
  readonly client: string;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  /** The broker that fetches as a follower. Its epoch is −1 if it did not send one. */
  readonly follower: { readonly brokerId: number; readonly brokerEpoch: number } | undefined;
  /** For followers. */
  readonly throttle: ReplicationThrottle | undefined;
  /** Whether followers may answer as well. */
  readonly readsAnyReplica: boolean;
  /** The broker from which the reader should read instead of this leader, if there is one. */
  readonly closestReplica: ((partition: Partition, fetchOffset: number) => number | undefined) | undefined;
  /** Whether records may be sent directly from their file, without being read into memory. */
  readonly mayStayInFile: boolean;
  /** Returns the partition, or throws the reason why this reader may not read it. Called again after a wait. */
  readonly find: (wanted: FetchPartition) => Partition;
}

/** The answer that will contain the records, usually that of a request. */
export interface FetchOutcome {
  /**
   * Resolves with true when the fetch may read, because a connection holds at most one large answer. False if nobody
   * will receive the answer.
   */
  responseTurn(): boolean | Promise<boolean>;
  /** Calls back once if nobody will receive the answer. The returned function cancels that. */
  onDisconnect(callback: () => void): () => void;
  /** Calls back once when the answer was sent or will not be sent. */
  onResponseSent(callback: () => void): void;
  /** Called when a wait for records is over. */
  waitEnded(): void;
  /** Whether it has records already, from a fetch for an earlier part of the same request. Set by the fetch. */
  hasRecords: boolean;
}

/** Null if nobody will receive the answer. */
export type FetchReads = readonly PartitionRead[] | null;

/** Smaller answers are released immediately, not after they were sent. */
const UNCOUNTED_BYTES = 1024;

/** The results so far. */
interface Progress {
  readonly reads: PartitionRead[];
  bytesLeft: number;
  hasRecords: boolean;
}

export class Fetch extends SyncPromise<FetchReads> {
  readonly #partitions: readonly FetchPartition[];
  readonly #options: FetchOptions;
  readonly #response: FetchOutcome;
  readonly #ports: FetchPorts;
  /** Counted in `fetchMemory` for records that were read but not sent yet. */
  #heldBytes = 0;
  /** Whether some records stay in their files. They are read piece by piece while they are sent. */
  #hasRegions = false;
  /** Retained records that lie in the pool's memory. */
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
   * Returns the results in the order of the partitions. Returns the fetch itself if it has to wait for its turn, a file
   * or new records.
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

  /** Calls `goOn` with the results, immediately if they are available. Never throws, because appends call it. */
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

  /** One batch per answer may exceed the limits, not one per part of it. */
  #noteRecords(reads: FetchReads): void {
    this.#response.hasRecords ||= reads?.some(({ recordsBytes }) => recordsBytes > 0) ?? false;
  }

  #fail(error: unknown): void {
    this.#releaseWhenSent();
    this.reject(error);
  }

  // Waiting

  /** Whether there are too few bytes, no errors, and a reader that is willing to wait. */
  #mustWait(reads: FetchReads): boolean {
    if (!this.#mayWait || reads === null || reads.length === 0) return false;
    let bytes = 0;
    let isPending = false;
    for (const { errorCode, availableBytes, mustTell, pending } of reads) {
      if (errorCode !== ErrorCode.NONE || mustTell) return false;
      bytes += availableBytes;
      isPending ||= pending !== undefined;
    }
    // As in Kafka, a fetch waits for remote storage whatever its own time is. Here it does not if it has other records.
    if (isPending) return bytes === 0 || reads.some(isRepeated);
    return this.#options.maxWaitMs > 0 && bytes < this.#minBytes;
  }

  /** Never more than the answer may contain. */
  get #minBytes(): number {
    return Math.min(this.#options.minBytes, this.#options.maxBytes);
  }

  /**
   * Reads again when the wait, the reader's time or its connection ends. For a single partition this happens
   * synchronously, so that a consumer gets new records before their producer gets its acknowledgement. For several
   * partitions it happens in a microtask, when all their changes have been made.
   */
  #park(reads: readonly PartitionRead[]): void {
    const pending = reads.find((read) => read.pending !== undefined)?.pending;
    const enough = reads.some(isRepeated) ? Number.POSITIVE_INFINITY : 1;
    const minBytes = pending === undefined ? this.#minBytes : enough;
    const wait = new FetchWait(reads, minBytes, this.#options.isolation, (each) => this.#isHeldBack(each));
    // During the wait only sizes are kept.
    this.#release();
    const { keys } = wait;
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      this.#readAgain();
    };
    this.#endWait = () => {
      giveUp?.();
      forget();
      end();
    };
    const forget = this.#response.onDisconnect(() => {
      giveUp?.();
      // In a microtask: the connection may call this before it gives up its answers, and the fetch would read in vain.
      queueMicrotask(end);
    });
    const giveUp: (() => void) | undefined = this.#ports.parked.park({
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

  /** The fetch waits for records no longer, and answers with what there is. */
  endWait(): void {
    this.#mayWait = false;
    this.#endWait?.();
  }

  #readAgain(): void {
    this.#hasWaited = true;
    this.#response.waitEnded();
    try {
      this.#when(this.#read(), (reads) => this.#finish(reads));
    } catch (error) {
      this.#fail(error);
    }
  }

  // Memory

  /** Releases the memory after the answer was sent or given up. Call it only when no read is running. */
  #releaseWhenSent(): void {
    if (this.#held.length === 0 && this.#heldBytes < UNCOUNTED_BYTES) this.#release();
    else this.#response.onResponseSent(() => this.#release());
  }

  /** Releases the records. */
  #release(): void {
    const { fetchMemory, buffers } = this.#ports;
    fetchMemory.release(this.#options.client, this.#heldBytes);
    this.#heldBytes = 0;
    this.#hasRegions = false;
    for (const records of this.#held) buffers.release(records);
    this.#held = [];
  }

  #hold({ region, sizeInBytes, records }: FetchData): void {
    const { fetchMemory, buffers } = this.#ports;
    const bytes = region === undefined ? sizeInBytes : this.#hasRegions ? 0 : PIECE_BYTES;
    this.#hasRegions ||= region !== undefined;
    fetchMemory.take(this.#options.client, bytes);
    this.#heldBytes += bytes;
    for (const each of records) if (buffers.owns(each)) this.#held.push(each);
  }

  // Reading

  /** Reads when the fetch has its turn to answer. */
  #read(): FetchReads | Promise<FetchReads> {
    const turn = this.#response.responseTurn();
    if (turn instanceof Promise) return turn.then((isHere) => (isHere ? this.#readAll() : null));
    return turn ? this.#readAll() : null;
  }

  #readAll(): PartitionRead[] | Promise<PartitionRead[]> {
    return this.#readOn({ reads: [], bytesLeft: this.#options.maxBytes, hasRecords: this.#response.hasRecords });
  }

  /** Reads the remaining partitions. Returns a promise only if a read has to be waited for. */
  #readOn(progress: Progress): PartitionRead[] | Promise<PartitionRead[]> {
    const { reads } = progress;
    while (reads.length < this.#partitions.length) {
      const wanted = this.#partitions[reads.length]!;
      const quiet = this.#stillQuiet(wanted);
      if (quiet !== undefined) {
        reads.push(quiet);
        continue;
      }
      const read = this.#readPartition(wanted, progress.bytesLeft, !progress.hasRecords);
      if (read instanceof Promise) {
        return read.then((late) => {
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
   * The last result for a partition that has not changed. A follower has thousands of partitions, most of which are
   * quiet. Consumers read them again with each fetch, because their permissions may have changed.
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

  /** Whether the reader is at the end. For a follower, everything must also be committed: its fetch might do that. */
  #isQuiet({ standing, errorCode, mustTell, highWatermark }: PartitionRead, { fetchOffset }: FetchPartition): boolean {
    if (errorCode !== ErrorCode.NONE || mustTell || standing?.endOffset !== fetchOffset) return false;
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

  /** Informs the leader about its follower's progress. A repeated read after a wait contains nothing new. */
  #noteFollower(wanted: FetchPartition, read: PartitionRead): PartitionRead {
    const { follower } = this.#options;
    if (follower === undefined || this.#hasWaited || read.divergingEpoch !== undefined) return read;
    const { partition, endOffset } = read.standing!;
    // While a file was read, others may have led, and the follower may have truncated its log for them.
    partition.checkLeader(wanted.currentLeaderEpoch);
    const { fetchOffset, logStartOffset } = wanted;
    partition.followerFetched(follower.brokerId, {
      fetchOffset,
      logStartOffset,
      brokerEpoch: follower.brokerEpoch,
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

  #standingOf(partition: Partition): Standing {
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
    const { client, isolation, mayStayInFile } = this.#options;
    const standing = this.#standingOf(partition);
    const divergingEpoch = partition.divergingEpoch(wanted.lastFetchedEpoch, wanted.fetchOffset);
    // At the end of the readable records there is nothing to read. This makes waiting consumers cheap.
    const isAtEnd = wanted.fetchOffset === standing.endOffset;
    if (divergingEpoch !== undefined || isAtEnd || this.#isHeldBack(partition)) {
      return readOf(standing, NO_RECORDS, 0, 0, divergingEpoch);
    }
    const { logStartOffset, localStartOffset } = partition.log;
    if (wanted.fetchOffset < localStartOffset && wanted.fetchOffset >= logStartOffset) {
      return this.#readRemote(standing, wanted, bytesLeft, minOneMessage);
    }
    const { fetchMemory } = this.#ports;
    // Never negative: a negative reservation would free memory that other fetches hold.
    const maxBytes = Math.max(Math.min(wanted.maxBytes, bytesLeft, fetchMemory.available(client)), 0);
    const data = partition.read(wanted.fetchOffset, { maxBytes, minOneMessage, isolation, mayStayInFile });
    if (!(data instanceof Promise)) return this.#took(standing, wanted, data, minOneMessage);
    // Reserve the memory, so that other fetches see less while this read runs.
    fetchMemory.take(client, maxBytes);
    return data
      .finally(() => fetchMemory.release(client, maxBytes))
      .then((late) => this.#took(standing, wanted, late, minOneMessage));
  }

  /** Never waits, so that other partitions are not delayed. The read continues, and a later fetch gets its records. */
  #readRemote(standing: Standing, wanted: FetchPartition, bytesLeft: number, minOneMessage: boolean): PartitionRead {
    const { client, follower, isolation } = this.#options;
    const { log, name } = standing.partition;
    if (follower !== undefined) {
      throw new KafkaError('OFFSET_MOVED_TO_TIERED_STORAGE', `${name} is local from ${log.localStartOffset} on`);
    }
    const maxBytes = Math.max(Math.min(wanted.maxBytes, bytesLeft), 0);
    const found = log.tiered.requireRemote().poll(wanted.fetchOffset, { maxBytes, minOneMessage, isolation, client });
    if (!('records' in found)) return { ...readOf(standing, NO_RECORDS, 0, 0), pending: found };
    // A wait gives up the records, and these would have to come from the store again.
    if (found.sizeInBytes > 0) this.#mayWait = false;
    return this.#took(standing, wanted, found, minOneMessage);
  }

  /** Keeps the records until the answer was sent. */
  #took(standing: Standing, wanted: FetchPartition, data: FetchData, minOneMessage: boolean): PartitionRead {
    this.#hold(data);
    const { sizeInBytes, nextOffset } = data;
    // The read stopped at a limit or at the end of a segment, so waiting would bring nothing more. If not even one
    // batch came, there is none to read.
    const isCut = nextOffset < standing.endOffset && (sizeInBytes > 0 || !minOneMessage);
    return readOf(standing, data, sizeInBytes, isCut ? Math.max(sizeInBytes, wanted.maxBytes) : sizeInBytes);
  }
}

function isRepeated({ pending }: PartitionRead): boolean {
  return pending?.isRepeated === true;
}

function addTo(progress: Progress, read: PartitionRead): void {
  progress.bytesLeft = Math.max(0, progress.bytesLeft - read.recordsBytes);
  progress.hasRecords ||= read.recordsBytes > 0;
  progress.reads.push(read);
}
