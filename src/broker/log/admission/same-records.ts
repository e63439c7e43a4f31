/** Tells a producer's retry from another batch with the same sequence numbers (ADR 0112). */
import { allBatches, type BatchView, storedRecordBytes } from '../../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../../protocol/records/record-cursor.ts';
import { bufferOf } from '../../../common/collections/kept-copy.ts';
import { decompression } from '../../../common/records/decompression.ts';
import { withRecordBytes } from '../../../common/records/temporary-records.ts';
import { SCHEDULE_HEADER_KEYS } from '../appends/scheduled-records.ts';

/** The result is `unknown` if the log no longer has all records of the stored batch, and the others are the same. */
export type Comparison = 'same' | 'different' | 'unknown';

/** Whether the records are identical without being decoded, as they are in most retries. */
export function hasSameBytes(stored: BatchView, sent: BatchView): boolean {
  return stored.compression === sent.compression && storedRecordBytes(stored).equals(storedRecordBytes(sent));
}

/**
 * Compares the keys, values and headers of two batches: a stored one, followed by a sent one. Timestamps do not count,
 * because kafkajs assigns new ones when it retries. Nor do scheduled records, which are not stored with their batch.
 */
export const sameRecords = decompression('same-records', (input: { readonly records: Uint8Array }, maxBytes) => {
  const [stored, sent] = allBatches(bufferOf(input.records));
  const storedBody = withRecordBytes(stored!, maxBytes, (body) => Buffer.from(body));
  return withRecordBytes(sent!, maxBytes, (sentBody): Comparison => {
    const original = new RecordCursor(stored!, storedBody);
    let hasOriginal = original.next();
    let result: Comparison = 'same';
    for (const retry = new RecordCursor(sent!, sentBody); retry.next();) {
      if (hasOriginal && original.offsetDelta === retry.offsetDelta) {
        const order = storedBody.compare(
          sentBody,
          retry.offsetDeltaAt,
          retry.end,
          original.offsetDeltaAt,
          original.end,
        );
        if (order !== 0) return 'different';
        hasOriginal = original.next();
      } else if (!retry.hasHeader(SCHEDULE_HEADER_KEYS)) {
        result = 'unknown';
      }
    }
    return result;
  });
});
