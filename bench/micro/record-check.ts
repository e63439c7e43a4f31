/**
 * `node scripts/run.mjs bench/micro/record-check.ts`: the cost of validating the records of produced batches (ADR 0032), compared with
 * the checksum alone. Prints CPU microseconds per batch, as medians of alternating rounds.
 */

import type { Compression } from '../support/frames.ts';
import { internals, median } from './bundle.ts';

const ROUNDS = 25;
const ROUND_MS = 20;
const BATCH_BYTES = [16 * 1024, 64 * 1024];
const RECORD_BYTES = [1024, 100];

const samsa = await internals();
const rules = { origin: 'client', config: samsa.defaultLogConfig, nowMs: 1_700_000_000_000, name: 'bench-0' } as const;

console.log('batch KiB   records   codec    stored KiB   checksum, µs   check, µs   check, MB/s');
for (const batchBytes of BATCH_BYTES) {
  for (const recordBytes of RECORD_BYTES) {
    for (const compression of ['none', 'lz4', 'snappy', 'zstd', 'gzip'] as const) {
      const records = batchOf(batchBytes, recordBytes, compression);
      const found = [...samsa.batches(records)];
      const [checksum = 0, check = 0] = compared([
        () => found[0]!.isValid(),
        () => samsa.prepare(records, found, rules),
      ]);
      const columns = [
        `${batchBytes / 1024}`.padStart(9),
        `${found[0]!.count} of ${recordBytes}`.padStart(12),
        compression.padStart(7),
        (records.length / 1024).toFixed(1).padStart(11),
        checksum.toFixed(2).padStart(14),
        check.toFixed(2).padStart(11),
        (batchBytes / check).toFixed(0).padStart(13),
      ];
      console.log(columns.join(' '));
    }
  }
}

/** Measures each of the given functions, and returns its CPU time per call in microseconds. */
function compared(calls: (() => unknown)[]): number[] {
  const times = calls.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [i, call] of calls.entries()) {
      let count = 0;
      const start = performance.now();
      const before = process.cpuUsage();
      for (; performance.now() - start < ROUND_MS; count += 10) for (let n = 0; n < 10; n++) call();
      const { user, system } = process.cpuUsage(before);
      times[i]!.push((user + system) / count);
    }
  }
  return times.map(median);
}

/** Builds a batch whose records compress to about a third of their size, as typical JSON does. */
function batchOf(batchBytes: number, recordBytes: number, compression: Compression): Buffer {
  const rows = [];
  for (let n = 0; n < batchBytes / recordBytes; n++) {
    let text = '';
    for (let at = n; text.length < recordBytes - 12; at += 7919) {
      text += `{"user":"user-${at % 1000}","amount":${(at * 48271) % 65537}}`;
    }
    rows.push({
      timestamp: rules.nowMs + n,
      key: Buffer.from(`${n}`),
      value: Buffer.from(text.slice(0, recordBytes - 12)),
    });
  }
  return samsa.buildBatch(rows, { compression });
}
