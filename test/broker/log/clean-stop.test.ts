import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import { type FileOperation, MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { batch, NOW, searcher, valuesIn } from './fixture.ts';

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';
/** A number of logs that is large enough for shutdown to flush them together instead of one by one. */
const MANY = 50;
const SEEDS = [1, 2, 3, 4, 5];

describe.each([
  ['a few logs', 3],
  ['many logs', MANY],
])('a clean shutdown with new records in %s', (_, count) => {
  it.each(SEEDS)('loses no records if the power fails right afterwards (seed %i)', async (seed) => {
    const disk = new Disk(seed);
    let logs = await disk.start();
    await fill(logs, count, 1);
    await logs.close();
    disk.fs.crash();
    logs = await disk.start();
    expect(logs.directories().map(({ wasCleanlyClosed }) => wasCleanlyClosed)).toEqual([true]);
    await expectRecords(logs, count, 1);
    // A second epoch causes the leader epoch checkpoint to be rewritten.
    await fill(logs, count, 2);
    await logs.close();
    disk.fs.crash();
    logs = await disk.start();
    await expectRecords(logs, count, 2);
    await logs.close();
  });

  it.each(SEEDS)(
    'loses no flushed records if the power fails at any step of the shutdown (seed %i)',
    { tags: 'long' },
    async (seed) => {
      // Two records fill a segment. Startup reads the first segment's epochs from the checkpoint file.
      const config = { ...defaultLogConfig, segmentBytes: 150 };
      const filled = async (disk: Disk): Promise<LogManager> => {
        const logs = await disk.start(config);
        await fill(logs, count, 1, true);
        await fill(logs, count, 2, true);
        await fill(logs, count, 3, true);
        await logs.checkpointOffsets();
        await fill(logs, count, 4);
        return logs;
      };
      // Each seed tests different crash points; together, the seeds cover each of the last 30 disk operations.
      const whole = new Disk(seed);
      const logs = await filled(whole);
      const before = whole.fs.mutations;
      await logs.close();
      const steps = whole.fs.mutations - before;
      for (let step = steps - seed; step > 0; step -= step > steps - 30 ? SEEDS.length : Math.ceil(steps / 3)) {
        const disk = new Disk(seed * 1000 + step);
        const cut = await filled(disk);
        disk.fs.powerOffAfter(step);
        await cut.close().catch(() => {});
        disk.fs.crash();
        const again = await disk.start(config);
        expect([...again.all()]).toHaveLength(count);
        for (const log of again.all()) {
          expect(log.logEndOffset).toBeGreaterThanOrEqual(3);
          expect([log.epochForOffset(0), log.epochForOffset(1)]).toEqual([1, 2]);
        }
        await again.close();
      }
    },
  );
});

it('shutdown writes nothing for logs without new records, even though every startup begins a new leader epoch', async () => {
  const written: FileOperation[] = [];
  const disk = new Disk(1, (operation) => void written.push(operation));
  let logs = await disk.start();
  await fill(logs, MANY, 1);
  await logs.close();
  const writesOfStop = async (): Promise<number> => {
    logs = await disk.start();
    for (const log of logs.all()) log.beginEpoch(5, 'leader');
    written.length = 0;
    await logs.close();
    return written.filter((operation) => operation !== 'open').length;
  };
  // Only the checkpoints and the clean shutdown marker are written.
  expect(await writesOfStop()).toBeLessThan(20);
  expect(await writesOfStop()).toBeLessThan(20);
});

// Windows has no batched flush.
it.skipIf(process.env.SAMSA_TEST_DISK?.startsWith('windows'))(
  'a log directory is not marked as cleanly shut down if its disk fails during the batched flush',
  async () => {
    const disk = new Disk(1);
    let logs = await disk.start();
    await fill(logs, MANY, 1);
    const repair = disk.fs.inject({ operation: 'sync', path: /^\/data$/, code: 'EIO' });
    await logs.close();
    repair();
    logs = await disk.start();
    expect(logs.directories().map(({ wasCleanlyClosed }) => wasCleanlyClosed)).toEqual([false]);
    await logs.close();
  },
);

it.skipIf(process.env.SAMSA_TEST_DISK?.startsWith('windows'))(
  'the batched flush notices an earlier writeback error that another process has already seen',
  async () => {
    const disk = new Disk(1);
    const { fs } = disk;
    // As on Linux, such an error is reported only through the descriptors that were open when it occurred.
    let errors = 0;
    const diskFlusher = fs.diskFlusher.bind(fs);
    fs.diskFlusher = async (path) => {
      const flusher = await diskFlusher(path);
      const errorsAtOpen = errors;
      const flush = async (): Promise<void> => {
        await flusher.flush();
        if (errors > errorsAtOpen) throw Object.assign(new Error('EIO'), { code: 'EIO' });
      };
      return { ...flusher, flush };
    };
    const durable = { ...defaultLogConfig, flushMessages: 1 };
    let logs = await disk.start(durable);
    await fill(logs, MANY, 1);
    const first = { topic: 't', partition: 0 };
    await logs.get(first)!.appendAsLeader(batch(['only in the journal']), { leaderEpoch: 1, origin: 'client' });
    const segment = await fs.open('/data/t-0/00000000000000000000.log');
    fs.inject({ operation: 'sync', code: 'EIO', times: 1, onStruck: () => errors++ });
    await expect(segment.sync()).rejects.toThrow('EIO');
    await logs.close();
    fs.remount();
    logs = await disk.start(durable);
    expect(await valuesIn(logs.get(first)!)).toEqual(['0', 'only in the journal']);
    await logs.close();
  },
);

class Disk {
  readonly fs: MemoryFileSystem;
  readonly #clock = new SimulatedClock(NOW);

  constructor(seed: number, onOperation: (operation: FileOperation) => void = () => {}) {
    const takeTime = async (operation: FileOperation) => onOperation(operation);
    this.fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed), takeTime });
  }

  start(config: LogConfig = defaultLogConfig): Promise<LogManager> {
    return LogManager.open({
      dirs: ['/data'],
      fs: this.fs,
      clock: this.#clock,
      logger: silentLogger,
      cleaner: null,
      configFor: () => config,
    });
  }
}

/** Appends one record to each log, acting as the leader in `leaderEpoch`. */
async function fill(logs: LogManager, count: number, leaderEpoch: number, flushes = false): Promise<void> {
  for (let partition = 0; partition < count; partition++) {
    const log = await logs.getOrCreate({ topic: 't', partition }, TOPIC_ID);
    log.beginEpoch(leaderEpoch, 'leader');
    const records = buildBatch([{ timestamp: NOW, key: null, value: Buffer.from(`${partition}`) }], {
      producerId: partition,
      producerEpoch: 0,
      baseSequence: leaderEpoch - 1,
    });
    await log.appendAsLeader(records, { leaderEpoch, origin: 'client' });
    log.updateHighWatermark(log.logEndOffset);
    if (flushes) await log.flush();
  }
}

/**
 * Checks that each log has one record per leader epoch, starting at epoch 1. Also checks the state that startup loads
 * without scanning the log after a clean shutdown.
 */
async function expectRecords(logs: LogManager, count: number, epochs: number): Promise<void> {
  expect([...logs.all()]).toHaveLength(count);
  for (const log of logs.all()) {
    expect(log.logEndOffset).toBe(epochs);
    expect(log.topicId).toBe(TOPIC_ID);
    expect(log.recoveryPointCheckpoint).toBe(epochs);
    for (let epoch = 1; epoch <= epochs; epoch++) expect(log.epochForOffset(epoch - 1)).toBe(epoch);
    const [producer] = log.producers.entries();
    expect(producer?.batches.at(-1)?.lastSequence).toBe(epochs - 1);
    expect(await log.offsetForTimestamp(NOW, searcher)).toMatchObject({ offset: 0 });
  }
}
