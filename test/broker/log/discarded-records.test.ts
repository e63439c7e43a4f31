import { expect, it } from 'vitest';
import { DiskFullError } from '../../../src/broker/log/directories/disk-space.ts';
import { Follower } from '../../../src/broker/replication/follower.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { append, batch, DIRECTORY, openLog, salvagePath, values } from './fixture.ts';

const LOSS = { reason: 'of a test', isLoss: true };

/** Creates a flushed log with offsets 0 to 5 and two batches per segment. */
async function filled(fs = new MemoryFileSystem()) {
  const bench = await openLog({ segmentBytes: 150 }, { fs });
  for (const value of values('v', 6)) await append(bench.log, batch([value]));
  await bench.log.flush();
  const all = () => Buffer.concat(pathsIn(fs, /\.log$/).map((path) => fs.startup.readFile(path)!));
  return { ...bench, bytes: all(), all };
}

function pathsIn(fs: MemoryFileSystem, pattern: RegExp): string[] {
  const paths = ['/data', DIRECTORY].flatMap((directory) =>
    fs.startup.list(directory).map(({ name }) => `${directory}/${name}`),
  );
  return paths.filter((path) => pattern.test(path)).sort();
}

it('before a follower truncates committed records to match its leader, it saves them to disk, in one file per segment', async () => {
  const { log, fs, bytes } = await filled();
  log.updateHighWatermark(6);
  await new Follower({ log, leaderId: 2, mayBeElected: false }, 1, () => {}).outOfRange({
    logStartOffset: 0,
    logEndOffset: 1,
  });
  const paths = [1, 2, 4].map((offset) => salvagePath(offset, 'lost'));
  expect([log.logEndOffset, log.salvageFiles.map(({ path }) => path)]).toEqual([1, paths]);
  expect(Buffer.concat(paths.map((path) => fs.startup.readFile(path)!))).toEqual(bytes.subarray(bytes.length / 6));
});

it('if the power fails at any step of a truncation, every record is still either in the log or in a file of saved records', async () => {
  for (let steps = 1, isDone = false; !isDone; steps++) {
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(steps) });
    const { log, bytes } = await filled(fs);
    fs.powerOffAfter(steps);
    await log.truncateTo(1, LOSS).catch(() => {});
    isDone = !fs.isPoweredOff;
    fs.crash();
    const left = Buffer.concat(pathsIn(fs, /\.(log|salvage)$/).map((path) => fs.startup.readFile(path)!));
    const size = bytes.length / 6;
    const missing = [0, 1, 2, 3, 4, 5].filter((at) => !left.includes(bytes.subarray(at * size, (at + 1) * size)));
    expect({ steps, missing }).toEqual({ steps, missing: [] });
  }
});

it('a full disk prevents the truncation of committed records, which must be saved first, but not the truncation of uncommitted records', async () => {
  const { log, fs, bytes, all } = await filled();
  fs.capacityBytes = 1024 ** 2;
  // Leave enough disk space to save only the first of the three files.
  fs.capacityBytes -= (await fs.space(DIRECTORY)).usableBytes - 100;
  await expect(log.truncateTo(1, LOSS)).rejects.toThrow(DiskFullError);
  expect([log.isOffline, log.logEndOffset, all(), pathsIn(fs, /salvage/)]).toEqual([false, 6, bytes, []]);
  await log.truncateTo(1, { ...LOSS, isLoss: false });
  expect([log.logEndOffset, pathsIn(fs, /salvage/)]).toEqual([1, []]);
});

it.each([
  [true, 6],
  [false, 2],
])(
  'a full disk prevents the repair of a hole only if the leader is alone in the ISR (%s)',
  async (isLeaderAlone, end) => {
    const { log: intact, fs } = await filled();
    await intact.close();
    await fs.remove(`${DIRECTORY}/00000000000000000002.log`);
    const { log } = await openLog(
      { segmentBytes: 150 },
      { fs, isNew: false, wasCleanlyClosed: false, keptWrites: true },
    );
    fs.inject({ operation: 'write', path: /salvage/, code: 'ENOSPC' });
    await new Follower({ log, leaderId: 2, mayBeElected: false, isLeaderAlone }, 1, () => {}).begin().catch(() => {});
    expect([log.isOffline, log.logEndOffset]).toEqual([false, end]);
  },
);
