/** Copies bytes out of a log's files. */
import { isCorruption } from '../../../../protocol/records/verified-batches.ts';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Segment } from '../segments/segment.ts';

const COPY_BYTES = 1024 ** 2;

export interface SegmentPart {
  readonly position: number;
  readonly end: number;
  /** The first offset of the part, after which its salvage file is named. */
  readonly offset: number;
}

/** Prepares a part of a segment for `SalvageFiles.save`. */
export function contentOfPart(segment: Segment, { position, end, offset }: SegmentPart) {
  return { offset, write: (target: File) => segment.use((source) => copy(source, target, position, end)) };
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

/** Copies a file with its modification time, by which it may expire. Flushes the copy, but not its directory. */
export async function copyFile(fs: FileSystem, from: string, to: string): Promise<void> {
  const source = await fs.open(from, { readOnly: true });
  await writing(fs, to, async (target) => copy(source, target, 0, await source.size())).finally(() => source.close());
  await fs.setModifiedMs(to, (await fs.stat(from)).modifiedMs);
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
