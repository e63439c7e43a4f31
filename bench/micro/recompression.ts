/**
 * `node scripts/run.mjs bench/micro/recompression.ts`: recompresses a batch on the event loop and in a worker thread. Prints the event
 * loop blocking time and the latency of each. The size threshold for using a worker
 * (`broker/log/appends/preparation.ts`) is based on these results.
 */

import type { Compression } from '../support/frames.ts';
import { internals, median } from './bundle.ts';

const ROUNDS = 60;
const SIZES = [4, 8, 16, 32, 64, 128, 256, 1000].map((kib) => kib * 1024);
const CODECS = [
  ['none', 'lz4'],
  ['none', 'snappy'],
  ['none', 'zstd'],
  ['none', 'gzip'],
  ['gzip', 'zstd'],
  ['zstd', 'uncompressed'],
] as const;

const samsa = await internals();
const executor = new samsa.WorkerExecutor({
  file: samsa.packageFile('dist/samsa-worker.js')!,
  errors: samsa.jobErrors,
  threads: 1,
});
console.log('codecs            plain KiB  batch KiB   on the loop, µs   by a worker: loop held, µs   there after, µs');
for (const [from, compressionType] of CODECS) {
  for (const bytes of SIZES) {
    const records = batchOf(bytes, from);
    const config = { ...samsa.defaultLogConfig, compressionType, maxMessageBytes: 1e9 };
    const rules = { origin: 'coordinator', config, nowMs: 0, name: 'bench-0' } as const;
    const here = [];
    const held = [];
    const there = [];
    for (let round = 0; round < ROUNDS; round++) {
      const start = performance.now();
      samsa.prepare(records, [...samsa.batches(records)], rules);
      here.push(performance.now() - start);
      const asked = performance.now();
      const copy = Buffer.allocUnsafeSlow(records.length);
      records.copy(copy);
      const done = executor.run(samsa.preparation.job, { input: { records: copy, ...rules }, maxBytes: 1e9 });
      held.push(performance.now() - asked);
      await done;
      there.push(performance.now() - asked);
    }
    const us = (found: number[]) => (median(found) * 1000).toFixed(0);
    const name = `${from} → ${compressionType}`;
    console.log(
      `${name.padEnd(20)} ${`${bytes / 1024}`.padStart(5)} ${(records.length / 1024).toFixed(1).padStart(10)} ${us(here).padStart(17)} ${us(held).padStart(26)} ${us(there).padStart(19)}`,
    );
  }
}
await executor.close();

/** Builds a batch whose records compress to about a third of their size, as typical JSON does. */
function batchOf(bytes: number, compression: Compression): Buffer {
  const rows = [];
  for (let size = 0, n = 0; size < bytes; n++) {
    const value = Buffer.from(
      JSON.stringify({ id: n, user: `user-${(n * 7919) % 1000}`, amount: (n * 31) % 977, note: (n * 48271) % 65537 }),
    );
    rows.push({ timestamp: 1_700_000_000_000 + n, key: Buffer.from(`${n}`), value });
    size += value.length + 12;
  }
  return samsa.buildBatch(rows, { compression });
}
