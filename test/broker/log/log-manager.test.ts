import { describe, expect, it, vi } from 'vitest';
import type { KafkaError } from '../../../protocol/errors.ts';
import { LogManager, type LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { previousBrokerEpoch } from '../../../src/broker/metadata/directories/clean-shutdown.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, readAll, TOPIC_ID, values, withoutChecksum } from './fixture.ts';

const OTHER_ID = '55dNGOzVT6ijysFoMnMvDQ';
const ORDERS = { topic: 'orders', partition: 0 };

function bench(options: Partial<LogManagerOptions> = {}) {
  const clock = new SimulatedClock(NOW);
  const fs = new MemoryFileSystem({ now: () => clock.now() });
  const open = (more: Partial<LogManagerOptions> = {}): Promise<LogManager> =>
    LogManager.open({
      dirs: ['/data'],
      fs,
      clock,
      logger: silentLogger,
      configFor: () => defaultLogConfig,
      ...options,
      ...more,
    });
  return { clock, fs, open };
}

const text = async (fs: MemoryFileSystem, path: string) => (await fs.readFile(path)).toString();
const names = async (fs: MemoryFileSystem, path: string) => (await fs.list(path)).map(({ name }) => name).sort();

/** Creates a log with the record `a` in two directories. Each copy then gets its own records, `two` in a later epoch. */
async function duplicated(one: string[], two: string[]) {
  const dirs = ['/one', '/two'];
  const { fs, open } = bench({ dirs, directoryIds: new Map(dirs.map((dir) => [dir, dir])) });
  const logs = await open();
  await append(await logs.getOrCreate(ORDERS, TOPIC_ID, '/one'), batch(['a']));
  await logs.close();
  await fs.makeDirectory('/two/orders-0');
  for (const name of await names(fs, '/one/orders-0')) {
    await fs.writeFile(`/two/orders-0/${name}`, fs.startup.readFile(`/one/orders-0/${name}`)!);
  }
  for (const [epoch, [dir, values]] of [['/one', one] as const, ['/two', two] as const].entries()) {
    const alone = await open({ dirs: [dir] });
    for (const value of values) await append(alone.get(ORDERS)!, batch([value]), 'client', epoch + 1);
    await alone.close();
  }
  return { fs, open, dirs };
}

describe('LogManager', () => {
  it("creates a partition's log only once, and stores the topic ID with it", async () => {
    const { fs, open } = bench();
    const logs = await open();
    const [first, second] = await Promise.all([logs.getOrCreate(ORDERS, TOPIC_ID), logs.getOrCreate(ORDERS, TOPIC_ID)]);
    expect(first).toBe(second);
    expect(logs.get(ORDERS)).toBe(first);
    expect(await text(fs, '/data/orders-0/partition.metadata')).toBe(`version: 0\ntopic_id: ${TOPIC_ID}`);
    await expect(logs.getOrCreate(ORDERS, OTHER_ID)).rejects.toMatchObject({ error: 'INCONSISTENT_TOPIC_ID' });
    await logs.close();
  });

  it('closes an idle segment file and warns once when the process runs out of file descriptors', async () => {
    const lines: string[] = [];
    const { fs, open } = bench({ logger: linesLogger(lines) });
    const onShortage = vi.fn<FileSystem['onShortage']>();
    Object.assign(fs, { onShortage });
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));

    const [closeIdle] = onShortage.mock.calls[0]!;
    expect([await closeIdle(), await closeIdle()]).toEqual([true, false]);
    expect(fs.openPaths).toEqual([]);
    expect(lines.filter((line) => line.includes('ulimit -n'))).toHaveLength(1);
    await logs.close();
  });

  it('shuts down cleanly although the disk could not be opened for a batched flush', async () => {
    const { fs, open } = bench();
    vi.spyOn(fs, 'diskFlusher').mockRejectedValue(new Error('EACCES'));
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    await logs.close({ brokerEpoch: 14 });
    expect(previousBrokerEpoch(fs, ['/data'])).toBe(14);
  });

  it('keeps the records of a re-created log when the broker is killed before the next checkpoint', async () => {
    const { fs, open } = bench();
    const logs = await open();
    const first = await logs.getOrCreate(ORDERS, TOPIC_ID);
    for (const value of values('old', 9)) await append(first, batch([value]));
    await first.flush();
    first.updateHighWatermark(9);
    first.incrementLogStartOffset(7);
    await Promise.all([logs.checkpointOffsets(), logs.checkpointHighWatermarks()]);
    // A checkpoint write that races with the deletion must not reintroduce the deleted log.
    await Promise.all([logs.checkpointOffsets(), logs.delete([ORDERS]), logs.checkpointHighWatermarks()]);
    const second = await logs.getOrCreate(ORDERS, OTHER_ID);
    for (const value of values('new', 3)) await append(second, batch([value]));

    for (const log of [...logs.all()]) await log.abandon();
    const again = await open();
    const found = again.get(ORDERS)!;
    expect([found.logStartOffset, found.highWatermark]).toEqual([0, 0]);
    expect(await readAll(found)).toEqual([
      [0, 'new0'],
      [1, 'new1'],
      [2, 'new2'],
    ]);
    for (const name of ['recovery-point-offset', 'replication-offset', 'log-start-offset']) {
      expect(withoutChecksum(await text(fs, `/data/${name}-checkpoint`))).toBe('0\n0\n');
    }
    await again.close();
  });

  it('writes checkpoints and the clean shutdown marker in Kafka’s format, and restores its state from them', async () => {
    const { fs, open } = bench();
    const logs = await open();
    const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
    await logs.getOrCreate({ topic: 'with-dash.and-1', partition: 12 }, OTHER_ID);
    for (const value of values('v', 5)) await append(log, batch([value]));
    log.updateHighWatermark(4);
    log.incrementLogStartOffset(2);
    await logs.close({ brokerEpoch: 14 });
    expect(withoutChecksum(await text(fs, '/data/recovery-point-offset-checkpoint'))).toBe(
      '0\n2\norders 0 5\nwith-dash.and-1 12 0\n',
    );
    expect(withoutChecksum(await text(fs, '/data/replication-offset-checkpoint'))).toBe(
      '0\n2\norders 0 4\nwith-dash.and-1 12 0\n',
    );
    expect(withoutChecksum(await text(fs, '/data/log-start-offset-checkpoint'))).toBe('0\n1\norders 0 2\n');
    expect(JSON.parse(await text(fs, '/data/.kafka_cleanshutdown'))).toMatchObject({ version: 0, brokerEpoch: 14 });
    expect(await text(fs, '/data/orders-0/leader-epoch-checkpoint')).toBe('0\n1\n0 2\n');
    expect(await names(fs, '/data/orders-0')).toEqual([
      '.samsa-manifest',
      '00000000000000000000.index',
      '00000000000000000000.log',
      '00000000000000000000.timeindex',
      '00000000000000000005.snapshot',
      'leader-epoch-checkpoint',
      'partition.metadata',
    ]);

    expect(previousBrokerEpoch(fs, ['/data'])).toBe(14);
    const again = await open();
    expect(await fs.exists('/data/.kafka_cleanshutdown')).toBe(false);
    expect([...again.all()].map(({ topicPartition }) => topicPartition)).toEqual([
      ORDERS,
      { topic: 'with-dash.and-1', partition: 12 },
    ]);
    const found = again.get(ORDERS)!;
    expect([found.topicId, found.logStartOffset, found.logEndOffset]).toEqual([TOPIC_ID, 2, 5]);
    expect(found.highWatermark).toBe(4);
    await again.checkpointHighWatermarks();
    expect(await text(fs, '/data/replication-offset-checkpoint')).toContain('orders 0 4');
    expect((await readAll(found)).length).toBe(3);
    await again.close();
  });

  it('recovers every log after a crash', async () => {
    const { fs, open } = bench();
    const logs = await open();
    const many = Array.from({ length: 10 }, (_, partition) => ({ topic: 't', partition }));
    for (const tp of many) await append(await logs.getOrCreate(tp, TOPIC_ID), batch(values('v', tp.partition + 1)));
    expect(previousBrokerEpoch(fs, ['/data'])).toBe(-1);
    const again = await open();
    expect(many.map((tp) => again.get(tp)!.logEndOffset)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    await again.close();
  });

  it('leaves the files of a log that is pending deletion intact at a clean shutdown, so that Kafka can load them at the next startup', async () => {
    const { fs, open } = bench({ configFor: () => ({ ...defaultLogConfig, indexIntervalBytes: 0 }) });
    const logs = await open();
    const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
    for (const value of values('v', 3)) await append(log, batch([value]));
    await logs.delete([ORDERS]);
    await logs.close();
    const [directory] = (await names(fs, '/data')).filter((name) => name.endsWith('-delete'));
    // Each batch after the first adds an 8-byte offset index entry, and each new max timestamp adds a 12-byte time
    // index entry.
    expect((await fs.stat(`/data/${directory}/00000000000000000000.index`)).size).toBe(2 * 8);
    expect((await fs.stat(`/data/${directory}/00000000000000000000.timeindex`)).size).toBeGreaterThanOrEqual(12);
    await (await open()).close();
    expect(await fs.exists(`/data/${directory}`)).toBe(false);
  });

  it('hides a deleted log immediately, and removes its files after file.delete.delay.ms', async () => {
    const { fs, clock, open } = bench();
    const logs = await open();
    const old = await logs.getOrCreate(ORDERS, TOPIC_ID);
    await append(old, batch(['old']));
    await logs.delete([ORDERS]);
    expect(logs.get(ORDERS)).toBeUndefined();
    await expect(append(old, batch(['x']))).rejects.toMatchObject({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
    expect(await readAll(old)).toEqual([[0, 'old']]);
    expect((await names(fs, '/data')).find((name) => name.startsWith('orders'))).toMatch(
      /^orders-0\.[0-9a-f]{32}-delete$/,
    );
    const anew = await logs.getOrCreate(ORDERS, OTHER_ID);
    expect([anew.topicId, anew.logEndOffset]).toEqual([OTHER_ID, 0]);
    await append(anew, batch(['new']));
    await clock.advance(defaultLogConfig.fileDeleteDelayMs);
    expect((await names(fs, '/data')).filter((name) => name.startsWith('orders-0'))).toEqual(['orders-0']);
    expect(await readAll(anew)).toEqual([[0, 'new']]);
    await logs.close();
  });

  it('completes interrupted deletions, renames stray logs, and ignores unknown files', async () => {
    const { fs, open } = bench();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    await append(await logs.getOrCreate({ topic: 'stray', partition: 1 }, OTHER_ID), batch(['a']));
    await logs.delete([ORDERS]);
    await logs.close();
    await fs.makeDirectory('/data/__cluster_metadata-0');
    await fs.makeDirectory('/data/lost+found');
    const again = await open({ topicName: (topicId) => (topicId === OTHER_ID ? undefined : 'orders') });
    await again.close();
    expect([...again.all()]).toEqual([]);
    const left = (await fs.list('/data')).filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
    expect(left.sort()).toEqual(['__cluster_metadata-0', 'lost+found', expect.stringMatching(/^stray-1\.\w+-stray$/)]);
  });

  it('restores a stray log once the metadata assigns it to that directory', async () => {
    const { open } = bench({
      dirs: ['/one', '/two'],
      directoryIds: new Map([
        ['/one', '1'],
        ['/two', '2'],
      ]),
    });
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID, '2'), batch(['a']));
    await logs.close();
    await (await open({ topicName: () => undefined })).close();
    const elsewhere = await open({ topicName: () => 'orders', assignedDirectory: () => '1' });
    expect(elsewhere.get(ORDERS)).toBeUndefined();
    await elsewhere.close();
    const again = await open({ topicName: () => 'orders', assignedDirectory: () => '2' });
    expect(again.get(ORDERS)?.directory).toBe('/two/orders-0');
    expect(await readAll(again.get(ORDERS)!)).toEqual([[0, 'a']]);
    await again.close();
  });

  it.each([
    { what: 'identical', one: [], two: [], serves: '/one', left: /-delete$/ },
    { what: 'one has extra records', one: [], two: ['b'], serves: '/two', left: /-delete$/ },
    { what: 'diverged', one: ['c'], two: ['b'], serves: '/one', left: /-stray$/ },
    { what: 'neither is assigned', one: ['c'], two: ['b'], serves: '/two', left: /-stray$/, assigned: '/lost' },
  ])('loses no records if a partition has a log in two directories ($what)', async (each) => {
    const { one, two, serves, left, assigned = '/one' } = each;
    const { fs, open, dirs } = await duplicated(one, two);
    const both = await open({ topicName: () => 'orders', assignedDirectory: () => assigned });
    expect(both.get(ORDERS)?.directory).toBe(`${serves}/orders-0`);
    await both.close();
    const found = await Promise.all(dirs.map((dir) => names(fs, dir)));
    expect(found.flat().filter((name) => /^orders-0\./.test(name))).toEqual([expect.stringMatching(left)]);
  });

  const assignedToOne = { topicName: () => 'orders', assignedDirectory: () => '/one' };

  it('keeps records deleted when a longer duplicate replaces the assigned log', async () => {
    const { fs, open } = await duplicated([], ['b']);
    const alone = await open({ dirs: ['/one'] });
    alone.get(ORDERS)!.updateHighWatermark(1);
    alone.get(ORDERS)!.incrementLogStartOffset(1);
    await alone.close();
    for (const when of ['at first', 'after a kill']) {
      const log = (await open(assignedToOne)).get(ORDERS)!;
      expect([log.directory, log.logStartOffset, log.logEndOffset], when).toEqual(['/two/orders-0', 1, 2]);
      fs.kill();
    }
  });

  it.each([
    { what: 'an old copy', one: ['c'], two: [], serves: '/one', left: /-delete$/ },
    { what: 'a longer log', one: [], two: ['b'], serves: '/two', left: /-stray$/ },
    { what: 'a later leader epoch', one: ['c'], two: ['b'], serves: '/two', left: /-stray$/ },
  ])('serves $serves if the assigned log is a stray and /two has $what', async ({ one, two, serves, left }) => {
    const { fs, open, dirs } = await duplicated(one, two);
    await (await open({ dirs: ['/one'], topicName: () => undefined })).close();
    const both = await open(assignedToOne);
    expect(both.get(ORDERS)?.directory).toBe(`${serves}/orders-0`);
    await both.close();
    const found = await Promise.all(dirs.map((dir) => names(fs, dir)));
    expect(found.flat().filter((name) => /^orders-0\./.test(name))).toEqual([expect.stringMatching(left)]);
  });

  it("restores a log's topic ID if it was lost in a power failure", async () => {
    const { fs, open } = bench();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    await logs.close();
    await fs.writeFile('/data/orders-0/partition.metadata', '');
    const again = await open({ topicName: (topicId) => (topicId === TOPIC_ID ? 'orders' : undefined) });
    const log = await again.getOrCreate(ORDERS, TOPIC_ID);
    expect([log.topicId, log.logEndOffset]).toEqual([TOPIC_ID, 1]);
    expect(await text(fs, '/data/orders-0/partition.metadata')).toContain(TOPIC_ID);
    await again.close();
  });

  it('removes temporary files left by a crash, and nothing else', async () => {
    const { fs, open } = bench();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    await logs.close();
    const left = [
      'recovery-point-offset-checkpoint.4711-3.tmp',
      '.kafka_cleanshutdown.4711-0.tmp',
      'meta.properties.tmp',
      'orders-0/leader-epoch-checkpoint.4711-12.tmp',
    ];
    const kept = ['mine.tmp', 'recovery-point-offset-checkpoint.tmp.txt'];
    for (const name of [...left, ...kept]) await fs.writeFile(`/data/${name}`, '');
    await (await open()).close();
    const found = [
      ...(await names(fs, '/data')),
      ...(await names(fs, '/data/orders-0')).map((name) => `orders-0/${name}`),
    ];
    expect(left.filter((name) => found.includes(name))).toEqual([]);
    expect(kept.filter((name) => found.includes(name))).toEqual(kept);
  });

  it('flushes the topic ID to disk before writing the first record, so that after a crash it can tell whether a log belongs to a deleted topic', async () => {
    const fs = new MemoryFileSystem({ tracksDurability: true });
    const { open } = bench({ fs });
    await fs.makeDirectory('/data');
    await (await open()).close();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    // Every directory entry survives the crash; file contents survive only if flushed, or by chance.
    await fs.syncDirectory('/data');
    for (const log of [...logs.all()]) await log.abandon();
    fs.crash();
    expect(await text(fs, '/data/orders-0/partition.metadata')).toBe(`version: 0\ntopic_id: ${TOPIC_ID}`);
  });

  it('skips partitions without a log when deleting logs or marking them as stray', async () => {
    const logs = await bench().open();
    await logs.getOrCreate(ORDERS, TOPIC_ID);
    const absent = { topic: 'orders', partition: 1 };
    await logs.setAside(absent);
    await logs.delete([absent, ORDERS]);
    expect([...logs.all()]).toEqual([]);
    await logs.close();
  });

  it('reports lost records if a log was damaged after a graceful shutdown', async () => {
    const { fs, open } = bench();
    const logs = await open();
    const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
    for (const value of values('v', 2)) await append(log, batch([value]));
    await logs.close();
    const intact = await open();
    expect(intact.haveLostRecords).toBe(false);
    await intact.close();
    const path = '/data/orders-0/00000000000000000000.log';
    await fs.writeFile(path, (await fs.readFile(path)).subarray(0, -1));
    const damaged = await open();
    expect([damaged.haveLostRecords, damaged.get(ORDERS)?.logEndOffset]).toEqual([true, 1]);
    await damaged.close();
  });

  it('keeps the broker epoch across kill -9, but not across an interrupted startup, a disk failure or a reboot', async () => {
    const fs = new MemoryFileSystem({ now: () => NOW, tracksDurability: true });
    const { open } = bench({ fs });
    const killed = await open();
    await append(await killed.getOrCreate(ORDERS, TOPIC_ID), batch(['v0']));
    await killed.recordBrokerEpoch(14);
    fs.kill();
    expect((await open()).epochBeforeKill).toBe(14);
    fs.kill();
    const failing = await open();
    expect(failing.epochBeforeKill).toBe(-1);

    await failing.recordBrokerEpoch(15);
    fs.inject({ operation: 'sync', path: /orders-0/, code: 'EIO', times: 1 });
    await expect(failing.get(ORDERS)!.flush()).rejects.toThrow();
    await failing.close();
    const rebooting = await open();
    expect(rebooting.epochBeforeKill).toBe(-1);

    await rebooting.recordBrokerEpoch(16);
    await fs.writeFile('/data/.disk-session', await fs.readFile('/data/.disk-session'), { sync: true });
    await fs.syncDirectory('/data');
    fs.crash();
    expect((await open()).epochBeforeKill).toBe(-1);
  });

  it('truncates a log at the point where a power failure lost writes, even if the first startup afterwards was interrupted', async () => {
    const { fs, open } = bench();
    const log = await (await open()).getOrCreate(ORDERS, TOPIC_ID);
    for (const value of values('v', 3)) await append(log, batch([value]));
    await log.abandon();
    // Simulate a reboot in which the second of three writes was lost.
    const path = '/data/orders-0/00000000000000000000.log';
    const size = batch(['v0']).length;
    await fs.writeFile(path, (await fs.readFile(path)).fill(0, size, 2 * size));
    await fs.writeFile('/data/.disk-session', 'before the reboot');
    fs.inject({ operation: 'write', path: /orders-0/, code: 'ENOSPC', times: 1 });
    await open().catch(() => {});
    const recovered = await open();
    // The log must be truncated at the gap. Filling the gap with an empty batch would make this replica appear to be in
    // sync even though it lacks the record.
    expect(recovered.get(ORDERS)?.logEndOffset).toBe(1);
    await recovered.close();
  });

  it('logs a warning with the file path if a checkpoint has an unknown version', async () => {
    const warn = vi.fn();
    const { fs, open } = bench({ logger: { ...silentLogger, warn } });
    await (await open()).close();
    await fs.writeFile('/data/log-start-offset-checkpoint', '1\n0\n');
    await (await open()).close();
    expect(warn.mock.calls.map(([{ err }]) => err.message)).toEqual([
      '/data/log-start-offset-checkpoint: unsupported version "1"; expected 0',
    ]);
  });

  it('allows deleting a topic whose disk has failed', async () => {
    const { fs, open } = bench();
    const logs = await open();
    const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
    fs.inject({ operation: 'write', path: /\.log$/, code: 'EIO' });
    await expect(append(log, batch(['a']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await logs.delete([ORDERS]);
    expect(logs.get(ORDERS)).toBeUndefined();
    await logs.close();
  });

  it('spreads logs across its directories, and loses only the logs on a failed disk', async () => {
    const failed: [string, KafkaError][] = [];
    const { fs, open } = bench({
      dirs: ['/one', '/two'],
      onDirectoryFailure: (directory, error) => failed.push([directory, error]),
    });
    const logs = await open();
    const all = await Promise.all(
      Array.from({ length: 4 }, (_, partition) => logs.getOrCreate({ topic: 't', partition }, TOPIC_ID)),
    );
    for (const log of all) await append(log, batch(['a']));
    expect(all.map(({ directory }) => directory.slice(0, 4)).sort()).toEqual(['/one', '/one', '/two', '/two']);
    const stop = fs.inject({ operation: 'write', path: /^\/one\//, code: 'EIO' });
    const onOne = all.filter(({ directory }) => directory.startsWith('/one'));
    const onTwo = all.filter(({ directory }) => directory.startsWith('/two'));
    await expect(append(onOne[0]!, batch(['b']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await expect(append(onOne[1]!, batch(['b']))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    for (const log of onTwo) expect((await append(log, batch(['b']))).baseOffset).toBe(1);
    expect(failed.map(([directory]) => directory)).toEqual(['/one']);
    expect((await logs.getOrCreate({ topic: 'new', partition: 0 }, TOPIC_ID)).directory).toBe('/two/new-0');
    stop();
    await logs.close();
    expect([await fs.exists('/one/.kafka_cleanshutdown'), await fs.exists('/two/.kafka_cleanshutdown')]).toEqual([
      false,
      true,
    ]);
  });

  it('tries the next directory if a log cannot be created, and fails only if every directory fails', async () => {
    const failed: string[] = [];
    const { fs, open } = bench({ dirs: ['/one', '/two'], onDirectoryFailure: (directory) => failed.push(directory) });
    const logs = await open();
    fs.inject({ operation: 'write', path: /^\/one\/orders-0\//, code: 'ENOSPC' });
    expect((await logs.getOrCreate(ORDERS, TOPIC_ID)).directory).toBe('/two/orders-0');
    expect(failed).toEqual(['/one']);
    fs.inject({ operation: 'write', path: /^\/two\/orders-1\//, code: 'ENOSPC' });
    const refused = logs.getOrCreate({ topic: 'orders', partition: 1 }, TOPIC_ID);
    await expect(refused).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(failed).toEqual(['/one', '/two']);
    await logs.close();
  });

  it('periodically writes checkpoints, flushes logs and applies retention', async () => {
    const config = { ...defaultLogConfig, flushMs: 2000, retentionMs: 10_000 };
    const { fs, clock, open } = bench({ configFor: () => config });
    const logs = await open();
    const log = await logs.getOrCreate(ORDERS, TOPIC_ID);
    await append(log, batch(['a']));
    log.updateHighWatermark(1);
    await clock.advance(5000);
    expect(log.recoveryPoint).toBe(1);
    expect(withoutChecksum(await text(fs, '/data/replication-offset-checkpoint'))).toBe('0\n1\norders 0 1\n');
    await clock.advance(55_000);
    expect(await text(fs, '/data/recovery-point-offset-checkpoint')).toContain('orders 0 1');
    await clock.advance(300_000);
    expect(log.logStartOffset).toBe(1);
    await logs.close();
  });

  it('does not write the clean shutdown marker if a log could not be closed', async () => {
    const { fs, open } = bench();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    fs.inject({ operation: 'sync', path: /\.log$/, code: 'EIO' });
    await logs.close();
    expect(await fs.exists('/data/.kafka_cleanshutdown')).toBe(false);
  });

  it('does no more work on a pending log deletion after close() has resolved', async () => {
    const { clock, fs, open } = bench();
    const logs = await open();
    await logs.getOrCreate(ORDERS, TOPIC_ID);
    const deletion = logs.delete([ORDERS]);
    await logs.close();
    await deletion;
    const before = await names(fs, '/data');
    await clock.advance(2 * defaultLogConfig.fileDeleteDelayMs);
    await new Promise((resolve) => void setImmediate(resolve));
    expect(await names(fs, '/data')).toEqual(before);
  });
});

describe('a directory that cannot be renamed', () => {
  async function seeded(code = 'EXDEV') {
    const { fs, clock, open } = bench();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['old']));
    fs.inject({ operation: 'rename', path: /orders-0$/, code });
    return { fs, clock, open, logs };
  }

  it.each(['EXDEV', 'EACCES', 'EBUSY'])('is deleted in place after %s, and its name is free again', async (code) => {
    const { fs, logs } = await seeded(code);
    await logs.delete([ORDERS]);
    expect((await names(fs, '/data')).filter((name) => name.startsWith('orders'))).toEqual([]);
    expect((await logs.getOrCreate(ORDERS, OTHER_ID)).logEndOffset).toBe(0);
    expect(logs.directories()).toMatchObject([{ isOffline: false }]);
  });

  it("leaves an operator's files, in a directory of another name", async () => {
    const { fs, logs } = await seeded();
    await fs.writeFile('/data/orders-0/notes.txt', 'mine');
    await logs.delete([ORDERS]);
    const [kept] = (await names(fs, '/data')).filter((name) => name.startsWith('orders'));
    expect(kept).toMatch(/-delete$/);
    expect(await names(fs, `/data/${kept}`)).toEqual(['notes.txt']);
  });

  it.each(['later', 'at startup'])(
    'is never served again if its files are busy too, and is removed %s',
    async (when) => {
      const { fs, clock, open, logs } = await seeded();
      const release = fs.inject({ operation: 'remove', path: /\.log$/, code: 'EBUSY' });
      await logs.delete([ORDERS]);
      await expect(logs.getOrCreate(ORDERS, TOPIC_ID)).rejects.toThrow(
        'holds a deleted log that cannot be removed yet',
      );
      expect(logs.directories()).toMatchObject([{ isOffline: false }]);

      release();
      if (when === 'later') await clock.advance(10_000);
      else {
        await logs.close();
        expect((await open()).get(ORDERS)).toBeUndefined();
      }
      await expect.poll(() => fs.exists('/data/orders-0')).toBe(false);
    },
  );

  it('is set aside with its records, and restored', async () => {
    const { fs, open, logs } = await seeded();
    await logs.close();
    fs.inject({ operation: 'rename', path: /-stray$/, code: 'EXDEV' });
    const directoryIds = new Map([['/data', 'one']]);
    await (await open({ directoryIds, topicName: () => undefined })).close();
    expect((await names(fs, '/data')).filter((name) => name.startsWith('orders'))).toEqual([
      expect.stringMatching(/-stray$/),
    ]);

    const again = await open({ directoryIds, topicName: () => 'orders', assignedDirectory: () => 'one' });
    expect(await readAll(again.get(ORDERS)!)).toEqual([[0, 'old']]);
    expect((await names(fs, '/data')).filter((name) => name.startsWith('orders'))).toEqual(['orders-0']);
  });

  it('is replaced by a copy if it holds the future log of a move that only lacked its rename', async () => {
    const { fs, open } = bench({ directoryIds: new Map([['/data', 'one']]) });
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['old']));
    await logs.close();
    await fs.rename('/data/orders-0', '/data/orders-0.image-future');
    fs.inject({ operation: 'rename', path: /image-future$/, code: 'EXDEV' });
    const again = await open({ assignedDirectory: () => 'one' });
    expect(await readAll(again.get(ORDERS)!)).toEqual([[0, 'old']]);
    expect((await names(fs, '/data')).filter((name) => name.startsWith('orders'))).toEqual(['orders-0']);
  });
});
