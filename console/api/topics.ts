import type { newTopic, topicDetails, topicList } from '../../src/services/http/open-api/topics.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { get, patch, post, remove } from './request.ts';

type TopicList = FromSchema<typeof topicList>;
type ListedTopic = TopicList['topics'][number];
/** An entry in the topic list. The size fields, which are optional in the API, are required in this type. */
export type Topic = { readonly [Name in keyof ListedTopic]-?: Exclude<ListedTopic[Name], undefined> };
export type TopicDetails = FromSchema<typeof topicDetails>;
export type Partition = TopicDetails['partitions'][number];
type NewTopic = FromSchema<typeof newTopic>;

/** Null if unknown. There are fewer messages than offsets if the partition has transaction markers or is compacted. */
export function offsetsIn({ earliest, latest }: Partition): number | null {
  return earliest === null || latest === null ? null : latest - earliest;
}

export async function listTopics(signal?: AbortSignal): Promise<readonly Topic[]> {
  const { topics } = await get<{ topics: readonly Topic[] }>('topics', { query: { sizes: true }, signal });
  return topics;
}

/** Omits system topics, such as the schema registry's log, which must not be offered as a destination. */
export async function listTopicNames(signal?: AbortSignal): Promise<ReadonlySet<string>> {
  return new Set(
    (await get<TopicList>('topics', { signal })).topics.flatMap(({ name, internal }) => (internal ? [] : [name])),
  );
}

/** Topics with offline or under-replicated partitions, by name. */
export type UnhealthyTopics = ReadonlyMap<string, ListedTopic>;

export async function listUnhealthyTopics(signal?: AbortSignal): Promise<UnhealthyTopics> {
  const { topics } = await get<TopicList>('topics', { signal });
  return new Map(topics.filter((each) => each.offline + each.underReplicated > 0).map((each) => [each.name, each]));
}

export function describeTopic(name: string, signal?: AbortSignal): Promise<TopicDetails> {
  return get(pathOf(name), { signal });
}

export function createTopic(topic: NewTopic): Promise<unknown> {
  return post('topics', topic);
}

export function setPartitionCount(name: string, partitions: number): Promise<void> {
  return patch(pathOf(name), { partitions });
}

/** Starts changing the replication factor in the background. */
export function setReplicationFactor(name: string, replicationFactor: number): Promise<void> {
  return patch('topics', { topics: [name], replicationFactor });
}

/**
 * Starts a partition reassignment in the background.
 * @param replicas broker IDs, leader first
 */
export function setReplicas(topic: string, partition: number, replicas: readonly number[]): Promise<void> {
  return post('cluster/moves', { partitions: [{ topic, partition, replicas }] });
}

export function emptyTopic(name: string): Promise<void> {
  return remove(`${pathOf(name)}/messages`);
}

export function deleteTopic(name: string): Promise<void> {
  return remove(pathOf(name));
}

export function pathOf(name: string): string {
  return `topics/${encodeURIComponent(name)}`;
}
