/**
 * Extracts from a batch only the records that an in-process reader has requested, because the whole batch may
 * decompress to a gigabyte.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import { allBatches, BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch, withCodec } from '../../../protocol/records/builder.ts';
import { DEFAULT_MAX_DECOMPRESSED_BYTES } from '../../../protocol/records/compression.ts';
import { COUNT, LAST_OFFSET_DELTA } from '../../../protocol/records/layout.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { MAX_HASHED_LENGTH } from '../collections/safe-keys.ts';
import type { Executor, Requester } from '../platform/workers/executor.ts';
import { decompression, isCheapToWalk, runInWorker, tryOnEventLoop } from './decompression.ts';
import { withRecordBytes } from './temporary-records.ts';

/**
 * The maximum combined number of records and headers in an excerpt. Decoding that many objects blocks the event loop
 * for a few milliseconds.
 */
const MAX_OBJECTS = 20_000;
/** The maximum number of headers per record, because a record cannot be decoded incrementally. */
export const MAX_HEADERS = 10_000;
/** The limit for a compressed message from before Kafka 0.11, whose inner messages are all decoded at once. */
const MAX_LEGACY_BYTES = 16 * 1024 ** 2;
/** The default `maxRecordBytes` of clients in a broker process. */
export const MAX_RECORD_BYTES = 8 * 1024 ** 2;

export interface ExcerptLimits {
  /** The batch's topic, if its own size limit may raise the client's. */
  readonly topic?: string;
  readonly fromOffset: number;
  readonly maxRecords: number;
  /** The excerpt ends with the record that brings its records and headers to this number. Default: `MAX_OBJECTS`. */
  readonly maxObjects?: number | undefined;
  /** The maximum total size of the records. At least one record is returned. */
  readonly maxBytes: number;
  /**
   * The size limit for a record. The excerpt stops before a larger record, or fails with
   * MESSAGE_TOO_LARGE if that record is at `fromOffset`.
   */
  readonly maxRecordBytes?: number | undefined;
}

/**
 * Extracts records from a batch, starting at `fromOffset`, and returns them as an uncompressed batch. It includes as
 * many records as the limits allow, and always covers at least one offset. The next read must start at the end offset of
 * the returned batch.
 */
export type Excerpt = (batch: Buffer, limits: ExcerptLimits) => Promise<Buffer>;

export type ExcerptFor = (requester: Requester) => Excerpt;

export interface ExcerptInput extends ExcerptLimits {
  /** A single record batch. */
  readonly records: Uint8Array;
}

/**
 * Builds an uncompressed batch, without a valid checksum, from the records starting at `fromOffset`. The next read
 * starts where this batch ends. Stops before a record with too many headers or an oversized header key, or fails with
 * MESSAGE_TOO_LARGE if no offset comes before that record. The caller then need not try each offset of a gap.
 */
export const excerpt = decompression('excerpt', (input: ExcerptInput, maxBytes): Uint8Array => {
  const { buffer, byteOffset, byteLength } = input.records;
  const stored = allBatches(Buffer.from(buffer, byteOffset, byteLength))[0]!;
  const batch = stored.magic < 2 ? uncompressedBatch(stored, maxBytes) : stored;
  return withRecordBytes(batch, maxBytes, (body) => extract(batch, body, input));
});

function extract(batch: BatchView, body: Buffer, input: ExcerptLimits): Buffer {
  const cursor = new RecordCursor(batch, body);
  const fromDelta = input.fromOffset - batch.baseOffset;
  let { lastOffsetDelta } = batch;
  // The byte position in `body` of the excerpt's first record.
  let start = 0;
  let count = 0;
  let objects = 0;
  let reachesEnd = true;
  const { maxObjects = MAX_OBJECTS } = input;

  while (cursor.next()) {
    const excess = excessOf(cursor, input.maxRecordBytes);
    if (cursor.offsetDelta < fromDelta) {
      start = cursor.end;
      continue;
    }

    // A record that exceeds a limit fails only the read that starts exactly at its offset. A read that starts earlier
    // ends before it, even if the excerpt then covers nothing but an offset gap.
    const isAtRequestedOffset = count === 0 && cursor.offsetDelta <= Math.max(fromDelta, 0);
    if (excess !== undefined && isAtRequestedOffset) {
      const offset = batch.baseOffset + cursor.offsetDelta;
      throw new KafkaError(
        'MESSAGE_TOO_LARGE',
        `the record at offset ${offset} has ${excess}; continue at offset ${offset + 1}, or read it with a Kafka client`,
      );
    }

    const isFull = count >= input.maxRecords || cursor.end - start > input.maxBytes || objects >= maxObjects;
    if (excess !== undefined || (isFull && count > 0)) {
      // End before this record, but always advance, even in a mirrored batch whose offsets do not increase.
      lastOffsetDelta = Math.max(cursor.offsetDelta - 1, fromDelta, 0);
      reachesEnd = false;
      break;
    }

    count++;
    objects += cursor.objects;
  }

  if (batch.compression === 'none' && reachesEnd && start === 0) return batch.bytes();
  const made = withCodec(batch, 'none', body.subarray(start, reachesEnd ? body.length : cursor.start));
  made.writeInt32BE(count, COUNT);
  made.writeInt32BE(lastOffsetDelta, LAST_OFFSET_DELTA);
  return made;
}

/** Returns all records of a batch as an uncompressed batch in message format v2. */
export function uncompressedBatch(batch: BatchView, maxBytes?: number): BatchView {
  if (batch.magic >= 2) {
    if (batch.compression === 'none') return batch;
    return withRecordBytes(batch, maxBytes, (body) => new BatchView(withCodec(batch, 'none', body)));
  }
  const messages = batch.legacyMessages(Math.min(maxBytes ?? MAX_LEGACY_BYTES, MAX_LEGACY_BYTES));
  const baseOffset = messages[0]!.offset;
  const lastOffsetDelta = batch.lastOffset - baseOffset;
  const converted = messages.map((message) => ({ ...message, offsetDelta: message.offset - baseOffset }));
  // Message format v2 stores offset deltas as signed 32-bit integers.
  if ([lastOffsetDelta, ...converted.map(({ offsetDelta }) => offsetDelta)].some((delta) => delta !== (delta | 0))) {
    throw new KafkaError('INVALID_RECORD', `the record at offset ${batch.lastOffset} contains invalid offsets`);
  }
  return new BatchView(buildBatch(converted, { baseOffset, lastOffsetDelta }));
}

/** Describes the limit that the current record exceeds, if any. */
function excessOf(cursor: RecordCursor, maxRecordBytes = Number.POSITIVE_INFINITY): string | undefined {
  const { start, end, objects } = cursor;
  if (end - start > maxRecordBytes) return `${end - start} bytes, more than http.consume.max.record.bytes`;
  if (objects - 1 > MAX_HEADERS) return `${objects - 1} headers, more than ${MAX_HEADERS}`;
  // Limit the length of header keys, because they become property names (ADR 0075).
  const keyBytes = end - start > MAX_HASHED_LENGTH ? cursor.longestHeaderKey : 0;
  return keyBytes > MAX_HASHED_LENGTH ? `a header key of ${keyBytes} bytes, more than ${MAX_HASHED_LENGTH}` : undefined;
}

/** Returns the function that in-process clients use to extract the requested records from a batch. */
export function excerptsBy(executor: Executor, maxBatchBytes = DEFAULT_MAX_DECOMPRESSED_BYTES): ExcerptFor {
  return (requester) => async (records, limits) => {
    const input = { records, ...limits };
    const { buffer, byteOffset, byteLength } = isCheapToWalk(allBatches(records)[0]!)
      ? excerpt.run(input)
      : (tryOnEventLoop(excerpt, input) ?? (await runInWorker(excerpt, input, executor, maxBatchBytes, requester)));
    return Buffer.from(buffer, byteOffset, byteLength);
  };
}
