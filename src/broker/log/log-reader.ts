import { KafkaError } from '../../../protocol/errors.ts';
import { BatchView } from '../../../protocol/records/batch.ts';
import { CorruptBatchError, isCorruption } from '../../../protocol/records/verified-batches.ts';
import type { FileRegion } from '../../../protocol/wire/message-part.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { isFileSystemError } from '../../common/platform/files/file-system.ts';
import type { Executor, Requester } from '../../common/platform/workers/executor.ts';
import { type Decompression, isCheapToWalk, runInWorker, tryOnEventLoop } from '../../common/records/decompression.ts';
import { AbortedSearch } from './aborted-list.ts';
import { type Comparison, hasSameBytes, sameRecords } from './admission/same-records.ts';
import type { FetchData, Isolation, ReadLimits } from './fetch-data.ts';
import type { LogState } from './log-state.ts';
import { type Hole, lostIn } from './recovery/holes.ts';
import type { RemotePart, SearchedSegment } from './remote-part.ts';
import { contradictsCheckpoint, type EpochOf, firstUnexpectedEpoch, hasCorruptEpoch } from './segments/batch-epochs.ts';
import { baseOffsetAt, type LocatedBatch } from './segments/batch-walk.ts';
import { intactPrefix, RegionVerifier } from './segments/intact-batches.ts';
import { locateBatches } from './segments/locate-batches.ts';
import type { Segment, SegmentRead } from './segments/segment.ts';
import { collectAborted } from './segments/transaction-index.ts';
import { verifySearch } from './segments/verify-search.ts';
import type { TailRead } from './tail-cache.ts';
import { type FoundRecord, timeLookup } from './time-lookup.ts';

export interface OffsetAtTimestamp extends FoundRecord {
  /** The leader epoch of the record, or −1 if unknown. */
  readonly leaderEpoch: number;
}

/**
 * The smallest read that is returned as a file region. For smaller reads, copying into a buffer is faster than locating
 * and sending a region.
 */
const MIN_REGION_BYTES = 128 * 1024;

/** The number of segments that a synchronous read checks for aborted transactions. */
const MAX_CHECKED_SEGMENTS = 8;

/** Reads a log by offset or timestamp, from memory, local segments or remote storage. */
export class LogReader {
  readonly #log: LogState;
  readonly #requireRemote: () => RemotePart;
  readonly #executor: Executor | undefined;
  readonly #timeBudget: TimeBudget;
  readonly #regions: RegionVerifier;
  readonly #onCorruption: (offset: number) => void;
  readonly #epochOf: EpochOf = (offset) => this.#log.epochs.epochFor(offset);

  /** @param executor searches large batches; without it, the search runs on the event loop */
  constructor(
    log: LogState,
    requireRemote: () => RemotePart,
    executor: Executor | undefined,
    timeBudget: TimeBudget,
    clock: Clock,
    onCorruption: (offset: number) => void,
  ) {
    this.#log = log;
    this.#requireRemote = requireRemote;
    this.#executor = executor;
    this.#timeBudget = timeBudget;
    this.#regions = new RegionVerifier(clock, log.tail.buffers, this.#epochOf);
    this.#onCorruption = onCorruption;
  }

  /** See `Log.read`. */
  async read(from: number, limits: ReadLimits): Promise<FetchData> {
    const inMemory = this.readNow(from, limits);
    if (inMemory !== undefined) return inMemory;
    this.#checkReadable();
    const { name, logStartOffset, logEndOffset } = this.#log;
    if (from < logStartOffset || from > logEndOffset) {
      const message = `offset ${from} of ${name} is outside the range ${logStartOffset} to ${logEndOffset}`;
      throw new KafkaError('OFFSET_OUT_OF_RANGE', message);
    }
    if (from < this.#log.localStartOffset) return this.#requireRemote().read(from, limits);
    const hole = this.#holeAhead(from, limits);
    if (hole !== undefined && hole.from <= from) throw lostIn(name, hole);
    const bound = Math.min(this.#bound(limits.isolation), hole?.from ?? Number.POSITIVE_INFINITY);
    const segment = this.#log.segments.floor(from)?.[1];
    const tail = this.#log.tail.read(from, bound, limits.maxBytes, limits.minOneMessage);
    const data = await (tail === undefined
      ? this.#readSegments(from, bound, limits).catch((error: unknown) => {
          if (isCorruption(error)) this.#onCorruption(from);
          throw error;
        })
      : this.#withAborted(tail, from, limits));
    // Compaction may have removed all records between `from` and the hole.
    if (data.sizeInBytes === 0 && limits.minOneMessage && bound === hole?.from) throw lostIn(name, hole);
    // If the segment was deleted or compacted during the read, its list of aborted transactions is unreliable, so
    // retry.
    const isOutdated = limits.isolation === 'lastStable' && this.#log.segments.floor(from)?.[1] !== segment;
    return isOutdated ? this.read(from, limits) : data;
  }

  /** A synchronous version of `read`. Returns `undefined` if the read would need file I/O or would be rejected. */
  readNow(from: number, limits: ReadLimits): FetchData | undefined {
    const { maxBytes, minOneMessage, isolation } = limits;
    const { isReadable, localStartOffset, logEndOffset } = this.#log;
    if (!isReadable || from < localStartOffset || from > logEndOffset) return undefined;
    if (this.#holeAhead(from, limits) !== undefined) return undefined;
    const bound = this.#bound(isolation);
    const abortedTransactions = isolation === 'lastStable' ? [] : null;
    const hasRoom = maxBytes > 0 || minOneMessage;
    if (from >= bound || !hasRoom) return { records: [], sizeInBytes: 0, nextOffset: from, abortedTransactions };
    if (abortedTransactions !== null && this.#mayHaveAborted(from)) return undefined;
    const tail = this.#log.tail.read(from, bound, maxBytes, minOneMessage);
    if (tail === undefined) return undefined;
    const { records, sizeInBytes, nextOffset } = tail;
    return { records, sizeInBytes, nextOffset, abortedTransactions };
  }

  /** Consumers must not skip a hole unawares, and followers must not copy it. Coordinators read past it. */
  #holeAhead(from: number, { isolation, stopsAtHoles = false }: ReadLimits): Hole | undefined {
    return isolation === 'logEnd' && !stopsAtHoles
      ? undefined
      : this.#log.holes.ahead(from, isolation === 'lastStable');
  }

  /** The exclusive upper bound: only batches that end below this offset are returned. */
  #bound(isolation: Isolation): number {
    if (isolation === 'logEnd') return this.#log.logEndOffset;
    return isolation === 'highWatermark' ? this.#log.highWatermark : this.#log.lastStableOffset;
  }

  /** Whether a read starting at `from` may encounter aborted transactions. */
  #mayHaveAborted(from: number): boolean {
    let checked = 0;
    for (const segment of this.#log.segments.values(this.#log.segments.floor(from)?.[0])) {
      if (segment.hasTransactions || ++checked > MAX_CHECKED_SEGMENTS) return true;
    }
    return false;
  }

  async #readSegments(from: number, bound: number, limits: ReadLimits): Promise<FetchData> {
    const { maxBytes, minOneMessage, isolation } = limits;
    const { tail, truncations } = this.#log;
    const { buffers } = tail;
    let segment = (this.#log.segments.floor(from) ?? this.#log.segments.first())?.[1];
    while (segment !== undefined) {
      this.#checkReadable();
      const end = Math.min(bound, this.#log.segments.higher(segment.baseOffset)?.[0] ?? bound);
      if (limits.mayStayInFile === true && maxBytes >= MIN_REGION_BYTES && segment.isSendable) {
        const located = await this.#locate(segment, from, end, limits);
        if (located !== undefined) return located;
      }
      const read = await this.#orFail(segment.read(from, end, maxBytes, minOneMessage, buffers));
      const isInexact =
        read === undefined || (read.records.length === 0 ? minOneMessage : baseOffsetAt(read.records, 0) !== from);
      if (isInexact || read.isOverlapped === true) await this.#verifySearch(segment, from);
      if (read !== undefined) {
        const intact = limits.verifies === true ? this.#untilCorruption(read, from) : read;
        const odd = limits.stopsAtHoles === true ? firstUnexpectedEpoch(intact.records, this.#epochOf) : undefined;
        const isCorrupt = odd !== undefined && (await this.#orFail(hasCorruptEpoch(segment, odd, this.#epochOf)));
        // After a truncation, the checkpoint describes other batches.
        const isCut = isCorrupt && this.#log.truncations === truncations;
        const { records, nextOffset } = isCut ? this.#untilCorruptEpoch(intact, odd) : intact;
        const batches = { records: records.length === 0 ? [] : [records], sizeInBytes: records.length, nextOffset };
        if (isolation === 'lastStable') return this.#withAborted(batches, from, limits);
        return { records: batches.records, sizeInBytes: records.length, nextOffset, abortedTransactions: null };
      }
      // If the segment was compacted or deleted during the read, later segments may be gone too, so start the read
      // again.
      if (this.#log.segments.get(segment.baseOffset) !== segment) return this.read(from, limits);
      segment = this.#log.segments.higher(segment.baseOffset)?.[1];
    }
    const abortedTransactions = isolation === 'lastStable' ? [] : null;
    return { records: [], sizeInBytes: 0, nextOffset: from, abortedTransactions };
  }

  /** Ends a read before its first corrupt batch, and reports that batch. Throws if it is the very first. */
  #untilCorruption(read: SegmentRead, from: number): SegmentRead {
    const { buffers } = this.#log.tail;
    const { sizeInBytes, nextOffset } = intactPrefix(read.records);
    if (sizeInBytes === read.records.length) return read;
    if (sizeInBytes === 0) {
      buffers.release(read.records);
      throw new CorruptBatchError(this.#log.name, from);
    }
    this.#onCorruption(nextOffset);
    return { records: buffers.fit(read.records.subarray(0, sizeInBytes)), nextOffset };
  }

  /** Like `untilCorruption`, for a batch of the read whose leader epoch is corrupt. */
  #untilCorruptEpoch(read: SegmentRead, { start, baseOffset, partitionLeaderEpoch }: BatchView): SegmentRead {
    const { name, tail } = this.#log;
    if (start === 0) {
      tail.buffers.release(read.records);
      throw new CorruptBatchError(name, baseOffset, `invalid leader epoch ${partitionLeaderEpoch}`);
    }
    this.#onCorruption(baseOffset);
    return { records: tail.buffers.fit(read.records.subarray(0, start)), nextOffset: baseOffset };
  }

  async #verifySearch(segment: Segment, offset: number): Promise<void> {
    const log = this.#log;
    const { truncations } = log;
    const isCurrent = () => log.segments.get(segment.baseOffset) === segment && log.truncations === truncations;
    if (!isCurrent()) return;
    await this.#orFail(verifySearch(segment, offset, () => log.endOffsetOf(segment))).catch((error: unknown) => {
      if (isCurrent()) throw error;
    });
  }

  /**
   * Returns the location of the batches as a file region instead of reading them. Only records below the high watermark
   * are included, because those are never truncated and rewritten.
   */
  async #locate(segment: Segment, from: number, bound: number, limits: ReadLimits): Promise<FetchData | undefined> {
    const committed = Math.min(bound, this.#log.highWatermark);
    const found = await this.#orFail(
      locateBatches(segment, from, committed, MIN_REGION_BYTES, limits.maxBytes, limits.minOneMessage),
    );
    // A follower's fetch is not verified, but it stops at an epoch that it cannot accept, and fetches again from there.
    if (found === undefined || contradictsCheckpoint(found.first, this.#epochOf)) return undefined;
    const { position, sizeInBytes, baseOffset, nextOffset } = found;
    if (baseOffset !== from) await this.#verifySearch(segment, from);
    const isCommittedRead = limits.isolation === 'lastStable';
    const abortedTransactions = isCommittedRead
      ? await this.#abortedSearch(from, limits).listOfOneProducer(nextOffset)
      : null;
    // The aborted transactions of several producers can be ordered only once the records are in memory.
    if (abortedTransactions === undefined) return undefined;
    // The read into memory that follows finds out which batch is corrupt.
    if (limits.verifies === true && !(await this.#orFail(this.#regions.isIntact(segment, found)))) return undefined;
    const region: FileRegion = {
      length: sizeInBytes,
      fill: (piece, at) => {
        this.#checkReadable();
        try {
          return segment.fill(piece, position + at)?.catch((error) => this.#rethrow(error));
        } catch (error) {
          return this.#rethrow(error);
        }
      },
      sendTo: (socket, at, bytes) => (this.#log.isReadable ? segment.send(socket, position + at, bytes) : 0),
    };
    return { records: [], region, sizeInBytes, nextOffset, abortedTransactions };
  }

  async #withAborted(read: TailRead, from: number, limits: ReadLimits): Promise<FetchData> {
    try {
      return await this.#abortedSearch(from, limits).withList(read);
    } catch (error) {
      for (const unused of read.records) this.#log.tail.buffers.release(unused);
      throw error;
    }
  }

  #abortedSearch(offset: number, limits: ReadLimits): AbortedSearch {
    return new AbortedSearch(offset, limits, this.#timeBudget, async (from, to, into) => {
      const { segments } = this.#log;
      await this.#orFail(collectAborted(segments.values(segments.floor(from)?.[0]), from, to, into));
      // If the log was deleted while the search waited, its indexes may have been gone.
      this.#checkReadable();
    });
  }

  /** See `Log.compareWithStored`. */
  async compareWithStored(sent: BatchView, baseOffset: number, requester: Requester): Promise<Comparison> {
    const { logStartOffset, localStartOffset, tail } = this.#log;
    const from = Math.max(baseOffset, logStartOffset, localStartOffset);
    if (from > baseOffset + sent.lastOffsetDelta) return 'unknown';

    const { records } = await this.read(from, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' });
    try {
      const stored = records[0] && new BatchView(records[0]);
      if (stored?.baseOffset !== baseOffset || stored.producerId !== sent.producerId || !stored.isValid()) {
        return 'unknown';
      }
      if (hasSameBytes(stored, sent)) return 'same';
      const input = { records: Buffer.concat([stored.bytes(), sent.bytes()]) };
      return await this.#decompressing(sameRecords, input, [stored, sent], requester);
    } finally {
      for (const buffer of records) tail.buffers.release(buffer);
    }
  }

  offsetForTimestamp(timestamp: number | bigint, requester: Requester): Promise<OffsetAtTimestamp | null> {
    return this.#orFail(this.#searchTimestamp(timestamp, requester));
  }

  async #searchTimestamp(timestamp: number | bigint, requester: Requester): Promise<OffsetAtTimestamp | null> {
    const { logStartOffset } = this.#log;
    const roughly = notAfter(timestamp);
    for (const segment of this.#eachSegment()) {
      if ((await segment.largestTimestamp()).timestamp < roughly) continue;
      const before = await segment.withIndexes(({ times }) => times.lookup(roughly).offset);
      const scan = segment.scanFrom(Math.max(before, logStartOffset));
      for await (const batch of this.#liveBatches(scan, requester.signal)) {
        if (batch.maxTimestamp < roughly) continue;
        const found = await this.#findIn(batch, timestamp, logStartOffset, requester);
        if (found !== undefined) return this.#toResult(batch, found);
      }
    }
    return null;
  }

  offsetOfMaxTimestamp(requester: Requester): Promise<OffsetAtTimestamp | null> {
    return this.#orFail(this.#searchMaxTimestamp(requester));
  }

  async #searchMaxTimestamp(requester: Requester): Promise<OffsetAtTimestamp | null> {
    let holder: SearchedSegment | undefined;
    // A record without a timestamp is treated as having timestamp −1, so it is returned only if no record has a
    // timestamp.
    let max = Number.NEGATIVE_INFINITY;
    for (const segment of this.#eachSegment()) {
      const { timestamp } = await segment.largestTimestamp();
      if (timestamp > max) {
        max = timestamp;
        holder = segment;
      }
    }
    if (holder === undefined) return null;
    const { offset } = await holder.largestTimestamp();
    this.#checkReadable();
    const indexed = await holder.withIndexes(({ times }) => times.lookup(max).offset);
    const scan = holder.scanFrom(Math.max(offset, indexed));
    for await (const batch of this.#liveBatches(scan, requester.signal)) {
      if (batch.maxTimestamp < max) continue;
      const found = await this.#findIn(batch, batch.exactMaxTimestamp, 0, requester);
      if (found !== undefined) return this.#toResult(batch, found);
    }
    return null;
  }

  /** Yields the batches that end at or above the log start offset. They are verified, since lookups trust headers. */
  async *#liveBatches(scan: AsyncIterable<LocatedBatch[]>, signal: AbortSignal): AsyncGenerator<BatchView> {
    const { name, logStartOffset } = this.#log;
    let failure: CorruptBatchError | undefined;
    for await (const located of scan) {
      signal.throwIfAborted();
      for (const { batch } of located) {
        const baseOffset = baseOffsetAt(batch.buffer, batch.start);
        // Only its successor can show that a corrupt batch has been deleted.
        if (failure !== undefined && baseOffset > logStartOffset) throw failure;
        failure = batch.isValid() ? undefined : new CorruptBatchError(name, baseOffset);
        if (failure === undefined && batch.lastOffset >= logStartOffset) yield batch;
      }
    }
    if (failure !== undefined) throw failure;
  }

  async #findIn(
    batch: BatchView,
    timestamp: number | bigint,
    minOffset: number,
    requester: Requester,
  ): Promise<FoundRecord | undefined> {
    const { maxDecompressedMessageBytes: maxRecordBytes } = this.#log.config;
    const input = { records: batch.bytes(), timestamp, minOffset, maxRecordBytes };
    const { found } = await this.#decompressing(timeLookup, input, [batch], requester);
    return found;
  }

  /** Runs work on the records of `batches`, in a worker thread if they are large. */
  async #decompressing<Input extends { readonly records: Uint8Array }, Output>(
    work: Decompression<Input, Output>,
    input: Input,
    batches: readonly BatchView[],
    requester: Requester,
  ): Promise<Output> {
    const { maxDecompressedBatchBytes } = this.#log.config;
    if (this.#executor === undefined || batches.every(isCheapToWalk)) return work.run(input, maxDecompressedBatchBytes);
    try {
      return (
        (await this.#timeBudget.call(requester.client, () => tryOnEventLoop(work, input))) ??
        (await runInWorker(work, input, this.#executor, maxDecompressedBatchBytes, requester))
      );
    } finally {
      this.#checkReadable();
    }
  }

  /** Yields the remote segments, followed by the local ones. */
  *#eachSegment(): Generator<SearchedSegment> {
    const log = this.#log;
    const remote = log.logStartOffset < log.localStartOffset ? this.#requireRemote().segments() : [];
    for (const segment of [...remote, ...log.segments.values()]) {
      this.#checkReadable();
      yield segment;
    }
  }

  /**
   * Throws if the log is no longer readable. This is checked before each segment is read, so that the files of a log
   * that was closed in the meantime are not reopened.
   */
  #checkReadable(): void {
    if (!this.#log.isReadable) throw this.#log.refusal();
  }

  async #orFail<T>(reading: Promise<T>): Promise<T> {
    try {
      return await reading;
    } catch (error) {
      return this.#rethrow(error);
    }
  }

  #rethrow(error: unknown): never {
    throw isDiskFailure(error) ? this.#log.fail(error, 'read from') : error;
  }

  #toResult(batch: BatchView, { offset, timestamp }: FoundRecord): OffsetAtTimestamp {
    const { partitionLeaderEpoch } = batch;
    const leaderEpoch = partitionLeaderEpoch >= 0 ? partitionLeaderEpoch : (this.#log.epochs.epochFor(offset) ?? -1);
    return { offset, timestamp, leaderEpoch };
  }
}

/**
 * Converts `timestamp` to a number that is not greater than it. Indexes and batches round timestamps to the nearest
 * double, which is inexact above 2^53.
 */
function notAfter(timestamp: number | bigint): number {
  const nearest = Number(timestamp);
  return Number.isSafeInteger(nearest) ? nearest : nearest - Math.abs(nearest) * Number.EPSILON;
}

/** Whether the error indicates a disk failure, rather than a deleted file or file descriptor exhaustion. */
function isDiskFailure(error: unknown): boolean {
  return isFileSystemError(error) && !['ENOENT', 'EMFILE', 'ENFILE'].includes(error.code);
}
