/**
 * Splits the records of a controller operation into metadata log batches, using Kafka's size limits. Uses a metadata
 * transaction if the records do not fit into one batch.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { MetadataVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { RecordWriter } from './decision.ts';

/** Kafka's limits for a metadata log batch. */
const MAX_BATCH_RECORDS = 10_000;
const MAX_BATCH_BYTES = 8 * 1024 * 1024;
/**
 * The maximum number of bytes that a record takes in addition to its payload, for its length fields, offset and
 * timestamp deltas, and attributes.
 */
const RECORD_OVERHEAD_BYTES = 32;
const BATCH_OVERHEAD_BYTES = 128;

/**
 * Splits records into batches. If `isAtomic` is set, the records take effect together, using a metadata transaction if
 * necessary (KIP-868). Throws RECORD_LIST_TOO_LARGE if a single record exceeds the batch size limit, because appending
 * such a record would make the node stop.
 */
export function inBatches(
  records: readonly MetadataRecord[],
  state: MetadataImage,
  isAtomic: boolean,
): readonly (readonly MetadataRecord[])[] {
  const batches = split(records);
  return batches.length > 1 && isAtomic ? split(inTransaction(records, state)) : batches;
}

function inTransaction(records: readonly MetadataRecord[], state: MetadataImage): MetadataRecord[] {
  const writer = new RecordWriter(state);
  if (writer.metadataVersion < MetadataVersion.TRANSACTIONS) {
    throw new KafkaError('POLICY_VIOLATION', 'the request generates more records than fit into one metadata log batch');
  }
  return [
    writer.write('BeginTransactionRecord', { name: 'large request' }),
    ...records,
    writer.write('EndTransactionRecord', {}),
  ];
}

function split(records: readonly MetadataRecord[]): MetadataRecord[][] {
  const batches: MetadataRecord[][] = [];
  let batch: MetadataRecord[] = [];
  let size = BATCH_OVERHEAD_BYTES;
  for (const record of records) {
    const recordSize = record.frame.length + RECORD_OVERHEAD_BYTES;
    if (recordSize > MAX_BATCH_BYTES) throw recordTooLarge(recordSize);
    if (batch.length === MAX_BATCH_RECORDS || (batch.length > 0 && size + recordSize > MAX_BATCH_BYTES)) {
      batches.push(batch);
      batch = [];
      size = BATCH_OVERHEAD_BYTES;
    }
    batch.push(record);
    size += recordSize;
  }
  if (batch.length > 0) batches.push(batch);
  return batches;
}

function recordTooLarge(sizeBytes: number): KafkaError {
  return new KafkaError(
    'RECORD_LIST_TOO_LARGE',
    `The change needs ${sizeBytes} bytes in the metadata log, where a batch holds at most ${MAX_BATCH_BYTES}. ` +
      'Split it into smaller requests.',
  );
}
