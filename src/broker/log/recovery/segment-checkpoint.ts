/**
 * The `.samsa-checkpoint` file stores what recovery would derive from the flushed part of the active segment, so that
 * it can skip that part (ADR 0221). The file is only a cache: without it, recovery reads the whole segment.
 */

import { decodeWhole, encodeWhole } from '../../../../protocol/codec.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView } from '../../../../protocol/records/batch.ts';
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import { segmentCheckpoint } from '../../../../protocol/samsa/segment-checkpoint.ts';
import type { PartitionId } from '../../../../protocol/topic-partition.ts';
import type { ProducerEntry } from '../appends/producer-entry.ts';
import { isOutOfSpace } from '../directories/disk-space.ts';
import { SEGMENT_CHECKPOINT } from '../directories/file-names.ts';
import type { Segment, SegmentState } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';
import type { DamageAt } from './damage.ts';

type LastBatch = Pick<BatchView, 'sizeInBytes' | 'checksum'>;

export interface SegmentCheckpoint extends SegmentState, PartitionId {
  /** Ties the checkpoint to its segment's contents, in case an operator replaces only one of the two files. */
  readonly lastBatch: LastBatch;
  /** Where the batches that the checkpoint covers end. */
  readonly end: DamageAt;
  /** Unlike a producer snapshot, these include every batch that a producer may still retry. */
  readonly producers: readonly ProducerEntry[];
}

const VERSION_AT = 4;
const HEADER_BYTES = 6;
const VERSION = 0;

/** Serializes the checkpoint. The result is a copy, so appends can continue while the segment is flushed. */
export function encodeCheckpoint(checkpoint: SegmentCheckpoint): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES), encodeWhole(segmentCheckpoint, VERSION, checkpoint)]);
  bytes.writeInt16BE(VERSION, VERSION_AT);
  bytes.writeUInt32BE(crc32c(bytes, VERSION_AT));
  return bytes;
}

function decodeCheckpoint(bytes: Buffer): SegmentCheckpoint | undefined {
  const isIntact = bytes.length > HEADER_BYTES && crc32c(bytes, VERSION_AT) === bytes.readUInt32BE();
  if (!isIntact || bytes.readInt16BE(VERSION_AT) !== VERSION) return undefined;
  return decodeWhole(segmentCheckpoint, VERSION, bytes.subarray(HEADER_BYTES));
}

/** The covered batches must be flushed. The file itself needs no flush, because a torn one is ignored. */
export async function writeCheckpoint(storage: LogStorage, bytes: Buffer): Promise<boolean> {
  try {
    await storage.fs.writeFile(pathIn(storage), bytes);
    return true;
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    return false;
  }
}

/** Returns undefined unless the file is intact and describes this segment. Only startup may call this. */
export async function readCheckpoint(
  storage: LogStorage,
  segment: Segment,
  log: PartitionId,
): Promise<SegmentCheckpoint | undefined> {
  const bytes = storage.fs.startup.readFile(pathIn(storage));
  const checkpoint = bytes === null ? undefined : decodeCheckpoint(bytes);
  if (checkpoint?.topicId !== log.topicId || checkpoint.partition !== log.partition) return undefined;
  const { baseOffset, end, lastBatch } = checkpoint;
  if (baseOffset !== segment.baseOffset || end.position > segment.sizeInBytes) return undefined;
  const tail = Buffer.alloc(lastBatch.sizeInBytes);
  await segment.readInto(tail, end.position - tail.length);
  const batch = new BatchView(tail);
  const isSame = batch.sizeInBytes === tail.length && batch.checksum === lastBatch.checksum;
  return isSame && batch.isValid() && batch.nextOffset === end.offset ? checkpoint : undefined;
}

/** Call this before changing any batch that the checkpoint may cover. */
export async function removeCheckpoint(storage: LogStorage): Promise<void> {
  if (!(await storage.fs.exists(pathIn(storage)))) return;
  await storage.fs.remove(pathIn(storage));
  await storage.fs.syncDirectory(storage.directory);
}

/** Returns undefined if the end of the segment is corrupt, which readers and the scrub report. */
export async function lastBatchOf(segment: Segment, endOffset: number): Promise<LastBatch | undefined> {
  let last: LastBatch | undefined;
  try {
    for await (const located of segment.scanFrom(endOffset - 1)) {
      const { sizeInBytes, checksum } = located.at(-1)!.batch;
      last = { sizeInBytes, checksum };
    }
    return last;
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return undefined;
  }
}

function pathIn({ directory }: LogStorage): string {
  return `${directory}/${SEGMENT_CHECKPOINT}`;
}
