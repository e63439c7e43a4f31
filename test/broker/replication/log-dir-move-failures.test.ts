import { describe, expect, it } from 'vitest';
import { isLong, isTried } from '../../support/long.ts';
import { TOPIC_ID } from '../log/fixture.ts';
import { IDS, Lives, ORDERS, turn, valuesOf, write } from './lives.ts';

describe('a move to another log directory', () => {
  it.each([
    ['/b', '/a', { operation: 'rename', path: /^\/b\/orders-0/, code: 'EIO' }],
    ['/a', '/b', { operation: 'read', path: /^\/a\/orders-1.*-future/, code: 'EIO' }],
  ] as const)('keeps the log online if %s fails while a restart is completing the move', async (_, healthy, fault) => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    // Create a future replica directory that startup reads only after it has loaded the logs in `/a`.
    await lives.fs.makeDirectory(`/a/orders-1.${'0'.repeat(32)}-future`);
    const acknowledged: string[] = [];
    await write(log, acknowledged, 5);
    lives.onAssign = () => lives.fs.powerOffAfter(0);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    const repair = lives.fs.inject(fault);
    lives.fs.crash();
    await lives.begin();
    expect(lives.logs.directories().flatMap(({ path, isOffline }) => (isOffline ? [] : [path]))).toEqual([healthy]);
    // Check that no future replica is left, because it would prevent the log from being compacted.
    expect([lives.log.directory, lives.logs.futures.get(ORDERS)]).toEqual([`${healthy}/orders-0`, undefined]);
    await write(lives.log, acknowledged, 2);
    repair();
    await lives.crash();
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
    await lives.logs.close();
  });

  it.each([5, 10])('does not bring back the old copy of the log after all %i records were deleted', async (end) => {
    const lives = new Lives(false, 1);
    await lives.begin();
    await write(await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a')), [], 5);
    lives.fs.inject({ operation: 'rename', path: /^\/a\/orders-0/, code: 'EIO', times: 1 });
    await lives.moves.begin(ORDERS, '/b');
    while (!lives.logs.directories()[0]!.isOffline) await turn();
    await lives.moves.stop();
    await write(lives.log, [], end - 5);
    lives.log.updateHighWatermark(end);
    lives.log.incrementLogStartOffset(end);
    await lives.log.deleteOldSegments();
    await lives.logs.close();
    await lives.begin();
    expect([lives.log.directory, lives.log.logEndOffset]).toEqual(['/b/orders-0', end]);
    await lives.logs.close();
  });

  it('is rejected for an unknown or failed directory', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await expect(lives.moves.begin(ORDERS, '/c')).rejects.toMatchObject({ error: 'LOG_DIR_NOT_FOUND' });
    lives.fs.inject({ operation: 'makeDirectory', path: /^\/b\//, code: 'EIO' });
    await expect(lives.moves.begin(ORDERS, '/b')).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await expect(lives.moves.begin(ORDERS, '/b')).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    const acknowledged: string[] = [];
    await write(lives.log, acknowledged, 3);
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
  });

  it('is aborted if the destination disk fails, and the log stays online', async () => {
    for (const fault of [
      { operation: 'write', path: /^\/b\/.*\.log$/, code: 'ENOSPC' },
      { operation: 'rename', path: /^\/b\//, code: 'EIO' },
      { operation: 'sync', path: /^\/b\//, code: 'EIO' },
    ] as const) {
      const lives = new Lives(false, 1);
      await lives.begin();
      const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
      const acknowledged: string[] = [];
      await write(log, acknowledged, 20);
      lives.fs.inject(fault);
      await lives.moves.begin(ORDERS, '/b');
      while (!lives.logs.directories()[1]!.isOffline) await turn();
      await lives.moves.stop();
      await write(log, acknowledged, 20);
      expect([lives.log, lives.assigned]).toEqual([log, IDS.get('/a')]);
      expect(await valuesOf(log)).toEqual(acknowledged);
      await lives.logs.close();
    }
  });

  it.each([
    ['kill -9', false],
    ['a power failure', true],
  ])('survives %s, no matter which step of the move is interrupted', { tags: 'both' }, async (_, tracksDurability) => {
    let wasCutShort = true;
    let steps = 0;
    for (let after = 1; wasCutShort; after++) {
      if (!isTried(after - 1, 7)) continue;
      const lives = new Lives(tracksDurability, after);
      await lives.begin();
      const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
      const acknowledged: string[] = [];
      await write(log, acknowledged, 20);
      lives.fs.powerOffAfter(after);
      const writing = write(log, acknowledged, 12).catch(() => {});
      await lives.moves.begin(ORDERS, '/b').catch(() => {});
      await lives.moved();
      await writing;
      wasCutShort = lives.fs.isPoweredOff;
      steps++;
      await lives.moves.stop();

      lives.fs.crash();
      await lives.begin();
      // A write that was in flight at the crash may have survived.
      const found = await valuesOf(lives.log);
      expect(found.slice(0, acknowledged.length)).toEqual(acknowledged);
      expect(found.length).toBeLessThanOrEqual(acknowledged.length + 1);
      lives.moves.resume();
      await write(lives.log, found, 3);
      await lives.moved();
      expect(await valuesOf(lives.log)).toEqual(found);
      await lives.moves.stop();
      await lives.logs.close();
      await lives.begin();
      expect(await valuesOf(lives.log)).toEqual(found);
      expect(lives.logs.directoryId(ORDERS)).toBe(lives.assigned);
      await lives.logs.close();
    }
    expect(steps).toBeGreaterThan(isLong ? 30 : 3);
  });
});
