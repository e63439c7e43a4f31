/** Tests the checkpointed log start offset when a truncation lowers it and the broker is then killed. */
import { expect, it } from 'vitest';
import { encodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, readAll, TOPIC_ID } from './fixture.ts';

const ORDERS = { topic: 'orders', partition: 0 };

/** Creates a log with offsets 0 to 9 and a checkpointed log start offset of 8. */
async function startingAt8(config = defaultLogConfig) {
  const disk = { before: async (_operation: string): Promise<void> => {} };
  const fs = new MemoryFileSystem({ takeTime: (operation) => disk.before(operation) });
  const clock = new SimulatedClock(NOW);
  const open = () => LogManager.open({ dirs: ['/a'], fs, clock, logger: silentLogger, configFor: () => config });
  const logs = await open();
  const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
  for (let i = 0; i < 10; i++) await append(log, batch([`v${i}`]));
  log.updateHighWatermark(10);
  log.incrementLogStartOffset(8);
  await logs.checkpointOffsets();
  const afterKill = async () => {
    fs.kill();
    return (await open()).get(ORDERS)!;
  };
  return { disk, fs, logs, log, afterKill };
}

it('the checkpointed log start offset does not hide new records, even if it was written during a truncation', async () => {
  const { disk, logs, log, afterKill } = await startingAt8();
  disk.before = async (operation) => {
    if (operation === 'truncate') await logs.checkpointOffsets();
  };
  await log.truncateTo(3);
  await append(log, batch(['new']), 'client', 1);
  expect(await readAll(await afterKill())).toEqual([[3, 'new']]);
});

it.each([
  ['without a recent checkpoint', false],
  ['with a recent checkpoint', true],
])('a follower killed right after a truncation resumes at the new log end offset, %s', async (_, hasCheckpoint) => {
  const { disk, logs, log, afterKill } = await startingAt8();
  let isCut = false;
  await new Promise<void>((resolve) => {
    disk.before = async (operation) => {
      if (isCut) await new Promise(() => resolve());
      if (operation !== 'truncate') return;
      if (hasCheckpoint) await logs.checkpointOffsets();
      isCut = true;
    };
    void log.truncateTo(3);
  });
  disk.before = async () => {};
  const { logStartOffset, logEndOffset } = await afterKill();
  expect([logStartOffset, logEndOffset]).toEqual([3, 3]);
});

it('a truncation does not lower the log start offset if the checkpoint write fails', async () => {
  const { disk, fs, logs, log, afterKill } = await startingAt8();
  // Flush first, so that the checkpoint has a new recovery point to write and the concurrent truncation must wait for
  // it.
  await log.flush();
  disk.before = () => new Promise((resolve) => setImmediate(resolve));
  const repair = fs.inject({ operation: 'rename', path: /log-start-offset-checkpoint/, code: 'EIO' });
  await Promise.allSettled([logs.checkpointOffsets(), log.truncateTo(3)]);
  repair();
  const { logStartOffset, logEndOffset } = await afterKill();
  expect([logStartOffset, logEndOffset]).toEqual([8, 10]);
});

it('a follower that skips the records in tiered storage ends up with the same log start offset as its leader', async () => {
  const tiering = { isCopying: true, localRetentionMs: -1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: 0 };
  const { log, afterKill } = await startingAt8({ ...defaultLogConfig, tiering });
  const producerSnapshot = encodeProducerSnapshot([]);
  await log.tiered.startAt({
    offset: 500,
    logStartOffset: 2,
    epochs: [{ epoch: 1, startOffset: 2 }],
    producerSnapshot,
  });
  const { logStartOffset, localStartOffset } = await afterKill();
  expect([logStartOffset, localStartOffset]).toEqual([2, 500]);
});
