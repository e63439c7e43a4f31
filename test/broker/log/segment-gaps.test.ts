import { describe, expect, it } from 'vitest';
import type { Log } from '../../../src/broker/log/log.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { append, type Bench, batch, DIRECTORY, openLog, randomLatency, readAll, values } from './fixture.ts';

const SIZE = batch(['v0']).length;

/** Creates a flushed log with the offsets 0 to 9, two per segment. Retention would keep the last segment. */
async function fiveSegments(fs = new MemoryFileSystem()): Promise<Bench> {
  const bench = await openLog({ segmentBytes: SIZE * 2, retentionMs: -1, retentionBytes: SIZE * 2 }, { fs });
  for (const value of values('v', 10)) await append(bench.log, batch([value]));
  bench.log.updateHighWatermark(10);
  await bench.log.flush();
  return bench;
}

async function offsetsOf(log: Log): Promise<number[]> {
  return (await readAll(log)).map(([offset]) => offset);
}

describe('a recovery that finds a gap between segments', () => {
  async function withGap(): Promise<Bench> {
    const bench = await fiveSegments();
    await bench.log.close();
    await bench.fs.remove(`${DIRECTORY}/00000000000000000002.log`);
    // The missing index makes recovery start at the first segment.
    await bench.fs.remove(`${DIRECTORY}/00000000000000000000.index`);
    return bench;
  }

  it.each([
    ['after a graceful shutdown', { wasCleanlyClosed: true }],
    ['after the process was killed', { keptWrites: true }],
    ['if the gap is below the recovery point', { recoveryPoint: 4 }],
  ])('keeps the later segments and reports the damage %s', async (_, options) => {
    const log = await (await withGap()).reopen(options);
    expect(await offsetsOf(log)).toEqual([0, 1, 4, 5, 6, 7, 8, 9]);
    expect([log.damagedFrom, log.hasLostRecords]).toEqual([2, true]);
  });

  it('truncates the log if the gap may be an unflushed write', async () => {
    const log = await (await withGap()).reopen({ recoveryPoint: 2 });
    expect([log.logEndOffset, log.hasLostRecords]).toEqual([2, true]);
  });

  it('fails if refusesDamage is set', async () => {
    const { reopen } = await withGap();
    await expect(reopen({ wasCleanlyClosed: true, refusesDamage: true })).rejects.toThrow('damaged at offset 2');
  });
});

it.each([
  ['retention', (log: Log) => log.deleteOldSegments(), [8, 9]],
  ['truncation', (log: Log) => log.truncateTo(1), [0]],
])('a crash at any step of %s leaves no gap between segments', async (_, shorten, kept) => {
  for (let step = 1, isDone = false; !isDone; step++) {
    const first = await fiveSegments(new MemoryFileSystem({ takeTime: randomLatency(step) }));
    await first.log.close();
    const log = await first.reopen({ wasCleanlyClosed: true });
    log.updateHighWatermark(10);
    first.fs.powerOffAfter(step);
    await Promise.allSettled([shorten(log)]);
    isDone = !first.fs.isPoweredOff;
    const fs = new MemoryFileSystem();
    fs.copyFrom(first.fs);
    const { log: recovered } = await openLog({}, { fs });
    expect(await offsetsOf(recovered), `step ${step}`).toEqual(expect.arrayContaining(kept));
    expect(recovered.hasLostRecords, `step ${step}`).toBe(false);
  }
});

it('a log that is no longer compacted still flushes a segment before it creates the next one', async () => {
  const { log, fs } = await openLog({ segmentBytes: SIZE, cleanupPolicy: new Set(['compact']) });
  await log.updateConfig({ ...log.config, cleanupPolicy: new Set(['delete']) });
  await append(log, batch(['v0']));
  fs.inject({ operation: 'sync', path: /0\.log$/, code: 'EIO' });
  await Promise.allSettled([append(log, batch(['v1']))]);
  expect(await fs.exists(`${DIRECTORY}/00000000000000000001.log`)).toBe(false);
});
