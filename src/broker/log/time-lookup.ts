/** Finds a record inside a batch by its timestamp. */
import { allBatches, type BatchView, records } from '../../../protocol/records/batch.ts';
import { DEFAULT_MAX_DECOMPRESSED_BYTES } from '../../../protocol/records/compression.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { decompression } from '../../common/records/decompression.ts';
import { withRecordBytes } from '../../common/records/temporary-records.ts';
import { checkRecordSizes } from './record-sizes.ts';

export interface FoundRecord {
  readonly offset: number;
  /** The record's timestamp. It is a bigint if it exceeds 2^53. */
  readonly timestamp: number | bigint;
}

export interface TimeLookupInput {
  /** The record batch to search. The buffer must contain exactly one batch. */
  readonly records: Uint8Array;
  readonly timestamp: number | bigint;
  /** Records below this offset are ignored. */
  readonly minOffset: number;
  /** `max.decompressed.message.bytes` */
  readonly maxRecordBytes: number;
}

/** Finds the first record in the batch whose timestamp is at or after `timestamp`. */
export const timeLookup = decompression(
  'time-lookup',
  (input: TimeLookupInput, maxBytes = DEFAULT_MAX_DECOMPRESSED_BYTES): { readonly found: FoundRecord | undefined } => {
    const { buffer, byteOffset, byteLength } = input.records;
    const batch = allBatches(Buffer.from(buffer, byteOffset, byteLength))[0]!;
    if (batch.magic < 2) return { found: findLegacy(batch, input, maxBytes) };
    return { found: withRecordBytes(batch, maxBytes, (body) => find(batch, body, input)) };
  },
);

function find(batch: BatchView, body: Buffer, input: TimeLookupInput): FoundRecord | undefined {
  const { timestamp, minOffset, maxRecordBytes } = input;
  const { baseOffset, maxTimestamp } = batch;
  const common = Number.isSafeInteger(maxTimestamp) ? maxTimestamp : batch.exactMaxTimestamp;
  const isStamped = batch.timestampType === 'LogAppendTime';
  checkRecordSizes(batch, body, maxRecordBytes);
  const cursor = new RecordCursor(batch, body);
  while (cursor.next()) {
    const found = isStamped ? common : cursor.timestamp;
    const offset = baseOffset + cursor.offsetDelta;
    if (found >= timestamp && offset >= minOffset) return { offset, timestamp: found };
  }
  return undefined;
}

function findLegacy(
  batch: BatchView,
  { timestamp, minOffset }: TimeLookupInput,
  maxDecompressedBytes: number,
): FoundRecord | undefined {
  for (const { offset, timestamp: nearest, exactTimestamp } of records(batch, { maxDecompressedBytes })) {
    const found = exactTimestamp ?? nearest;
    if (found >= timestamp && offset >= minOffset) return { offset, timestamp: found };
  }
  return undefined;
}
