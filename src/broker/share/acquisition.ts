/** Selects and locks the records that a member acquires from a log read. */
import { allBatches, type BatchView } from '../../../protocol/records/batch.ts';
import { IntegerSet } from '../../common/collections/safe-keys.ts';
import type { ShareGroupSettings } from '../config/share-group-config.ts';
import type { ReadRecords } from '../replication/partition-read.ts';
import { inState, isAcquirable, type OffsetRange, RecordState, type Run, sizeOf, type Window } from './window.ts';

/**
 * Members normally acquire whole log batches, even if that exceeds the in-flight record limit. A batch is split only if
 * the limit would be exceeded by more than this many records. That keeps librdkafka's batches of 10,000 whole, and
 * bounds the runs that one operation passes over.
 */
const MAX_RECORDS_BEYOND_LIMIT = 8192;
/**
 * The minimum number of failed delivery attempts before a range of records is split up and redelivered in smaller
 * groups.
 */
const MIN_FAILURES_FOR_SUBSETS = 2;
/**
 * The delivery count stops increasing at the int16 maximum. It could otherwise overflow, because a WriteShareGroupState
 * request can store any count up to that value.
 */
const MAX_DELIVERIES = 0x7fff;

/** Describes the records that a share group member wants to acquire in one fetch. */
export interface Demand {
  readonly memberId: string;
  readonly maxRecords: number;
  /** The member's preferred size for ranges of newly acquired records. */
  readonly batchSize: number;
  /**
   * Whether `maxRecords` is a hard limit (`record_limit` mode, KIP-1206). If not, it may be exceeded to reach a batch
   * boundary.
   */
  readonly isStrict: boolean;
}

export interface AcquiredRange extends OffsetRange {
  readonly deliveryCount: number;
}

export interface Acquisition {
  readonly acquired: readonly AcquiredRange[];
  /** The complete record batches that contain the acquired records. */
  readonly records: Buffer[];
  /**
   * The offset ranges that were archived because they have nothing to deliver: gaps left by compaction, and aborted
   * transactions.
   */
  readonly archived: readonly Run[];
}

/** A record batch read from the log. */
export interface FoundBatch extends OffsetRange {
  readonly view: BatchView;
  /**
   * False if the batch is aborted or empty. As in Kafka, transaction markers are delivered, and clients acknowledge
   * them as gaps.
   */
  readonly isDeliverable: boolean;
}

/** Lists the batches returned by a read, in order. The log has verified them. */
export function foundBatches({ records, abortedTransactions }: ReadRecords): FoundBatch[] {
  const coming = (abortedTransactions ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset);
  const aborting = new IntegerSet();
  const found: FoundBatch[] = [];
  for (const buffer of records) {
    for (const view of allBatches(buffer)) {
      const { baseOffset: firstOffset, lastOffset } = view;
      while (coming.length > 0 && coming.at(-1)!.firstOffset <= lastOffset) aborting.add(coming.pop()!.producerId);
      if (view.isControl) aborting.delete(view.producerId);
      const isAborted = view.isTransactional && aborting.has(view.producerId);
      const isDeliverable = !isAborted && view.count > 0;
      found.push({ firstOffset, lastOffset, view, isDeliverable });
    }
  }
  return found;
}

/**
 * Acquires records from `found` for a member, and locks them until `dueMs`.
 * @param found one or more batches read from `fetchOffset`. That offset must not be beyond the end of the in-flight
 * window
 */
export function acquire(
  window: Window,
  { fetchOffset, found }: { readonly fetchOffset: number; readonly found: readonly FoundBatch[] },
  demand: Demand,
  settings: Pick<ShareGroupSettings, 'maxRecordLocks' | 'deliveryCountLimit'>,
  dueMs: number,
  isHeld?: Run['isHeld'],
): Acquisition {
  const read = { firstOffset: fetchOffset, lastOffset: found.at(-1)!.lastOffset };
  const deliverable = found.filter(({ isDeliverable }) => isDeliverable);
  const wanted = Math.min(demand.maxRecords - acquirableIn(window, read), settings.maxRecordLocks - window.size);
  window.extend(newBatches(window.endOffset, found, wanted, demand));
  const archived = window.change(gapsIn(read, deliverable), (run) =>
    run.deliveryState === RecordState.AVAILABLE ? inState(run, RecordState.ARCHIVED) : run,
  );

  const { memberId } = demand;
  // The window's size does not limit the locks if it was loaded from stored states, which can be far apart.
  const held = window.count((run) => run.deliveryState === RecordState.ACQUIRED);
  const maxCount = Math.min(demand.maxRecords, settings.maxRecordLocks - held) + MAX_RECORDS_BEYOND_LIMIT;
  const chosen = choose(window, read, deliverable, { ...demand, maxCount }, settings.deliveryCountLimit);

  const locked = window.change(chosen, (run) => ({
    ...run,
    deliveryState: RecordState.ACQUIRED,
    deliveryCount: Math.min(run.deliveryCount + 1, MAX_DELIVERIES),
    memberId,
    dueMs,
    isHeld,
  }));

  const acquired = locked.map(({ firstOffset, lastOffset, deliveryCount }) => ({
    firstOffset,
    lastOffset,
    deliveryCount,
  }));
  return { acquired, records: bytesWith(acquired, deliverable), archived };
}

function acquirableIn(window: Window, { firstOffset, lastOffset }: OffsetRange): number {
  let count = 0;
  for (const run of window.runs) {
    if (!isAcquirable(run)) continue;
    count += Math.max(0, Math.min(run.lastOffset, lastOffset) - Math.max(run.firstOffset, firstOffset) + 1);
  }
  return count;
}

/** Returns the offset ranges for the next `wanted` records starting at `endOffset`, split at batch boundaries. */
function newBatches(endOffset: number, found: readonly FoundBatch[], wanted: number, demand: Demand): OffsetRange[] {
  const ranges: OffsetRange[] = [];
  let firstOffset = endOffset;
  let next = endOffset;
  let left = wanted;
  for (const batch of found) {
    if (left <= 0) break;
    if (batch.lastOffset < next) continue;
    const from = Math.max(batch.firstOffset, next);
    if (!demand.isStrict && from > firstOffset && from - firstOffset >= demand.batchSize) {
      ranges.push({ firstOffset, lastOffset: from - 1 });
      firstOffset = from;
    }
    next = batch.lastOffset + 1;
    if (!batch.isDeliverable) continue;
    next = Math.min(next, from + left + MAX_RECORDS_BEYOND_LIMIT);
    left -= next - from;
  }
  if (next > firstOffset) ranges.push({ firstOffset, lastOffset: next - 1 });
  return ranges;
}

/** The offsets in `range` that no batch covers. */
function gapsIn(range: OffsetRange, batches: readonly OffsetRange[]): OffsetRange[] {
  const gaps: OffsetRange[] = [];
  let next = range.firstOffset;
  for (const { firstOffset, lastOffset } of batches) {
    if (firstOffset > next) gaps.push({ firstOffset: next, lastOffset: firstOffset - 1 });
    next = Math.max(next, lastOffset + 1);
  }
  if (next <= range.lastOffset) gaps.push({ firstOffset: next, lastOffset: range.lastOffset });
  return gaps;
}

/**
 * Selects the first records in `read` that can be acquired. To isolate a poison record, records that keep failing are
 * redelivered in groups that halve in size with each attempt, and one at a time on the last attempt. See Kafka's
 * `SharePartition.acquireSubsetBatchRecords`.
 */
function choose(
  window: Window,
  read: OffsetRange,
  batches: readonly OffsetRange[],
  { maxRecords, isStrict, maxCount }: Demand & { readonly maxCount: number },
  deliveryCountLimit: number,
): AcquiredRange[] {
  const suspectFrom = Math.max(MIN_FAILURES_FOR_SUBSETS, Math.ceil(deliveryCountLimit / 2));
  const chosen: AcquiredRange[] = [];
  let count = 0;
  let stopOffset = read.lastOffset;
  let subset: { readonly of: OffsetRange; readonly size: number } | undefined;

  for (const run of window.runs) {
    if (run.firstOffset > stopOffset || count === subset?.size || count >= maxCount) break;
    if (run.lastOffset < read.firstOffset || !isAcquirable(run)) continue;

    const { deliveryCount, batch } = run;
    if (subset !== undefined && batch !== subset.of) break;
    if (deliveryCount >= suspectFrom) {
      const isLastDelivery = deliveryCount >= deliveryCountLimit - 1;
      if (count > 0 && (isLastDelivery || subset === undefined)) break;
      const halved = Math.floor(sizeOf(batch) / 2 ** (deliveryCount - suspectFrom + 1));
      subset ??= { of: batch, size: isLastDelivery ? 1 : Math.max(1, halved) };
    }

    const firstOffset = Math.max(run.firstOffset, read.firstOffset);
    const fullAt = firstOffset + maxRecords - count - 1;
    if (count < maxRecords && fullAt <= Math.min(run.lastOffset, stopOffset)) {
      stopOffset = isStrict ? fullAt : batches.find(({ lastOffset }) => lastOffset >= fullAt)!.lastOffset;
    }
    let lastOffset = Math.min(run.lastOffset, stopOffset, firstOffset + maxCount - count - 1);
    if (subset !== undefined) lastOffset = Math.min(lastOffset, firstOffset + subset.size - count - 1);

    chosen.push({ firstOffset, lastOffset, deliveryCount });
    count += lastOffset - firstOffset + 1;
  }

  return chosen;
}

function overlapping(ranges: readonly OffsetRange[], batches: readonly FoundBatch[]): FoundBatch[] {
  const found: FoundBatch[] = [];
  let at = 0;
  for (const batch of batches) {
    while (at < ranges.length && ranges[at]!.lastOffset < batch.firstOffset) at++;
    if (at === ranges.length) break;
    if (ranges[at]!.firstOffset <= batch.lastOffset) found.push(batch);
  }
  return found;
}

/** The bytes of the batches that overlap `ranges`. Batches that are adjacent in memory share one buffer. */
function bytesWith(ranges: readonly OffsetRange[], batches: readonly FoundBatch[]): Buffer[] {
  const pieces: { readonly buffer: Buffer; readonly start: number; end: number }[] = [];
  for (const { view } of overlapping(ranges, batches)) {
    const { buffer, start, sizeInBytes } = view;
    const last = pieces.at(-1);
    if (last?.buffer === buffer && last.end === start) last.end += sizeInBytes;
    else pieces.push({ buffer, start, end: start + sizeInBytes });
  }
  return pieces.map(({ buffer, start, end }) => buffer.subarray(start, end));
}
