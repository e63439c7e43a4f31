/**
 * Validates batch headers and checksums before an append, like Kafka's `UnifiedLog.analyzeAndValidateRecords` and
 * `LogValidator.validateBatch`. `prepare.ts` validates the individual records.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches, BATCH_HEADER_BYTES, type BatchView, batches } from '../../../../protocol/records/batch.ts';
import type { LogConfig } from '../log-config.ts';
import type { BatchOrigin } from './producer-checks.ts';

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
    throw new KafkaError('INVALID_RECORD', `Produce requests must have at least one record batch for ${name}`);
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
      `The record batch size in the append to ${name} is ${sizeInBytes} bytes which exceeds the maximum configured value of ${config.maxMessageBytes}.`,
    );
  }
  if (sizeInBytes < BATCH_HEADER_BYTES || !batch.isValid()) throw corrupt(batch, name);
}

function corrupt(batch: BatchView, name: string): KafkaError {
  return new KafkaError(
    'CORRUPT_MESSAGE',
    `Record is corrupt (stored crc = ${batch.checksum}) in topic partition ${name}.`,
  );
}

function checkClientBatch(batch: BatchView, name: string): void {
  if (batch.baseOffset !== 0) {
    throw invalid(`a client batch for ${name} must have base offset 0, not ${batch.baseOffset}`);
  }
  const { count, lastOffsetDelta } = batch;
  if (count <= 0) throw invalid(`Invalid reported count for record batch: ${count} in topic partition ${name}`);
  if (count !== lastOffsetDelta + 1) {
    throw invalid(
      `Inconsistent batch offset range [0, ${lastOffsetDelta}] and count of records ${count} in topic partition ${name}`,
    );
  }
  if (batch.isControl) throw invalid(`Clients are not allowed to write control records in topic partition ${name}`);
  if (batch.producerId >= 0 && batch.baseSequence < 0) {
    throw invalid(
      `Invalid sequence number ${batch.baseSequence} in record batch with producerId ${batch.producerId} in topic partition ${name}`,
    );
  }
  // Read the property only to validate it: the getter throws if the codec is unknown.
  void batch.compression;
}

function invalid(message: string): KafkaError {
  return new KafkaError('INVALID_RECORD', message);
}
