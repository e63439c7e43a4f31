/**
 * Extracts the acquired records from ShareFetch batches, which may also contain records acquired by other consumers.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import {
  type BatchView,
  batches,
  type Record,
  recordBytes,
  records,
  recordsIn,
} from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import type { Unpacker } from '../unpacker.ts';

/** The maximum number of bytes decompressed in one step. */
const EXCERPT_BYTES = 1024 * 1024;

export interface AcquiredRecords {
  /** The records by offset. Control markers and records removed by compaction are absent. */
  readonly found: ReadonlyMap<number, Record | 'too large' | 'corrupt'>;
  /** How many of the requested offsets were looked up before the decompression budget ran out. */
  readonly count: number;
}

/**
 * Returns the records at `offsets`, which must be in ascending order. Throws a `KafkaError` if the data is malformed.
 */
export async function recordsAt(
  bytes: Buffer,
  offsets: readonly number[],
  unpacker: Unpacker,
): Promise<AcquiredRecords> {
  const found = new Map<number, Record | 'too large' | 'corrupt'>();
  let next = 0;
  // The header of a corrupt batch cannot be trusted, so all offsets up to the next valid batch are treated as corrupt.
  let isAfterCorrupt = false;
  const skipTo = (offset: number): void => {
    for (; next < offsets.length && offsets[next]! < offset; next++) {
      if (isAfterCorrupt) found.set(offsets[next]!, 'corrupt');
    }
  };
  for (const batch of batches(bytes)) {
    if (next === offsets.length) break;
    if (!batch.isValid()) {
      isAfterCorrupt = true;
      continue;
    }
    if (batch.magic >= 2 || isAfterCorrupt) skipTo(batch.baseOffset);
    isAfterCorrupt = false;
    if (batch.isControl) continue;
    while (next < offsets.length && offsets[next]! <= batch.lastOffset) {
      const fromOffset = offsets[next]!;
      if (unpacker.isSpent) return { found, count: next };
      const limits = { fromOffset, maxRecords: offsets.length - next, maxBytes: EXCERPT_BYTES };
      const part = await unpacker.part(batch, limits);
      if (part instanceof KafkaError) {
        // Mark only this record as too large, so that the other records can still be delivered.
        found.set(fromOffset, 'too large');
        next++;
        continue;
      }
      for (const record of recordsFrom(part, fromOffset)) {
        skipTo(record.offset);
        if (next === offsets.length) break;
        if (offsets[next] === record.offset) found.set(record.offset, record);
      }
      skipTo(Math.max(part.nextOffset, fromOffset + 1));
    }
  }
  skipTo(Number.POSITIVE_INFINITY);
  return { found, count: offsets.length };
}

/**
 * Returns a batch's records starting at `fromOffset`. Earlier records are skipped without being decoded, because the
 * broker sends the whole batch even if only one of its records was acquired.
 */
function recordsFrom(batch: BatchView, fromOffset: number): Iterable<Record> {
  if (batch.magic < 2 || batch.count === 0 || batch.baseOffset >= fromOffset) return records(batch);
  const body = recordBytes(batch);
  const cursor = new RecordCursor(batch, body);
  const fromDelta = fromOffset - batch.baseOffset;
  while (cursor.next()) if (cursor.offsetDelta >= fromDelta) break;
  return recordsIn(batch, () => body.subarray(cursor.start), batch.count - cursor.index);
}
