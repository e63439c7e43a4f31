/**
 * Validates batch headers and checksums before an append, like Kafka's `UnifiedLog.analyzeAndValidateRecords` and
 * `LogValidator.validateBatch`. `prepare.ts` validates the individual records.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches, BATCH_HEADER_BYTES, type BatchView, batches } from '../../../../protocol/records/batch.ts';
import { WRONG_OFFSETS } from '../../../../protocol/samsa/diagnostics.ts';
import type { BatchOrigin } from '../admission/producer-checks.ts';
import type { LogConfig } from '../log-config.ts';

/**
 * Validates and returns the batches in `buffer`.
 * @param name the partition name, for error messages
 * @throws INVALID_RECORD, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE, UNSUPPORTED_COMPRESSION_TYPE
 */
export function validateForLeader(
  buffer: Buffer,
  origin: Exclude<BatchOrigin, 'replication'>,
  config: LogConfig,
  name: string,
): BatchView[] {
  const found = allBatches(buffer);
  const last = found.at(-1);
  if (last === undefined) {
    throw new KafkaError(
      'INVALID_RECORD',
      `the request has no complete batch for ${name}; send one, or omit the partition`,
    );
  }
  if (last.start + last.sizeInBytes !== buffer.length) {
    throw new KafkaError(
      'INVALID_RECORD',
      `${buffer.length - last.start - last.sizeInBytes} trailing bytes after the last complete batch for ${name}`,
    );
  }

  for (const batch of found) {
    if (batch.magic !== 2) {
      throw new KafkaError(
        'INVALID_RECORD',
        `a record batch for ${name} has magic ${batch.magic}; only 2 is supported`,
      );
    }
  }

  if (origin === 'client' && found.length > 1) {
    throw new KafkaError('INVALID_RECORD', `the request has ${found.length} batches for ${name}; only one is accepted`);
  }
  if (buffer.length > config.segmentBytes) {
    throw new KafkaError(
      'RECORD_LIST_TOO_LARGE',
      `an append of ${buffer.length} bytes to ${name} exceeds segment.bytes (${config.segmentBytes})`,
    );
  }

  for (const batch of found) {
    checkFrame(batch, config, name);
    if (origin === 'client') checkClientBatch(batch, name);
  }
  return found;
}

/**
 * Checks batches from the leader: checksums must be valid and offsets must increase. An incomplete batch at the end is
 * ignored.
 */
export function validateForFollower(buffer: Buffer, name: string): BatchView[] {
  const found: BatchView[] = [];
  let lastOffset = -1;
  for (const batch of batches(buffer)) {
    if (!batch.isValid()) throw corrupt(batch, name);
    if (batch.lastOffset <= lastOffset) {
      throw new KafkaError(
        'CORRUPT_MESSAGE',
        `batches for ${name} are out of order: offset ${batch.lastOffset} comes after ${lastOffset}`,
      );
    }
    ({ lastOffset } = batch);
    found.push(batch);
  }
  return found;
}

function checkFrame(batch: BatchView, config: LogConfig, name: string): void {
  const { sizeInBytes } = batch;
  if (sizeInBytes > config.maxMessageBytes) {
    throw new KafkaError(
      'MESSAGE_TOO_LARGE',
      `a batch for ${name} has ${sizeInBytes} bytes, but max.message.bytes is ${config.maxMessageBytes}; send less at once, or raise the limit`,
    );
  }
  if (sizeInBytes < BATCH_HEADER_BYTES || !batch.isValid()) throw corrupt(batch, name);
}

function corrupt(batch: BatchView, name: string): KafkaError {
  return new KafkaError(
    'CORRUPT_MESSAGE',
    `a batch for ${name} does not match its checksum ${batch.checksum}; it was damaged or encoded incorrectly`,
  );
}

function checkClientBatch(batch: BatchView, name: string): void {
  if (batch.baseOffset !== 0) {
    throw invalid(`a client batch for ${name} must have base offset 0, not ${batch.baseOffset}`);
  }
  const { count, lastOffsetDelta } = batch;
  if (count <= 0) throw invalid(`a batch for ${name} declares ${count} records; it needs at least one`);
  if (count !== lastOffsetDelta + 1) {
    throw invalid(
      `${WRONG_OFFSETS}: a batch for ${name} has ${count} records, so its last offset delta must be ${count - 1}, not ${lastOffsetDelta}`,
    );
  }
  if (batch.isControl) throw invalid(`a batch for ${name} has the control flag, which only brokers may set`);
  if (batch.producerId >= 0 && batch.baseSequence < 0) {
    throw invalid(
      `a batch for ${name} has producer ID ${batch.producerId} and sequence ${batch.baseSequence}; an idempotent producer counts from 0`,
    );
  }
  // Read the property only to validate it: the getter throws if the codec is unknown.
  void batch.compression;
}

function invalid(message: string): KafkaError {
  return new KafkaError('INVALID_RECORD', message);
}
