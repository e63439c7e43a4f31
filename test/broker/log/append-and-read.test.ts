import { crc32 } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { BatchView } from '../../../protocol/records/batch.ts';
import { DiskWrites } from '../../../src/broker/log/appends/disk-writes.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, DIRECTORY, marker, NOW, openLog, produced, readAll, values } from './fixture.ts';

const ALL = { maxBytes: 1024 ** 2, minOneMessage: true, isolation: 'logEnd' } as const;

/** Forces every write onto the thread pool. */
function slowWrites(): DiskWrites {
  const writes = new DiskWrites(new SimulatedClock());
  vi.spyOn(writes, 'mayBlock').mockReturnValue(false);
  return writes;
}

describe('append', () => {
  it('assigns consecutive offsets and the leader epoch to batches, in call order', async () => {
    const { log } = await openLog();
    const infos = await Promise.all([
      append(log, batch(['a', 'b']), 'client', 3),
      append(log, batch(['c']), 'client', 3),
      append(log, batch(['d', 'e', 'f']), 'client', 4),
    ]);
    expect(infos.map(({ baseOffset, lastOffset }) => [baseOffset, lastOffset])).toEqual([
      [0, 1],
      [2, 2],
      [3, 5],
    ]);
    expect(infos[0]).toEqual({
      baseOffset: 0,
      lastOffset: 1,
      logAppendTimeMs: -1,
      logStartOffset: 0,
      isDuplicate: false,
    });
    expect(log.logEndOffset).toBe(6);
    expect(await readAll(log)).toEqual([...'abcdef'].map((value, offset) => [offset, value]));
    const { records } = await log.read(3, ALL);
    expect(new BatchView(records[0]!).partitionLeaderEpoch).toBe(4);
    expect(new BatchView(records[0]!).isValid()).toBe(true);
    expect(log.latestEpoch()).toBe(4);
    expect(log.endOffsetForEpoch(3)).toEqual({ leaderEpoch: 3, endOffset: 3 });
  });

  it('combines the appends made in one event loop tick into a single write', async () => {
    const { log, fs } = await openLog();
    await append(log, batch(['first']));
    const before = fs.mutations;
    await Promise.all(values('v', 20).map((value) => append(log, batch([value]))));
    expect(fs.mutations - before).toBe(1);
  });

  it('does not expose a batch before it is written', async () => {
    const { log } = await openLog();
    const appended = append(log, batch(['a']));
    expect(log.logEndOffset).toBe(0);
    await appended;
    expect(log.logEndOffset).toBe(1);
  });

  it("stamps batches with the broker's time when LogAppendTime is configured, and keeps their checksums valid", async () => {
    const { log } = await openLog({ messageTimestampType: 'LogAppendTime' });
    const info = await append(log, batch(['a'], { timestamp: 5 }));
    expect(info.logAppendTimeMs).toBe(NOW);
    const view = new BatchView((await log.read(0, ALL)).records[0]!);
    expect([view.timestampType, view.maxTimestamp, view.isValid()]).toEqual(['LogAppendTime', NOW, true]);
  });

  it('accepts several batches in one append from a coordinator', async () => {
    const { log } = await openLog();
    const info = await append(log, Buffer.concat([batch(['a', 'b']), batch(['c'])]), 'coordinator');
    expect([info.baseOffset, info.lastOffset]).toEqual([0, 2]);
    expect(await readAll(log, 2)).toEqual([[2, 'c']]);
  });

  it.each([
    ['on the event loop', undefined],
    ['in the thread pool', slowWrites],
  ])('still succeeds if a listener throws (the write runs %s)', async (_, writes) => {
    const onStorageFailure = vi.fn();
    const { log } = await openLog({}, { onStorageFailure, ...(writes && { writes: writes() }) });
    const thrown = new Error('a bug in the listener');
    const fault = () => {
      throw thrown;
    };
    log.watchAppends(fault);
    log.startAppend(batch(['a']), { leaderEpoch: 0, origin: 'client' }, { appended: fault, refused: fault });
    log.startAppend(Buffer.alloc(5), { leaderEpoch: 0, origin: 'client' }, { appended: fault, refused: fault });
    expect(await append(log, batch(['b']))).toMatchObject({ baseOffset: 1 });
    expect(await append(log, batch(['c']))).toMatchObject({ baseOffset: 2 });
    expect(await readAll(log)).toEqual([...'abc'].map((value, offset) => [offset, value]));
    expect(onStorageFailure).not.toHaveBeenCalled();
  });

  it('continues to work after a batch has been rejected', async () => {
    const { log } = await openLog();
    const bad = batch(['x']);
    bad[bad.length - 1]! ^= 1;
    const [first, refused, last] = await Promise.allSettled([
      append(log, batch(['a'])),
      append(log, bad),
      append(log, batch(['b'])),
    ]);
    expect(first.status).toBe('fulfilled');
    expect(refused).toMatchObject({ status: 'rejected', reason: { error: 'CORRUPT_MESSAGE' } });
    expect(last).toMatchObject({ status: 'fulfilled', value: { baseOffset: 1 } });
  });

  it('flushes before acknowledging when flush.messages is reached', async () => {
    const { log } = await openLog({ flushMessages: 3 });
    await append(log, batch(['a', 'b']));
    expect(log.recoveryPoint).toBe(0);
    await append(log, batch(['c']));
    expect(log.recoveryPoint).toBe(3);
  });

  it('takes the log offline after a failed write, reports the failure once, and rejects all later requests', async () => {
    const failures: string[] = [];
    const { log, fs } = await openLog({}, { onStorageFailure: ({ error }) => failures.push(error) });
    await append(log, batch(['a']));
    fs.inject({ operation: 'write', path: /\.log$/, code: 'ENOSPC' });
    await expect(append(log, batch(['b']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await expect(append(log, batch(['c']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await expect(log.read(0, ALL)).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(failures).toEqual(['KAFKA_STORAGE_ERROR']);
    expect(log.logEndOffset).toBe(1);
  });
});

describe.each([
  ['from memory', async (bench: Awaited<ReturnType<typeof openLog>>) => bench.log],
  [
    'from disk',
    async ({ log, reopen }: Awaited<ReturnType<typeof openLog>>) => {
      const { highWatermark } = log;
      await log.close();
      const again = await reopen({ wasCleanlyClosed: true });
      again.updateHighWatermark(highWatermark);
      return again;
    },
  ],
])('a read %s', (_, source) => {
  it('stops after the last complete batch that is visible at the requested isolation level', async () => {
    const bench = await openLog();
    await append(bench.log, batch(['a', 'b']));
    await append(bench.log, batch(['c', 'd']));
    bench.log.updateHighWatermark(3);
    const log = await source(bench);
    expect(await readAll(log, 0, 'highWatermark')).toEqual([
      [0, 'a'],
      [1, 'b'],
    ]);
    expect((await readAll(log, 0, 'logEnd')).length).toBe(4);
    expect(await readAll(log, 2, 'highWatermark')).toEqual([]);
  });

  it('starts with the whole batch that contains the offset', async () => {
    const bench = await openLog();
    const stored = batch(['a', 'b', 'c']);
    await append(bench.log, batch(['0']));
    await append(bench.log, stored);
    const log = await source(bench);
    const { records, sizeInBytes } = await log.read(2, ALL);
    expect(sizeInBytes).toBe(stored.length);
    expect(new BatchView(Buffer.concat(records)).baseOffset).toBe(1);
  });

  it('returns a first batch larger than maxBytes only if minOneMessage is set', async () => {
    const bench = await openLog();
    const stored = batch(['a'.repeat(20_000)]);
    await append(bench.log, batch(['0']));
    await append(bench.log, stored);
    await append(bench.log, batch(['b']));
    const log = await source(bench);
    const whole = await log.read(1, { ...ALL, maxBytes: 10 });
    expect(whole.sizeInBytes).toBe(stored.length);
    const none = await log.read(1, { ...ALL, maxBytes: 10, minOneMessage: false });
    expect(none.sizeInBytes).toBe(0);
    const exact = await log.read(1, { ...ALL, maxBytes: stored.length, minOneMessage: false });
    expect(exact.sizeInBytes).toBe(stored.length);
  });

  it('rejects out-of-range offsets and returns no records at the log end offset', async () => {
    const bench = await openLog();
    await append(bench.log, batch(['a', 'b', 'c']));
    bench.log.updateHighWatermark(3);
    const log = await source(bench);
    log.incrementLogStartOffset(1);
    await expect(log.read(0, ALL)).rejects.toMatchObject({ error: 'OFFSET_OUT_OF_RANGE' });
    await expect(log.read(4, ALL)).rejects.toMatchObject({ error: 'OFFSET_OUT_OF_RANGE' });
    expect((await log.read(3, ALL)).sizeInBytes).toBe(0);
  });

  it('with read_committed stops at the last stable offset and lists the aborted transactions', async () => {
    const bench = await openLog();
    const { log: first } = bench;
    await append(first, produced(1, 0, ['a1'], { isTransactional: true }));
    await append(first, produced(2, 0, ['b1'], { isTransactional: true }));
    await append(first, marker('abort', 1), 'coordinator');
    await append(first, batch(['plain']));
    first.updateHighWatermark(4);
    expect(first.lastStableOffset).toBe(1);
    await append(first, marker('commit', 2), 'coordinator');
    expect(first.lastStableOffset).toBe(1);
    first.updateHighWatermark(5);
    expect(first.lastStableOffset).toBe(5);
    await append(first, produced(3, 0, ['c1'], { isTransactional: true }));
    first.updateHighWatermark(6);
    const log = await source(bench);
    expect([log.logEndOffset, log.lastStableOffset]).toEqual([6, 5]);
    const fetched = await log.read(0, { ...ALL, isolation: 'lastStable' });
    expect(fetched.abortedTransactions).toEqual([{ producerId: 1, firstOffset: 0 }]);
    expect((await readAll(log, 0, 'lastStable')).at(-1)).toEqual([3, 'plain']);
    const later = await log.read(3, { ...ALL, isolation: 'lastStable' });
    expect(later.abortedTransactions).toEqual([]);
    expect((await log.read(0, ALL)).abortedTransactions).toBeNull();
  });

  it('completes synchronously if all the data is in memory', async () => {
    const bench = await openLog({ segmentBytes: 100 });
    for (const value of ['a', 'b', 'c']) await append(bench.log, batch([value]));
    bench.log.updateHighWatermark(2);
    const log = await source(bench);
    const isInMemory = log === bench.log;
    const now = log.readNow(0, { ...ALL, isolation: 'highWatermark' });
    const later = await log.read(0, { ...ALL, isolation: 'highWatermark' });
    expect(now?.sizeInBytes).toBe(isInMemory ? later.sizeInBytes : undefined);
    expect(now?.records).toEqual(isInMemory ? later.records : undefined);
    // An empty read needs no file I/O, so it is synchronous. For an invalid offset, `readNow` returns undefined and
    // leaves it to `read` to report the error.
    expect(log.readNow(2, { ...ALL, isolation: 'highWatermark' })?.sizeInBytes).toBe(0);
    expect(log.readNow(4, ALL)).toBeUndefined();
  });

  it('with read_committed is asynchronous if the log may contain aborted transactions', async () => {
    const bench = await openLog();
    await append(bench.log, batch(['plain']));
    bench.log.updateHighWatermark(1);
    const committed = { ...ALL, isolation: 'lastStable' } as const;
    const log = await source(bench);
    if (log === bench.log) expect(log.readNow(0, committed)?.abortedTransactions).toEqual([]);
    await append(log, produced(1, 0, ['a1'], { isTransactional: true }));
    await append(log, marker('abort', 1), 'coordinator');
    log.updateHighWatermark(3);
    expect(log.readNow(1, committed)).toBeUndefined();
    expect((await log.read(1, committed)).abortedTransactions).toEqual([{ producerId: 1, firstOffset: 1 }]);
    expect(log.readNow(1, ALL)?.abortedTransactions).toBeNull();
  });
});

describe('segments', () => {
  it('are rolled when they reach their size limit, their age limit (based on record timestamps) or their index size limit', async () => {
    const size = batch(['x'.repeat(100)]).length;
    const bySize = await openLog({ segmentBytes: size * 2 });
    for (const each of values('y', 5)) await append(bySize.log, batch([each.padEnd(100, 'x')]));
    expect(await logFiles(bySize)).toEqual([0, 2, 4]);

    const byTime = await openLog({ segmentMs: 1000 });
    await append(byTime.log, batch(['a']));
    await append(byTime.log, batch(['b'], { timestamp: NOW + 1000 }));
    await append(byTime.log, batch(['c'], { timestamp: NOW + 1001 }));
    expect(await logFiles(byTime)).toEqual([0, 2]);

    const byIndex = await openLog({ indexIntervalBytes: 0, segmentIndexBytes: 48 });
    for (const each of values('v', 8)) await append(byIndex.log, batch([each]));
    expect(await logFiles(byIndex)).toEqual([0, 7]);
    expect((await readAll(byIndex.log)).length).toBe(8);
  });

  it('have their index files trimmed to the size of their contents once they are no longer active', async () => {
    const { fs, log } = await openLog({ indexIntervalBytes: 0, segmentBytes: batch(['v0']).length * 3 });
    for (const each of values('v', 4)) await append(log, batch([each]));
    await log.flush();
    expect((await fs.stat('/data/orders-0/00000000000000000000.index')).size).toBe(2 * 8);
    expect((await fs.stat('/data/orders-0/00000000000000000000.timeindex')).size).toBe(12);
    expect((await fs.stat('/data/orders-0/00000000000000000003.snapshot')).size).toBe(10);
  });
});

async function logFiles({ fs }: { fs: Awaited<ReturnType<typeof openLog>>['fs'] }): Promise<number[]> {
  const names = (await fs.list('/data/orders-0')).map(({ name }) => name).filter((name) => name.endsWith('.log'));
  return names.map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b);
}

describe('magic 0 messages', () => {
  /** The smallest possible message: no key, no value, 26 bytes. */
  function smallest(offset: number): Buffer {
    const message = Buffer.alloc(26);
    message.writeBigInt64BE(BigInt(offset), 0);
    message.writeInt32BE(14, 8);
    message.writeInt32BE(-1, 18);
    message.writeInt32BE(-1, 22);
    message.writeUInt32BE(crc32(message.subarray(16)), 12);
    return message;
  }

  it.each([true, false])(
    'can all be read, even if the last one is smaller than a v2 batch header (clean shutdown: %s)',
    async (wasCleanlyClosed) => {
      const { fs, reopen } = await openLog();
      const bytes = Buffer.concat([smallest(0), smallest(1), smallest(2)]);
      await fs.writeFile(`${DIRECTORY}/00000000000000000000.log`, bytes);
      if (wasCleanlyClosed) {
        for (const name of ['index', 'timeindex']) await fs.writeFile(`${DIRECTORY}/00000000000000000000.${name}`, '');
      }
      const log = await reopen({ wasCleanlyClosed });
      expect(log.logEndOffset).toBe(3);
      expect(Buffer.concat((await log.read(0, ALL)).records)).toEqual(bytes);
      expect(Buffer.concat((await log.read(2, ALL)).records)).toEqual(smallest(2));
      await log.close();
    },
  );
});
