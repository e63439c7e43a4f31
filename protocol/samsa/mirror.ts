/**
 * Defines how batches are written to a mirror partition at their original offsets (ADR 0093). They are sent in a
 * Produce request that uses one of the special transactional IDs below. The request carries batches in their stored
 * form, and the first batch must start exactly at the log end offset.
 */

import { KafkaError } from '../errors.ts';
import type { BatchView } from '../records/batch.ts';
import { buildBatch } from '../records/builder.ts';
import type { LegacyMessage } from '../records/legacy.ts';

/** The mirror configs of a topic. */
export interface MirrorTopicState {
  readonly mirror: string;
  readonly source: string;
  /** Whether promotion to a writable topic has begun. */
  readonly isStopping: boolean;
  readonly error: string | null;
  /** The source's log start offsets when the topic was created. See `MIRROR_TOPIC_KEYS` for the formats. */
  readonly startOffsets?: string | undefined;
  /** The offset ranges that the source deleted before they were copied. */
  readonly gaps?: string | undefined;
  /** Set if the source's compaction may have removed tombstones or transaction markers before they were copied. */
  readonly overtaken?: string | undefined;
}

/** The record header that names the schema registry from which a record was copied. */
export const ORIGIN_HEADER = 'samsa-copied-from';

/** The mirror name given to the topics that `samsa restore` writes to. */
export const RESTORE_MIRROR = 'restore';

/**
 * Whether a restore is still copying records into the topic. While that is the case, a consumer that read the topic
 * might see only part of a transaction (ADR 0095).
 */
export function isBeingRestored(state: MirrorTopicState | null): boolean {
  return state !== null && state.mirror === RESTORE_MIRROR && !state.isStopping;
}

/**
 * An operation on the log of a mirror partition. `abort` appends the leader's own abort markers. Unlike the source's
 * batches in an `append`, they already have this cluster's producer IDs.
 */
export type MirrorOperation = 'append' | 'abort' | 'stop';
/** The operation that a Produce request selects; see `MIRROR_TRANSACTIONAL_IDS`. */
export type MirrorRequest = 'append' | 'stop' | 'schedule';

/**
 * The special transactional ID that selects each mirror operation. An `append` request without records writes nothing,
 * and returns the committed log end offset in the base offset field. A `stop` request aborts the open transactions of a
 * topic that is being promoted. A `schedule` request has one uncompressed batch of message records from another
 * cluster's __scheduled_messages, which are delivered after the promotion (ADR 0130).
 */
export const MIRROR_TRANSACTIONAL_IDS: Readonly<Record<MirrorRequest, string>> = {
  append: '__samsa_mirror_append',
  stop: '__samsa_mirror_stop',
  schedule: '__samsa_mirror_schedule',
};

export function mirrorOperationOf(transactionalId: string | null): MirrorRequest | undefined {
  if (transactionalId === MIRROR_TRANSACTIONAL_IDS.schedule) return 'schedule';
  if (transactionalId === MIRROR_TRANSACTIONAL_IDS.append) return 'append';
  return transactionalId === MIRROR_TRANSACTIONAL_IDS.stop ? 'stop' : undefined;
}

/**
 * The maximum number of offsets that one append may cover. A segment stores relative offsets in 31 bits, and an append
 * never spans two segments.
 */
export const MAX_APPEND_OFFSETS = 2 ** 31 - 1;
/**
 * The size limit for one append, equal to the minimum allowed `segment.bytes`. An append exceeds it only if it consists
 * of a single batch that is larger than the limit.
 */
const MAX_APPEND_BYTES = 1024 ** 2;

/**
 * The highest offset that a mirror or restore accepts: five years of 100,000 records per second. No checksum covers a
 * base offset, and every 2^31 offsets need a segment even if they hold no records, so a corrupt one must be refused.
 */
const MAX_MIRRORED_OFFSET = 2 ** 44;
/** A compressed message from before Kafka 0.11 is converted on the event loop. librdkafka put up to 10,000 in one. */
const MAX_LEGACY_BYTES = 2 * 1024 ** 2;
const MAX_LEGACY_MESSAGES = 10_000;
/** Converting one inner message of a compressed legacy message takes as long as appending this many bytes. */
const LEGACY_MESSAGE_WORK = 400;
/** A transaction marker has 78 bytes. */
const MAX_CONTROL_BYTES = 1024;

/** Thrown for data from a mirror's source or an archive that would cost a broker far more than its size suggests. */
class UnsafeSourceError extends KafkaError {
  constructor(what: string, options?: ErrorOptions) {
    super('INVALID_RECORD', `refusing to copy ${what}`, options);
  }
}

/** @throws INVALID_RECORD */
export function checkOffset(offset: number): void {
  if (offset <= MAX_MIRRORED_OFFSET) return;
  throw new UnsafeSourceError(`offset ${offset}: the highest offset that can be mirrored or restored is 2^44`);
}

/**
 * Checks a batch from a mirror's source or an archive. Call it before reading the base offset. Returns the number of
 * bytes that a broker processes to append the batch.
 * @throws INVALID_RECORD
 */
export function checkSourceBatch(batch: BatchView): number {
  return inspectSourceBatch(batch).workBytes;
}

/** Implements `checkSourceBatch`, and also returns the inner messages of a compressed legacy message. */
function inspectSourceBatch(batch: BatchView): {
  readonly workBytes: number;
  readonly messages?: readonly LegacyMessage[];
} {
  const { lastOffset, sizeInBytes, compression } = batch;
  checkOffset(lastOffset);
  if (batch.isControl && (compression !== 'none' || sizeInBytes > MAX_CONTROL_BYTES)) {
    throw new UnsafeSourceError(`the marker at offset ${lastOffset}: it is compressed or has ${sizeInBytes} bytes`);
  }
  if (batch.magic >= 2 || compression === 'none') return { workBytes: sizeInBytes };

  try {
    if (sizeInBytes > MAX_LEGACY_BYTES) throw new KafkaError('INVALID_RECORD', `it has ${sizeInBytes} bytes`);
    const messages = batch.legacyMessages(MAX_LEGACY_BYTES, MAX_LEGACY_MESSAGES);
    const isOrdered = messages.every(({ offset }, at) => offset < (messages[at + 1]?.offset ?? lastOffset + 1));
    if (!isOrdered || batch.lastOffsetDelta >= MAX_APPEND_OFFSETS || !messages.every(({ isValid }) => isValid)) {
      throw new KafkaError('INVALID_RECORD', 'it contains invalid offsets or checksums');
    }

    const workBytes = messages.reduce(
      (sum, { key, value }) => sum + LEGACY_MESSAGE_WORK + (key?.length ?? 0) + (value?.length ?? 0),
      sizeInBytes,
    );
    return { workBytes, messages };
  } catch (cause) {
    if (!(cause instanceof KafkaError)) throw cause;
    throw new UnsafeSourceError(`the legacy message at offset ${lastOffset}: ${cause.message}`, { cause });
  }
}

/**
 * Converts a compressed legacy message, as compaction does. Every follower, share group and scan of the log would
 * otherwise have to decompress it on the event loop, only to find its first offset.
 */
function storedBytes(batch: BatchView, inner: readonly LegacyMessage[] | undefined): Buffer {
  if (inner === undefined) return batch.bytes();
  const { baseOffset, lastOffsetDelta, compression, timestampType } = batch;
  const messages = inner.map((each) => ({ ...each, offsetDelta: each.offset - baseOffset }));
  // At gzip's default level, 2 MiB of some data take half a second.
  const level = compression === 'gzip' ? { level: 1 } : {};
  return buildBatch(messages, { baseOffset, lastOffsetDelta, compression, timestampType, ...level });
}

export interface MirrorAppend {
  readonly records: Buffer;
  readonly baseOffset: number;
  readonly nextOffset: number;
}

/**
 * Groups batches, given in offset order, into appends that extend a log without leaving gaps. Missing offsets are
 * covered by empty batches like those that compaction leaves behind.
 * @param endOffset the log end offset; no batch may start below it
 * @param skipTo if the batches end before this offset, the log is padded up to it
 * @throws INVALID_RECORD
 */
export function* mirrorAppends(batches: Iterable<BatchView>, endOffset: number, skipTo = 0): Generator<MirrorAppend> {
  let parts: Buffer[] = [];
  let workBytes = 0;
  let baseOffset = endOffset;
  let nextOffset = endOffset;
  for (const part of withoutGaps(batches, endOffset, skipTo)) {
    const isFull = workBytes + part.workBytes > MAX_APPEND_BYTES || part.nextOffset - baseOffset > MAX_APPEND_OFFSETS;
    if (isFull && parts.length > 0) {
      yield { records: joinBuffers(parts), baseOffset, nextOffset };
      parts = [];
      workBytes = 0;
      baseOffset = nextOffset;
    }

    parts.push(part.records());
    workBytes += part.workBytes;
    ({ nextOffset } = part);
  }
  if (parts.length > 0) yield { records: joinBuffers(parts), baseOffset, nextOffset };
}

interface Part extends Omit<MirrorAppend, 'records'> {
  /** Called only after the previous append, because it may have to convert the batch. */
  readonly records: () => Buffer;
  /** The cost of appending the batch: its size, plus the cost of conversion if it is a compressed legacy message. */
  readonly workBytes: number;
}

function* withoutGaps(batches: Iterable<BatchView>, endOffset: number, skipTo: number): Generator<Part> {
  let offset = endOffset;
  for (const batch of batches) {
    const { workBytes, messages } = inspectSourceBatch(batch);
    const { baseOffset, nextOffset } = batch;
    if (baseOffset > offset) yield* emptyBatches(offset, baseOffset);
    yield { records: () => storedBytes(batch, messages), baseOffset, nextOffset, workBytes };
    offset = nextOffset;
  }
  yield* emptyBatches(offset, skipTo);
}

function* emptyBatches(from: number, to: number): Generator<Part> {
  checkOffset(to);
  for (let baseOffset = from; baseOffset < to; baseOffset += MAX_APPEND_OFFSETS) {
    const nextOffset = Math.min(to, baseOffset + MAX_APPEND_OFFSETS);
    const records = buildBatch([], { baseOffset, lastOffsetDelta: nextOffset - baseOffset - 1 });
    yield { records: () => records, baseOffset, nextOffset, workBytes: records.length };
  }
}

/** Like `Buffer.concat`, but does not copy parts that are already adjacent in memory. */
export function joinBuffers(parts: readonly Buffer[]): Buffer {
  if (parts.length === 0) return Buffer.alloc(0);

  const { buffer, byteOffset } = parts[0]!;
  let end = byteOffset;
  for (const part of parts) {
    if (part.buffer !== buffer || part.byteOffset !== end) return Buffer.concat(parts);
    end += part.length;
  }
  return Buffer.from(buffer, byteOffset, end - byteOffset);
}
