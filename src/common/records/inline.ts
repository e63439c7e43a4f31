/** Decodes records on the event loop, for batches that are small or that have already been decompressed. */
import { type BatchView, type Record, recordBytes, records, recordsIn } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { LOOP_BYTES } from './decompression.ts';

/**
 * Iterates over the records of a marker, an uncompressed batch, or a part that an `Unpacker` has returned. Throws
 * MESSAGE_TOO_LARGE rather than decompress more than 256 KiB.
 */
export function inlineRecords(batch: BatchView): Generator<Record> {
  return records(batch, { maxDecompressedBytes: LOOP_BYTES });
}

/** Like `inlineRecords` for message format v2, but skips the records below `fromOffset` without decoding them. */
export function inlineRecordsFrom(batch: BatchView, fromOffset: number): Generator<Record> {
  if (batch.count === 0 || batch.baseOffset >= fromOffset) return inlineRecords(batch);
  const body = recordBytes(batch, LOOP_BYTES);
  const cursor = new RecordCursor(batch, body);
  const fromDelta = fromOffset - batch.baseOffset;
  while (cursor.next()) if (cursor.offsetDelta >= fromDelta) break;
  return recordsIn(batch, () => body.subarray(cursor.start), batch.count - cursor.index);
}
