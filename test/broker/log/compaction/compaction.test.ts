import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { allBatches, records } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { compress, compressionCode } from '../../../../protocol/records/compression.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import type { Log, LogOptions } from '../../../../src/broker/log/log.ts';
import type { LogConfig } from '../../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../../src/common/platform/files/memory-file-system.ts';
import { bitFlips } from '../../../support/bit-flips.ts';
import { buildLegacy } from '../../../support/legacy-messages.ts';
import { append, DIRECTORY, marker, NOW, openLog, readAll } from '../fixture.ts';
import { HeldFileSystem } from '../held-writes.ts';
import { compact, dump, storedBatches } from './fixture.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const POLICY = { cleanupPolicy: new Set(['compact'] as const) };

type Pair = readonly [key: string, value: string | null];

interface Producer {
  readonly producerId?: number;
  readonly baseSequence?: number;
  readonly isTransactional?: boolean;
  readonly compression?: 'none' | 'gzip' | 'lz4' | 'zstd' | 'snappy';
}

function keyed(pairs: readonly Pair[], producer: Producer = {}): Buffer {
  const { producerId } = producer;
  return buildBatch(
    pairs.map(([key, value]) => ({
      timestamp: NOW,
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
    })),
    producerId === undefined ? producer : { producerEpoch: 0, baseSequence: 0, ...producer },
  );
}

async function write(log: Log, records: Buffer, origin: 'client' | 'coordinator' = 'client'): Promise<void> {
  await append(log, records, origin);
  log.updateHighWatermark(log.logEndOffset);
}

/** Forces a new segment by appending an empty batch with `segment.bytes` set to 1. */
async function roll(log: Log): Promise<void> {
  const { config } = log;
  log.updateConfig({ ...config, segmentBytes: 1 });
  await log.appendAsFollower(buildBatch([], { baseOffset: log.logEndOffset, lastOffsetDelta: 0 }));
  log.updateConfig(config);
  log.updateHighWatermark(log.logEndOffset);
}

async function bench(config: Partial<LogConfig> = {}, options: Partial<LogOptions> = {}) {
  return openLog({ ...POLICY, ...config }, options);
}

describe('compaction', () => {
  it('compacts a segment that is larger than its I/O buffer', async () => {
    const { log, clock } = await bench();
    const value = (index: number) => String(index).padEnd(10_000, '.');
    for (let index = 0; index < 20; index++) await write(log, keyed([[`key${index % 2}`, value(index)]]));
    await roll(log);
    await compact(log, clock, { ioBytes: 64 * 1024 });
    expect(await readAll(log)).toEqual([
      [18, value(18)],
      [19, value(19)],
    ]);
  });

  it('keeps the latest value of each key at its original offset', async () => {
    const { log, clock } = await bench();
    await write(
      log,
      keyed([
        ['a', '1'],
        ['b', '1'],
      ]),
    );
    await write(log, keyed([['a', '2']]));
    await roll(log);
    const { endOffset } = await compact(log, clock);
    expect(endOffset).toBe(3);
    expect(await dump(log)).toEqual(['0-1 [1:b=1]', '2-2 [2:a=2]', '3-3 []']);
    expect(await readAll(log)).toEqual([
      [1, '1'],
      [2, '2'],
    ]);
    expect(log.logEndOffset).toBe(4);
  });

  it('copies batches byte for byte if no records are removed', async () => {
    const { log, clock } = await bench();
    await write(
      log,
      keyed(
        [
          ['a', '1'],
          ['b', '1'],
        ],
        { compression: 'gzip' },
      ),
    );
    await write(log, keyed([['c', '2']], { compression: 'lz4' }));
    await roll(log);
    const before = (await storedBatches(log)).map((batch) => Buffer.from(batch.bytes()).toString('hex'));
    await compact(log, clock);
    expect((await storedBatches(log)).map((batch) => batch.bytes().toString('hex'))).toEqual(before);
  });

  it.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)(
    "keeps a batch's compression codec (%s) when it rewrites the batch",
    async (compression) => {
      const { log, clock } = await bench();
      await write(
        log,
        keyed(
          [
            ['a', '1'],
            ['b', '1'],
          ],
          { compression, producerId: 7, baseSequence: 3 },
        ),
      );
      await write(log, keyed([['a', '2']], { producerId: 7, baseSequence: 5 }));
      await roll(log);
      await compact(log, clock);
      const [first] = await storedBatches(log);
      expect(first).toMatchObject({
        compression,
        count: 1,
        baseOffset: 0,
        lastOffset: 1,
        producerId: 7,
        producerEpoch: 0,
        baseSequence: 3,
        lastSequence: 4,
        maxTimestamp: NOW,
      });
      expect(first!.isValid()).toBe(true);
      expect(
        first!
          .bytes()
          .subarray(61)
          .equals(compress(compression, Buffer.from('100000020262023100', 'hex'))),
      ).toBe(true);
      expect(first!.attributes).toBe(compressionCode(compression));
    },
  );

  it('keeps a record with very many headers without decoding them', async () => {
    const { log, clock } = await bench();
    const headers = Array.from({ length: 5000 }, (_, at) => ({ key: `h${at}`, value: null }));
    const record = { timestamp: NOW, key: Buffer.from('a'), value: Buffer.from('1') };
    await write(log, buildBatch([record, { ...record, headers }], { compression: 'gzip' }));
    await roll(log);
    const decoded = vi.spyOn(Reader.prototype, 'utf8');
    onTestFinished(() => decoded.mockRestore());
    await compact(log, clock);
    expect(decoded.mock.calls.length).toBe(0);
    const kept = (await storedBatches(log)).flatMap((batch) => [...records(batch)]);
    expect(kept.map((each) => [each.offset, each.headers])).toEqual([[1, headers]]);
  });

  it('keeps tombstones for delete.retention.ms after their first compaction', async () => {
    const { log, clock } = await bench({ deleteRetentionMs: DAY_MS });
    await write(
      log,
      keyed([
        ['a', '1'],
        ['b', '1'],
      ]),
    );
    await write(log, keyed([['a', null]]));
    await roll(log);
    await compact(log, clock);
    const horizon = NOW + DAY_MS;
    expect(await dump(log)).toEqual(['0-1 [1:b=1]', `2-2 until ${horizon} [2:a=null]`, '3-3 []']);
    expect((await readAll(log)).map(([offset]) => offset)).toEqual([1, 2]);
    const [, tombstone] = await storedBatches(log);
    expect([tombstone!.baseTimestamp, tombstone!.maxTimestamp, tombstone!.isValid()]).toEqual([horizon, NOW, true]);

    await clock.advance(DAY_MS - 1);
    await roll(log);
    await compact(log, clock, { from: 3 });
    expect(await dump(log)).toContain(`2-2 until ${horizon} [2:a=null]`);
    await clock.advance(1);
    await roll(log);
    await compact(log, clock, { from: 4 });
    expect(await dump(log)).toEqual(['0-1 [1:b=1]', '5-5 []']);
  });

  it('keeps an active producer’s last batch as an empty batch, to preserve its sequence number', async () => {
    const { log, clock, reopen } = await bench();
    await write(log, keyed([['a', '1']], { producerId: 7, baseSequence: 0 }));
    await write(log, keyed([['b', '1']], { producerId: 7, baseSequence: 1 }));
    await write(
      log,
      keyed([
        ['a', '2'],
        ['b', '2'],
      ]),
    );
    await roll(log);
    await compact(log, clock);
    expect(await dump(log)).toEqual(['1-1 by 7 []', '2-3 [2:a=2 3:b=2]', '4-4 []']);
    await log.abandon();
    const again = await reopen();
    await expect(append(again, keyed([['c', '1']], { producerId: 7, baseSequence: 5 }))).rejects.toMatchObject({
      error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
    });
    await expect(append(again, keyed([['c', '1']], { producerId: 7, baseSequence: 2 }))).resolves.toMatchObject({
      baseOffset: 5,
    });
  });

  it('removes a trailing empty batch once the high watermark has moved past it', async () => {
    const { log, clock } = await bench();
    await write(log, keyed([['a', '1']]));
    await write(log, keyed([['a', null]]));
    await roll(log);
    await compact(log, clock);
    await clock.advance(2 * DAY_MS);
    // Compacting the same range again removes the tombstone and the batch that held it.
    await compact(log, clock);
    expect(await dump(log)).toEqual(['2-2 []']);
  });

  it('flushes the active segment before it removes the last batch of the sealed ones', async () => {
    // With this random source, a power failure loses every unflushed write.
    const random = { float: () => 0.99, bytes: (size: number) => Buffer.alloc(size) };
    const fs = new MemoryFileSystem({ tracksDurability: true, random, now: () => NOW });
    const { log, clock, reopen } = await bench({}, { fs });
    await write(log, keyed([['a', null]]));
    await roll(log);
    await compact(log, clock);
    await clock.advance(2 * DAY_MS);
    await compact(log, clock);
    fs.crash();
    await log.abandon();
    expect(await dump(await reopen())).toEqual(['1-1 []']);
  });

  it("removes aborted records immediately, and removes a transaction marker once the transaction's records are gone and delete.retention.ms has passed", async () => {
    const { log, clock } = await bench({ deleteRetentionMs: 1000 });
    const isTransactional = true;
    await write(log, keyed([['a', 'aborted']], { producerId: 7, isTransactional }));
    await write(log, marker('abort', 7), 'coordinator');
    await write(log, keyed([['a', 'committed']], { producerId: 8, isTransactional }));
    await write(log, marker('commit', 8), 'coordinator');
    await write(log, keyed([['b', '1']], { producerId: 7, baseSequence: 1 }));
    await write(log, keyed([['c', '1']], { producerId: 8, baseSequence: 1 }));
    await roll(log);
    expect(await readAll(log, 0, 'lastStable')).toHaveLength(4);
    await compact(log, clock);
    expect(await dump(log)).toEqual([
      '1-1 by 7 [1:marker]',
      '2-2 by 8 [2:a=committed]',
      '3-3 by 8 [3:marker]',
      '4-4 by 7 [4:b=1]',
      '5-5 by 8 [5:c=1]',
      '6-6 []',
    ]);
    const aborted = { maxBytes: 1000, minOneMessage: true, isolation: 'lastStable' } as const;
    // The transaction is still listed as aborted, because a consumer may have fetched its records before this
    // compaction.
    expect((await log.read(0, aborted)).abortedTransactions).toEqual([{ producerId: 7, firstOffset: 0 }]);

    await write(log, keyed([['a', 'newer']]));
    await roll(log);
    await compact(log, clock, { from: 6 });
    // The abort marker now has a delete horizon and is no longer indexed. The committed transaction's data is gone.
    expect(await dump(log)).toEqual([
      `1-1 by 7 until ${NOW + 1000} [1:marker]`,
      '3-3 by 8 [3:marker]',
      '4-4 by 7 [4:b=1]',
      '5-5 by 8 [5:c=1]',
      '7-7 [7:a=newer]',
      '8-8 []',
    ]);
    expect((await log.read(0, aborted)).abortedTransactions).toEqual([]);

    await clock.advance(1000);
    await roll(log);
    await compact(log, clock, { from: 8 });
    expect((await dump(log)).slice(0, 2)).toEqual([`3-3 by 8 until ${NOW + 2000} [3:marker]`, '4-4 by 7 [4:b=1]']);
    await clock.advance(1000);
    await roll(log);
    await compact(log, clock, { from: 9 });
    expect((await dump(log))[0]).toBe('4-4 by 7 [4:b=1]');
  });

  it('does not mistake earlier aborted transactions for open ones when a pass starts in the middle of a segment', async () => {
    const { log, clock } = await bench();
    const isTransactional = true;
    await write(log, keyed([['a', 'old']]));
    await write(log, keyed([['b', 'aborted']], { producerId: 7, isTransactional }));
    await write(log, marker('abort', 7), 'coordinator');
    await write(log, keyed([['a', null]], { producerId: 7, baseSequence: 1, isTransactional }));
    await write(log, marker('commit', 7), 'coordinator');
    await roll(log);
    await compact(log, clock, { from: 3 });
    // If the tombstone were mistaken for an aborted record, it would be removed and the old value would remain.
    expect((await readAll(log)).map(([offset]) => offset)).toEqual([3]);
  });

  it('keeps a producer’s last marker if the producer wrote no records after it, so that older producer epochs stay fenced', async () => {
    const { log, clock } = await bench({ deleteRetentionMs: 0 });
    await write(log, keyed([['a', '1']], { producerId: 7, isTransactional: true }));
    await write(log, marker('abort', 7, 0, 1), 'coordinator');
    await roll(log);
    for (let from = 0; from < 5; from++) {
      await compact(log, clock, { from: from === 0 ? 0 : log.logEndOffset - 2 });
      await roll(log);
    }
    expect((await dump(log))[0]).toBe('1-1 by 7 []');
  });

  it('stops at the last stable offset, at the start of the active segment, and at records newer than min.compaction.lag.ms', async () => {
    const { log, clock } = await bench();
    await write(log, keyed([['a', '1']]));
    await roll(log);
    await write(log, keyed([['a', '2']], { producerId: 7, isTransactional: true }));
    await roll(log);
    expect((await compact(log, clock)).endOffset).toBe(1);
    await write(log, marker('commit', 7), 'coordinator');
    expect((await compact(log, clock)).endOffset).toBe(3);
    expect(await readAll(log)).toEqual([[2, '2']]);

    const lagging = await bench({ minCompactionLagMs: 1000 });
    await write(lagging.log, keyed([['a', '1']]));
    await write(lagging.log, keyed([['a', '2']]));
    await roll(lagging.log);
    await lagging.clock.advance(999);
    expect((await compact(lagging.log, lagging.clock)).endOffset).toBe(0);
    await lagging.clock.advance(1);
    expect((await compact(lagging.log, lagging.clock)).endOffset).toBe(2);
  });

  it('runs several passes if the keys do not fit into the offset map', async () => {
    const { log, clock } = await bench();
    for (let round = 0; round < 3; round++) {
      for (let key = 0; key < 10; key++) await write(log, keyed([[`k${key}`, `${round}`]]));
    }
    await roll(log);
    // The map has ten slots, of which nine may be used.
    let from = 0;
    const ends: number[] = [];
    while (from < 30) {
      ({ endOffset: from } = await compact(log, clock, { from, mapBytes: 240 }));
      ends.push(from);
    }
    expect(ends).toEqual([9, 18, 27, 30]);
    expect((await readAll(log)).map(([offset]) => offset)).toEqual(Array.from({ length: 10 }, (_, key) => 20 + key));
  });

  it('merges small segments into a single segment whose indexes can locate every record', async () => {
    const { log, clock, fs } = await bench({ segmentBytes: 1000, indexIntervalBytes: 100 });
    for (let value = 0; value < 200; value++) await write(log, keyed([[`k${value % 40}`, `v${value}`]]));
    const names = async () =>
      (await fs.list(DIRECTORY)).map(({ name }) => name).filter((name) => name.endsWith('.log'));
    const before = (await names()).length;
    await compact(log, clock);
    // The first pass merges nothing, because segments are grouped by the sizes that they had before compaction.
    expect((await names()).length).toBe(before);
    await compact(log, clock);
    expect((await names()).length).toBeLessThan(before / 2);
    const all = await readAll(log);
    expect(new Set(all.map(([, value]) => value)).size).toBe(all.length);
    for (let from = 0; from < 200; from++) {
      expect(await readAll(log, from, 'logEnd', 80)).toEqual(all.filter(([offset]) => offset >= from));
    }
  });

  it('deletes the files of old segments and their snapshots after file.delete.delay.ms', async () => {
    const { log, clock, fs } = await bench({ fileDeleteDelayMs: 1000, segmentBytes: 100 });
    for (let value = 0; value < 4; value++) await write(log, keyed([['k', `${value}`]]));
    log.updateConfig({ ...log.config, segmentBytes: 1000 });
    await compact(log, clock);
    const names = async () => (await fs.list(DIRECTORY)).map(({ name }) => name).sort();
    expect((await names()).filter((name) => name.endsWith('.log.deleted'))).toHaveLength(3);
    await clock.advance(1000);
    expect(await names()).toEqual([
      '00000000000000000000.index',
      '00000000000000000000.log',
      '00000000000000000000.timeindex',
      '00000000000000000003.log',
      '00000000000000000003.snapshot',
      'leader-epoch-checkpoint',
    ]);
  });

  it('leaves a log unchanged if it was truncated during the compaction', async () => {
    const { log, clock, fs } = await bench();
    await write(log, keyed([['a', '1']]));
    await write(log, keyed([['a', '2']]));
    await roll(log);
    let truncated: Promise<void> | undefined;
    const compaction = compact(log, clock, {
      throttle: async () => {
        truncated ??= log.truncateTo(1);
        await truncated;
      },
    });
    await expect(compaction).rejects.toMatchObject({ code: 'COMPACTION_ABORTED' });
    expect(await readAll(log)).toEqual([[0, '1']]);
    expect((await fs.list(DIRECTORY)).filter(({ name }) => name.includes('.cleaned'))).toEqual([]);
  });

  it('does not restore records that a concurrent truncation removes', async () => {
    const fs = new HeldFileSystem();
    const { log, clock } = await bench({}, { fs });
    await write(log, keyed([['a', '1']]));
    await write(log, keyed([['a', '2']]));
    await roll(log);
    await log.flush();
    await write(log, keyed([['b', '1']]));
    const held = fs.hold('sync');
    const flushed = log.flush();
    await held;
    const truncated = log.truncateTo(1);
    while (log.truncations === 0) await new Promise((resolve) => setImmediate(resolve));
    const compaction = compact(log, clock, { throttle: async () => fs.release() });
    await expect(compaction).rejects.toMatchObject({ code: 'COMPACTION_ABORTED' });
    await Promise.all([flushed, truncated]);
    expect(await readAll(log)).toEqual([[0, '1']]);
  });

  it('serves readers before, during and after a segment swap', async () => {
    const { log, clock } = await bench({ segmentBytes: 500 });
    for (let value = 0; value < 60; value++) await write(log, keyed([[`k${value % 3}`, `v${value}`]]));
    const last = new Map<string, string>();
    let isOver = false;
    const reads: Promise<void>[] = [];
    const read = async (): Promise<void> => {
      while (!isOver) {
        const found = await readAll(log, 0, 'logEnd', 200);
        for (const [offset, value] of found) expect(value).toBe(`v${offset}`);
        for (const [offset, value] of found) last.set(`k${offset % 3}`, value);
        expect(found.slice(-3).map(([offset]) => offset)).toEqual([57, 58, 59]);
        await new Promise((resolve) => setImmediate(resolve));
      }
    };
    reads.push(read(), read());
    await compact(log, clock);
    isOver = true;
    await Promise.all(reads);
    expect([...last.values()].sort()).toEqual(['v57', 'v58', 'v59']);
  });

  it('does not cause a concurrent read to skip records when that read starts in an offset gap between segments that are being merged', async () => {
    const fs = new HeldFileSystem();
    const { log: written, clock, reopen } = await openLog({ ...POLICY, segmentBytes: 1 }, { fs });
    for (const baseOffset of [0, 5, 6, 7]) {
      const record = { timestamp: NOW, key: Buffer.from(`k${baseOffset}`), value: Buffer.from('v') };
      await written.appendAsFollower(buildBatch([record], { baseOffset }));
    }
    await written.close();
    // Rename the files so that the offset gap falls between two segments, as it does on an Apache Kafka follower.
    for (const suffix of ['log', 'index', 'timeindex']) {
      const [from, to] = [1, 5].map((offset) => `${DIRECTORY}/${String(offset).padStart(20, '0')}.${suffix}`);
      await (suffix === 'log' ? fs.rename(from!, to!) : fs.remove(from!));
    }
    const log = await reopen({ config: { ...written.config, segmentBytes: 10_000 } });
    log.updateHighWatermark(8);
    const held = fs.hold('read', /0\.log$/);
    const read = readAll(log, 1);
    await held;
    fs.holdNoMore();
    await compact(log, clock);
    expect(log.segmentCount).toBe(2);
    fs.release();
    expect((await read).map(([offset]) => offset)).toEqual([5, 6, 7]);
  });

  it.for([
    ['first', 4],
    ['middle', 5],
    ['last', 6],
  ] as const)('refuses a segment with any flipped bit in the base offset of its %s batch', async ([, offset]) => {
    const { log, clock, fs } = await bench();
    for (const key of 'abc') await write(log, keyed([[key, 'clean']]));
    await roll(log);
    const { endOffset: from } = await compact(log, clock);
    for (const value of ['1', '2', '3']) await write(log, keyed([['key', value]]));
    await roll(log);
    const path = `${DIRECTORY}/00000000000000000003.log`;
    const intact = await fs.readFile(path);
    const { start } = allBatches(intact).find(({ baseOffset }) => baseOffset === offset)!;
    const file = await fs.open(path);
    for (const { where, flipped } of bitFlips(intact, start, start + 8)) {
      await file.write([flipped], 0);
      await expect(compact(log, clock, { from }), where).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
      expect(await fs.readFile(path), where).toEqual(flipped);
    }
  });

  it('converts legacy messages to magic 2 batches', async () => {
    const { log, clock } = await bench();
    const message = (offset: number, key: string, value: string) =>
      buildLegacy([{ timestamp: NOW, key: Buffer.from(key), value: Buffer.from(value) }], {
        magic: 1,
        baseOffset: offset,
      });
    await log.appendAsFollower(message(0, 'a', '1'));
    await log.appendAsFollower(message(1, 'b', '1'));
    await log.appendAsFollower(message(2, 'a', '2'));
    log.updateHighWatermark(3);
    await roll(log);
    await compact(log, clock);
    expect(await readAll(log)).toEqual([
      [1, '1'],
      [2, '2'],
    ]);
    expect((await storedBatches(log)).map(({ magic }) => magic)).toEqual([2, 2, 2]);
  });
});
