/** Tests the manifest, holes and the other rules of `docs/maintainers/storage.md` on a `LogManager`. */

import { describe, expect, it, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { undecidedAdvice } from '../../../src/broker/health/partition-faults.ts';
import { encodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { appendCopied } from '../../../src/broker/log/directories/log-copy.ts';
import { LogManager, type LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import type { RemotePart } from '../../../src/broker/log/remote-part.ts';
import { Segment } from '../../../src/broker/log/segments/segment.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { abortedBetween } from '../../support/aborted.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, marker, NOW, produced, readAll, salvagePath, TOPIC_ID, values } from './fixture.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const SIZE = batch(['v0']).length;
const CONSUMER = { maxBytes: 1000, minOneMessage: true, isolation: 'highWatermark' } as const;
const segment = (offset: number): string => `/a/orders-0/${String(offset).padStart(20, '0')}.log`;

/** Makes a power failure undo every unflushed change to a directory. */
const UNLUCKY: Random = { ...seededRandom(1), float: () => 0 };

/** Creates a log with the offsets 0 to 5, two per segment. */
async function threeSegments(more: Partial<LogManagerOptions> = {}, random = seededRandom(1)) {
  const fs = new MemoryFileSystem({ tracksDurability: true, random });
  const clock = new SimulatedClock(NOW);
  const open = (config: Partial<LogConfig> = {}) =>
    LogManager.open({
      dirs: ['/a', '/b'],
      fs,
      clock,
      logger: silentLogger,
      configFor: () => ({ ...defaultLogConfig, segmentBytes: SIZE * 2, ...config }),
      ...more,
    });
  const logs = await open();
  const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
  for (const value of values('v', 6)) await append(log, batch([value]));
  log.updateHighWatermark(6);
  return { fs, clock, logs, log, open };
}

async function offsetsOf(log: Log): Promise<number[]> {
  return (await readAll(log)).map(([offset]) => offset);
}

describe('a lost segment', () => {
  it('is noticed after a crash, although the log had no manifest at the previous startup', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    await fs.remove('/a/orders-0/.samsa-manifest');
    await open();
    fs.crash();
    await fs.remove(segment(0));
    expect((await open()).get(ORDERS)).toMatchObject({ logStartOffset: 0, damagedFrom: 0 });
  });

  it('does not stop a follower that has a part of it, once the operator has accepted the loss', async () => {
    const leader = await threeSegments();
    const follower = await threeSegments();
    await leader.logs.close();
    await leader.fs.remove(segment(2));
    await follower.log.truncateTo(3);
    const { records } = await (await leader.open()).get(ORDERS)!.read(3, { ...CONSUMER, isolation: 'logEnd' });
    await appendCopied(follower.log, Buffer.concat(records));
    expect([await offsetsOf(follower.log), follower.log.logEndOffset]).toEqual([[0, 1, 2], 4]);
  });

  it('at the start keeps the start offset across restarts, until the leader advances it', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    await fs.remove(segment(0));
    const first = await open();
    expect(first.haveLostRecords).toBe(false);
    await first.close();
    const log = (await open()).get(ORDERS)!;
    expect(log.missingHead).toMatchObject({ from: 0, to: 2, bytes: 2 * SIZE });
    await expect(log.read(1, CONSUMER)).rejects.toMatchObject({ error: 'REPLICA_NOT_AVAILABLE' });
    log.incrementLogStartOffset(2);
    expect([log.damagedFrom, await offsetsOf(log)]).toEqual([undefined, [2, 3, 4, 5]]);
  });

  it('at the start is not taken for part of a hole that lay below the start offset', async () => {
    const { fs, logs, log, open } = await threeSegments();
    log.updateHighWatermark(log.logEndOffset);
    log.incrementLogStartOffset(1);
    await logs.close();
    await fs.writeFile(`${segment(0)}.damaged`, '');
    await fs.remove(segment(0));
    const again = (await open()).get(ORDERS)!;
    expect([again.missingHead?.from, again.holeFrom]).toEqual([1, undefined]);
  });

  it('between others becomes a hole, at which consumers fail until the operator accepts the loss', async () => {
    const lost = 2;
    const left = [0, 1, 4, 5];
    const { fs, clock, logs, open } = await threeSegments();
    await logs.close();
    await fs.remove(segment(lost));
    const first = await open();
    expect(first.haveLostRecords).toBe(true);
    await first.close();
    const log = (await open()).get(ORDERS)!;
    expect([log.logStartOffset, log.damagedFrom, await offsetsOf(log)]).toEqual([0, lost, left]);
    await expect(log.read(lost + 1, CONSUMER)).rejects.toMatchObject({ error: 'CORRUPT_MESSAGE' });
    await fs.remove(`${segment(lost)}.damaged`);
    await clock.advance(10_000);
    await expect.poll(() => log.damagedFrom).toBeUndefined();
    expect((await log.read(lost + 1, CONSUMER)).nextOffset).toBe(lost + 2);
  });

  it('at the start of an open log gives readers a retriable error, and the log stays online', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    const log = (await open()).get(ORDERS)!;
    await fs.remove(segment(0));
    await expect(log.read(0, CONSUMER)).rejects.toMatchObject({ error: 'REPLICA_NOT_AVAILABLE' });
    expect((await log.read(2, CONSUMER)).nextOffset).toBe(4);
  });

  it('can be accepted as lost after the operator has already deleted the file of its hole', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    await fs.remove(segment(2));
    const log = (await open()).get(ORDERS)!;
    expect(log.damagedFrom).toBe(2);
    await fs.remove(`${segment(2)}.damaged`);
    await log.acceptLoss();
    expect([log.damagedFrom, log.isOffline]).toEqual([undefined, false]);
  });

  it('leaves no hole after a truncation, even if a kill and a power failure follow', async () => {
    const { fs, logs, open } = await threeSegments({}, UNLUCKY);
    await logs.close();
    await fs.remove(segment(4));
    await (await open()).close();
    const log = (await open()).get(ORDERS)!;
    expect(log.damagedFrom).toBe(4);
    await killBeforeFlush(fs, /\.damaged/, () => log.truncateTo(4));
    expect((await open()).get(ORDERS)!.damagedFrom).toBeUndefined();
    fs.crash();
    expect((await open()).get(ORDERS)!.damagedFrom).toBeUndefined();
  });

  it('is noticed after a kill, below the recovery point', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    await open();
    fs.kill();
    await fs.remove(segment(2));
    expect((await open()).get(ORDERS)!.damagedFrom).toBe(2);
  });

  it('is noticed in a compacted log, whose gaps are otherwise legitimate', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    await fs.remove(segment(2));
    expect((await open({ cleanupPolicy: new Set(['compact']) })).get(ORDERS)!.damagedFrom).toBe(2);
  });

  it('is noticed if it was flushed and sealed, but a crash kept its size out of the manifest', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    const again = (await open()).get(ORDERS)!;
    const manifest = await fs.readFile('/a/orders-0/.samsa-manifest');
    await append(again, batch(['rolls']));
    await again.abandon();
    await fs.writeFile('/a/orders-0/.samsa-manifest', manifest);
    await fs.writeFile(segment(4), (await fs.readFile(segment(4))).subarray(0, SIZE));
    expect((await open()).get(ORDERS)!.damagedFrom).toBe(5);
  });

  it('costs no later segment if it was cut inside a batch, and only the manifest shows that it was flushed', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    for (const name of ['.kafka_cleanshutdown', 'recovery-point-offset-checkpoint']) await fs.remove(`/a/${name}`);
    await fs.writeFile(segment(2), (await fs.readFile(segment(2))).subarray(0, SIZE + 30));
    fs.remount();
    const log = (await open()).get(ORDERS)!;
    expect([log.damagedFrom, await offsetsOf(log)]).toEqual([3, [0, 1, 2, 4, 5]]);
  });

  it('is not damage if Apache Kafka has used the directory, since its retention may have deleted it', async () => {
    const { fs, logs, open } = await threeSegments();
    await logs.close();
    await fs.remove(segment(0));
    await fs.writeFile('/a/replication-offset-checkpoint', '0\n1\norders 0 6\n');
    const log = (await open()).get(ORDERS)!;
    expect([log.logStartOffset, log.damagedFrom]).toEqual([2, undefined]);
    expect(String(await fs.readFile('/a/replication-offset-checkpoint'))).toContain('#crc32c');
  });

  it('is not damage if retention deleted it on a full disk', async () => {
    const { fs, logs, log, open } = await threeSegments();
    await logs.close();
    const again = await open({ retentionBytes: log.sizeInBytes - SIZE * 2 });
    const free = fs.inject({ operation: 'write', code: 'ENOSPC' });
    expect(await again.cleanup()).toBe(1);
    fs.kill();
    free();
    const recovered = (await open()).get(ORDERS)!;
    expect([recovered.logStartOffset, recovered.damagedFrom]).toEqual([2, undefined]);
  });
});

/** Kills the process at its next flush of the partition directory that follows an operation on a matching path. */
function killBeforeFlush(fs: MemoryFileSystem, changed: RegExp, run: () => Promise<unknown>): Promise<void> {
  const syncDirectory = fs.syncDirectory;
  return new Promise<void>((resolve) => {
    fs.onOperation = (_, path) => {
      if (changed.test(path)) fs.syncDirectory = () => new Promise(() => resolve());
    };
    void run().then(() => resolve());
  }).then(() => {
    Object.assign(fs, { syncDirectory, onOperation: undefined });
    fs.kill();
  });
}

describe('records that retention has deleted', () => {
  async function expiring() {
    const { fs, logs, open } = await threeSegments({}, UNLUCKY);
    await logs.close();
    return { fs, open, logs: await open({ retentionBytes: SIZE * 2 }) };
  }

  async function startWithoutManifest({ fs, open }: Awaited<ReturnType<typeof expiring>>): Promise<number> {
    fs.crash();
    await fs.remove('/a/orders-0/.samsa-manifest');
    return (await open()).get(ORDERS)!.logStartOffset;
  }

  it('stay deleted without the manifest if a checkpoint overtakes the removal of their files', async () => {
    const expired = await expiring();
    const { fs, logs } = expired;
    logs.get(ORDERS)!.updateHighWatermark(6);
    const { rename } = fs;
    await new Promise<void>((resolve) => {
      fs.rename = (from, to) => (to.endsWith('.deleted') ? new Promise(() => resolve()) : rename.call(fs, from, to));
      void logs.cleanup();
    });
    await logs.checkpointLogStarts();
    expect(await startWithoutManifest(expired)).toBe(4);
  });

  it.each([false, true])('stay deleted without the manifest after a power failure (killed: %s)', async (isKilled) => {
    const expired = await expiring();
    const { fs, logs, open } = expired;
    logs.get(ORDERS)!.updateHighWatermark(6);
    await (isKilled ? killBeforeFlush(fs, /\.log/, () => logs.cleanup()) : logs.cleanup());
    await (isKilled ? await open() : logs).checkpointLogStarts();
    expect(await startWithoutManifest(expired)).toBe(4);
  });
});

describe('an aborted transaction', () => {
  const COMMITTED = { ...CONSUMER, isolation: 'lastStable' } as const;
  const index = (offset: number): string => segment(offset).replace('.log', '.txnindex');

  /** Closes a log with a record at offset 0, its abort marker at 1, and a plain record at 2. */
  async function aborted(segmentBytes: number) {
    const fs = new MemoryFileSystem({ tracksDurability: true });
    const clock = new SimulatedClock(NOW);
    const configFor = () => ({ ...defaultLogConfig, segmentBytes });
    const open = () => LogManager.open({ dirs: ['/a'], fs, clock, logger: silentLogger, configFor });
    const logs = await open();
    const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
    await append(log, produced(7, 0, ['a'], { isTransactional: true }));
    await append(log, marker('abort', 7), 'coordinator');
    await append(log, batch(['b']));
    await logs.close();
    return { fs, open };
  }

  async function abortsIn(logs: LogManager) {
    logs.get(ORDERS)!.updateHighWatermark(3);
    return (await logs.get(ORDERS)!.read(0, COMMITTED)).abortedTransactions;
  }

  it.each([
    ['its only segment', 1000, 0],
    ['a sealed segment', 100, 1],
  ])('stays aborted if the transaction index of %s is lost or changed', async (_, segmentBytes, offset) => {
    for (const isLost of [true, false]) {
      const { fs, open } = await aborted(segmentBytes);
      await (isLost
        ? fs.remove(index(offset))
        : fs.writeFile(index(offset), (await fs.readFile(index(offset))).fill(6, 9, 10)));
      expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
    }
  });

  it('is not served if its transaction index is lost while the broker runs, until a restart rebuilds it', async () => {
    const { fs, open } = await aborted(100);
    const logs = await open();
    await fs.remove(index(1));
    await expect(abortsIn(logs)).rejects.toThrow('restart the broker to rebuild it');
    await logs.close();
    expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
  });

  it('takes its log offline if an append finds that the transaction index is lost', async () => {
    const { fs, open } = await aborted(1000);
    const logs = await open();
    await fs.remove(index(0));
    await expect(append(logs.get(ORDERS)!, batch(['c']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect([logs.get(ORDERS)!.isOffline, logs.directories()[0]!.isOffline]).toEqual([true, false]);
    await logs.close();
    expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
  });

  it('is indexed again after a crash, although the manifest does not list its segment as flushed', async () => {
    const { fs, open } = await aborted(100);
    await fs.remove('/a/.kafka_cleanshutdown');
    const checkpoint = await fs.readFile('/a/recovery-point-offset-checkpoint');
    await fs.remove('/a/recovery-point-offset-checkpoint');
    await (await open()).get(ORDERS)!.saveManifest();
    fs.kill();
    await fs.writeFile('/a/recovery-point-offset-checkpoint', checkpoint);
    await fs.remove(index(1));
    expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
  });

  it('stays aborted if its segment is sealed right after recovery, and the index cannot be written', async () => {
    const { fs, open } = await aborted(1000);
    await fs.remove(index(0));
    const log = (await open()).get(ORDERS)!;
    log.updateConfig({ ...log.config, segmentBytes: 100 });
    log.allowGaps();
    const mend = fs.inject({ operation: 'write', path: /index$/, code: 'EIO' });
    await append(log, batch(['c'])).catch(() => {});
    await log.abandon();
    mend();
    fs.kill();
    expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
  });

  it('stays aborted if its index is lost after a crash that followed a roll', async () => {
    const { fs, open } = await aborted(1000);
    const log = (await open()).get(ORDERS)!;
    log.updateConfig({ ...log.config, segmentBytes: 100 });
    log.allowGaps();
    // The roll lists the segment as flushed, and never gets to save the manifest again.
    let mend = (): void => {};
    fs.onOperation = (_, path) => {
      if (path !== segment(3)) return;
      fs.onOperation = undefined;
      mend = fs.inject({ operation: 'write', path: /manifest/, code: 'EIO' });
    };
    await append(log, batch(['c'])).catch(() => {});
    await log.abandon();
    mend();
    fs.kill();
    await fs.remove(index(0));
    expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
  });

  it('does not hang if its marker is lost in a power failure after its records were deleted', async () => {
    const { fs, open } = await aborted(100);
    const logs = await open();
    logs.get(ORDERS)!.updateHighWatermark(3);
    logs.get(ORDERS)!.incrementLogStartOffset(2);
    await logs.get(ORDERS)!.saveManifest();
    fs.kill();
    await fs.remove('/a/recovery-point-offset-checkpoint');
    await fs.writeFile(segment(1), '');
    const log = (await open()).get(ORDERS)!;
    log.updateHighWatermark(3);
    expect(log.lastStableOffset).toBe(3);
  });

  it.each([0, 1])('stays aborted if its segment %i is lost, and restored after a restart', async (offset) => {
    const { fs, open } = await aborted(100);
    const bytes = await fs.readFile(segment(offset));
    await fs.remove(segment(offset));
    await (await open()).close();
    await fs.writeFile(segment(offset), bytes);
    await fs.remove(`${segment(offset)}.damaged`);
    expect(await abortsIn(await open())).toEqual([{ producerId: 7, firstOffset: 0 }]);
  });

  it('does not hang if its marker is damaged after its records were deleted', async () => {
    const { fs, open } = await aborted(1000);
    const logs = await open();
    logs.get(ORDERS)!.updateHighWatermark(3);
    logs.get(ORDERS)!.incrementLogStartOffset(2);
    await logs.close();
    const bytes = await fs.readFile(segment(0));
    bytes[bytes.length - batch(['b']).length - 2]! ^= 0x40;
    await fs.writeFile(segment(0), bytes);
    await fs.remove(segment(0).replace('.log', '.index'));
    const log = (await open()).get(ORDERS)!;
    log.updateHighWatermark(3);
    expect([log.damagedFrom, log.lastStableOffset]).toEqual([undefined, 3]);
  });

  it('whose marker is lost is not served, and the finding warns against accepting the loss', async () => {
    const { fs, open } = await aborted(100);
    await fs.remove(segment(1));
    const logs = await open();
    await expect(abortsIn(logs)).rejects.toThrow('have transactions whose outcome was lost');
    const advice = () => undecidedAdvice(logs.get(ORDERS)!);
    expect(advice()).toContain(
      'can make aborted records visible. To prevent that, first delete the records below offset 1.',
    );
    logs.get(ORDERS)!.incrementLogStartOffset(1);
    expect(advice()).not.toContain('aborted');
  });
});

describe('an open transaction', () => {
  const snapshot = segment(7).replace('.log', '.snapshot');
  const begin = (log: Log) => append(log, produced(7, 0, ['a'], { isTransactional: true }));

  it('stays open if all producer snapshots are lost after a graceful shutdown', async () => {
    const { fs, logs, log, open } = await threeSegments();
    await begin(log);
    await logs.close();
    for (const { name } of await fs.list('/a/orders-0')) {
      if (name.endsWith('.snapshot')) await fs.remove(`/a/orders-0/${name}`);
    }
    expect((await open()).get(ORDERS)!.producers.transactionFirstOffset(7)).toBe(6);
  });

  it.each([
    ['length', 10],
    ['magic', 16],
    ['producer ID', 50],
  ])('with a corrupt %s takes the log offline in a truncation, and is a hole after a restart', async (_, at) => {
    const { fs, logs, log, open } = await threeSegments();
    log.updateConfig({ ...log.config, segmentBytes: SIZE * 2, indexIntervalBytes: 0 });
    await begin(log);
    log.updateConfig({ ...log.config, segmentBytes: 1000 });
    for (const value of values('w', 3)) await append(log, batch([value]));
    await log.flush();
    await (await fs.open(segment(6))).write([Buffer.of(0x10)], at);
    await expect(log.truncateTo(9)).rejects.toThrow('restart the broker');
    expect(log.isOffline).toBe(true);
    await logs.close();
    expect((await open()).get(ORDERS)).toMatchObject({ damagedFrom: 6, logEndOffset: 9 });
  });

  const tiering = { isCopying: true, localRetentionMs: -1, localRetentionBytes: 1, copyLagMs: 0, copyLagBytes: 0 };

  /** Kills a log whose first local batch, at offset 7, aborts a transaction. */
  async function begunInRemoteStorage() {
    const { fs, logs, log, open } = await threeSegments();
    log.updateConfig({ ...log.config, segmentBytes: 100, tiering });
    await begin(log);
    await append(log, marker('abort', 7), 'coordinator');
    // As a graceful shutdown before the transaction would have left it.
    await fs.writeFile(segment(5).replace('.log', '.snapshot'), encodeProducerSnapshot([]));
    log.updateHighWatermark(7);
    // The log runs without remote storage, so this stands in for it with only the method that is called.
    log.tiered.remote = { copiedUntil: () => 7 } as unknown as RemotePart;
    await logs.cleanup();
    expect(log.localStartOffset).toBe(7);
    fs.kill();
    return { fs, open };
  }

  it('whose records are only in remote storage stays aborted if the producer snapshot is lost', async () => {
    const { fs, open } = await begunInRemoteStorage();
    await fs.remove(snapshot);
    const { tiered } = (await open({ tiering })).get(ORDERS)!;
    expect(await abortedBetween(tiered, 6, 8)).toMatchObject([{ producerId: 7, firstOffset: 6 }]);
  });
});

it('startup removes an uploaded segment that a crash has brought back without its producer snapshot', async () => {
  const tiering = { isCopying: true, localRetentionMs: -1, localRetentionBytes: 1, copyLagMs: 0, copyLagBytes: 0 };
  const { fs, logs, log, open } = await threeSegments();
  const bytes = await fs.readFile(segment(2));
  log.updateConfig({ ...log.config, tiering });
  // The log runs without remote storage, so this stands in for it with only the method that is called.
  log.tiered.remote = { copiedUntil: () => 4 } as unknown as RemotePart;
  await logs.cleanup();
  fs.kill();
  await fs.writeFile(segment(2), bytes);
  expect((await open({ tiering })).get(ORDERS)).toMatchObject({ logStartOffset: 0, localStartOffset: 4 });
});

it('startup keeps the oldest segment of a tiered log if the operator restores it after its loss', async () => {
  const tiering = { isCopying: true, localRetentionMs: -1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: 0 };
  const { fs, logs, open } = await threeSegments();
  await logs.close();
  const bytes = await fs.readFile(segment(0));
  await fs.remove(segment(0));
  await (await open({ tiering })).close();
  await fs.writeFile(segment(0), bytes);
  await fs.remove(`${segment(0)}.damaged`);
  expect((await open({ tiering })).get(ORDERS)).toMatchObject({ localStartOffset: 0 });
});

it('bit rot after a hole does not keep read_committed consumers from the records before it', async () => {
  const { fs, logs, log, open } = await threeSegments();
  log.updateConfig({ ...log.config, segmentBytes: 1000 });
  for (const value of values('w', 3)) await append(log, batch([value]));
  await logs.close();
  const corrupt = async (value: string): Promise<void> => {
    const at = (await fs.readFile(segment(4))).lastIndexOf(value);
    await (await fs.open(segment(4))).write([Buffer.from('x')], at);
  };
  await corrupt('v5');
  await fs.remove(segment(4).replace('.log', '.index'));
  await (await open()).close();
  await corrupt('w1');
  const damaged = (await open()).get(ORDERS)!;
  damaged.updateHighWatermark(9);
  expect(damaged.damagedFrom).toBe(5);
  expect((await damaged.read(0, { ...CONSUMER, isolation: 'lastStable' })).sizeInBytes).toBeGreaterThan(0);
});

it('retention keeps recent records although the time index has lost their entries', async () => {
  const { fs, clock, logs, log, open } = await threeSegments();
  log.updateConfig({ ...log.config, segmentBytes: 1000, indexIntervalBytes: 0 });
  await append(log, batch(['old']));
  await append(log, batch(['recent'], { timestamp: NOW + 1000 }));
  await logs.close();
  const path = segment(4).replace('.log', '.timeindex');
  await fs.writeFile(path, (await fs.readFile(path)).subarray(0, 12));
  await clock.advance(1000);
  const again = await open({ retentionMs: 500 });
  again.get(ORDERS)!.updateHighWatermark(8);
  await again.cleanup();
  expect(again.get(ORDERS)!.logStartOffset).toBe(4);
});

it('records whose flush failed survive a reboot after the next process has flushed them', async () => {
  const { fs, logs, log, open } = await threeSegments();
  await log.tiered.settleAt(4);
  fs.inject({ operation: 'sync', path: /4\.log$/, code: 'EIO', times: 1 });
  await expect(log.flush()).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
  await logs.close();
  await (await open()).close();
  fs.remount();
  expect(await offsetsOf((await open()).get(ORDERS)!)).toEqual([0, 1, 2, 3, 4, 5]);
});

it('a second kill does not make startup rewrite the unflushed records again', async () => {
  const { fs, log, open } = await threeSegments();
  log.updateConfig({ ...log.config, segmentBytes: 2 ** 30 });
  for (const value of values('w', 20)) await append(log, batch([value.repeat(20_000)]));
  await append(log, batch(['last']));
  fs.kill();
  await open({ segmentBytes: 2 ** 30 });
  fs.kill();
  const writes = vi.spyOn(Segment.prototype, 'write');
  expect((await open({ segmentBytes: 2 ** 30 })).get(ORDERS)!.logEndOffset).toBe(27);
  const written = Buffer.concat(writes.mock.calls.flatMap(([buffers]) => buffers));
  writes.mockRestore();
  expect(written.length).toBeLessThanOrEqual(batch(['last']).length);
});

it('a log whose topic ID has changed is set aside with its records', async () => {
  const { fs, logs, open } = await threeSegments({
    topicName: (id) => (id === TOPIC_ID ? 'orders' : undefined),
    topicId: () => TOPIC_ID,
  });
  await logs.close();
  const bytes = await fs.readFile(segment(0));
  await fs.writeFile('/a/orders-0/partition.metadata', `version: 0\ntopic_id: A${TOPIC_ID.slice(1)}`);
  expect((await open()).get(ORDERS)).toBeUndefined();
  const stray = fs.startup.list('/a').find(({ name }) => name.endsWith('-stray'))!;
  expect(await fs.readFile(segment(0).replace('orders-0', stray.name))).toEqual(bytes);
});

it('an empty leftover directory on another disk does not prevent startup', async () => {
  const { fs, logs, open } = await threeSegments();
  await logs.close();
  await fs.makeDirectory('/b/orders-0');
  expect((await open()).get(ORDERS)!.logEndOffset).toBe(6);
});

it.each([
  ['truncates the log, like a lost write', {}, 5, undefined],
  ['is a hole below the high watermark of a durable log', { flushMessages: 1 }, 9, 5],
])('after a reboot, a changed byte above the recovery point %s', async (_, config, logEndOffset, damagedFrom) => {
  const { fs, logs, log, open } = await threeSegments();
  log.updateConfig({ ...log.config, segmentBytes: SIZE * 10, ...config });
  for (const value of values('w', 3)) await append(log, batch([value]));
  log.updateHighWatermark(9);
  await logs.checkpointHighWatermarks();
  await log.abandon();
  const bytes = await fs.readFile(segment(4));
  bytes[2 * SIZE - 2]! ^= 1;
  await fs.writeFile(segment(4), bytes);
  fs.remount();
  expect((await open(config)).get(ORDERS)).toMatchObject({ logEndOffset, damagedFrom });
  expect(await fs.readFile(salvagePath(5, 'spare', '/a'))).toEqual(bytes.subarray(SIZE, 2 * SIZE));
});

describe('a second copy of a log', () => {
  const FUTURE = `/b/orders-0.${'0'.repeat(32)}-future`;

  async function withCopy(directory: string, assigned: string) {
    const directoryIds = new Map(['/a', '/b'].map((path) => [path, path]));
    const { fs, logs, open } = await threeSegments({ directoryIds, assignedDirectory: () => assigned });
    await logs.close();
    await fs.makeDirectory(directory);
    for (const { name } of await fs.list('/a/orders-0')) {
      await fs.writeFile(`${directory}/${name}`, await fs.readFile(`/a/orders-0/${name}`));
    }
    return { fs, open };
  }

  it('is kept if the assigned one cannot be flushed', async () => {
    const { fs, open } = await withCopy('/b/orders-0', '/b');
    fs.onOperation = (operation, path) => {
      if (operation !== 'syncDirectory' || path !== '/b/orders-0') return;
      throw new KafkaError('KAFKA_STORAGE_ERROR', 'a failure that leaves the log online');
    };
    await open({ segmentBytes: SIZE * 10 });
    expect(await fs.exists(segment(0))).toBe(true);
  });

  it.each(['/b/orders-0', FUTURE])('is kept if the assigned one in %s has lost a segment', async (directory) => {
    const { fs, open } = await withCopy(directory, '/b');
    await fs.remove(segment(2).replace('/a/orders-0', directory));
    const logs = await open();
    expect(await offsetsOf(logs.get(ORDERS)!)).toEqual([0, 1, 2, 3, 4, 5]);
    expect(logs.futures.get(ORDERS)?.log.logEndOffset).toBe(directory === FUTURE ? 2 : undefined);
  });
});

describe('a topic can be re-created', () => {
  const NEW_ID = 'BBBBBBBBBBBBBBBBBBBBBA';

  it('after its log has failed without an I/O error', async () => {
    const { logs, log } = await threeSegments({ dirs: ['/a'] });
    log.compactable.fail(new TypeError('a bug'));
    await logs.delete([ORDERS]);
    expect((await logs.getOrCreate(ORDERS, NEW_ID)).logEndOffset).toBe(0);
  });

  it('if its old log is unreadable, which is then set aside', async () => {
    const { fs, logs, open } = await threeSegments({ dirs: ['/a'] });
    await logs.close();
    fs.inject({ operation: 'read', path: /leader-epoch-checkpoint/, code: 'ERR_BUG', times: 1 });
    const again = await open();
    await expect(again.getOrCreate(ORDERS, TOPIC_ID)).rejects.toThrow('cannot be read');
    expect((await again.getOrCreate(ORDERS, NEW_ID)).logEndOffset).toBe(0);
    expect((await fs.list('/a')).map(({ name }) => name)).toContainEqual(expect.stringMatching(/-stray$/));
  });
});

describe('a log directory stays online', () => {
  it('if a compaction is aborted just before it replaces its segments', async () => {
    const { logs, log } = await threeSegments();
    log.updateConfig({ ...log.config, cleanupPolicy: new Set(['compact']) });
    const { compactable } = log;
    const check = compactable.watch();
    await compactable.settled();
    const old = compactable.sealedSegments(0);
    const cleaned = await compactable.newCleaned(old[0]!);
    log.updateConfig({ ...log.config, cleanupPolicy: new Set(['delete']) });
    await expect(compactable.replace([cleaned], old, check)).rejects.toMatchObject({ code: 'COMPACTION_ABORTED' });
    expect([log.isOffline, logs.directories()[0]!.isOffline]).toEqual([false, false]);
  });

  it('if one of its logs fails without an I/O error, but is not marked as cleanly shut down', async () => {
    let failures = 0;
    const { fs, logs, log } = await threeSegments({ onLogFailure: () => void failures++ });
    log.compactable.fail(new TypeError('a bug'));
    expect([log.isOffline, logs.directories()[0]!.isOffline, failures]).toEqual([true, false, 1]);
    await logs.close();
    expect(await fs.exists('/a/.kafka_cleanshutdown')).toBe(false);
  });
});
