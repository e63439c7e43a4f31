import { describe, expect, it } from 'vitest';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { seeds } from '../../support/long.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, NOW, produced, readAll, TOPIC_ID } from './fixture.ts';

const TP = { topic: 'orders', partition: 0 };
const CRASHES = 6;

interface Run {
  /** The acknowledged values, by offset. */
  readonly acknowledged: Map<number, string>;
  /** The offset up to which the log was flushed before the crash. */
  flushedTo: number;
  next: number;
}

/**
 * Appends to a log, with rolls, flushes, checkpoints and truncations, until the machine loses power at a random
 * operation.
 */
async function load(
  fs: MemoryFileSystem,
  clock: SimulatedClock,
  random: () => number,
  run: Run,
  flushMessages: number,
) {
  const logs = await LogManager.open({
    dirs: ['/data'],
    fs,
    clock,
    logger: silentLogger,
    configFor: () => ({ ...defaultLogConfig, segmentBytes: 700, indexIntervalBytes: 100, flushMessages }),
  });
  const log = await logs.getOrCreate(TP, TOPIC_ID);
  await check(log, run);
  // Remove the records that were lost in the crash from the expected results. The client restarts as a new producer.
  for (const offset of run.acknowledged.keys()) if (offset >= log.logEndOffset) run.acknowledged.delete(offset);
  run.flushedTo = log.recoveryPoint;
  const producerId = run.next++;
  fs.powerOffAfter(1 + Math.floor(random() * 60));
  for (let sequence = 0; !fs.isPoweredOff;) {
    const value = `${producerId}.${sequence}`;
    const appends = Array.from({ length: 1 + Math.floor(random() * 3) }, (_, at) => ({
      value: `${value}+${at}`,
      response: append(log, produced(producerId, sequence++, [`${value}+${at}`])),
    }));
    for (const { value: acknowledged, response } of appends) {
      const info = await response.catch(() => undefined);
      if (info !== undefined) run.acknowledged.set(info.baseOffset, acknowledged);
    }
    if (random() < 0.2) await log.flush().catch(() => {});
    if (random() < 0.2) await logs.checkpointOffsets().catch(() => {});
    if (!log.isClosed) run.flushedTo = Math.max(run.flushedTo, log.recoveryPoint);
  }
  // Cut the power, so that no further write from the crashed process reaches the disk before the restart.
  fs.powerOffAfter(0);
  await logs.close().catch(() => {});
  fs.crash();
}

/**
 * Checks that the log contains a prefix of the acknowledged records, and that this prefix includes every flushed
 * record. The log may also contain unacknowledged records.
 */
async function check(log: Awaited<ReturnType<LogManager['getOrCreate']>>, run: Run): Promise<void> {
  expect(log.logEndOffset).toBeGreaterThanOrEqual(run.flushedTo);
  const found = await readAll(log);
  expect(found.map(([offset]) => offset)).toEqual(Array.from({ length: log.logEndOffset }, (_, offset) => offset));
  expect(new Set(found.map(([, value]) => value)).size).toBe(found.length);
  for (const [offset, value] of found) {
    if (run.acknowledged.has(offset)) expect(value).toBe(run.acknowledged.get(offset));
  }
}

describe('crash recovery', () => {
  it.each([
    ['keeps a log prefix with all flushed records after a power failure', true, Number.MAX_SAFE_INTEGER],
    ['loses no acknowledged records in a power failure with flush.messages=1', true, 1],
    ['loses no acknowledged records after kill -9', false, Number.MAX_SAFE_INTEGER],
  ])('%s', { tags: 'both' }, async (_, tracksDurability, flushMessages) => {
    const keepsAll = flushMessages === 1 || !tracksDurability;
    for (const seed of seeds(5, 60)) {
      const random = seededRandom(seed);
      const clock = new SimulatedClock(NOW);
      const fs = new MemoryFileSystem({ tracksDurability, random, now: () => clock.now() });
      await fs.makeDirectory('/data');
      await fs.syncDirectory('/');
      const run: Run = { acknowledged: new Map(), flushedTo: 0, next: 1 };
      try {
        for (let crash = 0; crash < CRASHES; crash++) {
          await load(fs, clock, () => random.float(), run, flushMessages);
          if (keepsAll) run.flushedTo = Math.max(run.flushedTo, ...[...run.acknowledged.keys()].map((at) => at + 1));
        }
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  });

  it('with flush.messages=1, records that were recovered after a kill -9 also survive a later power failure', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed) });
      await fs.makeDirectory('/data');
      await fs.syncDirectory('/');
      const open = async (flushMessages: number) => {
        const clock = new SimulatedClock(NOW);
        const configFor = () => ({ ...defaultLogConfig, flushMessages });
        const logs = await LogManager.open({ dirs: ['/data'], fs, clock, logger: silentLogger, configFor });
        return logs.getOrCreate(TP, TOPIC_ID);
      };
      // The process dies between the write and its flush.
      await append(await open(Number.MAX_SAFE_INTEGER), produced(1, 0, ['a', 'b']));
      fs.kill();
      expect((await open(1)).logEndOffset).toBe(2);
      fs.crash();
      expect((await open(1)).logEndOffset).toBe(2);
    }
  });
});
