/**
 * Extracts the acquired records from ShareFetch batches, which may also contain records acquired by other consumers.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { batches, type Record } from '../../../protocol/records/batch.ts';
import { inlineRecordsFrom } from '../../common/records/inline.ts';
import type { Unpacker } from '../../common/records/unpacker.ts';

/** The maximum number of bytes decompressed in one step. */
const EXCERPT_BYTES = 1024 * 1024;

export interface AcquiredRecords {
  /**
   * The records by offset, or the error for one that is too large. Control markers and records removed by compaction
   * are absent.
   */
  readonly found: ReadonlyMap<number, Record | KafkaError | 'corrupt'>;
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
  const found = new Map<number, Record | KafkaError | 'corrupt'>();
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
        found.set(fromOffset, part);
        next++;
        continue;
      }

      // The broker sends the whole batch even if only one of its records was acquired.
      for (const record of inlineRecordsFrom(part, fromOffset)) {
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
