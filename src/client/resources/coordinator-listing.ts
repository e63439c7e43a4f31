/**
 * Lists what all coordinators hold. A broker reports only the partitions that it has loaded, and no error for the
 * others, so the responses of the live brokers alone do not prove that a group or transaction does not exist.
 */

import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { Coverage } from '../../../protocol/schema/structs.ts';
import { integerKey } from '../../common/collections/safe-keys.ts';
import { throwIfFailed } from '../errors.ts';

export interface Listing<T> {
  readonly items: readonly T[];
  /** Null if the broker is Apache Kafka. */
  readonly coverage: Coverage | null;
}

/** The part of a Metadata response that a listing needs. */
export interface CoordinatorMetadata {
  readonly brokers: readonly { readonly nodeId: number }[];
  readonly topics: readonly {
    readonly name: string | null;
    readonly errorCode: number;
    readonly partitions: readonly { partitionIndex: number; leaderId: number; leaderEpoch: number }[];
  }[];
}

/** The part of `Cluster` that a listing needs. */
export interface Brokers<Link> {
  metadata(topics: readonly string[]): Promise<CoordinatorMetadata>;
  broker(nodeId: number): Promise<Link>;
}

/**
 * Asks every broker once. Rejects with the retriable COORDINATOR_NOT_AVAILABLE unless the responses cover all
 * partitions of the coordinators' topic. An Apache Kafka broker is assumed to cover a partition if it is the leader both
 * before and after the request. Without Describe permission on the topic, this cannot be checked.
 * @param what the plural noun for the items
 */
export async function listCompletely<T, Link>(
  cluster: Brokers<Link>,
  topic: string,
  what: string,
  listAt: (link: Link, nodeId: number) => Promise<Listing<T>>,
): Promise<T[]> {
  const before = await cluster.metadata([topic]);
  if (before.brokers.length === 0) {
    throw new KafkaError(
      'COORDINATOR_NOT_AVAILABLE',
      `cannot list all ${what}, because the cluster has no live broker`,
    );
  }

  const listings = await Promise.all(
    before.brokers.map(async ({ nodeId }) => ({ nodeId, ...(await listAt(await cluster.broker(nodeId), nodeId)) })),
  );
  const items = listings.flatMap((each) => each.items);
  const claims = listings.map(({ coverage }) => coverage?.partitions ?? []);
  let numPartitions = listings.reduce((max, { coverage }) => Math.max(max, coverage?.numPartitions ?? 0), 0);

  const kafkaIds = new Set(listings.filter(({ coverage }) => coverage === null).map(({ nodeId }) => nodeId));
  if (kafkaIds.size > 0) {
    const earlier = partitionsOf(before, topic);
    const later = earlier && partitionsOf(await cluster.metadata([topic]), topic);
    if (earlier === undefined || later === undefined) return items;
    numPartitions = Math.max(numPartitions, earlier.size, later.size);
    for (const [key, { partitionIndex, leaderId, leaderEpoch }] of earlier) {
      const now = later.get(key);
      if (kafkaIds.has(leaderId) && now?.leaderId === leaderId && now.leaderEpoch === leaderEpoch) {
        claims.push([partitionIndex]);
      }
    }
  }

  // Marks the partitions that have a coordinator. Numbers that are out of range are ignored.
  const covered = new Uint8Array(claims.reduce((sum, { length }) => sum + length, 0));
  for (const partitions of claims) for (const partition of partitions) covered[partition] = 1;
  for (let partition = 0; partition < numPartitions; partition++) {
    if (covered[partition] === 1) continue;
    throw new KafkaError(
      'COORDINATOR_NOT_AVAILABLE',
      `cannot list all ${what}, because partition ${partition} of ${topic} has no coordinator. Check with samsa cluster that its replicas are online`,
    );
  }

  return items;
}

/** Empty if the topic does not exist, and undefined if the user may not describe it. */
function partitionsOf({ topics }: CoordinatorMetadata, topic: string) {
  const found = topics.find(({ name }) => name === topic);
  if (found?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return undefined;
  if (found !== undefined && found.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    throwIfFailed(found, `Metadata for topic ${topic}`);
  }
  return new Map(found?.partitions.map((each) => [integerKey(each.partitionIndex), each]));
}
