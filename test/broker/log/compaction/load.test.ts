import { describe, expect, it } from 'vitest';
import { batches, records } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { defaultCleanerConfig } from '../../../../src/broker/log/compaction/log-cleaner.ts';
import { LogManager } from '../../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../../src/broker/log/log.ts';
import { defaultLogConfig } from '../../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import { seeds } from '../../../support/long.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { append, NOW, TOPIC_ID } from '../fixture.ts';

const SEEDS = seeds(3, 40);
const CRASHES = 5;
const KEYS = 8;

interface Run {
  /** A counter that makes every sent value unique. */
  sent: number;
  /** The number of offsets whose records were compacted away. */
  compacted: number;
  /** Maps each key to its last acknowledged value and that value's offset. */
  readonly acknowledged: Map<string, { readonly offset: number; readonly value: string }>;
}

interface Bench {
  readonly fs: MemoryFileSystem;
  readonly clock: SimulatedClock;
  readonly random: () => number;
  readonly flushMessages: number;
}

/**
 * Appends records while the log is repeatedly compacted, until the simulated machine crashes at a random disk
 * operation.
 */
async function loadUntilCrash({ fs, clock, random, flushMessages }: Bench, run: Run): Promise<void> {
  const logs = await LogManager.open({
    dirs: ['/data'],
    fs,
    clock,
    logger: silentLogger,
    cleaner: () => ({ ...defaultCleanerConfig, backoffMs: 1 }),
    configFor: () => ({
      ...defaultLogConfig,
      cleanupPolicy: new Set(['compact']),
      segmentBytes: 400,
      indexIntervalBytes: 100,
      minCleanableDirtyRatio: 0.2,
      fileDeleteDelayMs: 5,
      flushMessages,
    }),
  });
  const log = await logs.getOrCreate({ topic: 'orders', partition: 0 }, TOPIC_ID);
  await check(log, run);
  fs.powerOffAfter(1 + Math.floor(random() * 150));
  while (!fs.isPoweredOff) {
    const key = `k${Math.floor(random() * KEYS)}`;
    const value = `v${run.sent++}`;
    const record = { timestamp: NOW, key: Buffer.from(key), value: Buffer.from(value) };
    const batch = buildBatch([record, { ...record, key: Buffer.from('other') }]);
    const response = append(log, batch).catch(() => undefined);
    await clock.advance(1);
    const info = await response;
    if (info === undefined) continue;
    run.acknowledged.set(key, { offset: info.baseOffset, value });
    log.updateHighWatermark(log.logEndOffset);
  }
  fs.crash();
  await logs.close().catch(() => {});
}

/**
 * Checks that each key has its last acknowledged value or a later one, and that no record is duplicated or out of
 * order.
 */
async function check(log: Log, run: Run): Promise<void> {
  const last = new Map<string, { offset: number; value: string }>();
  const values = new Set<string>();
  let at = log.logStartOffset;
  let previous = -1;
  for (;;) {
    const fetched = await log.read(at, { maxBytes: 300, minOneMessage: true, isolation: 'logEnd' });
    if (fetched.sizeInBytes === 0) break;
    for (const batch of batches(Buffer.concat(fetched.records))) {
      for (const { offset, key, value } of records(batch)) {
        if (offset < at) continue;
        expect(offset).toBeGreaterThan(previous);
        run.compacted += offset - previous - 1;
        previous = offset;
        if (String(key) === 'other') continue;
        expect(values).not.toContain(String(value));
        values.add(String(value));
        last.set(String(key), { offset, value: String(value) });
      }
      at = batch.nextOffset;
    }
  }
  for (const [key, { offset, value }] of run.acknowledged) {
    const found = last.get(key);
    expect(found, `${key}=${value} at ${offset}`).toBeDefined();
    if (found!.offset === offset) expect(found!.value).toBe(value);
    else expect(found!.offset).toBeGreaterThan(offset);
  }
}

describe('compaction under load', () => {
  it.each([
    ['kill -9', false, Number.MAX_SAFE_INTEGER],
    ['a power failure with flush.messages=1', true, 1],
  ])(
    'keeps the last acknowledged value of every key after %s',
    { tags: 'both' },
    async (_, tracksDurability, flushMessages) => {
      let compacted = 0;
      for (const seed of SEEDS) {
        const random = seededRandom(seed);
        const clock = new SimulatedClock(NOW);
        const fs = new MemoryFileSystem({ tracksDurability, random, now: () => clock.now() });
        await fs.makeDirectory('/data');
        await fs.syncDirectory('/');
        const run: Run = { sent: 0, compacted: 0, acknowledged: new Map() };
        try {
          for (let crash = 0; crash < CRASHES; crash++) {
            await loadUntilCrash({ fs, clock, random: () => random.float(), flushMessages }, run);
          }
        } catch (error) {
          throw new Error(`seed ${seed}`, { cause: error });
        }
        compacted += run.compacted;
      }
      expect(compacted).toBeGreaterThan(20 * SEEDS.length);
    },
  );
});
