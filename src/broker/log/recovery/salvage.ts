/**
 * Saves the bytes that leave a log for any reason other than retention or compaction, in `OFFSET.log.salvage` files
 * (ADR 0085). `DiscardedRecords` decides how long they are kept.
 */
import { isCorruption } from '../../../../protocol/records/verified-batches.ts';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import { isOutOfSpace } from '../directories/disk-space.ts';
import { LOSS_MARKER, segmentFileName } from '../directories/file-names.ts';
import type { Segment } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';

const COPY_BYTES = 1024 ** 2;

export interface SegmentPart {
  readonly position: number;
  readonly end: number;
  /** The first offset of the part, after which its salvage file is named. */
  readonly offset: number;
}

export function unusedSalvagePath(fs: FileSystem, directory: string, offset: number): Promise<string> {
  return unusedPath(fs, `${directory}/${segmentFileName(offset, '.log')}.salvage`);
}

/** Returns the path `first`, with a number added if a file with that name already exists. */
export async function unusedPath(fs: FileSystem, first: string): Promise<string> {
  let path = first;
  for (let count = 2; await fs.exists(path); count++) path = `${first}-${count}`;
  return path;
}

/** Copies part of a segment to a salvage file, and returns its path. Flushes the file, but not its directory. */
export async function salvage(segment: Segment, { fs, directory }: LogStorage, part: SegmentPart): Promise<string> {
  const path = await unusedSalvagePath(fs, directory, part.offset);
  await writing(fs, path, (target) => segment.use((source) => copy(source, target, part.position, part.end))).catch(
    async (error: unknown) => {
      if (isOutOfSpace(error)) await fs.remove(path);
      throw error;
    },
  );
  return path;
}

/** Whether a part starts with a valid batch, unlike a torn write or preallocated space. */
export async function startsIntact(segment: Segment, { position }: SegmentPart): Promise<boolean> {
  try {
    for await (const [first] of segment.scan(position)) return first!.batch.isValid();
  } catch (error) {
    if (!isCorruption(error)) throw error;
  }
  return false;
}

/** Records that the salvage files in a partition directory may have acknowledged records. Flush the directory next. */
export function markLoss(fs: FileSystem, directory: string): Promise<void> {
  return fs.writeFile(`${directory}/${LOSS_MARKER}`, '');
}

/** Copies a file and flushes the copy, but not its directory. */
export async function copyFile(fs: FileSystem, from: string, to: string): Promise<void> {
  const source = await fs.open(from, { readOnly: true });
  await writing(fs, to, async (target) => copy(source, target, 0, await source.size())).finally(() => source.close());
}

/** Creates a file, and flushes it once `write` has filled it. */
export async function writing<T>(fs: FileSystem, path: string, write: (file: File) => Promise<T>): Promise<T> {
  const file = await fs.open(path, { create: true });
  try {
    const result = await write(file);
    await file.sync();
    return result;
  } finally {
    await file.close();
  }
}

/** Copies the bytes `[from, to)` to the position `at` in `target`, and returns the position after them. */
export async function copy(source: File, target: File, from: number, to: number, at = 0): Promise<number> {
  const buffer = Buffer.allocUnsafe(Math.min(COPY_BYTES, to - from));
  let done = 0;
  while (from + done < to) {
    const count = await source.read(buffer, 0, Math.min(buffer.length, to - from - done), from + done);
    if (count === 0) throw new Error(`${source.path} ends at byte ${from + done}, before ${to}`);
    await target.write([buffer.subarray(0, count)], at + done);
    done += count;
  }
  return at + done;
}
