import { describe, expect, it } from 'vitest';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import { append, batch, DIRECTORY, NOW, openLog, readAll, values } from './fixture.ts';

const SIZE = batch(['v0']).length;

/** Creates a log with ten single-record batches, two per segment, with timestamps one second apart. */
async function tenBatches(config: Partial<LogConfig>) {
  const bench = await openLog({ segmentBytes: SIZE * 2, ...config });
  for (const [at, value] of values('v', 10).entries()) {
    await append(bench.log, batch([value], { timestamp: NOW - 10_000 + at * 1000 }));
  }
  bench.log.updateHighWatermark(10);
  return bench;
}

describe('deleteOldSegments', () => {
  it('deletes whole segments while the log exceeds retention.bytes', async () => {
    const { log } = await tenBatches({ retentionMs: -1, retentionBytes: SIZE * 5 });
    expect(await log.deleteOldSegments()).toBe(2);
    expect(log.logStartOffset).toBe(4);
    expect((await readAll(log)).map(([offset]) => offset)).toEqual([4, 5, 6, 7, 8, 9]);
  });

  it('deletes segments older than retention.ms, including the active one', async () => {
    const { log, clock } = await tenBatches({ retentionMs: 5000 });
    expect(await log.deleteOldSegments()).toBe(2);
    expect(log.logStartOffset).toBe(4);
    await clock.advance(60_000);
    expect(await log.deleteOldSegments()).toBe(3);
    expect([log.logStartOffset, log.logEndOffset]).toEqual([10, 10]);
    expect((await append(log, batch(['next'], { timestamp: NOW + 60_000 }))).baseOffset).toBe(10);
    expect(await log.deleteOldSegments()).toBe(0);
  });

  it('uses the modification time of a segment whose records have no timestamp', async () => {
    const { log, clock } = await openLog({ retentionMs: 5000 });
    await append(log, batch(['a'], { timestamp: -1 }));
    await clock.advance(4000);
    await append(log, batch(['b'], { timestamp: -1 }));
    log.updateHighWatermark(2);
    await clock.advance(5000);
    expect(await log.deleteOldSegments()).toBe(0);
    await clock.advance(1);
    expect(await log.deleteOldSegments()).toBe(1);
  });

  it.each([
    ['its records', NOW],
    ['its file, if its records have future timestamps', NOW + 60_000],
  ])('rolls a tiered log’s active segment after local.retention.ms, based on the age of %s', async (_, timestamp) => {
    const tiering = { isCopying: true, localRetentionMs: 5000, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: 0 };
    const { log, clock } = await openLog({ tiering });
    await append(log, batch(['a'], { timestamp }));
    log.updateHighWatermark(1);
    await clock.advance(5000);
    await log.tiered.deleteOldSegments(true);
    expect(log.tiered.copyableEnd).toBe(0);
    await clock.advance(1);
    // The segment is not deleted until it has been copied to remote storage.
    expect(await log.tiered.deleteOldSegments(true)).toBe(0);
    expect(log.tiered.copyableEnd).toBe(1);
  });

  it('does not delete a segment too early because its time index is corrupt', async () => {
    const { log, fs, reopen } = await tenBatches({ retentionMs: 60_000 });
    await log.close();
    // Corrupt the last time index entry so that its timestamp is 200 days too early.
    const path = `${DIRECTORY}/00000000000000000000.timeindex`;
    const bytes = await fs.readFile(path);
    bytes[bytes.length - 12 + 3]! -= 4;
    await fs.writeFile(path, bytes);
    const again = await reopen({ wasCleanlyClosed: true });
    again.updateHighWatermark(10);
    expect(await again.deleteOldSegments()).toBe(0);
    expect(await readAll(again)).toHaveLength(10);
  });

  it('never deletes records above the high watermark, and deletes segments of a compacted log only if they are below its start offset', async () => {
    const { log } = await tenBatches({ retentionMs: 0 });
    log.updateHighWatermark(5);
    expect(await log.deleteOldSegments()).toBe(2);
    const { log: compacted } = await tenBatches({ retentionMs: 0, cleanupPolicy: new Set(['compact']) });
    expect(await compacted.deleteOldSegments()).toBe(0);
    compacted.incrementLogStartOffset(7);
    expect(await compacted.deleteOldSegments()).toBe(3);
    expect(compacted.logStartOffset).toBe(7);
  });

  it('deletes files after file.delete.delay.ms, so that in-flight reads can finish', async () => {
    const { log, fs, clock } = await tenBatches({ retentionMs: -1, retentionBytes: 0, fileDeleteDelayMs: 1000 });
    await log.flush();
    await log.deleteOldSegments();
    const deleted = async () => (await fs.list(DIRECTORY)).filter(({ name }) => name.endsWith('.deleted')).length;
    expect(await deleted()).toBeGreaterThan(0);
    await clock.advance(999);
    expect(await deleted()).toBeGreaterThan(0);
    await clock.advance(1);
    await log.close();
    expect(await deleted()).toBe(0);
  });
});

describe('incrementLogStartOffset', () => {
  it('hides the records below the new start offset immediately, and rejects an offset above the high watermark', async () => {
    const { log } = await tenBatches({});
    log.updateHighWatermark(6);
    expect(() => log.incrementLogStartOffset(7)).toThrowError(
      expect.objectContaining({ error: 'OFFSET_OUT_OF_RANGE' }),
    );
    log.incrementLogStartOffset(5);
    log.incrementLogStartOffset(3);
    expect(log.logStartOffset).toBe(5);
    expect((await readAll(log))[0]).toEqual([5, 'v5']);
    expect(log.epochForOffset(5)).toBe(0);
  });
});
