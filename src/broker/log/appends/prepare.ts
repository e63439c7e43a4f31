/**
 * Prepares batches for a leader append: validates client records, and converts batches to the topic's codec.
 * Corresponds to Kafka's `LogValidator`, except for header validation.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, type BatchView } from '../../../../protocol/records/batch.ts';
import { withCodec } from '../../../../protocol/records/builder.ts';
import { type CompressionType, compress, DecompressedTooLargeError } from '../../../../protocol/records/compression.ts';
import { expansionError, SHARED_THREAD_BYTES } from '../../../common/records/decompression.ts';
import { withRecordBytes } from '../../../common/records/temporary-records.ts';
import type { BatchOrigin } from '../admission/producer-checks.ts';
import { defaultLogConfig, type LogConfig } from '../log-config.ts';
import { checkRecordSizes } from '../record-sizes.ts';
import { checkRecords, type RecordRules } from './record-check.ts';
import { splitScheduled } from './scheduled-records.ts';

export interface PrepareRules extends RecordRules {
  readonly origin: BatchOrigin;
}

export interface PreparedBatches<Bytes extends Uint8Array = Buffer> {
  /** The batches to write to the log. */
  readonly records: Bytes;
  /** An uncompressed batch with the scheduled records that were removed from a client's batch (ADR 0098). */
  readonly scheduled?: Bytes | undefined;
}

/**
 * The highest compression levels for records above a size, largest size first. They keep a conversion to about three
 * seconds. At level 22, zstd would also need 700 MB for its tables.
 */
const MAX_LEVELS: readonly { readonly aboveBytes: number; readonly gzip: number; readonly zstd: number }[] = [
  { aboveBytes: 16 * 1024 ** 2, gzip: 4, zstd: 3 },
  { aboveBytes: 1024 ** 2, gzip: 6, zstd: 9 },
];

/**
 * Returns the batches to write: the same buffer, or a new one if a batch had to be recompressed or had scheduled
 * records. May correct max timestamps in place.
 * @param maxBytes the limit on the decompressed size of each batch
 * @throws INVALID_RECORD, INVALID_TIMESTAMP, `DecompressedTooLargeError`, and MESSAGE_TOO_LARGE if a converted batch
 * exceeds `max.message.bytes`
 */
export function prepare(
  buffer: Buffer,
  found: readonly BatchView[],
  rules: PrepareRules,
  maxBytes = rules.config.maxDecompressedBatchBytes,
): PreparedBatches {
  const changed = found.map((batch) => prepareBatch(batch, rules, maxBytes));
  if (changed.every((each) => each === undefined)) return { records: buffer };
  if (changed.length === 1) return changed[0]!;
  // Only clients schedule records, and `validateForLeader` rejects a client append with several batches.
  return { records: Buffer.concat(found.map((batch, at) => changed[at]?.records ?? batch.bytes())) };
}

/**
 * Validates a batch that can be written as it is. Returns false if it needs `prepare`, which costs much more.
 * @throws INVALID_RECORD, INVALID_TIMESTAMP
 */
export function checkInPlace(batch: BatchView, rules: PrepareRules): boolean {
  const work = workOn(batch, rules);
  return work === 'nothing' || (work === 'check' && batch.compression === 'none' && !checkRecords(batch, rules));
}

/**
 * Like `checkInPlace`, for a batch whose work is `check` and which may be compressed. Returns false if it has scheduled
 * records, because removing them means compressing the others again.
 * @throws INVALID_RECORD, INVALID_TIMESTAMP, `DecompressedTooLargeError`
 */
export function checkDecompressed(batch: BatchView, rules: PrepareRules, maxBytes: number | undefined): boolean {
  return withRecordBytes(batch, maxBytes, (body) => {
    checkRecordSizes(batch, body, rules.config.maxDecompressedMessageBytes);
    return !checkRecords(batch, rules, body);
  });
}

/**
 * Determines whether a batch must be validated, converted to another codec, or left alone. Converting a client batch
 * also validates it.
 */
export function workOn(batch: BatchView, rules: PrepareRules): 'nothing' | 'check' | 'convert' {
  if (batch.compression !== targetOf(batch, rules.config)) return 'convert';
  return rules.origin === 'client' && mustCheck(batch, rules) ? 'check' : 'nothing';
}

/** Prepares one batch. Returns `undefined` if it can be written as it is. */
function prepareBatch(batch: BatchView, rules: PrepareRules, maxBytes: number): PreparedBatches | undefined {
  const work = workOn(batch, rules);
  if (work === 'nothing') return undefined;

  return withRecordBytes(batch, maxBytes, (body) => {
    const target = targetOf(batch, rules.config);
    checkRecordSizes(batch, body, rules.config.maxDecompressedMessageBytes);
    const hasScheduled = rules.origin === 'client' && checkRecords(batch, rules, body);
    if (hasScheduled) {
      return splitScheduled(batch, body, rules, (rest) =>
        convert(rest, rest.count === 0 ? 'none' : target, rest.bytes().subarray(BATCH_HEADER_BYTES), rules),
      );
    }
    if (work === 'check') return undefined;

    // Only an uncompressed batch can exceed the limits here. Once compressed, it could not be compacted or searched.
    const limit = rules.config.maxDecompressedBatchBytes;
    if (body.length > limit) {
      throw expansionError(`converted to the compression.type of ${rules.name}, the batch`, limit);
    }
    if (body.length > maxBytes) throw new DecompressedTooLargeError(target, maxBytes);
    return { records: convert(batch, target, body, rules) };
  });
}

/**
 * Returns the codec with which the batch should be stored. Transaction markers are never converted. A batch that
 * already uses the topic's codec is not recompressed, even if its compression level differs.
 */
function targetOf({ compression, isControl }: BatchView, { compressionType }: LogConfig): CompressionType {
  if (compressionType === 'producer' || (isControl && compression === 'none')) return compression;
  return compressionType === 'uncompressed' ? 'none' : compressionType;
}

/**
 * With `samsa.log.check.compressed.records=false`, compressed records are validated only if a topic config requires it.
 */
function mustCheck(batch: BatchView, { config, nowMs }: PrepareRules): boolean {
  if (config.checkCompressedRecords || batch.compression === 'none' || config.cleanupPolicy.has('compact')) return true;
  if (config.maxDecompressedMessageBytes < defaultLogConfig.maxDecompressedMessageBytes) return true;
  if (batch.timestampType === 'LogAppendTime') return true;
  if (config.messageTimestampType === 'LogAppendTime') return false;
  // The batch header has no minimum timestamp, so enforcing a lower bound requires reading the records.
  const hasLowerBound = config.messageTimestampBeforeMaxMs < nowMs;
  return hasLowerBound || batch.maxTimestamp - nowMs > config.messageTimestampAfterMaxMs;
}

function levelFor(target: CompressionType, bytes: number, config: LogConfig): number | undefined {
  const level = config.compressionLevels[target];
  const max = MAX_LEVELS.find(({ aboveBytes }) => bytes > aboveBytes);
  if (level === undefined || max === undefined) return level;
  // For gzip, −1 stands for level 6.
  return target === 'gzip' ? Math.min(level === -1 ? 6 : level, max.gzip) : Math.min(level, max.zstd);
}

function convert(batch: BatchView, target: CompressionType, body: Buffer, { config, name }: PrepareRules): Buffer {
  const level = levelFor(target, body.length, config);
  // A small result is completed even if it is too large, so that the error can give its size.
  const maxBytes = Math.max(config.maxMessageBytes, SHARED_THREAD_BYTES);
  const stored = compress(target, body, level === undefined ? { maxBytes } : { level, maxBytes });
  const sizeInBytes = BATCH_HEADER_BYTES + stored.length;
  if (sizeInBytes > config.maxMessageBytes) {
    throw new KafkaError(
      'MESSAGE_TOO_LARGE',
      `a batch for ${name} has ${sizeInBytes} bytes once converted to the topic's compression.type (${target}), but max.message.bytes is ${config.maxMessageBytes}; send less at once, or raise the limit`,
    );
  }
  return withCodec(batch, target, stored);
}
