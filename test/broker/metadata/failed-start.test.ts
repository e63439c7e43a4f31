import { expect, test } from 'vitest';
import type { MetadataNodeOptions } from '../../../src/broker/metadata/metadata-node.ts';
import { defaultSnapshotConfig } from '../../../src/broker/metadata/snapshot-generator.ts';
import { type Fault, MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { config, startLife, startNode } from './test-node.ts';

const DIRECTORY = '/data/__cluster_metadata-0';

/** A disk with a metadata log, a complete snapshot and a partially written snapshot. */
async function usedDisk() {
  const fs = new MemoryFileSystem();
  const options: MetadataNodeOptions = {
    nodeId: 1,
    logDirs: ['/data'],
    metadataLogDir: '/data',
    config,
    fs,
    clock: new SimulatedClock(),
    random: seededRandom(1),
    logger: silentLogger,
    onFatal() {},
    snapshotConfig: { ...defaultSnapshotConfig, maxBytes: 1 },
  };
  const node = await startNode(options);
  const life = await startLife(node, options);
  await life.shutDown();
  await node.close();
  await fs.writeFile(`${DIRECTORY}/00000000000000000001-0000000001.checkpoint.part`, '');
  return { fs, options };
}

test.each<Omit<Fault, 'code'>>([
  { operation: 'read', path: /\.log$/ },
  { operation: 'remove', path: /\.part$/ },
  { operation: 'open', path: /\.checkpoint$/ },
  { operation: 'read', path: /\.checkpoint$/ },
  { operation: 'read', path: /quorum-state$/ },
])('a node leaves no file open if $operation on $path fails during startup', async (fault) => {
  const { fs, options } = await usedDisk();
  expect(fs.openPaths).toEqual([]);
  fs.inject({ ...fault, code: 'EIO' });
  await expect(startNode(options)).rejects.toThrow('EIO');
  expect(fs.openPaths).toEqual([]);
});

test('the error for a corrupt metadata log names the log and explains how to recover a node that is part of a cluster', async () => {
  const { fs, options } = await usedDisk();
  const path = `${DIRECTORY}/00000000000000000000.log`;
  const bytes = await fs.readFile(path);
  bytes[30]! ^= 1;
  await fs.writeFile(path, bytes);
  await expect(startNode(options)).rejects.toThrow(
    /damaged at offset 0 .*Restore the directory from a backup\. If other controllers are running, .* start it with empty ones/,
  );
});

async function zero(fs: MemoryFileSystem, pattern: RegExp): Promise<string[]> {
  const paths = (await fs.list(DIRECTORY))
    .map(({ name }) => `${DIRECTORY}/${name}`)
    .filter((path) => pattern.test(path));
  expect(paths).not.toEqual([]);
  for (const path of paths) await fs.writeFile(path, Buffer.alloc((await fs.stat(path)).size));
  return paths.sort();
}

test.each([/quorum-state$/, /\.checkpoint$/])(
  'a single node starts with all its metadata if %s is zeroed',
  async (file) => {
    const { fs, options } = await usedDisk();
    await zero(fs, file);
    const node = await startNode(options);
    expect([...node.image().brokers.keys()]).toEqual([1]);
    expect(node.quorum.epoch).toBe(2);
    await node.close();
  },
);

test('a zeroed snapshot is kept and named if the log lacks its records', async () => {
  const { fs, options } = await usedDisk();
  await fs.remove(`${DIRECTORY}/00000000000000000000.log`);
  const paths = await zero(fs, /\.checkpoint$/);
  await expect(startNode(options)).rejects.toThrow(/\d\.checkpoint is corrupt, and no other file .* from a backup/);
  for (const path of paths) expect(await fs.exists(path)).toBe(true);
  expect(fs.openPaths).toEqual([]);
});
