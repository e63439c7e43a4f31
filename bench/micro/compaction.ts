/**
 * `node scripts/run.mjs bench/micro/compaction.ts [MB]`: compacts a log alternately in a worker thread and on the event loop. Prints
 * the read rate in MB/s and how long the event loop was blocked. `--folder DIR` sets the location (/dev/shm).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Compression } from '../support/frames.ts';
import { internals } from './bundle.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { folder: { type: 'string', default: '/dev/shm' }, codec: { type: 'string', default: 'none' } },
});
const megabytes = Number(positionals[0] ?? 300);
const RECORDS_A_BATCH = 150;
const VALUE_BYTES = 90;
/** The number of distinct keys per MB of log, chosen so that each key occurs about four times. */
const KEYS_A_MB = 2100;

setFlagsFromString('--expose-gc');
const gc: () => void = runInNewContext('gc');
const samsa = await internals();
const clock = new samsa.SystemClock();
const executors = {
  worker: new samsa.WorkerExecutor({ file: samsa.packageFile('dist/samsa-worker.js')!, errors: samsa.jobErrors }),
  'event loop': new samsa.InlineExecutor({ clock }),
};
for (const [name, executor] of [...Object.entries(executors), ...Object.entries(executors)]) {
  const folder = mkdtempSync(join(values.folder, 'samsa-compaction-'));
  try {
    const log = await filled(folder);
    const dirty = await samsa.dirtyRange(log.compactable, undefined, clock.now());
    // Collect the garbage left from filling the log now, so that it does not count toward the cost of compaction.
    gc();
    const delay = monitorEventLoopDelay({ resolution: 1 });
    const utilization = performance.eventLoopUtilization();
    const before = process.cpuUsage();
    delay.enable();
    const startMs = performance.now();
    const { readBytes, writtenBytes } = await samsa.cleanLog(log.compactable, dirty, {
      clock,
      executor,
      mapBytes: 128 * 1024 ** 2,
      mapLoadFactor: 0.9,
      ioBytes: 512 * 1024,
      throttle: async () => {},
      checkStopped: () => {},
    });
    const seconds = (performance.now() - startMs) / 1000;
    delay.disable();
    const busy = performance.eventLoopUtilization(utilization).utilization;
    const cpu = process.cpuUsage(before);
    const ms = (ns: number) => (ns / 1e6).toFixed(1);
    console.log(
      `${name.padEnd(10)} ${(readBytes / 1e6).toFixed(0)} MB read, ${(writtenBytes / 1e6).toFixed(0)} MB kept, ` +
        `${seconds.toFixed(2)} s, ${(readBytes / 1e6 / seconds).toFixed(1)} MB/s; event loop delay p50 ${ms(delay.percentile(50))} ` +
        `p99 ${ms(delay.percentile(99))} max ${ms(delay.max)} ms, busy ${(busy * 100).toFixed(0)} %; CPU ${((cpu.user + cpu.system) / 1e6).toFixed(2)} s`,
    );
    await log.close();
  } finally {
    rmSync(folder, { recursive: true });
  }
}
await executors.worker.close();

/** Creates a log of the configured size, split into 64 MiB segments. */
async function filled(directory: string) {
  const log = await samsa.Log.open({
    directory,
    topicPartition: { topic: 'bench', partition: 0 },
    topicId: samsa.ZERO_UUID,
    config: {
      ...samsa.defaultLogConfig,
      cleanupPolicy: new Set(['compact']),
      segmentBytes: 64 * 1024 ** 2,
      fileDeleteDelayMs: 0,
    },
    fs: new samsa.NodeFileSystem(),
    clock,
    logger: samsa.silentLogger,
  });
  const keys = KEYS_A_MB * megabytes;
  let key = 1;
  while (log.logEndOffset * 118 < megabytes * 1e6) {
    const appended = [];
    for (let batch = 0; batch < 50; batch++) {
      const rows = Array.from({ length: RECORDS_A_BATCH }, () => {
        key = (key * 48271) % 2147483647;
        return {
          timestamp: 1_700_000_000_000,
          key: Buffer.from(`key-${key % keys}`),
          value: Buffer.alloc(VALUE_BYTES, key),
        };
      });
      const records = samsa.buildBatch(rows, { compression: values.codec as Compression });
      appended.push(log.appendAsLeader(records, { leaderEpoch: 0, origin: 'client' }));
    }
    await Promise.all(appended);
  }
  log.updateHighWatermark(log.logEndOffset);
  return log;
}
