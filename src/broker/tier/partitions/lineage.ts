/**
 * Which remote segments have the records of a log. Replicas roll their segments at different offsets, so the copies of
 * several leaders overlap. After an unclean election, the store also has records that the log does not. Two records are the
 * same if they have the same offset and leader epoch.
 */
import type { EpochEntry } from '../../log/directories/checkpoint-file.ts';
import type { RemoteSegment } from '../metadata/records.ts';

/** A copied segment whose records are those of the log, up to `end`. */
export interface Span {
  readonly segment: RemoteSegment;
  /** The offset behind the last of these records. */
  readonly end: number;
}

export class Lineage {
  /** Starts and ends ascend. Segments that add nothing are left out. */
  readonly spans: readonly Span[];
  /** As `spans`, without the segments that end with other records. A follower cannot begin behind those. */
  readonly #whole: readonly Span[];
  /** The end of each epoch of the log. */
  readonly #epochEnds = new Map<number, number>();
  /** The epochs of earlier records are not known, so all segments are taken to match there. */
  readonly #knownFrom: number;

  /** @param segments by start offset */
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

  /** The offset from which the segment no longer has the log's records. Its start offset if it has none of them. */
  endOf({ leaderEpochs, startOffset, endOffset }: RemoteSegment): number {
    for (const [at, { leaderEpoch, offset }] of leaderEpochs.entries()) {
      const next = leaderEpochs[at + 1]?.offset ?? endOffset + 1;
      if (next <= this.#knownFrom || next === offset) continue;
      const epochEnd = this.#epochEnds.get(leaderEpoch) ?? startOffset;
      if (epochEnd < next) return Math.max(epochEnd, at === 0 ? startOffset : offset);
    }
    return endOffset + 1;
  }

  /** The index of the first span that ends above `offset`; the number of spans if there is none. */
  indexOf(offset: number): number {
    return firstAbove(this.spans, offset);
  }

  /**
   * The first offset from `from` on that is not in a whole segment.
   * @param logEndOffset segments that end later do not count: their last epoch may yet turn out to be another one here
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
  let [low, high] = [0, spans.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (spans[middle]!.end <= offset) low = middle + 1;
    else high = middle;
  }
  return low;
}
