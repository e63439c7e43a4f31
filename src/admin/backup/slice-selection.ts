/** Finds the records of one partition that belong to a slice. */

import { type BatchView, records } from '../../../protocol/records/batch.ts';
import { controlType } from '../../../protocol/records/control.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { STORED_BATCHES, scan } from '../../client/consume/scan.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, IntegerSet, integerKey } from '../../common/collections/safe-keys.ts';
import type { Job } from './backup-pass.ts';
import { isCompacted } from './copy-log.ts';

/** With both bounds, a record must be within both. */
export interface SliceBounds {
  /** The number of committed records per partition. */
  readonly last?: number | undefined;
  readonly sinceMs?: number | undefined;
}

export interface Selection {
  readonly startOffset: number;
  /** False for the batches of aborted and open transactions. */
  readonly isCommitted: (batch: BatchView) => boolean;
}

type Span = Pick<BatchView, 'nextOffset' | 'count'>;

export async function selectRecords(
  cluster: Cluster,
  job: Job,
  bounds: SliceBounds,
  signal: AbortSignal,
): Promise<Selection> {
  // The old records of a compacted topic are its current state.
  const { last = Number.POSITIVE_INFINITY, sinceMs } = isCompacted(job.definition.configs) ? {} : bounds;
  const lowest = sinceMs === undefined ? job.startOffset : await offsetAt(cluster, job, sinceMs);

  // Markers and aborted records take offsets too, so read further back until there are enough records.
  for (let offsets = last; ; offsets *= 2) {
    const from = Math.max(lowest, job.endOffset - offsets);
    const spans = await committedSpans(cluster, job, from, signal);
    const start = startOfLast(last, spans);
    if (from > lowest && (start === undefined || start < from)) continue;

    const ends = new IntegerSet();
    for (const { nextOffset } of spans) ends.add(nextOffset);
    return {
      startOffset: Math.max(lowest, start ?? lowest),
      isCommitted: (batch) => !batch.isTransactional || ends.has(batch.nextOffset),
    };
  }
}

async function offsetAt(cluster: Cluster, job: Job, timeMs: number): Promise<number> {
  // Negative timestamps have special meanings.
  const offset = (await listOffsets(cluster, [job], Math.max(timeMs, 0))).get(partitionName(job))!;
  return offset < 0 ? job.endOffset : Math.min(offset, job.endOffset);
}

/** The batches with committed records, newest first. */
async function committedSpans(cluster: Cluster, job: Job, from: number, signal: AbortSignal): Promise<Span[]> {
  const spans: Span[] = [];
  const open = new Map<IntegerKey, Span[]>();

  const parts = scan(cluster, { ...job, offset: from }, job.endOffset, { ...STORED_BATCHES, signal });
  for await (const { batches = [] } of parts) {
    for (const batch of batches) {
      const { nextOffset, count } = batch;
      if (nextOffset > job.endOffset || count === 0) continue;

      const producer = integerKey(batch.producerId);
      if (batch.isControl) {
        const [marker] = records(batch);
        if (controlType(marker!) === 'commit') for (const span of open.get(producer) ?? []) spans.push(span);
        open.delete(producer);
      } else if (batch.isTransactional) getOrInsert(open, producer, () => []).push({ nextOffset, count });
      else spans.push({ nextOffset, count });
    }
  }

  return spans.sort((a, b) => b.nextOffset - a.nextOffset);
}

/** The offset of the oldest of the last `wanted` records. Undefined if there are fewer. */
function startOfLast(wanted: number, spans: readonly Span[]): number | undefined {
  let left = wanted;
  for (const { nextOffset, count } of spans) {
    if (count >= left) return nextOffset - left;
    left -= count;
  }
  return undefined;
}
