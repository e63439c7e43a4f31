/** A producer snapshot stores one batch per producer, but a producer may retry several (ADR 0112). */
import { describe, expect, it, vi } from 'vitest';
import type { Log } from '../../../src/broker/log/log.ts';
import { Segment } from '../../../src/broker/log/segments/segment.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { append, type Bench, batch, DIRECTORY, marker, openLog, produced } from './fixture.ts';
import { commit, start } from './restarts.ts';

const IN_FLIGHT = [0, 1, 2, 3, 4];
const OUT_OF_ORDER = { error: 'OUT_OF_ORDER_SEQUENCE_NUMBER' };
const LARGE = 'x'.repeat(200_000);

async function restart({ reopen }: Bench, log: Log): Promise<Log> {
  await log.close();
  return reopen({ wasCleanlyClosed: true, recoveryPoint: log.recoveryPoint });
}

/** Sends the five batches of a producer at once, and returns their offsets. */
async function send(log: Log, producerId = 7, options = {}, leaderEpoch = 0): Promise<number[]> {
  const sending = IN_FLIGHT.map((at) => append(log, produced(producerId, at, ['a'], options), 'client', leaderEpoch));
  return (await Promise.all(sending)).map(({ baseOffset }) => baseOffset);
}

describe('a log recognizes the retries of all batches in flight', () => {
  it.each([false, true])('after a clean shutdown (transactional: %s)', async (isTransactional) => {
    const bench = await openLog();
    await send(bench.log, 7, { isTransactional });
    const log = await restart(bench, bench.log);

    expect(await send(log, 7, { isTransactional })).toEqual([0, 1, 2, 3, 4]);
    expect(await append(log, produced(7, 5, ['b'], { isTransactional }))).toMatchObject({ baseOffset: 5 });
  });

  it('after a crash that follows a roll', async () => {
    const bench = await openLog({ segmentBytes: 2 * batch(['a']).length });
    await send(bench.log);
    await bench.log.flush();
    await bench.log.abandon();
    const log = await bench.reopen({ wasCleanlyClosed: false, recoveryPoint: 5 });

    expect(await send(log)).toEqual([0, 1, 2, 3, 4]);
    expect(log.logEndOffset).toBe(5);
  });

  it('after each truncation, but not those that it has removed', async () => {
    const { log } = await openLog({ segmentBytes: 2 * batch(['a']).length });
    await send(log);
    for (const offset of [4, 2]) {
      await log.truncateTo(offset);
      await append(log, batch(['other']));
      const expected = IN_FLIGHT.map((at) => (at < offset ? at : at + 1));
      expect(await send(log)).toEqual(expected);
    }
  });

  it('after later batches in a new leader epoch, and two restarts', async () => {
    const bench = await openLog();
    await send(bench.log);
    let log = await restart(bench, bench.log);
    for (let at = 5; at < 50; at++) await append(log, produced(7, at, ['a']), 'client', 1);
    log = await restart(bench, log);

    expect(await send(log, 7, {}, 2)).toEqual([0, 1, 2, 3, 4]);
  });

  it('when megabytes of other records lie between them, in several segments', async () => {
    const bench = await openLog({ segmentBytes: 3 * 1024 ** 2 });
    for (const at of IN_FLIGHT) {
      await append(bench.log, produced(7, at, ['a']));
      for (let other = 0; other < 4; other++) await append(bench.log, batch([LARGE]));
    }

    expect(await send(await restart(bench, bench.log))).toEqual([0, 5, 10, 15, 20]);
  });

  it('when their sequence numbers wrap around', async () => {
    const bench = await openLog();
    const sequences = [2 ** 31 - 2, 2 ** 31 - 1, 0, 1];
    for (const sequence of sequences) await append(bench.log, produced(7, sequence, ['a']));
    const log = await restart(bench, bench.log);

    for (const [baseOffset, sequence] of sequences.entries()) {
      expect(await append(log, produced(7, sequence, ['a']))).toMatchObject({ baseOffset, isDuplicate: true });
    }
  });
});

describe('a restarted log', () => {
  it('reads its tail only for a retry, and only once for all producers', async () => {
    const bench = await openLog();
    for (const producerId of [7, 8]) await send(bench.log, producerId);
    const log = await restart(bench, bench.log);
    // The first append reads the end of the active segment.
    await append(log, batch(['other']));
    const scan = vi.spyOn(Segment.prototype, 'scan');
    try {
      await append(log, produced(7, 5, ['a']));
      await expect(append(log, produced(7, 9, ['a']))).rejects.toMatchObject(OUT_OF_ORDER);
      expect(scan).not.toHaveBeenCalled();

      await send(log, 7);
      scan.mockClear();
      expect(await send(log, 8)).toEqual([5, 6, 7, 8, 9]);
      await expect(append(log, produced(8, 0, ['a', 'b']))).rejects.toMatchObject(OUT_OF_ORDER);
      expect(scan).not.toHaveBeenCalled();
    } finally {
      scan.mockRestore();
    }
  });

  it('does not take a batch from an earlier producer epoch for the original', async () => {
    const bench = await openLog();
    await send(bench.log, 7, { isTransactional: true });
    await append(bench.log, marker('commit', 7, 0, 1), 'coordinator');
    const inNextEpoch = { producerEpoch: 1, isTransactional: true };
    await append(bench.log, produced(7, 0, ['a', 'b', 'c'], inNextEpoch));
    await append(bench.log, produced(7, 3, ['d'], inNextEpoch));
    const log = await restart(bench, bench.log);

    await expect(append(log, produced(7, 1, ['a'], inNextEpoch))).rejects.toMatchObject(OUT_OF_ORDER);
    expect(await append(log, produced(7, 0, ['a', 'b', 'c'], inNextEpoch))).toMatchObject({ baseOffset: 6 });
  });

  it('does not take a corrupt batch for the original, and stays online', async () => {
    const bench = await openLog({ segmentBytes: 2 * batch(['a']).length });
    await send(bench.log);
    const log = await restart(bench, bench.log);
    const file = await bench.fs.open(`${DIRECTORY}/00000000000000000000.log`);
    await file.write([Buffer.from('?')], batch(['a']).length - 2);
    await file.close();

    await expect(append(log, produced(7, 0, ['a']))).rejects.toMatchObject(OUT_OF_ORDER);
    expect(await append(log, produced(7, 1, ['a']))).toMatchObject({ baseOffset: 1, isDuplicate: true });
  });
});

describe.each(['a clean shutdown', 'a crash'])(
  'a log whose records were deleted recognizes a retry after %s',
  (end) => {
    it.each([
      ['DeleteRecords has emptied it', {}, 4, false],
      ['its segments have been removed', {}, 4, true],
      ['it starts in the middle of a later segment', { segmentBytes: 2 * batch(['a']).length }, 3, true],
    ])('if %s', async (_, config, logStartOffset, removesSegments) => {
      const fs = new MemoryFileSystem();
      const before = await start(fs, config);
      await append(before.log, produced(7, 0, ['a']));
      await commit(before.log, ['b', 'c', 'd']);
      before.log.incrementLogStartOffset(logStartOffset);
      await before.log.saveManifest();
      if (removesSegments) await before.log.deleteOldSegments();
      await before.log.flush();
      if (end === 'a crash') fs.crash();
      else await before.logs.close();

      const { logs, log } = await start(fs, config);

      expect(log.logStartOffset).toBe(logStartOffset);
      expect(await append(log, produced(7, 0, ['a']))).toMatchObject({ baseOffset: 0, isDuplicate: true });
      await logs.close();
    });
  },
);
