/**
 * Builds a realistic log directory, and checks how a broker handles that directory after one byte has been corrupted.
 * The expected records are read from the uncorrupted bytes, so the check is independent of the recovery code.
 */
import { join } from 'node:path';
import { expect } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../protocol/constants.ts';
import { KafkaError } from '../../protocol/errors.ts';
import { batches, records } from '../../protocol/records/batch.ts';
import type { CompressionType } from '../../protocol/records/compression.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { commitOffsets, committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import type { LocalClient } from '../../src/client/local/local-client.ts';
import { alterConfigs } from '../../src/client/resources/configs.ts';
import { Transactions } from '../../src/client/transactions/transactions.ts';
import * as api from './apis.ts';
import { type Disk, diskAt, machineWith, startOn } from './disks.ts';
import { eventually } from './eventually.ts';

export const PLACE = '/data';
const CODECS: readonly CompressionType[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const SMALL_SEGMENTS = { 'internal.segment.bytes': 3000, 'index.interval.bytes': 300 };
const METADATA = '__cluster_metadata-0';
export const GROUPS = ['billing', 'shipping', 'audit'];

const SETTINGS = {
  'log.dirs': PLACE,
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '2',
  'metadata.log.max.record.bytes.between.snapshots': '1500',
};

/**
 * Builds two disk images: one from a broker that shut down cleanly, and one from a broker that was killed. Both hold
 * compacted and uncompacted topics, batches in every compression codec, transactions, groups and snapshots.
 */
export async function usedDisks(): Promise<{ readonly stopped: Disk; readonly killed: Disk }> {
  const fs = await machineWith(new Map([[PLACE, new Map()]]));
  const broker = await startOn(fs, {
    ...SETTINGS,
    'log.cleaner.backoff.ms': '20',
    'replica.high.watermark.checkpoint.interval.ms': '100',
  });
  const client = broker.localClient();
  await client.createTopics([
    { name: 'orders', numPartitions: 2, configs: SMALL_SEGMENTS },
    { name: 'payments', numPartitions: 1, configs: SMALL_SEGMENTS },
    { name: 'customers', numPartitions: 1, configs: SMALL_SEGMENTS },
  ]);
  const transactions = new Transactions('payer');
  for (let round = 0; round < 60; round++) {
    const compression = CODECS[round % CODECS.length]!;
    const message = (topic: string, at: number) => ({
      key: `${topic} ${round % 9}`,
      value: `${topic} ${round}.${at} ${'x'.repeat(round)}`,
    });
    for (const partition of [0, 1]) {
      const orders = [0, 1, 2].map((at) => ({ ...message(`orders ${partition}`, at), partition }));
      await client.produce('orders', orders, { compression });
    }
    await client.produce('customers', [message('customers', 0)], { compression });
    if (round % 4 === 0) {
      const payment = transactions.run(client.cluster, async (transaction) => {
        await transaction.send('payments', [message('payments', 0), message('payments', 1)]);
        if (round % 12 === 0) throw new Error('aborted');
      });
      await payment.catch(() => {});
    }
    if (round % 20 === 0) await client.createTopics([{ name: `empty-${round}`, numPartitions: 3 }]);
  }
  for (const groupId of GROUPS) {
    await commitOffsets(client.cluster, groupId, [{ topic: 'orders', partition: 0, offset: groupId.length }]);
  }
  // Enable compaction only now, so that it runs once and is complete when its checkpoint appears. If the kill
  // interrupted a compaction, startup would complete it and correctly drop records that the checker expects.
  await alterConfigs(client.cluster, { type: ConfigResourceType.TOPIC, name: 'customers' }, [
    { name: 'cleanup.policy', value: 'compact', configOperation: AlterConfigOp.SET },
  ]);
  const checkpoint = () => String(fs.startup.readFile(`${PLACE}/cleaner-offset-checkpoint`) ?? '');
  await eventually(() => expect(checkpoint()).toMatch(/^customers 0 [1-9]/m));
  // Until a new log is in the inventory, a changed topic ID looks like a topic that was deleted and created again.
  await eventually(() => expect(String(fs.startup.readFile(`${PLACE}/.samsa-logs`))).toContain('__consumer_offsets-'));
  const killed = diskAt(fs, PLACE);
  await broker.stop();
  return { killed, stopped: diskAt(fs, PLACE) };
}

async function lostOffsets(client: LocalClient): Promise<string[]> {
  const offsets = await Promise.all(GROUPS.map((group) => committedOffset(client, group)));
  return GROUPS.filter((group, index) => offsets[index] !== group.length);
}

async function committedOffset(client: LocalClient, groupId: string): Promise<number | undefined> {
  const places = [{ topic: 'orders', partition: 0 }];
  // This request may fail, because the group coordinator cannot load a partition that contains a corrupt batch.
  const offsets = await committedOffsets(client.cluster, groupId, places).catch(() => undefined);
  return offsets?.get('orders-0')?.offset;
}

/** A record batch as it was stored before the disk was corrupted. */
interface StoredBatch {
  readonly partition: string;
  readonly path: string;
  readonly position: number;
  readonly bytes: Buffer;
  /** The record values in the batch, keyed by offset. */
  readonly values: ReadonlyMap<number, string>;
}

export function batchesOn(disk: Disk): StoredBatch[] {
  return [...disk].flatMap(([path, file]) => {
    if (!path.endsWith('.log') || path.startsWith(METADATA)) return [];
    return [...batches(file)].map((batch) => ({
      partition: path.slice(0, path.indexOf('/')),
      path,
      position: batch.start,
      bytes: Buffer.from(batch.bytes()),
      values: new Map(Array.from(records(batch), ({ offset, value }) => [offset, String(value)])),
    }));
  });
}

export interface Damage {
  readonly path: string;
  readonly at: number;
  /** The bits to flip. */
  readonly mask: number;
}

export type Outcome = 'served' | 'offline' | 'refused';

/** Starts a broker on the corrupted disk, and returns the outcome and any faults found. */
export async function judge(disk: Disk, damage: Damage): Promise<{ outcome: Outcome; faults: string[] }> {
  const { path, at, mask } = damage;
  const damaged = Buffer.from(disk.get(path)!);
  damaged[at]! ^= mask;
  const fs = await machineWith(new Map([[PLACE, new Map([...disk, [path, damaged]])]]));
  const stored = batchesOn(disk);
  const hit = stored.find(
    (each) => each.path === path && at >= each.position && at < each.position + each.bytes.length,
  );
  const valid = stored.filter((each) => each !== hit);
  const remains = (): string[] => {
    const files = [...diskAt(fs, PLACE)].map(([, bytes]) => bytes);
    const hitBytes = hit === undefined ? [] : [damaged.subarray(hit.position, hit.position + hit.bytes.length)];
    const gone = [...valid.map(({ bytes }) => bytes), ...hitBytes].filter(
      (each) => !files.some((file) => file.includes(each)),
    );
    return gone.length === 0 ? [] : [`${gone.length} batches are on the disk no more`];
  };
  const settings = { ...SETTINGS, 'log.cleaner.enable': 'false' };
  let broker = await startOn(fs, settings).catch((failure: Error) => failure);
  if (!(broker instanceof Broker)) {
    const isOwn = path.startsWith(METADATA) || path === 'meta.properties';
    return { outcome: 'refused', faults: [...remains(), ...(isOwn ? [] : [`it does not start: ${broker.message}`])] };
  }
  let unserved = await missing(broker.localClient(), valid);
  let lost = await lostOffsets(broker.localClient());
  if (unserved.length + lost.length > 0 && path.endsWith('.log')) {
    // Segments are not validated after a clean shutdown. Force validation by deleting the index, as
    // docs/guides/operating/troubleshooting.md advises.
    await broker.stop();
    await fs.remove(join(PLACE, path.replace('.log', '.index')));
    broker = await startOn(fs, settings);
    unserved = await missing(broker.localClient(), valid);
    lost = await lostOffsets(broker.localClient());
  }
  const client = broker.localClient();
  const faults = remains();
  const offline = unserved.filter((each) => each.isOffline);
  const directory = path.split('/')[0]!;
  const others = unserved.filter(({ isOffline, partition }) => !isOffline || partition !== directory);
  for (const { partition, offset, isOffline } of others.slice(0, 3)) {
    faults.push(`${partition} ${isOffline ? 'is offline' : 'does not serve a valid record'} at offset ${offset}`);
  }
  if (lost.length > (hit?.partition.startsWith('__consumer_offsets') === true ? 1 : 0)) {
    faults.push(`the offsets of ${lost.join()} are lost`);
  }
  // The broker must also accept writes.
  const [produced] = await client.produce('empty-0', [{ value: 'new', partition: 0 }]).catch(() => []);
  if (produced?.error !== null && directory !== 'empty-0-0') faults.push('it accepts no records');
  await broker.stop();
  return { outcome: offline.length > 0 ? 'offline' : 'served', faults };
}

interface Unserved {
  readonly partition: string;
  readonly offset: number;
  readonly isOffline: boolean;
}

/** Returns the records in these batches that a consumer cannot fetch, no matter which offset it starts from. */
async function missing(client: LocalClient, wanted: readonly StoredBatch[]): Promise<Unserved[]> {
  const found: Unserved[] = [];
  for (const partition of new Set(wanted.map((each) => each.partition))) {
    const stored = wanted.filter((each) => each.partition === partition);
    const values = stored.flatMap((each) => [...each.values]).sort(([a], [b]) => a - b);
    const served = new Map<number, string>();
    let isOffline = false;
    for (const [offset, value] of values) {
      if (!served.has(offset) && !isOffline) isOffline = await readInto(served, client, partition, offset);
      if (served.get(offset) !== value) found.push({ partition, offset, isOffline });
    }
  }
  return found;
}

/**
 * Reads valid batches from `fetchOffset` onwards and adds their values to `served`. Resolves to true if the partition
 * is offline.
 */
async function readInto(
  served: Map<number, string>,
  client: LocalClient,
  name: string,
  fetchOffset: number,
): Promise<boolean> {
  const [, topic, partition] = /^(.*)-(\d+)$/.exec(name)!;
  const partitions = [{ partition: Number(partition), fetchOffset, partitionMaxBytes: 1_000_000 }];
  const { responses } = await client.request(api.fetch, 11, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1_000_000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    forgottenTopicsData: [],
    rackId: '',
    topics: [{ topic: topic!, partitions }],
  });
  const response = responses[0]!.partitions[0]!;
  try {
    for (const batch of batches(response.records ?? Buffer.alloc(0))) {
      if (!batch.isValid()) break;
      for (const { offset, value } of records(batch)) served.set(offset, String(value));
    }
  } catch (error) {
    // Ignore a Kafka error: a real consumer would also be unable to read past this point.
    if (!(error instanceof KafkaError)) throw error;
  }
  return ![0, 2].includes(response.errorCode);
}
