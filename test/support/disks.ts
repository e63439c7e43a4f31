/** Helpers to move disks between simulated machines, and to compare the records on them with what a broker serves. */
import { join, posix } from 'node:path';
import { batches, records } from '../../protocol/records/batch.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import type { FileSystem } from '../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';

/** File contents keyed by their path on the disk, with `/` on every platform. */
export type Disk = ReadonlyMap<string, Buffer>;

/** Creates the file system of a machine that has the given disks mounted at the given paths. */
export async function machineWith(disks: ReadonlyMap<string, Disk>): Promise<MemoryFileSystem> {
  const fs = new MemoryFileSystem();
  for (const [mountPoint, disk] of disks) {
    await fs.makeDirectory(mountPoint);
    for (const [path, bytes] of disk) {
      await fs.makeDirectory(join(mountPoint, path, '..'));
      await fs.writeFile(join(mountPoint, path), bytes);
    }
  }
  return fs;
}

/** The current contents of the disk at a mount point. */
export function diskAt(fs: MemoryFileSystem, mountPoint: string): Disk {
  const files = new Map<string, Buffer>();
  const visit = (path: string): void => {
    for (const { name, isDirectory } of fs.startup.list(join(mountPoint, path))) {
      const below = posix.join(path, name);
      if (isDirectory) visit(below);
      else files.set(below, fs.startup.readFile(join(mountPoint, below))!);
    }
  };
  visit('');
  return files;
}

/** Returns the values of all topic records on a disk, regardless of which directory they are stored in. */
export function recordsOn(disk: Disk): Set<string> {
  const values = new Set<string>();
  for (const [path, bytes] of disk) {
    if (!path.endsWith('.log') || path.startsWith('__')) continue;
    for (const batch of batches(bytes)) {
      for (const { value } of records(batch)) if (value !== null) values.add(value.toString());
    }
  }
  return values;
}

/**
 * The record values that a broker serves, keyed by partition name (such as `orders-0`). A partition without a leader
 * maps to `offline`.
 */
export type PartitionContents = Map<string, ReadonlySet<string> | 'offline'>;

/** @param clusterId the cluster ID for new directories; random by default */
export async function startOn(fs: FileSystem, settings: Record<string, string>, clusterId = ''): Promise<Broker> {
  const all = { listeners: 'PLAINTEXT://127.0.0.1:0', 'offsets.topic.num.partitions': '1', ...settings };
  const set = Object.entries(all).map(([key, value]) => `${key}=${value}`);
  const { config } = loadBrokerConfig({ set, env: { CLUSTER_ID: clusterId } });
  const clock = new SystemClock();
  return Broker.start({ config, fs, clock, executor: new InlineExecutor({ clock }), logger: silentLogger });
}

/**
 * Reads the record values that the broker serves for each partition. A partition without a leader maps to `offline`.
 */
export async function served(broker: Broker): Promise<PartitionContents> {
  const client = broker.localClient();
  const { topics } = await client.metadata(null);
  const found: PartitionContents = new Map();
  for (const { name, partitions } of topics) {
    for (const { partitionIndex: partition, leaderId } of partitions) {
      const [response] = await client.fetch({ partitions: [{ topic: name!, partition, offset: 0 }] });
      const values = response!.messages.map(({ value }) => String(value));
      found.set(`${name}-${partition}`, leaderId < 0 || response!.error !== null ? 'offline' : new Set(values));
    }
  }
  return found;
}
