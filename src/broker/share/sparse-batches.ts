/**
 * Finds the records in batches that span far more offsets than they have records. Members lock and acknowledge each
 * offset of a delivered batch, and 69 bytes from a mirror or an archive can span 2^31 of them.
 */
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { allBatches, type BatchView, batches } from '../../../protocol/records/batch.ts';
import type { Excerpt } from '../../common/records/excerpt.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import type { ReadRecords } from '../replication/partition-read.ts';
import type { FoundBatch } from './acquisition.ts';

/** The most offsets without a record that are delivered per batch, or per record of a sparse batch. */
const MAX_GAP = 1000;
/** A larger record is not extracted, because only its offset matters. */
const MAX_RECORD_BYTES = 64 * 1024;
/**
 * A higher record count is not trusted, because nothing verifies it in a mirrored batch. Compression shrinks an empty
 * record to a little under one byte.
 */
const MAX_RECORDS_PER_BYTE = 16;
const MALFORMED: readonly ErrorName[] = ['INVALID_RECORD', 'CORRUPT_MESSAGE'];

/** The next offsets of a sparse batch: either a gap, or a record and the offsets that follow it. */
export type Stretch = Omit<FoundBatch, 'view'>;

function isSparse(batch: BatchView): boolean {
  if (batch.magic < 2 || batch.count <= 0) return false;
  return (
    batch.nextOffset - batch.baseOffset > Math.min(batch.count, batch.sizeInBytes * MAX_RECORDS_PER_BYTE) + MAX_GAP
  );
}

/** Whether an excerpt failed because the batch cannot be decoded. After any other failure, a client may still read it. */
export function isMalformed(failure: unknown): boolean {
  return failure instanceof KafkaError && MALFORMED.includes(failure.error);
}

/** Whether a batch that cannot be decoded may have a record at `offset`. It is assumed to have one per byte at most. */
export function mayHaveRecord(batch: BatchView, offset: number): boolean {
  return offset - batch.baseOffset < batch.sizeInBytes;
}

/** If the read starts with an intact sparse batch, returns a function that finds its stretch at `fetchOffset`. */
export function stretchAt({ records }: ReadRecords, fetchOffset: number) {
  const [batch] = records.length === 0 ? [] : batches(records[0]!);
  if (batch === undefined || !isSparse(batch) || !batch.isValid()) return undefined;
  return (excerpt: Excerpt) => findStretch(batch, Math.max(fetchOffset, batch.baseOffset), excerpt);
}

async function findStretch(batch: BatchView, fromOffset: number, excerpt: Excerpt): Promise<Stretch> {
  const gapUntil = (nextOffset: number) => ({
    firstOffset: fromOffset,
    lastOffset: Math.min(nextOffset - 1, batch.lastOffset),
    isDeliverable: false,
  });
  const recordAt = (firstOffset: number) => ({
    firstOffset,
    lastOffset: Math.min(firstOffset + MAX_GAP - 1, batch.lastOffset),
    isDeliverable: true,
  });
  try {
    const limits = { fromOffset, maxRecords: 1, maxBytes: 1, maxRecordBytes: MAX_RECORD_BYTES };
    const part = allBatches(await excerpt(batch.bytes(), limits))[0]!;
    const [record] = inlineRecords(part);
    if (record === undefined || record.offset > batch.lastOffset) return gapUntil(part.nextOffset);
    return recordAt(Math.max(record.offset, fromOffset));
  } catch (failure) {
    return isMalformed(failure) && !mayHaveRecord(batch, fromOffset)
      ? gapUntil(batch.nextOffset)
      : recordAt(fromOffset);
  }
}

/** Limits the batches of a read to the stretch of the first one, or else to those before the next sparse one. */
export function withoutLongGaps(found: readonly FoundBatch[], stretch: Stretch | undefined): readonly FoundBatch[] {
  const first = found[0]!;
  if (stretch !== undefined && first.isDeliverable) return [{ ...first, ...stretch }];
  const end = found.findIndex(({ view, isDeliverable }, at) => at > 0 && isDeliverable && isSparse(view));
  return end < 0 ? found : found.slice(0, end);
}
