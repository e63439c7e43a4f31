/** Distinguishes a stopped producer from a slow one by the pauses between its recent writes (ADR 0094). */

import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { readPart, STORED_BATCHES } from '../../client/consume/scan.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';

/** Only writes that are this recent count, and no promotion waits longer than this after the last one. */
export const RHYTHM_WINDOW_MS = 120_000;
const MAX_PARTITIONS = 200;
const MAX_OFFSETS = 1000;

/**
 * Returns the time by which every recently written topic, and every producer of it, has been silent for twice its
 * longest pause. The time is based on record timestamps; it is 0 if nothing has written twice.
 * @param endOffsets by `partitionName`
 */
export async function nextWriteExpectedByMs(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  endOffsets: ReadonlyMap<string, number>,
): Promise<number> {
  const sinceMs = Math.floor(cluster.ports.clock.now()) - RHYTHM_WINDOW_MS;
  const firstOffsets = await listOffsets(cluster, partitions, Math.max(sinceMs, 0));
  const active = partitions.filter((each) => firstOffsets.get(partitionName(each))! >= 0);
  const writes = new Map<string, number[]>();
  for (const place of active.slice(0, MAX_PARTITIONS)) {
    const name = partitionName(place);
    const offset = Math.max(firstOffsets.get(name)!, endOffsets.get(name)! - MAX_OFFSETS);
    const { batches = [] } = await readPart(cluster, { ...place, offset }, STORED_BATCHES);
    for (const { isControl, producerId, maxTimestamp } of batches) {
      if (isControl || maxTimestamp < sinceMs) continue;
      for (const key of [place.topic, `${place.topic} ${producerId}`]) {
        getOrInsert(writes, key, () => []).push(maxTimestamp);
      }
    }
  }
  let expectedMs = 0;
  for (const timestamps of writes.values()) {
    const times = Float64Array.from(timestamps).sort();
    const pauseMs = times.reduce((longest, timeMs, at) => Math.max(longest, timeMs - (times[at - 1] ?? timeMs)), 0);
    if (pauseMs > 0) expectedMs = Math.max(expectedMs, times.at(-1)! + 2 * pauseMs);
  }
  return expectedMs;
}
