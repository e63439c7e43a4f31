import { expect, it, onTestFinished, vi } from 'vitest';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig } from '../../../src/broker/log/log-config.ts';
import {
  DirectoryId,
  emptyImage,
  type MetadataImage,
  type PartitionRegistration,
} from '../../../src/broker/metadata/image/image.ts';
import { ReplicaManager } from '../../../src/broker/replication/replica-manager.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { batch, NOW, TOPIC_ID } from '../log/fixture.ts';
import { IDS, ORDERS } from './lives.ts';
import { ledBy, MAX_LAG_MS } from './replicas.ts';

/** A partition that waits for unclean recovery, and whose last leader was broker 1. */
const RECOVERING = { replicas: [1, 2, 3], leader: -1, isr: [], lastKnownElr: [1] };
const CHANGED = { changed: ['orders'], deleted: [] };

/**
 * Builds a metadata image with the topic `orders`, whose partitions each have a single replica on the corresponding
 * broker in `brokerIds`. Partition 0 is in `/a`, and partition 1 is in `/b`.
 */
function imageWith(
  brokerIds: readonly number[],
  epoch = 1,
  overrides: Partial<PartitionRegistration> = {},
): MetadataImage {
  const registrations = brokerIds.map((id, partition) => ({
    ...ledBy([id], epoch),
    partition,
    partitionEpoch: epoch,
    directories: [[...IDS.values()][partition]!],
    ...overrides,
  }));
  const topic = { name: 'orders', id: TOPIC_ID, partitions: new Map(registrations.entries()) };
  return {
    ...emptyImage('cluster'),
    topicsById: new Map([[TOPIC_ID, topic]]),
    topicsByName: new Map([['orders', topic]]),
  };
}

/** Starts broker 1 with two log directories, and applies `image` to it. */
async function start(image: MetadataImage, fs = new MemoryFileSystem()) {
  const clock = new SimulatedClock(NOW);
  const logs = await LogManager.open({
    dirs: [...IDS.keys()],
    directoryIds: IDS,
    fs,
    clock,
    logger: silentLogger,
    configFor: () => defaultLogConfig,
    topicId: () => TOPIC_ID,
    assignedDirectory: () => IDS.get('/a'),
  });
  onTestFinished(() => logs.close());
  const lines: string[] = [];
  const replicas = new ReplicaManager({
    localBrokerId: 1,
    brokerEpoch: () => 101,
    logs,
    clock,
    logger: linesLogger(lines),
    image: () => image,
    mayBeFenced: () => false,
    maxLagMs: MAX_LAG_MS,
    throttle: { windows: 11, windowMs: 1000, bytesPerSecond: () => Number.POSITIVE_INFINITY },
    alterPartitions: vi.fn(),
  });
  await replicas.apply(image, CHANGED);
  return { fs, logs, replicas, lines };
}

const namesOf = (replicas: ReplicaManager) => [...replicas.all()].map(({ name }) => name).sort();

it('the replica manager creates the replicas that are assigned to this broker', async () => {
  const { replicas } = await start(imageWith([1, 2]));
  expect(namesOf(replicas)).toEqual(['orders-0']);
});

it('the replica manager removes a replica and its log after a reassignment to another broker', async () => {
  const { replicas, logs } = await start(imageWith([1, 1]));
  const deleted = vi.spyOn(logs, 'delete');
  await replicas.apply(imageWith([2, 1], 2), CHANGED);
  expect(namesOf(replicas)).toEqual(['orders-1']);
  await deleted.mock.results[0]!.value;
  expect([...logs.all()].map(({ directory }) => directory)).toEqual(['/b/orders-1']);
});

it('the replica manager removes the replicas and logs of a deleted topic', async () => {
  const { replicas, logs } = await start(imageWith([1, 1]));
  const deleted = vi.spyOn(logs, 'delete');
  await replicas.apply(emptyImage('cluster'), { changed: [], deleted: ['orders'] });
  await deleted.mock.results[0]!.value;
  expect([namesOf(replicas), [...logs.all()]]).toEqual([[], []]);
});

it('a log directory failure wakes only the requests that are waiting on partitions in that directory', async () => {
  const { replicas, fs } = await start(imageWith([1, 1]));
  fs.inject({ operation: 'write', path: /^\/a\//, code: 'EIO' });
  await expect(replicas.get(ORDERS).append(batch(['a']), 'client')).rejects.toMatchObject({
    error: 'KAFKA_STORAGE_ERROR',
  });
  const notified: string[] = [];
  replicas.onPartitionChange(({ name }) => notified.push(name));
  replicas.onDirectoryFailure();
  expect(notified).toEqual(['orders-0']);
});

it('a partition’s only replica stays offline if its log is missing at startup, and the broker logs recovery instructions', async () => {
  const image = imageWith([1]);
  const { fs, logs } = await start(image);
  await logs.close();
  await fs.remove('/a/orders-0');
  // The first restart must not forget that the log existed.
  await (await start(image, fs)).logs.close();
  const { replicas, lines } = await start(image, fs);
  expect(() => replicas.get(ORDERS)).toThrow(expect.objectContaining({ error: 'KAFKA_STORAGE_ERROR' }));
  expect(lines).toEqual([expect.stringContaining('Restore the directory or mount its disk')]);
  expect(replicas.offline()).toMatchObject([{ topicPartition: ORDERS, mayRecreate: true }]);
});

it('the last in-sync replica recreates a log that was lost before the first checkpoint, so that logs can be compared', async () => {
  const { replicas } = await start(imageWith([1], 1, RECOVERING));
  expect(namesOf(replicas)).toEqual(['orders-0']);
});

it('the last in-sync replica recreates a lost log that is newer than the last checkpoint', async () => {
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/a');
  await fs.writeFile('/a/replication-offset-checkpoint', '0\n1\npayments 0 5\n');
  const { replicas } = await start(imageWith([1], 1, RECOVERING), fs);
  expect(namesOf(replicas)).toEqual(['orders-0']);
});

it('the last in-sync replica stays offline if its missing log was checkpointed or is on an absent disk', async () => {
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/a');
  await fs.writeFile('/a/replication-offset-checkpoint', '0\n1\norders 0 5\n');
  const checkpointed = await start(imageWith([1], 1, RECOVERING), fs);
  const absent = await start(imageWith([1], 1, { ...RECOVERING, directories: ['Pqh2ahYVRgq6-zLUo19WSg'] }));
  for (const { replicas, lines } of [checkpointed, absent]) {
    expect(namesOf(replicas)).toEqual([]);
    expect(lines).toEqual([expect.stringContaining('1 partition is offline')]);
  }
});

it.each(['UNASSIGNED', 'MIGRATING'] as const)(
  'a sole replica whose directory is %s is created at startup only if no log directory is offline',
  async (id) => {
    const image = imageWith([1], 1, { directories: [DirectoryId[id]] });
    expect(namesOf((await start(image)).replicas)).toEqual(['orders-0']);

    const fs = new MemoryFileSystem();
    fs.inject({ operation: 'makeDirectory', path: /^\/b/, code: 'EIO' });
    const { replicas } = await start(image, fs);
    expect(replicas.offline()).toMatchObject([{ topicPartition: ORDERS, mayRecreate: true }]);
  },
);
