/** Loses or damages the segment files of a stopped broker. */
import { batches } from '../../../protocol/records/batch.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { LOG_DIRS } from './workload.ts';

export const DAMAGES = ['lose', 'lose with its indexes', 'flip a byte in', 'shorten'] as const;
export type Damage = (typeof DAMAGES)[number];

export interface SegmentFile {
  readonly partition: string;
  readonly path: string;
  readonly isActive: boolean;
}

/** The segments of the workload's topics that contain batches. */
export function segmentFiles({ startup }: MemoryFileSystem): SegmentFile[] {
  return LOG_DIRS.flatMap((logDir) =>
    startup.list(logDir).flatMap(({ name: partition, isDirectory }) => {
      if (!isDirectory || !/^[a-z]+-\d+$/.test(partition)) return [];
      const paths = startup
        .list(`${logDir}/${partition}`)
        .flatMap(({ name }) => (name.endsWith('.log') ? [`${logDir}/${partition}/${name}`] : []))
        .sort();
      return paths
        .map((path) => ({ partition, path, isActive: path === paths.at(-1) }))
        .filter(({ path }) => startup.readFile(path)!.some((byte) => byte !== 0));
    }),
  );
}

export async function damageFile(disk: MemoryFileSystem, path: string, damage: Damage): Promise<void> {
  // Work on a copy, because the disk of a stopped machine does not respond.
  const copy = new MemoryFileSystem({ tracksDurability: true, now: () => disk.startup.stat(path).modifiedMs });
  copy.forkFrom(disk);
  const bytes = await copy.readFile(path);
  // A preallocated segment ends in zeros.
  const ends: number[] = [];
  for (let at = 0; at + 12 <= bytes.length && bytes.readInt32BE(at + 8) > 0; at = ends.at(-1)!) {
    const [batch] = batches(bytes.subarray(at, at + 12 + bytes.readInt32BE(at + 8)));
    if (batch === undefined) break;
    ends.push(at + batch.sizeInBytes);
  }
  if (damage === 'flip a byte in') {
    bytes[(ends[0] ?? 2) - 2]! ^= 0x10;
    await copy.writeFile(path, bytes, { sync: true });
  } else if (damage === 'shorten') await copy.writeFile(path, bytes.subarray(0, ends.at(-2) ?? 0), { sync: true });
  else {
    const suffixes = damage === 'lose' ? ['.log'] : ['.log', '.index', '.timeindex', '.txnindex', '.snapshot'];
    for (const suffix of suffixes) await copy.remove(path.replace(/\.log$/, suffix));
  }
  disk.forkFrom(copy);
}
