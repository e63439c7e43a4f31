/**
 * Random operations that make a broker write every kind of file. When a storage bug is found, add the operation that
 * would have found it to `Workload.step`.
 */
import { resolve } from 'node:path';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { MirrorPartitionWriter } from '../../../src/admin/mirror/partition-writer.ts';
// Preload this lazily imported module, because virtual time does not wait for imports.
import '../../../src/broker/mirroring/mirrors.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { groupByLeader } from '../../../src/client/consume/offsets.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { createTopic } from '../../../src/client/resources/topics.ts';
import { TransactionalProducer } from '../../../src/client/transactions/transactional-producer.ts';
import { MIRROR_TOPIC_KEYS } from '../../../src/common/config/mirror-keys.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster } from '../broker-cluster.ts';
import type { World } from '../world.ts';
import { existingPartitions, type Ledger, type PartitionLedger, type SentBatch, type SentRecord } from './ledger.ts';
import type { Refusals } from './refusing-disk.ts';

export const LOG_DIRS = ['/a', '/b'];
export const GROUP = 'readers';

/** Small files and short intervals, so that a few seconds include every periodic task. */
const STORAGE_SETTINGS = {
  'log.dirs': LOG_DIRS.join(),
  // Diagnostics write no files, and cost a tenth of a run.
  'samsa.diagnostics': 'off',
  // A batch of one record goes to the journal, and most larger ones flush their segment.
  'samsa.log.journal.max.append.bytes': '100',
  'log.cleaner.backoff.ms': '150',
  'log.cleaner.dedupe.buffer.size': '1100000',
  'log.cleaner.io.buffer.size': '4096',
  'log.flush.offset.checkpoint.interval.ms': '700',
  'replica.high.watermark.checkpoint.interval.ms': '400',
  'log.retention.check.interval.ms': '300',
  'log.segment.delete.delay.ms': '200',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'log.roll.ms': '500',
  'metadata.log.max.record.bytes.between.snapshots': '1500',
  'metadata.log.segment.ms': '300',
  'metadata.max.retention.bytes': '3000',
};

const TIER_SETTINGS = {
  'samsa.remote.storage': 's3://simulated',
  'samsa.remote.storage.cache.bytes': String(4 * 1024 ** 2),
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
};

/** The features that a seed turns on. Four consecutive seeds cover all combinations. */
export interface Features {
  readonly isDurable: boolean;
  /** Whether the workload has a tiered topic and a mirror topic. */
  readonly hasCopies: boolean;
  /** By default, only the smallest appends go to the journal. */
  readonly journalsAll?: boolean;
  /** By default, the disks refuse nothing. */
  readonly refusals?: Refusals;
}

export function featuresOf(seed: number): Features {
  return { isDurable: seed % 2 === 0, hasCopies: seed % 4 === 0 || seed % 4 === 3 };
}

export function settingsFor({ isDurable, hasCopies, journalsAll }: Features): Record<string, string> {
  return {
    ...STORAGE_SETTINGS,
    'samsa.durable': String(isDurable),
    ...(journalsAll && { 'samsa.log.journal.max.append.bytes': '10000' }),
    ...(hasCopies && TIER_SETTINGS),
  };
}

const SMALL = {
  'internal.segment.bytes': 400,
  'index.interval.bytes': 100,
  'min.cleanable.dirty.ratio': 0.01,
  'remote.storage.enable': 'false',
};
const TOPICS: Readonly<Record<string, Readonly<Record<string, string | number>>>> = {
  plain: SMALL,
  keyed: { ...SMALL, 'cleanup.policy': 'compact', 'delete.retention.ms': 300 },
  aged: { ...SMALL, 'retention.bytes': 600, preallocate: 'true' },
  tiered: { ...SMALL, 'remote.storage.enable': 'true', 'local.retention.bytes': 400 },
  mirrored: { ...SMALL, [MIRROR_TOPIC_KEYS.name]: 'source', [MIRROR_TOPIC_KEYS.source]: 'topic' },
};
const COPIES = ['tiered', 'mirrored'];
const KEYS = 4;
const FIRST_PRODUCER_ID = 1_000_000;

export class Workload {
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #client: () => Cluster;
  readonly #replicationFactor: number;

  constructor(world: World, ledger: Ledger, client: () => Cluster, replicationFactor: number) {
    this.#world = world;
    this.#ledger = ledger;
    this.#client = client;
    this.#replicationFactor = replicationFactor;
  }

  async begin({ hasCopies }: Features): Promise<void> {
    for (const name of Object.keys(TOPICS)) if (hasCopies || !COPIES.includes(name)) await this.#create(name);
  }

  /** Performs one random operation. If it rejects, the ledger allows for either outcome. */
  async step(): Promise<void> {
    const world = this.#world;
    for (const [name, { state }] of this.#ledger.topics) if (state !== 'exists') await this.recreate(name);
    const place = world.pick(existingPartitions(this.#ledger))!;
    const operations = [
      [8, 'produce', () => this.#produceSome(place)],
      [2, 'transact', () => this.transact(world.chance(0.7))],
      [2, 'commit', () => this.commit(place)],
      [2, 'delete records', () => this.#deleteRecords(place)],
      [2, 'move', () => this.#move(place)],
      [2, 'change the cleanup policy', () => this.#changePolicy()],
      [1, 're-create', () => this.commit(place).then(() => this.recreate(place.topic))],
      [2, 'idle', () => world.sleep(world.between([0, 500]))],
    ] as const;
    const [, name, run] = world.pick(operations.flatMap((each) => Array.from({ length: each[0] }, () => each)))!;
    world.tell(`${name} (${partitionName(place)})`);
    await run();
  }

  async produce(place: PartitionLedger): Promise<void> {
    if (place.topic === 'mirrored') return this.#mirror(place);
    const last = place.lastBatch;
    const mayContinue = last?.records[0]?.offset !== undefined;
    const batch: SentBatch = {
      producerId: mayContinue ? last.producerId : FIRST_PRODUCER_ID + ++this.#ledger.counter,
      baseSequence: mayContinue ? last.baseSequence + last.records.length : 0,
      records: Array.from({ length: this.#world.count(1, 3) }, () => this.#newRecord(place)),
    };
    place.lastBatch = batch;
    const baseOffset = await sendBatch(this.#client(), place, batch);
    for (const [at, record] of batch.records.entries()) record.offset = baseOffset + at;
  }

  async transact(isCommitted: boolean, transactionalId = 'writer'): Promise<void> {
    const { transactions } = this.#ledger;
    const id = transactions.push('aborted') - 1;
    const abort = new Error('aborted by the workload');
    const all = existingPartitions(this.#ledger).filter(({ topic }) => topic !== 'mirrored');
    const done = new TransactionalProducer(transactionalId).run(this.#client(), async (transaction) => {
      for (const place of all.length === 0 ? [] : [this.#world.pick(all)!, this.#world.pick(all)!]) {
        const record = this.#newRecord(place, id);
        const { key, value, timestamp } = record;
        const [outcome] = await transaction.send(place.topic, [{ partition: place.partition, key, value, timestamp }]);
        if (outcome!.error !== null) throw outcome!.error;
        record.offset = outcome!.offset;
      }
      if (!isCommitted) throw abort;
      transactions[id] = 'unknown';
    });
    await done.catch((failure) => {
      if (failure !== abort) throw failure;
    });
    if (isCommitted) transactions[id] = 'committed';
  }

  async commit(place: PartitionLedger): Promise<void> {
    const offset = ++this.#ledger.counter;
    place.commits.push(offset);
    place.everCommitted.push(offset);
    const { topic, partition } = place;
    const { topicId } = this.#ledger.topics.get(topic)!;
    const isById = offset % 2 === 0 && topicId !== undefined;
    // As docs/concepts/guarantees.md says, a commit by name can go to the topic's predecessor while a broker still
    // knows that.
    const mayBeLost =
      !isById &&
      topicId !== undefined &&
      this.#world instanceof BrokerCluster &&
      this.#world.knowsOtherTopic(topic, topicId);
    if (mayBeLost) place.commits.push(-1);
    const topicIds = new Map(isById ? [[topic, topicId]] : []);
    // The metadata identifies the commit, because an offset beyond the log end is rewound after an unclean election.
    await commitOffsets(this.#client(), GROUP, [{ topic, partition, offset: 0, metadata: String(offset) }], {
      topicIds,
    });
    place.commits = mayBeLost ? [offset, -1] : [offset];
  }

  /** Adds a record to an imaginary source that has gaps, and copies whatever the mirror partition lacks. */
  async #mirror(place: PartitionLedger): Promise<void> {
    const { records } = place;
    const sourceOffset = (records.at(-1)?.sourceOffset ?? -1) + (this.#world.chance(0.3) ? 5 : 1);
    Object.assign(this.#newRecord(place), { sourceOffset });
    const writer = await MirrorPartitionWriter.open(this.#client(), place);
    const missing = records.filter((record) => record.sourceOffset! >= writer.endOffset);
    const batches = missing.map((record) => buildBatch([contentOf(record)], { baseOffset: record.sourceOffset! }));
    await writer.append(Buffer.concat(batches));
    for (const record of missing) record.offset = record.sourceOffset!;
  }

  async #produceSome(place: PartitionLedger): Promise<void> {
    for (let left = this.#world.count(1, 5); left > 0; left--) await this.produce(place);
  }

  #newRecord({ topic, records }: PartitionLedger, transaction?: number): SentRecord {
    const world = this.#world;
    const id = ++this.#ledger.counter;
    const isTombstone = topic === 'keyed' && transaction === undefined && world.chance(0.1);
    const record = {
      // Some keys are never overwritten, so that compaction leaves something in old segments.
      key: world.chance(0.2) ? `unique ${id}` : `key ${world.count(1, KEYS)}`,
      value: isTombstone ? null : `value ${id} ${'x'.repeat(world.count(0, 40))}`,
      timestamp: 1_700_000_000_000 + id,
      ...(transaction !== undefined && { transaction }),
    };
    records.push(record);
    return record;
  }

  async #create(name: string): Promise<void> {
    const configs = TOPICS[name]!;
    const numPartitions = name === 'plain' ? 2 : 1;
    const topic = {
      state: 'changing' as const,
      wasCompacted: name === 'keyed',
      hasRetention: name === 'aged',
      partitions: Array.from({ length: numPartitions }, (_, partition) => ({
        topic: name,
        partition,
        records: [],
        deletedBefore: 0,
        mayStartAt: 0,
        commits: [-1],
        everCommitted: [],
      })),
    };
    this.#ledger.topics.set(name, topic);
    const replicationFactor = this.#replicationFactor;
    const created = await createTopic(this.#client(), { name, numPartitions, replicationFactor, configs });
    throwIfFailed(created);
    this.#ledger.topics.set(name, { ...topic, state: 'exists', topicId: created.topicId });
  }

  async recreate(name: string): Promise<void> {
    const topic = this.#ledger.topics.get(name)!;
    const client = this.#client();
    // Delete by ID, so that a delayed request cannot hit the next topic with this name.
    const topicId = topic.topicId ?? (await client.metadata([name])).topics[0]!.topicId;
    topic.state = 'changing';
    for (const { records } of topic.partitions) {
      for (const { offset, timestamp } of records) if (offset === undefined) this.#ledger.strays.add(timestamp);
    }
    const body = { topics: [{ name: null, topicId }], timeoutMs: 5000 };
    const [response] = (await (await client.any()).send(api.deleteTopics, body)).responses;
    const isGone = response!.errorCode === ErrorCode.UNKNOWN_TOPIC_ID;
    if (!isGone && response!.errorCode !== ErrorCode.INVALID_REQUEST) throwIfFailed(response!);
    topic.state = 'deleted';
    await this.#create(name);
  }

  async #deleteRecords(place: PartitionLedger): Promise<void> {
    // Kafka refuses DeleteRecords for compacted topics.
    const offset = place.topic === 'keyed' ? undefined : this.#world.pick(place.records)?.offset;
    if (offset === undefined) return;
    place.mayStartAt = Math.max(place.mayStartAt, offset);
    await deleteRecords(this.#client(), [place], offset);
    place.deletedBefore = Math.max(place.deletedBefore, offset);
  }

  async #move({ topic: name, partition }: PartitionLedger): Promise<void> {
    const client = this.#client();
    const { nodeId } = this.#world.pick((await client.metadata([])).brokers)!;
    const dirs = [{ path: resolve(this.#world.pick(LOG_DIRS)!), topics: [{ name, partitions: [partition] }] }];
    await (await client.broker(nodeId)).send(api.alterReplicaLogDirs, { dirs });
  }

  /** Switches compaction off and on while there is something to compact, so that a change can interrupt it. */
  async #changePolicy(): Promise<void> {
    const world = this.#world;
    const set = (value: string) =>
      alterConfigs(this.#client(), { type: ConfigResourceType.TOPIC, name: 'keyed' }, [
        { name: 'cleanup.policy', value, configOperation: AlterConfigOp.SET },
      ]);
    await this.#produceSome(this.#ledger.topics.get('keyed')!.partitions[0]!);
    for (let left = world.count(2, 7); left > 0; left--) {
      await set(left % 2 === 0 ? 'compact' : 'delete');
      await world.sleep(world.between([0, 60]));
    }
    if (world.chance(0.6)) await set('compact');
  }
}

function contentOf({ key, value, timestamp }: SentRecord) {
  return { timestamp, key: Buffer.from(key), value: value === null ? null : Buffer.from(value) };
}

/** Produces a batch with acks=all, and returns its base offset. Retries are idempotent. */
export function sendBatch(client: Cluster, place: TopicPartition, batch: SentBatch): Promise<number> {
  const { producerId, baseSequence } = batch;
  const contents = batch.records.map(contentOf);
  return client.retrying(async () => {
    const { byLeader, leaderless } = await groupByLeader(client, [place]);
    for (const error of leaderless.values()) throw error;
    const records = buildBatch(contents, { producerId, producerEpoch: 0, baseSequence });
    const topicData = [{ name: place.topic, partitionData: [{ index: place.partition, records }] }];
    const body = { acks: -1, timeoutMs: 5000, topicData };
    const { responses } = await client.toLeader([...byLeader.keys()][0]!, [place], api.produce, body, {
      maxVersion: 12,
    });
    const response = responses[0]!.partitionResponses[0]!;
    if (response.errorCode !== ErrorCode.NONE) await client.metadata([place.topic]);
    throwIfFailed(response, `Produce to ${partitionName(place)}`);
    return response.baseOffset;
  });
}
