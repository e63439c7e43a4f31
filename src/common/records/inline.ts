/** Decodes records on the event loop, for batches that are small or that have already been decompressed. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type BatchView, type Record, recordBytes, records, recordsIn } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { LOOP_BYTES } from './decompression.ts';
import { MAX_HEADERS } from './excerpt.ts';

/**
 * Iterates over the records of a marker or another untrusted batch. Throws MESSAGE_TOO_LARGE rather than decompress more
 * than 256 KiB, or decode a record with more than `MAX_HEADERS` headers.
 */
export function* inlineRecords(batch: BatchView): Generator<Record> {
  if (batch.magic < 2) return yield* unpackedRecords(batch);
  for (const record of recordsIn(batch, () => recordBytes(batch, LOOP_BYTES), batch.count, MAX_HEADERS)) {
    if ('encodedHeaders' in record) {
      throw new KafkaError('MESSAGE_TOO_LARGE', `record ${record.offset} has more than ${MAX_HEADERS} headers`);
    }
    yield record;
  }
}

/** Iterates over the records of a part that an `Unpacker` has returned, which has applied its reader's limits. */
export function unpackedRecords(batch: BatchView): Generator<Record> {
  return records(batch, { maxDecompressedBytes: LOOP_BYTES });
}

/** Like `unpackedRecords` for message format v2, but skips the records below `fromOffset` without decoding them. */
export function inlineRecordsFrom(batch: BatchView, fromOffset: number): Generator<Record> {
  if (batch.count === 0 || batch.baseOffset >= fromOffset) return unpackedRecords(batch);
  const body = recordBytes(batch, LOOP_BYTES);
  const cursor = new RecordCursor(batch, body);
  const fromDelta = fromOffset - batch.baseOffset;
  while (cursor.next()) if (cursor.offsetDelta >= fromDelta) break;
  return recordsIn(batch, () => body.subarray(cursor.start), batch.count - cursor.index);
}
