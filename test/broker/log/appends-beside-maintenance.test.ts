/** Routine maintenance flushes several files. On a slow disk, producers must not have to wait for that. */
import { describe, expect, it } from 'vitest';
import type { Log } from '../../../src/broker/log/log.ts';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import type { RemotePart } from '../../../src/broker/log/remote-part.ts';
import { type FileOperation, MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { compact } from './compaction/fixture.ts';
import { append, type Bench, batch, DIRECTORY, drain, openLog, readAll, TOPIC_ID, valuesIn } from './fixture.ts';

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
  'local retention': {
    config: {
      tiering: { isCopying: true, localRetentionMs: -1, localRetentionBytes: SIZE, copyLagMs: 0, copyLagBytes: 0 },
    },
    run({ log }) {
      log.tiered.remote = { copiedUntil: () => 4 } as unknown as RemotePart;
      return log.deleteOldSegments();
    },
    kept: ['v2'],
  },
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

/** Opens a log on a disk where one kind of operation can be blocked. */
async function openOnSlowDisk(config: Partial<LogConfig>) {
  let held: { readonly operation: FileOperation; readonly path: RegExp; readonly until: Promise<void> } | undefined;
  let isReached = false;
  const fs = new MemoryFileSystem({
    async takeTime(operation, path) {
      if (operation !== held?.operation || !held.path.test(path)) return;
      isReached = true;
      await held.until;
    },
  });
  const bench = await openLog({ retentionMs: -1, ...config }, { fs, hasManifest: true, isNew: true });
  /** Starts `work`, and blocks it in the given operation. Resolves with a function that lets it finish. */
  async function block(operation: FileOperation, path: RegExp, work: () => Promise<unknown>) {
    await drain();
    let resolve = (): void => {};
    held = { operation, path, until: new Promise((release) => (resolve = release)) };
    const running = work();
    await drain();
    expect(isReached).toBe(true);
    held = undefined;
    return () => {
      resolve();
      return running;
    };
  }
  return { ...bench, block };
}

/** Starts the maintenance on a log with two records per segment, and blocks it in its flush of the manifest. */
async function blockedIn({ config, run }: Maintenance): Promise<{ log: Log; finish(): Promise<unknown> }> {
  const bench = await openOnSlowDisk({ segmentBytes: 2 * SIZE, ...config });
  for (const value of ['v0', 'v0', 'v1', 'v1', 'v2']) await append(bench.log, batch([value]));
  bench.log.updateHighWatermark(5);
  return { log: bench.log, finish: await bench.block('sync', /samsa-manifest/, () => run(bench)) };
}

async function completes(work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => true), drain().then(() => false)]);
}

describe.each(Object.entries(MAINTENANCE))('while %s waits for the disk', (_, maintenance) => {
  it('appends complete', async () => {
    const { log, finish } = await blockedIn(maintenance);
    expect(await completes(append(log, batch(['v3'])))).toBe(true);
    await finish();
    const local = await readAll(log, log.localStartOffset);
    expect(local.map(([, value]) => value)).toEqual([...maintenance.kept, 'v3']);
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

it('retention keeps a record that arrives while it rolls the active segment', async () => {
  const { log, block, reopen } = await openOnSlowDisk({ retentionBytes: 0 });
  await append(log, batch(['expired']));
  log.updateHighWatermark(1);
  const finish = await block('sync', /samsa-manifest/, () => log.deleteOldSegments());
  const appending = append(log, batch(['new']));
  await drain();
  await Promise.all([finish(), appending]);
  await log.close();
  expect(await valuesIn(await reopen({ isNew: false }))).toEqual(['new']);
});

it('the first append waits until DeleteRecords has flushed the topic ID', async () => {
  const { log, fs, block } = await openOnSlowDisk({});
  await fs.writeFile(`${DIRECTORY}/partition.metadata`, `version: 0\ntopic_id: ${TOPIC_ID}`);
  const finish = await block('sync', /partition\.metadata/, () => log.saveManifest());
  expect(await completes(append(log, batch(['v0'])))).toBe(false);
  await finish();
});

it('an append is not acknowledged as durable if retention failed to flush the records before it', async () => {
  const { log, fs, block } = await openOnSlowDisk({ retentionBytes: 0, flushMessages: 2 });
  await append(log, batch(['expired']));
  log.updateHighWatermark(1);
  // Hold back the roll's own flush, which follows its snapshot.
  const writeFile = fs.writeFile.bind(fs);
  fs.writeFile = (path, ...rest) => (path.endsWith('.snapshot') ? new Promise(() => {}) : writeFile(path, ...rest));
  const finish = await block('sync', /0\.log$/, () => log.deleteOldSegments());
  const appending = Promise.allSettled([append(log, batch(['new']))]);
  await drain();
  // The operating system reports a failed write to only one of the flushes.
  fs.inject({ operation: 'sync', path: /0\.log$/, code: 'EIO', times: 1 });
  await expect(finish()).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
  expect(await appending).toMatchObject([{ reason: { error: 'KAFKA_STORAGE_ERROR' } }]);
});
