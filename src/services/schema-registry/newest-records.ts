/** Reads the sample from which `topic-format.ts` learns a topic's format. */
import { AclOperation } from '../../../protocol/acls.ts';
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import { Fetcher } from '../../client/consume/fetch.ts';
import { listOffsetsOnce, worstOf } from '../../client/consume/offsets.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import type { TopicPart } from './saved-choice.ts';

const RECORDS_PER_PARTITION = 10;
const MAX_PARTITIONS = 100;
/** How many offsets to look back if the last ones have only tombstones or aborted records. */
const FAR_OFFSETS = 1000;
const ISOLATION = 'read_committed';
const FETCH = { maxBytes: 8 * 1024 * 1024, maxWaitMs: 500, skipsOversized: true, isolation: ISOLATION } as const;
/** Long enough for a leader election. An offline partition must not stop writes to the others. */
const RETRY_TIMEOUT_MS = 2000;

interface Range extends TopicPartition {
  readonly start: number;
  readonly end: number;
}

/**
 * Yields the last committed records that have the part: those of the fullest partition, which usually suffice, and then
 * those of all partitions. A topic that does not exist, that the user may not read, or that stays unavailable has none.
 */
export async function* newestRecords(
  cluster: Cluster,
  { topic, part }: TopicPart,
): AsyncGenerator<readonly ConsumedMessage[]> {
  const ranges = await orNothing(cluster, () => rangesOf(cluster, topic));
  if (ranges.length === 0) return;

  const last = async (partitions: number, offsets: number) => {
    const records = await orNothing(cluster, () => read(cluster, ranges.slice(0, partitions), offsets));
    // No bytes are valid in many formats, so they tell nothing.
    return records.filter((each) => (each[part]?.length ?? 0) > 0);
  };

  const first = await last(1, RECORDS_PER_PARTITION);
  yield first;
  const all = ranges.length > 1 ? await last(MAX_PARTITIONS, RECORDS_PER_PARTITION) : [];
  yield all;
  if (first.length + all.length === 0) yield (await last(1, FAR_OFFSETS)).slice(-RECORDS_PER_PARTITION);
}

/** The stable offsets of each partition that has any, with the highest end first. */
async function rangesOf(cluster: Cluster, topic: string): Promise<Range[]> {
  // Ask for the permission, because a denied fetch would be logged with every write of a user who may only write.
  const body = { topics: [{ name: topic }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const { partitions, topicAuthorizedOperations } = (await (await cluster.any()).send(METADATA, body)).topics[0]!;
  if (partitions.length === 0 || (topicAuthorizedOperations & (1 << AclOperation.READ)) === 0) return [];

  const places = partitions.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }));
  const [starts, ends] = await Promise.all([
    listOffsetsOnce(cluster, places, EARLIEST_TIMESTAMP),
    listOffsetsOnce(cluster, places, LATEST_TIMESTAMP, ISOLATION),
  ]);
  const ranges = places.flatMap((place) => {
    const start = starts.found.get(partitionName(place));
    const end = ends.found.get(partitionName(place));
    if (start === undefined || end === undefined || start >= end) return [];
    return [{ ...place, start, end }];
  });

  const failure = starts.failure ?? ends.failure;
  if (ranges.length === 0 && failure !== undefined) throw failure;
  return ranges.sort((a, b) => b.end - a.end);
}

async function read(cluster: Cluster, ranges: readonly Range[], offsets: number): Promise<ConsumedMessage[]> {
  const partitions = ranges.map(({ start, end, ...place }) => ({ ...place, offset: Math.max(start, end - offsets) }));
  const fetched = await new Fetcher(cluster).fetch({ ...FETCH, partitions, maxMessages: offsets });
  const messages = fetched.flatMap((each) => each.messages);

  const failure = worstOf(fetched.flatMap(({ error }) => error ?? []));
  if (messages.length === 0 && isTransientFailure(failure)) throw failure;
  return messages;
}

function orNothing<T>(cluster: Cluster, work: () => Promise<T[]>): Promise<T[]> {
  return cluster.retrying(work, RETRY_TIMEOUT_MS).catch((failure: unknown) => {
    if (!isTransientFailure(failure)) throw failure;
    return [];
  });
}
