import type {
  topicHistory as historySchema,
  newTopic,
  topicDetails,
  topicList,
} from '../../src/services/http/open-api/topics.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { type Confirmation, type Planned, planChanged } from './plans.ts';
import { get, patch, post, remove, withQuery } from './request.ts';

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

export async function countPartitions(signal?: AbortSignal): Promise<ReadonlyMap<string, number>> {
  const { topics } = await get<TopicList>('topics', { signal });
  return new Map(topics.map(({ name, partitions }) => [name, partitions]));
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

export async function topicHistory(name: string, signal?: AbortSignal) {
  return (await get<FromSchema<typeof historySchema>>(`${pathOf(name)}/history`, { signal })).history;
}

/** Rejects if the topic does not exist, or is not the one with this ID. */
export async function checkSameTopic(name: string, topicId: string | undefined): Promise<void> {
  const current = await describeTopic(name);
  if (topicId !== undefined && current.topicId !== topicId) throw planChanged(`${name} was deleted and created again.`);
}

export function createTopic(topic: NewTopic): Promise<unknown> {
  return post('topics', topic);
}

/** A new replication factor takes effect in the background. */
export function resizeTopic(
  name: string,
  size: { readonly partitions?: number; readonly replicationFactor?: number },
  confirmation: Confirmation,
): Promise<Planned> {
  return patch('topics', { topics: [name], ...size, ...confirmation });
}

/**
 * Starts a partition reassignment in the background.
 * @param replicas broker IDs, leader first
 */
export function setReplicas(
  topic: string,
  partition: number,
  replicas: readonly number[],
  confirmation: Confirmation,
): Promise<Planned> {
  return post('cluster/moves', { partitions: [{ topic, partition, replicas }], ...confirmation });
}

export function emptyTopic(name: string, confirmation: Confirmation): Promise<Planned> {
  return remove(withQuery(`${pathOf(name)}/messages`, confirmation));
}

export function deleteTopic(name: string, confirmation: Confirmation): Promise<Planned> {
  return remove(withQuery(pathOf(name), confirmation));
}

export function pathOf(name: string): string {
  return `topics/${encodeURIComponent(name)}`;
}
