/** Routine maintenance flushes several files. On a slow disk, producers must not have to wait for that. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Log } from '../../../src/broker/log/log.ts';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { compact } from './compaction/fixture.ts';
import { append, type Bench, batch, DIRECTORY, openLog, valuesIn } from './fixture.ts';

const SIZE = batch(['v0']).length;

interface Maintenance {
  readonly config: Partial<LogConfig>;
  run(bench: Bench): Promise<unknown>;
  /** What remains of the records v0, v0, v1, v1 and v2. */
  readonly kept: readonly string[];
}

const MAINTENANCE: Record<string, Maintenance> = {
  retention: { config: { retentionBytes: SIZE }, run: ({ log }) => log.deleteOldSegments(), kept: ['v2'] },
  'retention of the whole log': { config: { retentionBytes: 0 }, run: ({ log }) => log.deleteOldSegments(), kept: [] },
  compaction: {
    config: { cleanupPolicy: new Set(['compact']) },
    run: ({ log, clock }) => compact(log, clock),
    kept: ['v0', 'v1', 'v2'],
  },
  DeleteRecords: {
    config: {},
    run({ log }) {
      log.incrementLogStartOffset(3);
      return log.saveManifest();
    },
    kept: ['v1', 'v2'],
  },
};

/** Lets the in-memory file system finish all work that is not blocked. */
async function drain(): Promise<void> {
  for (let turn = 0; turn < 300; turn++) await setImmediate();
}

/** Starts the maintenance on a log with two records per segment, and blocks it in its flush of the manifest. */
async function blockedIn({ config, run }: Maintenance): Promise<{ log: Log; finish(): Promise<unknown> }> {
  let blocked: Promise<void> | undefined;
  let [release, isReached] = [() => {}, false];
  const fs = new MemoryFileSystem({
    async takeTime(operation, path) {
      if (blocked === undefined || operation !== 'sync' || !path.startsWith(`${DIRECTORY}/.samsa-manifest`)) return;
      isReached = true;
      await blocked;
    },
  });
  const bench = await openLog({ segmentBytes: 2 * SIZE, retentionMs: -1, ...config }, { fs, manifest: 'current' });
  for (const value of ['v0', 'v0', 'v1', 'v1', 'v2']) await append(bench.log, batch([value]));
  bench.log.updateHighWatermark(5);
  await drain();
  blocked = new Promise((resolve) => (release = resolve));
  const running = run(bench);
  await drain();
  expect(isReached).toBe(true);
  return {
    log: bench.log,
    finish() {
      release();
      return running;
    },
  };
}

async function completes(work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => true), drain().then(() => false)]);
}

describe.each(Object.entries(MAINTENANCE))('while %s waits for the disk', (_, maintenance) => {
  it('appends complete', async () => {
    const { log, finish } = await blockedIn(maintenance);
    expect(await completes(append(log, batch(['v3'])))).toBe(true);
    await finish();
    expect(await valuesIn(log)).toEqual([...maintenance.kept, 'v3']);
  });

  it.each<[string, (log: Log) => Promise<unknown>]>([
    ['a roll', (log) => Promise.all(['v3', 'v4', 'v5'].map((value) => append(log, batch([value]))))],
    ['a truncation', (log) => log.truncateTo(5)],
    ['a new leader epoch', (log) => new Promise((resolve) => log.beginEpoch(1, 'leader', resolve))],
  ])('%s waits', async (_, change) => {
    const { log, finish } = await blockedIn(maintenance);
    const changing = change(log);
    expect(await completes(changing)).toBe(false);
    await finish();
    await changing;
  });
});
