/** Writes a topic's seed records exactly once, without keeping any state outside the topic (ADR 0105). */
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
 * @param encode encodes the records with the topic's schemas
 */
export async function seedRecords(
  cluster: Cluster,
  { name: topic, records }: DeclaredTopic,
  encode: () => Promise<readonly Message[]>,
): Promise<void> {
  const metadata = (await cluster.metadata([topic])).topics[0]!;
  throwIfFailed(metadata, `topic ${topic}`);
  const partitions = metadata.partitions.map((_, partition) => ({ topic, partition }));
  const { found, failure } = await listOffsetsOnce(cluster, partitions, LATEST_TIMESTAMP);
  // The sum of the end offsets shows whether the records were already written. End offsets never decrease, so this
  // works even after retention has deleted records or while some partitions are offline.
  if ([...found.values()].reduce((sum, offset) => sum + offset, 0) >= records.length) return;
  if (failure !== undefined) throw failure;

  const placed = partitions.map((): NewRecord[] => []);
  const nowMs = cluster.ports.clock.now();
  for (const message of await encode()) {
    const record = toRecord(message, nowMs);
    const partition = message.partition ?? (record.key ? partitionForKey(record.key, partitions.length) : 0);
    if (partition >= partitions.length) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `${topic} has no partition ${partition}; its partition count is ${partitions.length}`,
      );
    }
    placed[partition]!.push(record);
  }
  const ends = partitions.map((each) => found.get(partitionName(each))!);
  const batches = placed.map(batchesOf);
  const isBetweenBatches = (end: number, partition: number): boolean =>
    end === placed[partition]!.length || batches[partition]!.some(({ offset }) => offset === end);
  if (!ends.every(isBetweenBatches)) return;
  for (const each of partitions.filter(({ partition }) => ends[partition] !== 0)) {
    if (!(await startsWith(cluster, each, batches[each.partition]![0]!.records.slice(0, COMPARED_RECORDS)))) return;
  }
  const appendMissing = async (place: TopicPartition): Promise<void> => {
    for (const { offset, records: batch } of batches[place.partition]!) {
      if (offset >= ends[place.partition]!) await appendOnce(cluster, place, offset, batch);
    }
  };
  await Promise.all(partitions.map(appendMissing));
}

/** Splits a partition's records into batches, each with its base offset. */
function batchesOf(records: readonly NewRecord[]) {
  const batches: { offset: number; bytes: number; records: NewRecord[] }[] = [];
  for (const [offset, record] of records.entries()) {
    const last = batches.at(-1);
    const bytes = recordSizeBound(record);
    if (last === undefined || last.bytes + bytes > BATCH_BYTES) batches.push({ offset, bytes, records: [record] });
    else {
      last.bytes += bytes;
      last.records.push(record);
    }
  }
  return batches;
}

/** Whether the first records of the partition have the same keys and values as `batch`. */
async function startsWith(cluster: Cluster, place: TopicPartition, batch: readonly NewRecord[]): Promise<boolean> {
  const [fetched] = await new Fetcher(cluster).fetch({
    partitions: [{ ...place, offset: 0 }],
    maxMessages: batch.length,
  });
  const { error, messages } = fetched!;
  if (error !== null && error.error !== 'OFFSET_OUT_OF_RANGE') throw error;
  const isSame = (a: Buffer | null | undefined, b: Buffer | null): boolean => (a && b ? a.equals(b) : a === b);
  return batch.every(({ key, value }, at) => isSame(messages[at]?.key, key) && isSame(messages[at]?.value, value));
}
