import { KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';

/**
 * Enforces `max.decompressed.message.bytes` wherever the broker decompresses a batch. As in Kafka, records in
 * uncompressed batches may be larger. Throws `INVALID_RECORD` with Kafka's message.
 * @param batch a batch with magic 2
 * @param body the batch's decompressed records
 */
export function checkRecordSizes(batch: BatchView, body: Buffer, maxRecordBytes: number): void {
  if (body.length <= maxRecordBytes || batch.compression === 'none') return;
  for (const cursor = new RecordCursor(batch, body); cursor.next();) {
    const { sizeInBytes } = cursor;
    if (sizeInBytes <= maxRecordBytes) continue;
    throw new KafkaError(
      'INVALID_RECORD',
      `a record has ${sizeInBytes} bytes after decompression, but max.decompressed.message.bytes is ${maxRecordBytes}; send smaller records, or raise the limit`,
    );
  }
}
