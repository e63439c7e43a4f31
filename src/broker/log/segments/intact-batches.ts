/** Verifies the batches that a consumer is about to receive, because most clients do not (ADR 0087). */
import { BatchView, frameFault } from '../../../../protocol/records/batch.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { type EpochOf, firstUnexpectedEpoch } from './batch-epochs.ts';
import { baseOffsetAt, batchSizeAt, hasHeaderAt, lastOffsetAt } from './batch-walk.ts';
import type { LocatedBatches } from './locate-batches.ts';
import type { Segment } from './segment.ts';

/** What consumers fetch per partition by default, so that one read covers it. */
const PIECE_BYTES = 1024 ** 2;
/** For this long, verified bytes are almost certain to come from the same pages of the page cache. */
const TRUSTED_MS = 5000;
/** The number of verified ranges that are remembered per segment. Each sequential reader extends one. */
const MAX_RANGES = 16;

export interface IntactPrefix {
  readonly sizeInBytes: number;
  readonly nextOffset: number;
}

/**
 * Measures the batches at the start of `bytes`, up to the first one that is incomplete, corrupt or out of order.
 * @param minOffset the lowest offset at which the first batch may start
 */
export function intactPrefix(bytes: Buffer, minOffset = 0): IntactPrefix {
  let at = 0;
  let nextOffset = minOffset;
  while (hasHeaderAt(bytes, at) && frameFault(bytes, at) === undefined) {
    const end = at + batchSizeAt(bytes, at);
    if (end > bytes.length || baseOffsetAt(bytes, at) < nextOffset || !new BatchView(bytes, at).isValid()) break;
    nextOffset = lastOffsetAt(bytes, at) + 1;
    at = end;
  }
  return { sizeInBytes: at, nextOffset };
}

interface VerifiedRange {
  readonly start: number;
  end: number;
  readonly untilMs: number;
}

/** Verifies batches that stay in their file, so that they can still be sent with `sendfile`. */
export class RegionVerifier {
  readonly #clock: Clock;
  readonly #buffers: BufferPool;
  readonly #epochOf: EpochOf;
  readonly #verified = new WeakMap<Segment, VerifiedRange[]>();

  constructor(clock: Clock, buffers: BufferPool, epochOf: EpochOf) {
    this.#epochOf = epochOf;
    this.#clock = clock;
    this.#buffers = buffers;
  }

  /** Reads the batches, unless another consumer has just done so. */
  async isIntact(segment: Segment, { position, sizeInBytes }: LocatedBatches): Promise<boolean> {
    const end = position + sizeInBytes;
    const nowMs = this.#clock.monotonic();
    const ranges = getOrInsert(this.#verified, segment, () => []);
    const known = ranges.findLast((range) => range.start <= position && position <= range.end && nowMs < range.untilMs);
    if (known !== undefined && end <= known.end) return true;
    if (!(await this.#verify(segment, position, end))) return false;

    if (known !== undefined) known.end = Math.max(known.end, end);
    else ranges.push({ start: position, end, untilMs: nowMs + TRUSTED_MS });
    if (ranges.length > MAX_RANGES) ranges.shift();
    return true;
  }

  async #verify(segment: Segment, start: number, end: number): Promise<boolean> {
    let nextOffset = 0;
    let wantedBytes = PIECE_BYTES;
    for (let position = start; position < end;) {
      const piece = this.#buffers.take(Math.min(wantedBytes, end - position));
      try {
        await segment.fill(piece, position);
        const intact = intactPrefix(piece, nextOffset);
        if (intact.sizeInBytes === 0) {
          // The first batch is either corrupt or larger than the piece.
          wantedBytes = hasHeaderAt(piece, 0) ? batchSizeAt(piece, 0) : 0;
          if (wantedBytes <= piece.length || wantedBytes > end - position) return false;
        }
        if (firstUnexpectedEpoch(piece.subarray(0, intact.sizeInBytes), this.#epochOf) !== undefined) return false;
        position += intact.sizeInBytes;
        nextOffset = intact.nextOffset;
      } finally {
        this.#buffers.release(piece);
      }
    }
    return true;
  }
}
