/** Loses or damages the segment files of a stopped broker. */
import { basename, dirname } from 'node:path/posix';
import { batches } from '../../../protocol/records/batch.ts';
import { LAST_OFFSET_DELTA, LENGTH, PARTITION_LEADER_EPOCH } from '../../../protocol/records/layout.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { LOG_DIRS } from './workload.ts';

export const DAMAGES = [
  'lose',
  'lose with its indexes',
  'flip a byte in',
  'flip the last offset in',
  'flip the first base offset in',
  'flip the last base offset in',
  'flip the first leader epoch in',
  'flip the last leader epoch in',
  'unindex and flip',
  'shorten',
  'tear',
] as const;
export type Damage = (typeof DAMAGES)[number];

/** The files that each damage removes. A missing index makes startup validate a segment that it would otherwise trust. */
const REMOVED: Readonly<Partial<Record<Damage, readonly string[]>>> = {
  lose: ['.log'],
  'lose with its indexes': ['.log', '.index', '.timeindex', '.txnindex', '.snapshot'],
  'unindex and flip': ['.index'],
};

const DERIVED = /(index|\.snapshot|-checkpoint|partition\.metadata|\.samsa-(manifest|logs))$/;

export interface SegmentFile {
  readonly partition: string;
  readonly path: string;
  readonly isActive: boolean;
  readonly batchCount: number;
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
        .map((path) => ({
          partition,
          path,
          isActive: path === paths.at(-1),
          batchCount: batchEnds(startup.readFile(path)!).length,
        }))
        .filter(({ batchCount }) => batchCount > 0);
    }),
  );
}

/** The paths of the files that a broker can rebuild or do without: one of each kind per directory, the newest. */
export function derivedFiles({ startup }: MemoryFileSystem): string[] {
  const directories = LOG_DIRS.flatMap((logDir) => [
    logDir,
    ...startup.list(logDir).flatMap(({ name }) => (/^[a-z]+-\d+$/.test(name) ? `${logDir}/${name}` : [])),
  ]);
  return directories.flatMap((directory) => {
    const paths = startup.list(directory).map(({ name }) => `${directory}/${name}`);
    const derived = paths.filter((path) => DERIVED.test(path) && startup.stat(path).size > 0).sort();
    return [...new Map(derived.map((path) => [basename(path).replace(/^\d+/, ''), path])).values()];
  });
}

/** Removes the last three bytes of a file. */
export function tearFile(disk: MemoryFileSystem, path: string): Promise<void> {
  return offline(disk, path, async (copy) => {
    await copy.writeFile(path, (await copy.readFile(path)).subarray(0, -3), { sync: true });
  });
}

/** Removes a transaction index, or changes the producer ID of its first entry. Its format shows neither. */
export async function spoilTransactionIndex(disk: MemoryFileSystem, path: string, isLost: boolean): Promise<void> {
  const bytes = await disk.readFile(path);
  if (bytes.length === 0) return;
  bytes[9]! ^= 1;
  await (isLost ? disk.remove(path) : disk.writeFile(path, bytes, { sync: true }));
}

export function damageFile(disk: MemoryFileSystem, path: string, damage: Damage): Promise<void> {
  return offline(disk, path, async (copy) => {
    const bytes = await copy.readFile(path);
    const ends = batchEnds(bytes);
    if (damage.includes('flip')) {
      const start = damage.includes('first') ? 0 : (ends.at(-2) ?? 0);
      // With a negative last offset delta, the batch seems to end before any offset that is read.
      if (damage === 'flip the last offset in') bytes[LAST_OFFSET_DELTA]! ^= 0x80;
      // These two fields are outside the checksum. Each grows by 65,536.
      else if (damage.includes('base offset')) bytes[start + LENGTH - 3]! ^= 1;
      else if (damage.includes('leader epoch')) bytes[start + PARTITION_LEADER_EPOCH + 1]! ^= 1;
      else bytes[ends[0]! - 2]! ^= 0x10;
      await copy.writeFile(path, bytes, { sync: true });
    }
    if (damage === 'shorten') await copy.writeFile(path, bytes.subarray(0, ends.at(-2) ?? 0), { sync: true });
    if (damage === 'tear') await copy.writeFile(path, bytes.subarray(0, ends.at(-1)! - 3), { sync: true });
    for (const suffix of REMOVED[damage] ?? []) await copy.remove(path.replace(/\.log$/, suffix));
  });
}

export function removeJournal(disk: MemoryFileSystem, logDir: string): Promise<void> {
  return offline(disk, `${logDir}/meta.properties`, async (copy) => {
    await copy.remove(`${logDir}/.samsa-journal`);
    await copy.syncDirectory(logDir);
  });
}

export function moveDirectory(disk: MemoryFileSystem, from: string, to: string): Promise<void> {
  return offline(disk, `${from}/partition.metadata`, async (copy) => {
    await copy.remove(to);
    await copy.rename(from, to);
    await copy.syncDirectory(dirname(to));
  });
}

/** The base offsets of a log's segments, in ascending order. */
export function baseOffsetsIn({ startup }: MemoryFileSystem, directory: string): number[] {
  const names = startup.list(directory).map(({ name }) => name);
  return names.flatMap((name) => (name.endsWith('.log') ? Number.parseInt(name, 10) : [])).sort((a, b) => a - b);
}

/** Removes all files of the segments below `offset`, oldest first, as an operator does to free disk space. */
export async function deleteBelow(disk: MemoryFileSystem, directory: string, offset: number): Promise<void> {
  const names = disk.startup.list(directory).map(({ name }) => name);
  for (const name of names.sort()) {
    if (/^\d+\.\w+$/.test(name) && Number.parseInt(name, 10) < offset) await disk.remove(`${directory}/${name}`);
  }
}

/** Like `deleteBelow`, while the broker is stopped. */
export function deleteOfflineBelow(disk: MemoryFileSystem, directory: string, offset: number): Promise<void> {
  return offline(disk, `${directory}/partition.metadata`, async (copy) => {
    await deleteBelow(copy, directory, offset);
    await copy.syncDirectory(directory);
  });
}

/** Puts a lost segment back and deletes the record of its loss, as an operator with a backup would. */
export function restoreSegment(disk: MemoryFileSystem, path: string, bytes: Buffer): Promise<void> {
  const directory = dirname(path);
  return offline(disk, `${directory}/partition.metadata`, async (copy) => {
    await copy.replaceFile(path, bytes);
    for (const { name } of await copy.list(directory)) {
      if (name.endsWith('.damaged')) await copy.remove(`${directory}/${name}`);
    }
  });
}

/**
 * Copies the log with the segment at `path` to the other log directory, as an interrupted move would leave it. Returns
 * the path of the segment's copy.
 */
export async function copyLog(disk: MemoryFileSystem, path: string, kind: 'duplicate' | 'future'): Promise<string> {
  const from = dirname(path);
  const logDir = LOG_DIRS.find((each) => each !== dirname(from))!;
  const to = `${logDir}/${basename(from)}${kind === 'future' ? `.${'0'.repeat(32)}-future` : ''}`;
  await offline(disk, path, async (copy) => {
    await copy.makeDirectory(to);
    for (const { name } of await copy.list(from)) {
      await copy.replaceFile(`${to}/${name}`, await copy.readFile(`${from}/${name}`));
    }
  });
  return `${to}/${basename(path)}`;
}

/** Works on a copy, because the disk of a stopped machine does not respond. Written files get the time of `path`. */
export async function offline(
  disk: MemoryFileSystem,
  path: string,
  change: (copy: MemoryFileSystem) => Promise<void>,
): Promise<void> {
  const copy = new MemoryFileSystem({ tracksDurability: true, now: () => disk.startup.stat(path).modifiedMs });
  copy.forkFrom(disk);
  await change(copy);
  disk.forkFrom(copy);
}

export function batchEnds(bytes: Buffer): number[] {
  const ends: number[] = [];
  // A preallocated segment ends in zeros.
  for (let at = 0; at + 12 <= bytes.length && bytes.readInt32BE(at + 8) > 0; at = ends.at(-1)!) {
    const [batch] = batches(bytes.subarray(at, at + 12 + bytes.readInt32BE(at + 8)));
    if (batch === undefined) break;
    ends.push(at + batch.sizeInBytes);
  }
  return ends;
}
