/**
 * Checks that a broker never modifies, renames or deletes files that it did not create, even in a formatted log
 * directory.
 */
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import type { LogManagerOptions } from '../../../src/broker/log/directories/log-manager-options.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import { SnapshotFiles } from '../../../src/broker/raft/snapshot-store.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, TOPIC_ID } from './fixture.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const SEGMENT = '00000000000000000000.log';
const BESIDE_A_LOG = ['notes.deleted', 'rows.cleaned', 'draft.tmp', 'page.swap', `${SEGMENT}.bak`, 'old/notes.txt'];

function disk() {
  const clock = new SimulatedClock();
  const fs = new MemoryFileSystem({ now: () => clock.now() });
  const open = (more: Partial<LogManagerOptions> = {}) =>
    LogManager.open({
      dirs: ['/data'],
      fs,
      clock,
      logger: silentLogger,
      configFor: () => defaultLogConfig,
      topicName: (id) => (id === TOPIC_ID ? 'orders' : undefined),
      topicId: (name) => (name === 'orders' ? TOPIC_ID : undefined),
      ...more,
    });
  const write = async (directory: string, names: readonly string[]) => {
    for (const name of names) {
      await fs.makeDirectory(dirname(`${directory}/${name}`));
      await fs.writeFile(`${directory}/${name}`, name);
    }
  };
  const files = (directory: string): string[] =>
    fs.startup
      .list(directory)
      .flatMap(({ name, isDirectory }) =>
        isDirectory ? files(`${directory}/${name}`).map((inner) => `${name}/${inner}`) : [name],
      )
      .sort();
  return { clock, fs, open, write, files };
}

test.each(['postgres-16', 'run-1', 'orders-0', 'mail.to-delete', 'run-1.old-delete', 'run-1.plan-future'])(
  'startup leaves another program’s directory %s untouched',
  async (name) => {
    const { open, write, files } = disk();
    const content = [...BESIDE_A_LOG, 'server.log'];
    await write(`/data/${name}`, content);
    const logs = await open();
    expect([...logs.all()]).toEqual([]);
    await logs.close();
    expect(files(`/data/${name}`)).toEqual(content.toSorted());
  },
);

test('an empty directory is loaded as a log only if its topic exists', async () => {
  const { fs, open, files } = disk();
  for (const name of ['orders-0', 'run-1']) await fs.makeDirectory(`/data/${name}`);
  const logs = await open();
  expect([...logs.all()].map(({ topicPartition }) => topicPartition)).toEqual([ORDERS]);
  await logs.close();
  expect(files('/data/run-1')).toEqual([]);
});

test('a log is never created in, or moved to, a directory of the same name that belongs to another program', async () => {
  const { open, write, files } = disk();
  await write('/data/orders-0', ['notes.txt']);
  const refusal = {
    error: 'KAFKA_STORAGE_ERROR',
    message: expect.stringContaining('/data/orders-0 exists and is not'),
  };
  const directoryIds = new Map(Object.entries({ '/data': 'first', '/other': 'second' }));
  const logs = await open({ dirs: ['/data', '/other'], directoryIds });
  await expect(logs.getOrCreate(ORDERS, TOPIC_ID, 'first')).rejects.toMatchObject(refusal);
  await logs.getOrCreate(ORDERS, TOPIC_ID, 'second');
  await expect(logs.futures.begin(ORDERS, '/data')).rejects.toMatchObject(refusal);
  expect(logs.directories().filter(({ isOffline }) => isOffline)).toEqual([]);
  await logs.close();
  expect(files('/data/orders-0')).toEqual(['notes.txt']);
});

test('recovery from an interrupted compaction does not delete unrelated files in the partition directory', async () => {
  const { fs, open, write, files } = disk();
  const logs = await open();
  await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
  await logs.close();
  await fs.writeFile(`/data/orders-0/${SEGMENT}.swap`, await fs.readFile(`/data/orders-0/${SEGMENT}`));
  await write('/data/orders-0', BESIDE_A_LOG);
  const again = await open();
  expect(again.get(ORDERS)!.logEndOffset).toBe(1);
  await again.close();
  expect(files('/data/orders-0')).toEqual(expect.arrayContaining(BESIDE_A_LOG));
  expect(files('/data/orders-0')).not.toContain(`${SEGMENT}.swap`);
});

test.each(['after the delay', 'at the next start'])(
  'when a log is deleted %s, only the log’s own files are removed',
  async (when) => {
    const { clock, fs, open, write, files } = disk();
    const logs = await open();
    await append(await logs.getOrCreate(ORDERS, TOPIC_ID), batch(['a']));
    await write('/data/orders-0', BESIDE_A_LOG);
    await logs.delete([ORDERS]);
    if (when === 'after the delay') await clock.advance(defaultLogConfig.fileDeleteDelayMs);
    await logs.close();
    if (when === 'at the next start') await (await open()).close();
    const kept = fs.startup.list('/data').filter(({ isDirectory }) => isDirectory);
    expect(kept.map(({ name }) => files(`/data/${name}`))).toEqual([BESIDE_A_LOG.toSorted()]);
  },
);

test('cleanup of the metadata log directory removes unfinished snapshots and no other files', async () => {
  const { fs, write, files } = disk();
  const id = '00000000000000000042-0000000001';
  // Unfinished snapshots, as named by Apache Kafka and by Samsa.
  const unfinished = [`${id}5118260412.checkpoint.part`, `${id}-51182.checkpoint.part`, `${id}.checkpoint.deleted`];
  await write('/metadata', [...unfinished, 'model.checkpoint.deleted', 'model.checkpoint.part']);
  await SnapshotFiles.open(fs, '/metadata', systemRandom);
  expect(files('/metadata')).toEqual(['model.checkpoint.deleted', 'model.checkpoint.part']);
});
