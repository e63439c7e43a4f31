/**
 * A producer snapshot stores only each producer's last batch. When a producer retries an earlier one, the log reads the
 * batches before the snapshot again (ADR 0112).
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import type { ReadonlyOrderedMap } from '../../../common/collections/ordered-map.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import type { Segment } from '../segments/segment.ts';

/**
 * Each search reads four times as much as the previous one, up to the limit. All producers share the result, so the cost
 * is bounded per load or truncation of the log, however many retries arrive.
 */
const FIRST_SEARCH_BYTES = 1024 ** 2;
const SEARCH_GROWTH = 4;
const MAX_SEARCH_BYTES = 256 * 1024 ** 2;

type Segments = ReadonlyOrderedMap<number, Segment>;

/** The byte range `[start, end)` of a segment, which contains whole batches. */
interface SegmentRange {
  readonly segment: Segment;
  readonly start: number;
  readonly end: number;
}

/** Whether `recallBatches` may find the original of a batch that the producer state has rejected. */
export function mayRecall(producers: ProducerState, batch: BatchView): boolean {
  return producers.recalledBytes < MAX_SEARCH_BYTES && producers.mayHaveForgotten(batch);
}

/** Searches further back than the previous call did. The segments must not change meanwhile. */
export async function recallBatches(producers: ProducerState, segments: Segments): Promise<void> {
  const bytes = Math.max(FIRST_SEARCH_BYTES, SEARCH_GROWTH * producers.recalledBytes);
  try {
    const ranges = await rangesBefore(producers.restoredOffset, bytes, segments);
    await producers.recall(batchesIn(ranges));

    const foundBytes = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
    producers.recalledBytes = foundBytes < bytes ? MAX_SEARCH_BYTES : bytes;
  } catch (error) {
    if (!(error instanceof KafkaError) && codeOf(error) !== 'ENOENT') throw error;
    // A segment is corrupt or missing, which readers and the scrub report. Every wider search would include it too.
    producers.recalledBytes = MAX_SEARCH_BYTES;
  }
}

/** The ranges that hold at least the last `bytes` before `offset`, or else all that the log has, oldest first. */
async function rangesBefore(offset: number, bytes: number, segments: Segments): Promise<SegmentRange[]> {
  const ranges: SegmentRange[] = [];
  let missingBytes = bytes;
  for (const segment of [...segments.values(undefined, offset)].reverse()) {
    const end = ranges.length === 0 ? await segment.positionOf(offset) : segment.sizeInBytes;
    const start = end > missingBytes ? await segment.startFor(offset, end - missingBytes) : 0;
    ranges.push({ segment, start, end });
    missingBytes -= end - start;
    if (missingBytes <= 0) break;
  }
  return ranges.reverse();
}

async function* batchesIn(ranges: readonly SegmentRange[]): AsyncGenerator<BatchView[]> {
  for (const { segment, start, end } of ranges) {
    for await (const located of segment.scan(start)) {
      const inRange = located.filter(({ position }) => position < end);
      yield inRange.map(({ batch }) => batch);
      if (inRange.length < located.length) break;
    }
  }
}
