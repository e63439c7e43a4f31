import { afterAll, describe, expect, it } from 'vitest';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { CompactionAborted } from '../../../../src/broker/log/compaction/compactable-log.ts';
import { jobErrors } from '../../../../src/broker/log/jobs.ts';
import type { Log } from '../../../../src/broker/log/log.ts';
import { packageFile } from '../../../../src/common/platform/files/package-file.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import {
  type Executor,
  ExecutorError,
  type Job,
  type RunOptions,
} from '../../../../src/common/platform/workers/executor.ts';
import { WorkerExecutor } from '../../../../src/common/platform/workers/worker-executor.ts';
import { isTried, seeds } from '../../../support/long.ts';
import { append, DIRECTORY, NOW, openLog, readAll } from '../fixture.ts';
import { compact, storedBatches } from './fixture.ts';
import { History } from './history.ts';

const executor = new WorkerExecutor({ file: packageFile('dist/samsa-worker.js')!, errors: jobErrors });
afterAll(() => executor.close());

const CONFIG = {
  cleanupPolicy: new Set(['compact'] as const),
  segmentBytes: 1500,
  indexIntervalBytes: 200,
  fileDeleteDelayMs: 10,
};

/** Creates a log with many segments. The same seed always produces the same log. */
async function filled(seed: number) {
  const bench = await openLog(CONFIG);
  const random = seededRandom(seed);
  const history = new History(bench.log, () => random.float());
  for (let write = 0; write < 60; write++) await history.write();
  await history.settle();
  bench.log.updateConfig({ ...bench.log.config, segmentBytes: 4000 });
  return bench;
}

async function bytesOf(log: Log): Promise<string[]> {
  return (await storedBatches(log)).map((batch) => batch.bytes().toString('hex'));
}

/** An executor whose worker can be killed on demand. */
class MortalExecutor implements Executor {
  #kill: () => void = () => {};

  run<Input, Output>(job: Job<Input, Output>, input: Input, options?: RunOptions): Promise<Output> {
    const died = new Promise<never>((_, reject) => {
      this.#kill = () => reject(new ExecutorError('WORKER_DIED', 'the worker thread died'));
    });
    return Promise.race([executor.run(job, input, options), died]);
  }

  kill(): void {
    this.#kill();
  }

  async close(): Promise<void> {}
}

describe('compaction in a worker thread', () => {
  it('produces the same bytes as compaction on the event loop', { tags: 'both' }, async () => {
    for (const seed of seeds(2, 15)) {
      const here = await filled(seed);
      const there = await filled(seed);
      const mapBytes = seed % 3 === 0 ? 24 * 12 : 1024 ** 2;
      const expected = await compact(here.log, here.clock, { mapBytes });
      const found = await compact(there.log, there.clock, { mapBytes, executor });
      expect(found.endOffset, `seed ${seed}`).toBe(expected.endOffset);
      expect(await bytesOf(there.log), `seed ${seed}`).toEqual(await bytesOf(here.log));
    }
    expect(executor.threadCount).toBe(1);
  });

  const stop = { isAsked: false };
  const mortal = new MortalExecutor();
  it.each<[string, (log: Log) => unknown, object]>([
    ['its worker dies', () => mortal.kill(), { code: 'WORKER_DIED' }],
    [
      'the broker stops',
      () => {
        stop.isAsked = true;
      },
      { code: 'COMPACTION_ABORTED' },
    ],
    ['the log is truncated', (log) => log.truncateTo(log.logEndOffset - 1), { code: 'COMPACTION_ABORTED' }],
    ['the log is deleted', (log) => log.moveAway('/data/orders-0.gone-delete'), { code: 'COMPACTION_ABORTED' }],
    [
      'the topic is no longer compacted',
      (log) => log.updateConfig({ ...log.config, cleanupPolicy: new Set(['delete']) }),
      { code: 'COMPACTION_ABORTED' },
    ],
  ])(
    'leaves either the old or the new segments intact if %s, whichever step the compaction has reached',
    { tags: 'both' },
    async (_, interrupt, error) => {
      const whole = await filled(3);
      const before = await readAll(whole.log);
      let steps = 0;
      await compact(whole.log, whole.clock, {
        executor,
        throttle: async () => {
          steps++;
        },
      });
      const after = await readAll(whole.log);
      expect(after.length).toBeLessThan(before.length / 2);
      expect(steps).toBeGreaterThan(10);

      for (let step = 1; step <= steps; step++) {
        if (!isTried(step - 1, 5)) continue;
        const { log, clock, fs } = await filled(3);
        const end = log.logEndOffset;
        stop.isAsked = false;
        let at = 0;
        const outcome = await compact(log, clock, {
          executor: mortal,
          throttle: async () => {
            if (++at === step) await interrupt(log);
          },
          checkStopped: () => {
            if (stop.isAsked) throw new CompactionAborted('the broker stops');
          },
        }).catch((failure) => failure);
        // An interruption in the last two steps comes after the final abort check, so the compaction may still
        // complete.
        if (step < steps - 2) expect(outcome, `step ${step}`).toMatchObject(error);
        await clock.advance(10);
        const directory = (await fs.exists(DIRECTORY)) ? DIRECTORY : '/data/orders-0.gone-delete';
        const names = (await fs.list(directory)).map(({ name }) => name);
        expect(names.filter((name) => /\.(cleaned|swap|deleted)$/.test(name))).toEqual([]);
        const found = await readAll(log);
        const offsets = new Set(found.map(([offset]) => offset));
        for (const [offset] of after) if (offset < end - 1) expect(offsets, `step ${step}`).toContain(offset);
        expect(before).toEqual(expect.arrayContaining(found));
        if (log.isClosed || !log.config.cleanupPolicy.has('compact') || log.logEndOffset < end) continue;
        // Repeating the compaction gives the same result as an uninterrupted run.
        await compact(log, clock, { executor });
        expect(await readAll(log), `step ${step}`).toEqual(after);
      }
    },
  );
});

describe('a batch that expands beyond the limit of the shared threads', () => {
  /** Creates a log whose first batch has an obsolete record, and expands to `bytes`. */
  async function withBatchOf(bytes: number) {
    const bench = await openLog({ ...CONFIG, segmentBytes: 1e6, maxDecompressedBatchBytes: 2 ** 27 });
    const sent = [1, bytes].map((size) => ({ timestamp: NOW, key: Buffer.from('k'), value: Buffer.alloc(size) }));
    await append(bench.log, buildBatch(sent, { compression: 'zstd' }));
    const { config } = bench.log;
    bench.log.updateConfig({ ...config, segmentBytes: 1 });
    await bench.log.appendAsFollower(buildBatch([], { baseOffset: 2, lastOffsetDelta: 0 }));
    bench.log.updateConfig(config);
    bench.log.updateHighWatermark(bench.log.logEndOffset);
    return bench;
  }

  it('takes one turn among the large jobs in each pass, and does no I/O during a turn', async () => {
    const { log, clock } = await withBatchOf(3e6);
    const events: string[] = [];
    const watched: Executor = {
      run: (job, input, options) => executor.run(job, input, options),
      asLargeJob: (work) =>
        executor.asLargeJob(async () => {
          events.push('begin');
          await work();
          events.push('end');
        }),
      close: async () => {},
    };
    await compact(log, clock, { executor: watched, throttle: async () => void events.push('I/O') });
    expect(events).toEqual(['I/O', 'begin', 'end', 'I/O', 'begin', 'end', 'I/O']);
    expect((await storedBatches(log)).map(({ count }) => count)).toEqual([1, 0]);
  });

  it('is compacted only within samsa.max.decompressed.batch.bytes', async () => {
    const { log, clock } = await withBatchOf(68e6);
    const { config } = log;
    log.updateConfig({ ...config, maxDecompressedBatchBytes: 2 ** 25 });
    await expect(compact(log, clock, { executor })).rejects.toThrow('raise samsa.max.decompressed.batch.bytes');
    log.updateConfig(config);
    await compact(log, clock, { executor });
    expect((await storedBatches(log)).map(({ count }) => count)).toEqual([1, 0]);
  });
});
