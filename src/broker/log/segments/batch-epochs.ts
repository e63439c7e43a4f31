/**
 * Checks the leader epochs of stored batches, which no checksum covers (ADR 0087). The epoch checkpoint has no checksum
 * either, so a batch that it contradicts is corrupt only if no neighbour has the same epoch.
 */
import { BatchView } from '../../../../protocol/records/batch.ts';
import { MAGIC, PARTITION_LEADER_EPOCH } from '../../../../protocol/records/layout.ts';
import { NO_PARTITION_LEADER_EPOCH } from '../../../../protocol/records/record.ts';
import { readInt32 } from '../../../../protocol/wire/integers.ts';
import { batchSizeAt, hasHeaderAt, lastOffsetAt } from './batch-walk.ts';
import { walkHeaders } from './locate-batches.ts';
import type { Segment } from './segment.ts';

/** Returns the epoch that the checkpoint has for an offset. */
export type EpochOf = (offset: number) => number | undefined;

type Stamped = Pick<BatchView, 'partitionLeaderEpoch' | 'lastOffset'>;

/** The buffer must contain the header of the batch at `at`. */
function epochAt(buffer: Buffer, at: number): number {
  return buffer[at + MAGIC]! >= 2 ? readInt32(buffer, at + PARTITION_LEADER_EPOCH) : NO_PARTITION_LEADER_EPOCH;
}

export function contradictsCheckpoint({ partitionLeaderEpoch: epoch, lastOffset }: Stamped, epochOf: EpochOf): boolean {
  return epoch !== NO_PARTITION_LEADER_EPOCH && epoch !== (epochOf(lastOffset) ?? epoch);
}

/** The first of the complete batches in `bytes` whose epoch differs from both the checkpoint and the previous batch. */
export function firstUnexpectedEpoch(bytes: Buffer, epochOf: EpochOf): BatchView | undefined {
  let previous: number | undefined;
  for (let at = 0; hasHeaderAt(bytes, at); at += batchSizeAt(bytes, at)) {
    const epoch = epochAt(bytes, at);
    if (epoch === previous) continue;
    previous = epoch;
    const batch = new BatchView(bytes, at);
    if (contradictsCheckpoint(batch, epochOf)) return batch;
  }
  return undefined;
}

/** Reads the headers of the batch's neighbours if the checkpoint contradicts it. The segment needs its index. */
export async function hasCorruptEpoch(segment: Segment, batch: BatchView, epochOf: EpochOf): Promise<boolean> {
  if (!contradictsCheckpoint(batch, epochOf)) return false;
  const { partitionLeaderEpoch, baseOffset, lastOffset } = batch;
  let before: number | undefined;
  let after: number | undefined;
  await walkHeaders(segment, await segment.startFor(baseOffset - 1), (buffer, at) => {
    const offset = lastOffsetAt(buffer, at);
    if (offset < lastOffset) before = epochAt(buffer, at);
    if (offset > lastOffset) after = epochAt(buffer, at);
    return after === undefined;
  });
  return partitionLeaderEpoch !== before && partitionLeaderEpoch !== after;
}
