/** Writes a topic's seed records exactly once, even if several brokers try at the same time (ADR 0105). */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { NewRecord } from '../../../protocol/records/batch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { Fetcher } from '../../client/consume/fetch.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { type Message, recordSizeBound, toRecord } from '../../client/messages.ts';
import { appendOnce } from '../../client/produce/conditional-append.ts';
import { partitionForKey } from '../../client/produce/partitioner.ts';
import type { DeclaredTopic } from './declarations.ts';

const BATCH_BYTES = 512 * 1024;
/** How many records are compared to recognize a partition's seed records. One fetch must be able to return them. */
const COMPARED_RECORDS = 1000;

/**
 * Makes one attempt to write a topic's seed records; call it again after a transient failure. Every attempt forms the
 * same batches, so it can continue after the last one that was written. A topic that has ever contained other records is
 * left unchanged.
 * @param restored the offset at which each partition ends after a backup has been restored. The records follow it.
 * @param encode yields the records in groups, encoded with the topic's schemas. It is called twice, so that they never
 * have to be in memory all at once.
 * @param beforeWriting called if there are records to write, so the topic holds no others
 */
export async function seedRecords(
  cluster: Cluster,
  { name: topic, records }: DeclaredTopic,
  restored: readonly number[],
  encode: () => AsyncIterable<readonly Message[]>,
  beforeWriting: () => Promise<void>,
): Promise<void> {
  const metadata = (await cluster.metadata([topic])).topics[0]!;
  throwIfFailed(metadata, `topic ${topic}`);
  const partitions = metadata.partitions.map((_, partition) => ({ topic, partition }));
  const { found, failure } = await listOffsetsOnce(cluster, partitions, LATEST_TIMESTAMP);
  // The sum of the end offsets shows whether the records were already written. End offsets never decrease, so this
  // works even after retention has deleted records or while some partitions are offline.
  if (sumOf(found.values()) - sumOf(restored) >= records.length) return;
  if (failure !== undefined) throw failure;

  const baseOf = (partition: number): number => restored[partition] ?? 0;
  const ends = partitions.map((each) => found.get(partitionName(each))! - baseOf(each.partition));
  const batches = () => batchesOf(encode(), topic, partitions.length, cluster.ports.clock.now());

  // Check all records before writing any. Each partition must be empty, or end with one of its own batches.
  const unmatched = new Set(partitions.map(({ partition }) => partition).filter((partition) => ends[partition] !== 0));
  for await (const group of batches()) {
    for (const { partition, offset, records: batch } of group.filter((each) => unmatched.has(each.partition))) {
      const start = { topic, partition, offset: baseOf(partition) };
      if (offset === 0 && !(await startsWith(cluster, start, batch.slice(0, COMPARED_RECORDS)))) return;
      if (offset + batch.length === ends[partition]) unmatched.delete(partition);
    }
  }
  if (unmatched.size > 0) return;
  await beforeWriting();

  const appendMissing = async (ofPartition: readonly Batch[]): Promise<void> => {
    for (const { partition, offset, records: batch } of ofPartition) {
      if (offset < ends[partition]!) continue;
      await appendOnce(cluster, { topic, partition }, baseOf(partition) + offset, batch);
    }
  };
  for await (const group of batches()) {
    await Promise.all([...Map.groupBy(group, ({ partition }) => partition).values()].map(appendMissing));
  }
}

function sumOf(offsets: Iterable<number>): number {
  return [...offsets].reduce((sum, offset) => sum + offset, 0);
}

interface Batch {
  readonly partition: number;
  readonly offset: number;
  readonly records: NewRecord[];
  bytes: number;
}

/** Partitions the records, and yields the batches that each group completes. */
async function* batchesOf(
  groups: AsyncIterable<readonly Message[]>,
  topic: string,
  numPartitions: number,
  nowMs: number,
): AsyncGenerator<Batch[]> {
  const open = new Map<number, Batch>();
  for await (const messages of groups) {
    const full: Batch[] = [];
    for (const message of messages) {
      const record = toRecord(message, nowMs);
      const partition = message.partition ?? (record.key ? partitionForKey(record.key, numPartitions) : 0);
      if (partition >= numPartitions) {
        const why = `${topic} has no partition ${partition}; its partition count is ${numPartitions}`;
        throw new KafkaError('INVALID_REQUEST', why);
      }

      const last = open.get(partition);
      const bytes = recordSizeBound(record);
      if (last !== undefined && last.bytes + bytes <= BATCH_BYTES) {
        last.bytes += bytes;
        last.records.push(record);
        continue;
      }

      if (last !== undefined) full.push(last);
      const offset = last === undefined ? 0 : last.offset + last.records.length;
      open.set(partition, { partition, offset, records: [record], bytes });
    }
    yield full;
  }
  yield [...open.values()];
}

/** Whether the records from `start` on have the same keys and values as `batch`. */
async function startsWith(
  cluster: Cluster,
  start: TopicPartition & { readonly offset: number },
  batch: readonly NewRecord[],
): Promise<boolean> {
  const [fetched] = await new Fetcher(cluster).fetch({
    partitions: [start],
    maxMessages: batch.length,
  });
  const { error, messages } = fetched!;
  if (error !== null && error.error !== 'OFFSET_OUT_OF_RANGE') throw error;
  const isSame = (a: Buffer | null | undefined, b: Buffer | null): boolean => (a && b ? a.equals(b) : a === b);
  return batch.every(({ key, value }, at) => isSame(messages[at]?.key, key) && isSame(messages[at]?.value, value));
}
