/**
 * The `.samsa-checkpoint` file stores what recovery would derive from the flushed part of the active segment, so that
 * it can skip that part (ADR 0221). The file is only a cache: without it, recovery reads the whole segment.
 */
import { deserialize, serialize } from 'node:v8';
import { crc32c } from '../../../../protocol/records/crc32c.ts';
import type { ProducerEntry } from '../appends/producer-entry.ts';
import { isOutOfSpace } from '../directories/disk-space.ts';
import { SEGMENT_CHECKPOINT } from '../directories/file-names.ts';
import type { Segment, SegmentState } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';
import type { DamageAt } from './damage.ts';

export interface SegmentCheckpoint extends SegmentState {
  /** Where the batches that the checkpoint covers end. */
  readonly end: DamageAt;
  /** Unlike a producer snapshot, these include every batch that a producer may still retry. */
  readonly producers: readonly ProducerEntry[];
}

/** The file starts with two checksums: of the serialized checkpoint that follows, and of the segment's last bytes. */
const HEADER_BYTES = 8;
const TAIL_BYTES = 4096;
const VERSION = 0;

/** Copies the checkpoint, so that appends can continue while the segment is flushed. */
export function encodeCheckpoint(checkpoint: SegmentCheckpoint): Buffer {
  return serialize({ version: VERSION, checkpoint });
}

function decodeCheckpoint(body: Buffer): SegmentCheckpoint | undefined {
  try {
    const { version, checkpoint } = deserialize(body);
    return version === VERSION ? checkpoint : undefined;
  } catch {
    // A later version of Node has written the file.
    return undefined;
  }
}

/** The segment must be flushed up to `position`. The file itself needs no flush, because a torn one is ignored. */
export async function writeCheckpoint(
  storage: LogStorage,
  segment: Segment,
  position: number,
  body: Buffer,
): Promise<boolean> {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32BE(crc32c(body), 0);
  header.writeUInt32BE(await tailChecksum(segment, position), 4);
  try {
    await storage.fs.writeFile(pathIn(storage), Buffer.concat([header, body]));
    return true;
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    return false;
  }
}

/** Returns undefined unless the file is intact and describes this segment. Only startup may call this. */
export async function readCheckpoint(storage: LogStorage, segment: Segment): Promise<SegmentCheckpoint | undefined> {
  const bytes = storage.fs.startup.readFile(pathIn(storage));
  if (bytes === null || bytes.length <= HEADER_BYTES) return undefined;
  const body = bytes.subarray(HEADER_BYTES);
  const checkpoint = crc32c(body) === bytes.readUInt32BE(0) ? decodeCheckpoint(body) : undefined;
  if (checkpoint?.baseOffset !== segment.baseOffset || checkpoint.end.position > segment.sizeInBytes) return undefined;
  return (await tailChecksum(segment, checkpoint.end.position)) === bytes.readUInt32BE(4) ? checkpoint : undefined;
}

/** Call this before changing any batch that the checkpoint may cover. */
export async function removeCheckpoint(storage: LogStorage): Promise<void> {
  if (!(await storage.fs.exists(pathIn(storage)))) return;
  await storage.fs.remove(pathIn(storage));
  await storage.fs.syncDirectory(storage.directory);
}

/** Ties a checkpoint to its segment's contents, in case an operator replaces only one of the two files. */
async function tailChecksum(segment: Segment, position: number): Promise<number> {
  const tail = Buffer.alloc(Math.min(TAIL_BYTES, position));
  await segment.readInto(tail, position - tail.length);
  return crc32c(tail);
}

function pathIn({ directory }: LogStorage): string {
  return `${directory}/${SEGMENT_CHECKPOINT}`;
}
