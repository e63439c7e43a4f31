import { describe, expect, it, vi } from 'vitest';
import { append, batch, readAll, salvagePath, TOPIC_ID } from '../log/fixture.ts';
import { beginSlowly, config, IDS, Lives, ORDERS, turn, valuesOf, write } from './lives.ts';

describe('a move to another log directory', () => {
  it('copies all records even during concurrent writes, and leaves no files behind', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    const acknowledged: string[] = [];
    await write(log, acknowledged, 50);
    log.updateHighWatermark(40);
    log.incrementLogStartOffset(3);
    await lives.moves.begin(ORDERS, '/b');
    // The old log accepts appends until it is replaced by the copy, and forwards later appends to the new log.
    while (lives.logs.directoryId(ORDERS) === IDS.get('/a')) await write(log, acknowledged, 1);
    await write(log, acknowledged, 5);
    expect(lives.log).not.toBe(log);
    expect(lives.log.directory).toBe('/b/orders-0');
    expect([lives.log.logStartOffset, lives.log.logEndOffset]).toEqual([3, acknowledged.length]);
    expect(await valuesOf(lives.log)).toEqual(acknowledged.slice(3));
    expect(lives.assigned).toBe(IDS.get('/b'));
    // Reads from the old log object still work after the move.
    expect((await valuesOf(log)).length).toBeGreaterThan(40);
    await lives.clock.advance(config.fileDeleteDelayMs + 1);
    while ((await lives.names('/a')).length > 0) await turn();
    expect(await lives.names('/b')).toEqual(['orders-0']);
    await lives.logs.close();
    await lives.begin();
    expect(await valuesOf(lives.log)).toEqual(acknowledged.slice(3));
    await lives.logs.close();
  });

  it('preserves the order of appends while the copy replaces the original log, and rejects none of them', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    let served = log;
    lives.onReplaced = (copy) => {
      served = copy;
    };
    await lives.moves.begin(ORDERS, '/b');
    const sent: string[] = [];
    const appends: Promise<unknown>[] = [];
    // Start several appends per event loop iteration without awaiting them, so that they interleave with the steps of the swap.
    for (let after = 0; after < 30; after += served === log ? 0 : 1) {
      for (let i = 0; i < 3; i++) {
        sent.push(`v${sent.length}`);
        appends.push(append(served, batch([sent.at(-1)!])));
      }
      await turn();
    }
    await Promise.all(appends);
    expect(lives.log).toBe(served);
    expect(await valuesOf(served)).toEqual(sent);
    await lives.moves.stop();
    await lives.logs.close();
  });

  it('is rejected if the future replica’s directory name would be too long', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    // The longest topic name that can be moved: the directory name is limited to 255 characters, and must also hold
    // '-0.', 32 hex digits and '-future'.
    const longest = { topic: 't'.repeat(213), partition: 0 };
    const tooLong = { topic: 't'.repeat(214), partition: 0 };
    for (const tp of [longest, tooLong]) await lives.logs.getOrCreate(tp, TOPIC_ID, IDS.get('/a'));
    await expect(lives.moves.begin(tooLong, '/b')).rejects.toMatchObject({ error: 'INVALID_TOPIC_EXCEPTION' });
    await lives.moves.begin(longest, '/b');
    while (lives.logs.directoryId(longest) === IDS.get('/a')) await turn();
    await lives.moves.stop();
    await lives.logs.close();
  });

  it('respects its rate limit, can be cancelled, and resumes after a restart', async () => {
    const lives = new Lives(false, 1);
    const { log, acknowledged } = await beginSlowly(lives);
    await write(log, acknowledged, 5);
    const lag = log.logEndOffset - lives.logs.futures.get(ORDERS)!.log.logEndOffset;
    expect(lag).toBeGreaterThanOrEqual(5);
    const [, b] = await lives.logs.describeDirectories();
    expect([b?.logs, b?.futures.map(({ directory }) => directory)]).toEqual([
      [],
      [expect.stringMatching(/^\/b\/orders-0\.[0-9a-f]{32}-future$/)],
    ]);

    await lives.moves.begin(ORDERS, '/a');
    expect(lives.logs.futures.get(ORDERS)).toBeUndefined();
    expect(lives.log).toBe(log);

    await lives.moves.begin(ORDERS, '/b');
    for (let i = 0; i < 50; i++) await turn();
    await lives.moves.stop();
    await lives.logs.close();
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    await lives.begin();
    lives.moves.resume();
    await lives.moved();
    expect(lives.log.directory).toBe('/b/orders-0');
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
    await lives.logs.close();
  });

  it.each(['before', 'after'])(
    'removes records from the copy that were truncated from the original log %s a restart',
    async (when) => {
      const lives = new Lives(false, 1);
      const { acknowledged } = await beginSlowly(lives);
      const copied = lives.logs.futures.get(ORDERS)!.log.logEndOffset;
      expect(copied).toBeGreaterThan(2);
      const diverge = async (): Promise<void> => {
        await lives.log.truncateTo(2);
        for (let i = 0; i < copied; i++) await append(lives.log, batch(['new']), 'client', 1);
      };
      await lives.moves.stop();
      if (when === 'before') await diverge();
      await lives.logs.close();
      lives.bytesPerSecond = Number.POSITIVE_INFINITY;
      await lives.begin();
      if (when === 'after') await diverge();
      lives.moves.resume();
      await lives.moved();
      expect(lives.log.directory).toBe('/b/orders-0');
      expect(await valuesOf(lives.log)).toEqual([...acknowledged.slice(0, 2), ...Array(copied).fill('new')]);
      await lives.logs.close();
    },
  );

  it('preserves changes to the log start offset and config that are made while the copy replaces the original, and restarts compaction from the beginning', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    await write(await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a')), [], 10);
    await lives.logs.close();
    await lives.fs.writeFile('/a/cleaner-offset-checkpoint', '0\n1\norders 0 8\n');
    await lives.begin();
    const { log } = lives;
    log.updateHighWatermark(10);
    log.allowGaps();
    lives.onAssign = () => {
      log.incrementLogStartOffset(3);
      log.updateConfig({ ...config, retentionMs: 123 });
    };
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    expect([lives.log.directory, lives.log.logStartOffset]).toEqual(['/b/orders-0', 3]);
    expect(lives.log.config.retentionMs).toBe(123);
    expect(await lives.fs.exists('/b/cleaner-offset-checkpoint')).toBe(false);
    await lives.logs.close();
    await lives.begin();
    expect(lives.log.mayHaveGaps).toBe(true);
    await lives.logs.close();
  });

  it('keeps the first batch if DeleteRecords has deleted only part of it, even after a crash', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await append(log, batch(['a', 'b', 'c', 'd']));
    log.updateHighWatermark(4);
    log.incrementLogStartOffset(2);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    expect([lives.log.directory, lives.log.logStartOffset]).toEqual(['/b/orders-0', 2]);
    await lives.crash();
    expect(await readAll(lives.log)).toEqual([
      [2, 'c'],
      [3, 'd'],
    ]);
    await lives.logs.close();
  });

  it('loses nothing in a crash after the moved log was truncated below its start offset', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await write(log, [], 10);
    log.updateHighWatermark(10);
    log.incrementLogStartOffset(8);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    await lives.log.truncateTo(3);
    await append(lives.log, batch(['new']), 'client', 1);
    await lives.crash();
    expect(await readAll(lives.log)).toEqual([[3, 'new']]);
    await lives.logs.close();
  });

  it.each([
    ['resumes', 10, 5, 10],
    ['starts over', 10, 15, 0],
    ['starts over', 4, 8, 0],
  ])(
    '%s if the copy matches up to offset %i and the log is compacted up to offset %i',
    async (_, matches, compactedTo, copyEnd) => {
      const lives = new Lives(false, 1);
      await lives.begin();
      const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
      await write(log, [], 10);
      lives.bytesPerSecond = 1;
      await lives.moves.begin(ORDERS, '/b');
      while (lives.logs.futures.get(ORDERS)!.log.logEndOffset < 10) await turn();
      await lives.moves.stop();
      await log.truncateTo(matches);
      for (let i = 0; i < 10; i++) await append(log, batch(['new']), 'client', 1);
      await lives.logs.close();
      await lives.fs.writeFile('/a/cleaner-offset-checkpoint', `0\n1\norders 0 ${compactedTo}\n`);
      await lives.begin();
      expect(lives.logs.futures.get(ORDERS)!.log.logEndOffset).toBe(copyEnd);
      await lives.logs.close();
    },
  );

  it('keeps track of records lost to corruption, so that they can still be repaired', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    for (const value of ['first', 'second', 'third']) await append(log, batch([value]));
    // Restart the broker to remove the journal, because replaying the journal would repair the corrupted record.
    await lives.logs.close();
    await lives.begin();
    const path = `/a/orders-0/${'0'.repeat(20)}.log`;
    const bytes = await lives.fs.readFile(path);
    bytes.write('wrong', bytes.indexOf('second'));
    await lives.fs.writeFile(path, bytes);
    await lives.crash();
    expect(lives.log.damagedFrom).toBe(1);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    expect([lives.log.directory, lives.log.damagedFrom]).toEqual(['/b/orders-0', 1]);
    await lives.logs.close();
    await lives.begin();
    expect(lives.log.damagedFrom).toBe(1);
    expect(String(await lives.fs.readFile(salvagePath(1, 'spare', '/a')))).toContain('wrong');
    await lives.logs.close();
  });

  it('does not switch to a copy that diverges from the log, even if the metadata points to the copy’s directory', async () => {
    const lives = new Lives(false, 1);
    const { log, acknowledged } = await beginSlowly(lives);
    await lives.moves.stop();
    await log.truncateTo(2);
    await append(log, batch(['new']), 'client', 1);
    await lives.logs.close();
    lives.assigned = IDS.get('/b');
    await lives.begin();
    expect(await valuesOf(lives.log)).toEqual([...acknowledged.slice(0, 2), 'new']);
    await lives.logs.close();
  });

  it('does not block appends if the log is truncated just before the move completes and copying has to start over', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await write(log, [], 5);
    const { futures } = lives.logs;
    let appended: Promise<unknown> | undefined;
    vi.spyOn(futures, 'swap').mockImplementationOnce(async (...what) => {
      await log.truncateTo(2);
      lives.bytesPerSecond = 1;
      const swapped = futures.swap(...what);
      appended = append(log, batch(['new']), 'client', 1);
      return swapped;
    });
    await lives.moves.begin(ORDERS, '/b');
    while (appended === undefined) await turn();
    await appended;
    expect(lives.log).toBe(log);
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    for (; futures.get(ORDERS) !== undefined; await turn()) await lives.clock.advance(1000);
    await lives.moves.stop();
    expect(await valuesOf(lives.log)).toEqual(['v0', 'v1', 'new']);
    await lives.logs.close();
  });

  it('speeds up within a second when its throttle rate is raised', async () => {
    const lives = new Lives(false, 1);
    const { acknowledged } = await beginSlowly(lives);
    expect(lives.log.directory).toBe('/a/orders-0');
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    await lives.clock.advance(1000);
    await lives.moved();
    expect(lives.log.directory).toBe('/b/orders-0');
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
    await lives.moves.stop();
    await lives.logs.close();
  });
});
