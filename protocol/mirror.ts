/**
 * Defines how batches are written to a mirror partition at their original offsets (ADR 0093). They are sent in a
 * Produce request that uses one of the special transactional IDs below. The request carries batches in their stored
 * form, and the first batch must start exactly at the log end offset.
 */
import type { BatchView } from './records/batch.ts';
import { buildBatch } from './records/builder.ts';

/** The mirror configs of a topic. */
export interface MirrorTopicState {
  readonly mirror: string;
  readonly source: string;
  readonly isStopping: boolean;
  readonly error: string | null;
}

/** The mirror name given to the topics that `samsa restore` writes to. */
export const RESTORE_MIRROR = 'restore';

/**
 * Whether a restore is still copying records into the topic. While that is the case, a consumer that read the topic
 * might see only part of a transaction (ADR 0104).
 */
export function isBeingRestored(state: MirrorTopicState | null): boolean {
  return state !== null && state.mirror === RESTORE_MIRROR && !state.isStopping;
}

export type MirrorOperation = 'append' | 'stop';

/**
 * The special transactional ID that selects each mirror operation. An `append` request without records writes nothing,
 * and returns the committed log end offset in the base offset field. A `stop` request aborts the open transactions of a
 * topic that is being promoted.
 */
export const MIRROR_TRANSACTIONAL_IDS: Readonly<Record<MirrorOperation, string>> = {
  append: '__samsa_mirror_append',
  stop: '__samsa_mirror_stop',
};

export function mirrorOperationOf(transactionalId: string | null): MirrorOperation | undefined {
  if (transactionalId === MIRROR_TRANSACTIONAL_IDS.append) return 'append';
  return transactionalId === MIRROR_TRANSACTIONAL_IDS.stop ? 'stop' : undefined;
}

/**
 * The start of the producer ID range used for mirrored batches. Clusters assign their own producer IDs sequentially
 * from 0, so they never reach this range.
 */
const FIRST_MIRRORED_PRODUCER_ID = 2 ** 52;

/**
 * Maps a source producer ID to the ID under which its mirrored batches are stored. The mapping is idempotent, so a
 * mirror topic can itself be mirrored.
 */
export function mirroredProducerId(producerId: number): number {
  return producerId < 0 ? producerId : FIRST_MIRRORED_PRODUCER_ID + (producerId % FIRST_MIRRORED_PRODUCER_ID);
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
 */
export function* mirrorAppends(batches: Iterable<BatchView>, endOffset: number, skipTo = 0): Generator<MirrorAppend> {
  let parts: Buffer[] = [];
  let bytes = 0;
  let [baseOffset, nextOffset] = [endOffset, endOffset];
  for (const part of withoutGaps(batches, endOffset, skipTo)) {
    const isFull = bytes + part.records.length > MAX_APPEND_BYTES || part.nextOffset - baseOffset > MAX_APPEND_OFFSETS;
    if (isFull && parts.length > 0) {
      yield { records: join(parts, bytes), baseOffset, nextOffset };
      [parts, bytes, baseOffset] = [[], 0, nextOffset];
    }
    parts.push(part.records);
    bytes += part.records.length;
    ({ nextOffset } = part);
  }
  if (parts.length > 0) yield { records: join(parts, bytes), baseOffset, nextOffset };
}

function* withoutGaps(batches: Iterable<BatchView>, endOffset: number, skipTo: number): Generator<MirrorAppend> {
  let offset = endOffset;
  for (const batch of batches) {
    const { baseOffset, nextOffset } = batch;
    if (baseOffset > offset) yield* emptyBatches(offset, baseOffset);
    yield { records: batch.bytes(), baseOffset, nextOffset };
    offset = nextOffset;
  }
  yield* emptyBatches(offset, skipTo);
}

function* emptyBatches(from: number, to: number): Generator<MirrorAppend> {
  for (let baseOffset = from; baseOffset < to; baseOffset += MAX_APPEND_OFFSETS) {
    const nextOffset = Math.min(to, baseOffset + MAX_APPEND_OFFSETS);
    const records = buildBatch([], { baseOffset, lastOffsetDelta: nextOffset - baseOffset - 1 });
    yield { records, baseOffset, nextOffset };
  }
}

/** Like `Buffer.concat`, but does not copy parts that are already adjacent in memory. */
function join(parts: readonly Buffer[], bytes: number): Buffer {
  const { buffer, byteOffset } = parts[0]!;
  let end = byteOffset;
  for (const part of parts) {
    if (part.buffer !== buffer || part.byteOffset !== end) return Buffer.concat(parts, bytes);
    end += part.length;
  }
  return Buffer.from(buffer, byteOffset, bytes);
}
