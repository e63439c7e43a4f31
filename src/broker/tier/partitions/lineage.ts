import { countWhile } from '../../../common/collections/binary-search.ts';
import type { EpochEntry } from '../../log/directories/checkpoint-file.ts';
import type { RemoteSegment } from '../metadata/records.ts';

/** A remote segment whose records match those of the log up to offset `end`. */
export interface Span {
  readonly segment: RemoteSegment;
  /** The offset after the last matching record. */
  readonly end: number;
}

/**
 * Determines which remote segments hold a log's records. Replicas roll their segments at different offsets, so copies
 * from different leaders overlap. After an unclean election, remote storage can also hold records that are no longer in
 * the log. Records are considered identical if they have the same offset and leader epoch.
 */
export class Lineage {
  /**
   * The remote segments that match the log, in ascending order of both start offset and end offset. A segment is
   * omitted if other segments already cover its records.
   */
  readonly spans: readonly Span[];
  /**
   * Like `spans`, but only the segments that match the log all the way to their end. A follower cannot start its local
   * log after a segment that diverges partway through.
   */
  readonly #whole: readonly Span[];
  /** The end offset of each of the log's epochs. */
  readonly #epochEnds = new Map<number, number>();
  /**
   * The offset below which the log's leader epochs are unknown. All remote segments are assumed to match the log below
   * this offset.
   */
  readonly #knownFrom: number;

  /** @param segments the partition's remote segments, sorted by start offset */
  constructor(segments: readonly RemoteSegment[], epochs: readonly EpochEntry[]) {
    for (const [at, { epoch }] of epochs.entries()) {
      this.#epochEnds.set(epoch, epochs[at + 1]?.startOffset ?? Number.POSITIVE_INFINITY);
    }
    this.#knownFrom = epochs[0]?.startOffset ?? Number.POSITIVE_INFINITY;
    const matching = segments
      .filter(({ state }) => state === 'copyFinished')
      .map((segment) => ({ segment, end: this.endOf(segment) }))
      .filter(({ segment, end }) => end > segment.startOffset);
    this.spans = ascending(matching);
    this.#whole = ascending(matching.filter(({ segment, end }) => end > segment.endOffset));
  }

  /**
   * Returns the offset at which the segment stops matching the log, either because it ends or because it diverges.
   * Returns the segment's start offset if none of its records match.
   */
  endOf({ leaderEpochs, startOffset, endOffset }: RemoteSegment): number {
    for (const [at, { leaderEpoch, offset }] of leaderEpochs.entries()) {
      const next = leaderEpochs[at + 1]?.offset ?? endOffset + 1;
      if (next <= this.#knownFrom || next === offset) continue;
      const epochEnd = this.#epochEnds.get(leaderEpoch) ?? startOffset;
      if (epochEnd < next) return Math.max(epochEnd, at === 0 ? startOffset : offset);
    }
    return endOffset + 1;
  }

  /** Returns the index of the first span that ends after `offset`, or the number of spans if there is none. */
  indexOf(offset: number): number {
    return firstAbove(this.spans, offset);
  }

  /**
   * Returns the first offset at or after `from` that is not covered by a remote segment that fully matches the log.
   * @param logEndOffset segments that end after this offset are ignored, because this replica does not know the leader
   * epochs of those records yet
   */
  copiedUntil(from: number, logEndOffset: number): number {
    let offset = from;
    for (let at = firstAbove(this.#whole, from); at < this.#whole.length; at++) {
      const { segment, end } = this.#whole[at]!;
      if (segment.startOffset > offset || end > logEndOffset) break;
      offset = end;
    }
    return offset;
  }
}

function ascending(spans: readonly Span[]): Span[] {
  const kept: Span[] = [];
  for (const span of spans) if (span.end > (kept.at(-1)?.end ?? -1)) kept.push(span);
  return kept;
}

function firstAbove(spans: readonly Span[], offset: number): number {
  return countWhile(spans.length, (index) => spans[index]!.end <= offset);
}
