/** Reads the sample from which `topic-format.ts` learns a topic's format. */
import { AclOperation } from '../../../protocol/acls.ts';
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';
import { Fetcher, type Position } from '../../client/consume/fetch.ts';
import { listOffsetsOnce, worstOf } from '../../client/consume/offsets.ts';
import type { ConsumedMessage } from '../../client/messages.ts';

const RECORDS_PER_PARTITION = 10;
const MAX_PARTITIONS = 100;
const FETCH = { maxBytes: 8 * 1024 * 1024, maxWaitMs: 500, skipsOversized: true };
/** Long enough for a leader election. An offline partition must not stop writes to the others. */
const RETRY_TIMEOUT_MS = 2000;

/**
 * Yields the last records of the fullest partition, which usually suffice, and then those of all partitions. A topic
 * that does not exist, that the user may not read, or that stays unavailable has no records.
 */
export async function* newestRecords(cluster: Cluster, topic: string): AsyncGenerator<readonly ConsumedMessage[]> {
  const tails = await orNothing(cluster, () => tailsOf(cluster, topic));
  if (tails.length > 0) yield await orNothing(cluster, () => read(cluster, tails.slice(0, 1)));
  if (tails.length > 1) yield await orNothing(cluster, () => read(cluster, tails.slice(0, MAX_PARTITIONS)));
}

/** Where the last records start in each partition that has any, with the highest offset first. */
async function tailsOf(cluster: Cluster, topic: string): Promise<Position[]> {
  // Ask for the permission, because a denied fetch would be logged with every write of a user who may only write.
  const body = { topics: [{ name: topic }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const { partitions, topicAuthorizedOperations } = (await (await cluster.any()).send(METADATA, body)).topics[0]!;
  if (partitions.length === 0 || (topicAuthorizedOperations & (1 << AclOperation.READ)) === 0) return [];

  const places = partitions.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }));
  const [starts, ends] = await Promise.all([
    listOffsetsOnce(cluster, places, EARLIEST_TIMESTAMP),
    listOffsetsOnce(cluster, places, LATEST_TIMESTAMP),
  ]);
  const tails = places.flatMap((place) => {
    const start = starts.found.get(partitionName(place));
    const end = ends.found.get(partitionName(place));
    if (start === undefined || end === undefined || start >= end) return [];
    return [{ ...place, offset: Math.max(start, end - RECORDS_PER_PARTITION) }];
  });

  const failure = starts.failure ?? ends.failure;
  if (tails.length === 0 && failure !== undefined) throw failure;
  return tails.sort((a, b) => b.offset - a.offset);
}

async function read(cluster: Cluster, partitions: readonly Position[]): Promise<ConsumedMessage[]> {
  const fetched = await new Fetcher(cluster).fetch({ ...FETCH, partitions, maxMessages: RECORDS_PER_PARTITION });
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
