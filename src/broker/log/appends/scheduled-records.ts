/** Takes the records with a schedule header out of a client batch, so that they never reach the log (ADR 0098). */
import { KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView, type RecordHeader } from '../../../../protocol/records/batch.ts';
import { sealed } from '../../../../protocol/records/builder.ts';
import { ATTRIBUTES, COMPRESSION_MASK, COUNT } from '../../../../protocol/records/layout.ts';
import { RecordCursor } from '../../../../protocol/records/record-cursor.ts';
import { DELAY_HEADER, DELIVER_AT_HEADER, isScheduleHeader } from '../../../../protocol/samsa/scheduling.ts';
import type { LogConfig } from '../log-config.ts';
import { InvalidRecordError } from './invalid-record-error.ts';

export const SCHEDULE_HEADER_KEYS = [DELAY_HEADER, DELIVER_AT_HEADER].map((key) => Buffer.from(key));

/**
 * Limits on the scheduled records in one batch. They are needed because the scheduler decodes the records on the event
 * loop.
 */
const MAX_RECORDS = 20_000;
const MAX_OBJECTS = 100_000;
export const MAX_SCHEDULED_HEADERS = 1000;
const MAX_BYTES = 16 * 1024 ** 2;
/** The limit for a compressed batch, which costs its sender nothing, unless the topic allows larger batches. */
const MAX_DECOMPRESSED_BYTES = 4 * 1024 ** 2;
const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)$/;

/**
 * Parses a record's schedule header, which specifies either a delay or a delivery time.
 * @throws INVALID_RECORD
 */
export function scheduleOf(headers: readonly RecordHeader[]): { readonly isDelay: boolean; readonly ms: number } {
  const [header, second] = headers.filter(isScheduleHeader);
  if (header === undefined || second !== undefined) {
    throw new KafkaError('INVALID_RECORD', `expected exactly one ${DELAY_HEADER} or ${DELIVER_AT_HEADER} header`);
  }
  const isDelay = header.key === DELAY_HEADER;
  const text = header.value?.toString('latin1', 0, 64) ?? '';
  if (/^\d{1,15}$/.test(text)) return { isDelay, ms: Number(text) };
  const ms = !isDelay && ISO_TIME.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isFinite(ms)) return { isDelay, ms };
  const expected = isDelay ? 'such as "60000"' : 'since 1970, or a time such as "2030-01-31T09:00:00Z"';
  // The value is not quoted, because the message also appears in traces and findings.
  const message = `header ${header.key} must be text with a number of milliseconds ${expected}`;
  throw new KafkaError('INVALID_RECORD', message);
}

/** @throws MESSAGE_TOO_LARGE, on which the Java producer splits the batch */
function checkSchedulingBytes(batch: BatchView, bodyBytes: number, { maxMessageBytes }: LogConfig): void {
  const allowedBytes = batch.compression === 'none' ? MAX_BYTES : Math.max(MAX_DECOMPRESSED_BYTES, maxMessageBytes);
  const maxBytes = Math.min(allowedBytes, MAX_BYTES);
  if (bodyBytes <= maxBytes) return;
  const limit = `a batch with scheduled records can have at most ${maxBytes} bytes before compression`;
  throw new KafkaError('MESSAGE_TOO_LARGE', `${limit}, not ${bodyBytes}; lower the producer's batch.size`);
}

/**
 * Returns the result of `encodeRest` as `records`, and an uncompressed batch with the `scheduled` records. Those are
 * copied at most once, because the garbage of large ones adds up. They share memory with an uncompressed `batch` only
 * if `records` is empty.
 * @param body the decompressed records of a batch that `checkRecords` has accepted
 * @param encodeRest receives an uncompressed batch with the records that are not scheduled. Like a compacted batch, it
 * keeps its original offset range and sequence numbers, even if no records remain.
 * @throws INVALID_RECORD, MESSAGE_TOO_LARGE
 */
export function splitScheduled(
  batch: BatchView,
  body: Buffer,
  { config, nowMs }: { readonly config: LogConfig; readonly nowMs: number },
  encodeRest: (rest: BatchView) => Buffer,
): { readonly records: Buffer; readonly scheduled: Buffer } {
  const { maxMessageBytes } = config;
  checkSchedulingBytes(batch, body.length, config);

  /** Slices of consecutive records: `kept` stays in the batch, and `taken` goes to the scheduler. */
  const kept: Buffer[] = [];
  const taken: Buffer[] = [];
  let keptFrom = 0;
  let takenFrom = 0;
  let count = 0;
  let keptMaxTimestamp: number | bigint = -1;
  let objects = 0;

  for (const cursor = new RecordCursor(batch, body); cursor.next();) {
    const { start, end, timestamp } = cursor;
    if (!cursor.hasHeader(SCHEDULE_HEADER_KEYS)) {
      if (timestamp > keptMaxTimestamp) keptMaxTimestamp = timestamp;
      continue;
    }

    // A scheduled record is delivered uncompressed, so a batch that contains only this record must not exceed
    // `max.message.bytes`.
    if (BATCH_HEADER_BYTES + end - start > maxMessageBytes) {
      const why = `exceeds max.message.bytes (${maxMessageBytes})`;
      throw new KafkaError('MESSAGE_TOO_LARGE', `a scheduled record of ${end - start} bytes before compression ${why}`);
    }
    // The count includes the record itself and its schedule header.
    if (cursor.objects - 2 > MAX_SCHEDULED_HEADERS) {
      throw new KafkaError('MESSAGE_TOO_LARGE', `a scheduled record can have at most ${MAX_SCHEDULED_HEADERS} headers`);
    }
    // The scheduler decodes the keys, which would change such a key, and could triple its size.
    if (!cursor.hasUtf8HeaderKeys) {
      throw new KafkaError('INVALID_RECORD', 'the header keys of a scheduled record must be valid UTF-8');
    }

    objects += cursor.objects;
    if (count++ === MAX_RECORDS || objects > MAX_OBJECTS) {
      const limits = `${MAX_RECORDS} records, and ${MAX_OBJECTS} records and headers`;
      throw new KafkaError('MESSAGE_TOO_LARGE', `one batch can schedule at most ${limits}`);
    }
    checkSchedule(cursor, nowMs, config.maxDelayMs);

    if (start > keptFrom) {
      taken.push(body.subarray(takenFrom, keptFrom));
      kept.push(body.subarray(keptFrom, start));
      takenFrom = start;
    }
    keptFrom = end;
  }
  taken.push(body.subarray(takenFrom, keptFrom));
  kept.push(body.subarray(keptFrom));

  const rest = new BatchView(sealed(Buffer.concat([headerOf(batch, batch.count - count), ...kept])));
  // An empty batch keeps its original max timestamp, because that determines when its producer's state expires.
  if (rest.count > 0) rest.setMaxTimestamp('CreateTime', keptMaxTimestamp);
  const records = encodeRest(rest);
  const isUnchanged = records.length === 0 && rest.count === 0 && batch.compression === 'none';
  const scheduled = isUnchanged ? batch.bytes() : sealed(Buffer.concat([headerOf(batch, count), ...taken]));
  return { records, scheduled };
}

/** A copy of the batch's header, for `count` uncompressed records. */
function headerOf(batch: BatchView, count: number): Buffer {
  const header = Buffer.from(batch.bytes().subarray(0, BATCH_HEADER_BYTES));
  header.writeInt32BE(count, COUNT);
  header.writeInt16BE(batch.attributes & ~COMPRESSION_MASK, ATTRIBUTES);
  return header;
}

function checkSchedule(cursor: RecordCursor, nowMs: number, maxDelayMs: number): void {
  try {
    const { isDelay, ms } = scheduleOf(cursor.headersWith(SCHEDULE_HEADER_KEYS, 2));
    const delayMs = isDelay ? ms : ms - nowMs;
    if (delayMs <= maxDelayMs) return;
    throw new KafkaError(
      'INVALID_RECORD',
      `a delay of ${delayMs} ms exceeds samsa.scheduler.max.delay.ms (${maxDelayMs})`,
    );
  } catch (failure) {
    if (!(failure instanceof KafkaError)) throw failure;
    throw new InvalidRecordError('INVALID_RECORD', [{ batchIndex: cursor.index, message: failure.message }]);
  }
}
