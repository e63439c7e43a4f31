import { setImmediate } from 'node:timers/promises';
import { expect } from 'vitest';
import { batches, records } from '../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch } from '../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { SalvageFiles } from '../../../src/broker/log/directories/salvage-files.ts';
import { type AppendOrigin, type Isolation, Log, type LogOptions } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

export const TOPIC_ID = '7FPpPkkETgKu4FkSwtEJ3g';
export const DIRECTORY = '/data/orders-0';
export const NOW = 1_700_000_000_000;

export function salvagePath(offset: number, kind = 'spare', logDir = '/data'): string {
  return `${logDir}/${String(offset).padStart(20, '0')}.${TOPIC_ID}.0.${kind}.log.salvage`;
}

export interface Bench {
  readonly fs: MemoryFileSystem;
  readonly clock: SimulatedClock;
  readonly log: Log;
  reopen(options?: Partial<LogOptions>): Promise<Log>;
}

/** Opens a log on an in-memory file system. */
export async function openLog(
  config: Partial<LogConfig> = {},
  options: Partial<LogOptions> & { fs?: FileSystem } = {},
): Promise<Bench> {
  const clock = new SimulatedClock(NOW);
  const fs = options.fs instanceof MemoryFileSystem ? options.fs : new MemoryFileSystem({ now: () => clock.now() });
  await fs.makeDirectory(DIRECTORY);
  const open = (more: Partial<LogOptions> = {}): Promise<Log> =>
    Log.open({
      directory: DIRECTORY,
      topicPartition: { topic: 'orders', partition: 0 },
      topicId: TOPIC_ID,
      config: { ...defaultLogConfig, ...config },
      wasDurable: config.flushMessages === 1,
      clock,
      logger: silentLogger,
      salvage: new SalvageFiles(fs, '/data').load(),
      ...options,
      fs,
      ...more,
    });
  return { fs, clock, log: await open(), reopen: open };
}

/**
 * Builds a batch as a client would send it, with one record per value and a key derived from each value. The records'
 * timestamps are 1 ms apart.
 */
export function batch(values: readonly string[], options: BatchOptions & { timestamp?: number } = {}): Buffer {
  const { timestamp = NOW } = options;
  return buildBatch(
    values.map((value, index) => ({
      timestamp: timestamp + index,
      key: Buffer.from(value),
      value: Buffer.from(value),
    })),
    options,
  );
}

export function append(log: Log, records: Buffer, origin: AppendOrigin = 'client', leaderEpoch = 0) {
  return log.appendAsLeader(records, { leaderEpoch, origin });
}

/** Builds a batch as an idempotent producer would send it. */
export function produced(producerId: number, baseSequence: number, values: readonly string[], more: BatchOptions = {}) {
  return batch(values, { producerId, producerEpoch: 0, baseSequence, ...more });
}

/** Builds a commit or abort marker for the producer's transaction. */
export function marker(type: 'commit' | 'abort', producerId: number, coordinatorEpoch = 0, producerEpoch = 0): Buffer {
  return buildEndTxnMarker({ type, coordinatorEpoch, producerId, producerEpoch, timestamp: NOW });
}

/** The offset and value of every record starting at `from`. Reads in chunks, as a consumer does. */
export async function readAll(
  log: Log,
  from = log.logStartOffset,
  isolation: Isolation = 'logEnd',
  maxBytes = 1024 ** 2,
): Promise<[number, string][]> {
  const found: [number, string][] = [];
  let at = from;
  for (;;) {
    const fetched = await log.read(at, { maxBytes, minOneMessage: true, isolation });
    if (fetched.sizeInBytes === 0) return found;
    for (const each of batches(Buffer.concat(fetched.records))) {
      for (const record of records(each)) {
        if (record.offset >= at && !each.isControl) found.push([record.offset, String(record.value)]);
      }
      at = each.nextOffset;
    }
  }
}

export async function valuesIn(log: Log): Promise<string[]> {
  return (await readAll(log)).map(([, value]) => value);
}

/** A disk latency that makes concurrent operations finish in any order, as they do in a thread pool. */
export function randomLatency(seed: number): () => Promise<void> {
  const random = seededRandom(seed);
  return async () => {
    while (random.float() < 0.8) await setImmediate();
  };
}

/** Lets the in-memory file system finish all work that is not blocked, or only run for a few event loop iterations. */
export async function drain(turns = 300): Promise<void> {
  for (let turn = 0; turn < turns; turn++) await setImmediate();
}

/** Generates the values `prefix0`, `prefix1`, and so on. */
export function values(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Strips the checksum entry from a checkpoint file's text, leaving the text that Apache Kafka would write. */
export function withoutChecksum(text: string): string {
  const [version, count, ...lines] = text.trimEnd().split('\n');
  const entries = lines.filter((line) => !/^#crc32c 0 \d+$/.test(line));
  expect(Number(count)).toBe(lines.length);
  expect(entries.length).toBe(Math.max(lines.length - 1, 0));
  return `${[version, entries.length, ...entries].join('\n')}\n`;
}

export const searcher = { client: 'test', signal: new AbortController().signal };
