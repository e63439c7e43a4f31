/**
 * Validates the records of a client batch: the per-record part of Kafka's `LogValidator`. Also rejects offsets and
 * sizes that Kafka accepts but that would mislead consumers (ADR 0032).
 */

import type { BatchView } from '../../../../protocol/records/batch.ts';
import { NO_TIMESTAMP } from '../../../../protocol/records/record.ts';
import { RecordCursor } from '../../../../protocol/records/record-cursor.ts';
import { WRONG_OFFSETS } from '../../../../protocol/samsa/diagnostics.ts';
import type { LogConfig } from '../log-config.ts';
import { InvalidRecordError, type RecordError } from './invalid-record-error.ts';
import { SCHEDULE_HEADER_KEYS } from './scheduled-records.ts';

export interface RecordRules {
  /** A test broker that acts as Apache Kafka sets `ignoresScheduleHeaders`, and stores them like any other header. */
  readonly config: LogConfig & { readonly ignoresScheduleHeaders?: true };
  readonly nowMs: number;
  /** The partition name, for error messages. */
  readonly name: string;
}

/** The maximum number of record errors reported, which limits the size of the Produce response. */
const MAX_RECORD_ERRORS = 1000;

/**
 * Validates the structure, offsets, keys and timestamps. Like Kafka, corrects a wrong max timestamp in the header.
 * @param body the batch's decompressed records; omit it for an uncompressed batch
 * @returns whether a record has a schedule header that takes effect
 * @throws INVALID_RECORD, INVALID_TIMESTAMP
 */
export function checkRecords(batch: BatchView, rules: RecordRules, body?: Buffer): boolean {
  const cursor = new RecordCursor(batch, body);
  const { baseTimestamp } = batch;
  const absentDelta = NO_TIMESTAMP - baseTimestamp;

  let lowest = Number.POSITIVE_INFINITY;
  let highest = Number.NEGATIVE_INFINITY;
  let hasKeys = true;
  let hasScheduled = false;
  while (cursor.next()) {
    if (cursor.offsetDelta !== cursor.index) throw outOfOrder(cursor, rules);
    const delta = cursor.timestampDelta;
    if (delta > highest) highest = delta;
    if (delta < lowest && delta !== absentDelta) lowest = delta;
    if (!cursor.hasKey) hasKeys = false;
    if (cursor.hasHeaders && cursor.hasHeader(SCHEDULE_HEADER_KEYS)) {
      hasScheduled = rules.config.ignoresScheduleHeaders !== true;
    }
  }

  const { config, nowMs } = rules;
  const { messageTimestampType, messageTimestampBeforeMaxMs: beforeMs, messageTimestampAfterMaxMs: afterMs } = config;
  const isCreateTime = messageTimestampType === 'CreateTime';
  const isStamped = batch.timestampType === 'LogAppendTime';
  const isInRange =
    !isCreateTime || (baseTimestamp + lowest >= nowMs - beforeMs && baseTimestamp + highest <= nowMs + afterMs);
  if (isStamped || !isInRange || (!hasKeys && config.cleanupPolicy.has('compact'))) checkEach(batch, rules, body);

  if (!isCreateTime) return hasScheduled;
  if (isStamped) {
    // Like Kafka, accept a client batch that is marked LogAppendTime, for example because it was copied from another
    // topic, but reset its timestamp type.
    batch.setMaxTimestamp('CreateTime', batch.exactMaxTimestamp);
    return hasScheduled;
  }

  const max = Math.max(baseTimestamp + highest, NO_TIMESTAMP);
  if (!Number.isSafeInteger(baseTimestamp) || !Number.isSafeInteger(max)) correctExactly(batch, body);
  else if (max !== batch.maxTimestamp) batch.setMaxTimestamp('CreateTime', max);
  return hasScheduled;
}

/**
 * Corrects the batch's max timestamp using bigint arithmetic, for timestamps outside the safe integer range of ±(2^53 −
 * 1).
 */
function correctExactly(batch: BatchView, body: Buffer | undefined): void {
  let max: number | bigint = NO_TIMESTAMP;
  for (const cursor = new RecordCursor(batch, body); cursor.next();) {
    const { timestamp } = cursor;
    if (timestamp > max) max = timestamp;
  }
  if (BigInt(max) !== batch.exactMaxTimestamp) batch.setMaxTimestamp('CreateTime', max);
}

/** Validates each record in the batch, and throws a single error that lists the invalid records, if there are any. */
function checkEach(batch: BatchView, rules: RecordRules, body: Buffer | undefined): void {
  const errors: RecordError[] = [];
  let hasBadTimestamps = false;
  const needsKeys = rules.config.cleanupPolicy.has('compact');
  const cursor = new RecordCursor(batch, body);
  while (errors.length < MAX_RECORD_ERRORS && cursor.next()) {
    const isKeyMissing = needsKeys && !cursor.hasKey;
    const message = isKeyMissing
      ? `the record has no key, which ${rules.name} requires because its cleanup.policy includes compact`
      : timestampFault(batch, cursor, rules);
    if (message === undefined) continue;
    hasBadTimestamps ||= !isKeyMissing;
    errors.push({ batchIndex: cursor.index, message });
  }
  if (errors.length > 0) {
    throw new InvalidRecordError(hasBadTimestamps ? 'INVALID_TIMESTAMP' : 'INVALID_RECORD', errors);
  }
}

function timestampFault(batch: BatchView, { timestamp: sent }: RecordCursor, rules: RecordRules) {
  const { nowMs, config } = rules;
  const { messageTimestampType, messageTimestampBeforeMaxMs: beforeMs, messageTimestampAfterMaxMs: afterMs } = config;
  const isStamped = batch.timestampType === 'LogAppendTime';
  const timestamp = isStamped ? batch.exactMaxTimestamp : sent;
  if (messageTimestampType === 'LogAppendTime' || Number(timestamp) === NO_TIMESTAMP) {
    if (!isStamped) return undefined;
    return 'the batch is marked LogAppendTime, which only brokers may set; send it as CreateTime';
  }
  const earliest = nowMs - beforeMs;
  const latest = nowMs + afterMs;
  if (timestamp >= earliest && timestamp <= latest) return undefined;
  const limit =
    timestamp < earliest
      ? `message.timestamp.before.max.ms (${beforeMs})`
      : `message.timestamp.after.max.ms (${afterMs})`;
  return `timestamp ${timestamp} is further from the broker's time ${nowMs} than ${limit} allows; check both clocks`;
}

/** The error for a record whose offset is out of sequence. Consumers and compaction rely on consecutive offsets. */
function outOfOrder({ offsetDelta, index }: RecordCursor, { name }: RecordRules): InvalidRecordError {
  const message = `${WRONG_OFFSETS}: a record for ${name} has offset delta ${offsetDelta} instead of ${index}`;
  return new InvalidRecordError('INVALID_RECORD', [{ batchIndex: index, message }]);
}
