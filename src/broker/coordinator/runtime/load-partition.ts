/** Loads a shard's state from its partition's log. */

import { type BatchView, records } from '../../../../protocol/records/batch.ts';
import { controlType } from '../../../../protocol/records/control.ts';
import { verifiedBatches } from '../../../../protocol/records/verified-batches.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import type { PartitionWriter } from './partition-writer.ts';
import type { RecordSerde, Shard } from './shard.ts';
import type { Offset, SnapshotRegistry } from './timeline.ts';

/** The maximum size of each read, chosen so that replaying its records does not block the event loop for long. */
const MAX_READ_BYTES = 1024 * 1024;

export interface LoadOptions<R> {
  readonly partition: TopicPartition;
  readonly writer: PartitionWriter;
  readonly shard: Shard<R>;
  readonly serde: RecordSerde<R>;
  readonly registry: SnapshotRegistry;
  /** `offsets.load.buffer.size`, or another coordinator's equivalent. */
  readonly bufferBytes: number;
  /** See `RunnerOptions.loadBuffers`. */
  readonly buffers: BufferPool | undefined;
  /** Checked after each read. Loading stops when it returns true. */
  isCancelled(): boolean;
  /** Called with the offset of each record that is skipped because its type is unknown. */
  onUnknownRecord(offset: Offset): void;
}

export interface LoadSummary {
  readonly numRecords: number;
  readonly nextOffset: Offset;
}

/**
 * Replays the whole log, taking a snapshot after each batch at or above the high watermark. Resolves with null if
 * cancelled. Rejects if a batch is corrupt, or a record cannot be decoded or replayed.
 */
export async function loadPartition<R>(options: LoadOptions<R>): Promise<LoadSummary | null> {
  const { partition, writer, registry } = options;
  const maxBytes = Math.min(options.bufferBytes, MAX_READ_BYTES);
  await writer.settled(partition);
  if (options.isCancelled()) return null;
  let nextOffset = writer.logStartOffset(partition);
  let numRecords = 0;
  while (nextOffset < writer.logEndOffset(partition)) {
    const chunk = await writer.read(partition, nextOffset, maxBytes);
    if (options.isCancelled()) return null;
    const startOffset = nextOffset;
    // Concatenate the buffers first, because a record batch may be split across several of them.
    const bytes = chunk.records.length === 1 ? chunk.records[0]! : Buffer.concat(chunk.records);
    for (const batch of verifiedBatches(bytes, partitionName(partition), startOffset)) {
      if (batch.nextOffset <= nextOffset) continue;
      numRecords += replayBatch(options, batch);
      nextOffset = batch.nextOffset;
      if (nextOffset >= writer.highWatermark(partition)) registry.snapshot(nextOffset);
    }
    for (const buffer of chunk.records) options.buffers?.release(buffer);
    // Stop if the read made no progress, which happens when compaction has removed all remaining records up to the log
    // end offset.
    if (nextOffset === startOffset) break;
  }
  nextOffset = Math.max(nextOffset, writer.logEndOffset(partition));
  registry.snapshot(nextOffset);
  return { numRecords, nextOffset };
}

function replayBatch<R>(options: LoadOptions<R>, batch: BatchView): number {
  const { shard, serde } = options;
  let numRecords = 0;
  for (const record of records(batch)) {
    if (batch.isControl) {
      const type = controlType(record);
      if (type !== 'commit' && type !== 'abort') continue;
      shard.replayEndTransaction?.(batch.producerId, type === 'commit');
      continue;
    }
    const decoded = serde.decode(record.key, record.value);
    numRecords += 1;
    if (decoded === null) {
      options.onUnknownRecord(record.offset);
      continue;
    }
    shard.replay(record.offset, batch.producerId, decoded, record.timestamp);
  }
  return numRecords;
}
