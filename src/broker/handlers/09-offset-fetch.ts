/** OffsetFetch for one or several groups (KIP-709). Hides topics that the client may not describe. */

import { AclOperation, groupForbidden } from '../../../protocol/acls.ts';
import { reliesOnBrokerValidation } from '../../../protocol/client-software.ts';
import { ErrorCode, type ErrorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { OFFSET_FETCH, type offsetFetchRequest } from '../../../protocol/schema/09-offset-fetch.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { groupByTopic, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { GROUP_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import type { FetchedOffset, GroupReader } from '../coordinator/group/requests.ts';
import { findPartition } from '../metadata/image/image.ts';
import { mayDoToGroup, mayDoToTopic } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import type { RequestContext } from './request-context.ts';

const FIRST_BATCHED_VERSION = 8;
const FIRST_VERSION_WITH_TOPIC_IDS = 10;
/**
 * The first version with a top-level error code. In earlier versions, a group-level error is repeated for each
 * partition.
 */
const FIRST_VERSION_WITH_ERROR = 2;

type WantedTopic = NonNullable<Decoded<typeof offsetFetchRequest>['groups'][number]['topics']>[number];

export const offsetFetch = handler({
  api: OFFSET_FETCH,
  access: 'byHandler',
  describes: [
    ['groups', 'topics', 'partitionIndexes'],
    ['topics', 'partitionIndexes'],
  ],
  pieces: [{ entries: ['groups', 'topics', 'partitionIndexes'], responses: ['groups', 'topics', 'partitions'] }],

  async handle(request, context, broker) {
    const { requireStable, renewsOffsets } = request;
    if (context.apiVersion < FIRST_BATCHED_VERSION) {
      const topics = request.topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID })) ?? null;
      const group = { groupId: request.groupId, memberId: null, memberEpoch: -1, topics, renewsOffsets };
      return { topics: await fetchGroup(group, requireStable, context, broker) };
    }
    const groups = request.groups.map(async (group) => {
      const { groupId } = group;
      try {
        return { groupId, topics: await fetchGroup({ ...group, renewsOffsets }, requireStable, context, broker) };
      } catch (failure) {
        return { groupId, errorCode: toKafkaError(failure).errorCode };
      }
    });
    return { groups: await Promise.all(groups) };
  },

  failed(request, { errorCode }, { apiVersion }) {
    if (apiVersion >= FIRST_BATCHED_VERSION) {
      return { groups: request.groups.map(({ groupId }) => ({ groupId, errorCode })) };
    }
    return apiVersion >= FIRST_VERSION_WITH_ERROR ? { errorCode } : { topics: failedTopics(request, errorCode) };
  },
});

function failedTopics({ topics }: Decoded<typeof offsetFetchRequest>, errorCode: number) {
  return (topics ?? []).map(({ name, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map((index) => ({ ...responseFor(index), errorCode })),
  }));
}

interface WantedGroup extends GroupReader {
  readonly groupId: string;
  /** The topics to fetch offsets for. Null selects all topics for which the group has offsets. */
  readonly topics: readonly WantedTopic[] | null;
  readonly renewsOffsets: boolean;
}

async function fetchGroup(group: WantedGroup, requireStable: boolean, context: RequestContext, broker: BrokerContext) {
  const { groupId, topics: wanted } = group;
  if (!mayDoToGroup(broker, context, AclOperation.DESCRIBE, groupId)) throw groupForbidden(groupId);
  const { topicsByName, topicsById } = broker.image();
  const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
  const mayDescribe = (topic: string): boolean => mayDoToTopic(broker, context, AclOperation.DESCRIBE, topic);
  const shown = (found: FetchedOffset): FetchedOffset => withoutLostEpoch(found, context, broker);
  if (wanted === null) {
    const stored = await fetchOffsets(group, null, requireStable, broker);
    // Only tools ask for all offsets, and an operator needs them while a partition has no leader to check with.
    const offsets = await broker.groups.checkOffsets(groupId, stored).catch((failure: unknown) => {
      if (failure instanceof KafkaError) return stored;
      throw failure;
    });
    return (
      groupByTopic(offsets.map((found) => [found.topic, responseFor(found.partition, shown(found))]))
        .map(([name, partitions]) => ({ name, topicId: topicsByName.get(name)?.id ?? ZERO_UUID, partitions }))
        // Version 10 and later identify topics by ID, so topics without an ID are omitted.
        .filter(({ name, topicId }) => mayDescribe(name) && !(byId && topicId === ZERO_UUID))
    );
  }

  const resolved = wanted.map((topic) => {
    const name = byId ? topicsById.get(topic.topicId)?.name : topic.name;
    const error: ErrorName | null =
      name === undefined ? 'UNKNOWN_TOPIC_ID' : mayDescribe(name) ? null : 'TOPIC_AUTHORIZATION_FAILED';
    return { ...topic, name: name ?? '', error };
  });
  const partitions = resolved
    .filter(({ error }) => error === null)
    .flatMap(({ name: topic, topicId, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic, topicId, partition })),
    );
  const stored = await fetchOffsets(group, partitions, requireStable, broker);
  const offsets = (await broker.groups.checkOffsets(groupId, stored)).map(shown).values();
  // A renewal is like a commit of the same offsets, so it takes the same permissions.
  if (group.renewsOffsets && mayDoToGroup(broker, context, AclOperation.READ, groupId)) {
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    const readable = topics.filter((topic) => mayDoToTopic(broker, context, AclOperation.READ, topic));
    await broker.groups.renewOffsets(groupId, new Set(readable));
  }
  return resolved.map(({ name, topicId, partitionIndexes, error }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map((index) =>
      error === null
        ? responseFor(index, offsets.next().value)
        : { ...responseFor(index), errorCode: ErrorCode[error] },
    ),
  }));
}

async function fetchOffsets(
  group: WantedGroup,
  partitions: readonly TopicIdPartition[] | null,
  requireStable: boolean,
  broker: BrokerContext,
): Promise<FetchedOffset[]> {
  const fetch = () => broker.groups.fetchOffsets(group.groupId, partitions, requireStable, group);
  try {
    return await fetch().catch(async (failure: unknown) => {
      if (toKafkaError(failure).error !== 'NOT_COORDINATOR') throw failure;
      // Another broker may have directed the client here before this broker received the metadata update that makes it
      // the coordinator. librdkafka does not retry on NOT_COORDINATOR, so a consumer using assign() would never start.
      const { brokers, topicsByName } = broker.image();
      // In a single-broker cluster, the metadata cannot be lagging. The offsets topic must have been deleted along with
      // all its groups, so the member has to rejoin.
      if (brokers.size === 1 && !topicsByName.has(GROUP_METADATA_TOPIC)) throw failure;
      await broker.topics.ensureInternal(GROUP_METADATA_TOPIC, group.groupId);
      return fetch();
    });
  } catch (failure) {
    const { error, message } = toKafkaError(failure);
    // Consumers before 3.9 do not retry OffsetFetch on COORDINATOR_NOT_AVAILABLE. NOT_COORDINATOR makes them look up
    // the coordinator again.
    if (error === 'COORDINATOR_NOT_AVAILABLE') throw new KafkaError('NOT_COORDINATOR', message);
    throw failure;
  }
}

/**
 * An application may change the offset of what it has fetched, and commit that. If its epochs are validated, one from
 * before a loss would then lower each of its commits (ADR 0345).
 */
function withoutLostEpoch(found: FetchedOffset, { session }: RequestContext, broker: BrokerContext): FetchedOffset {
  const lossEpoch = findPartition(broker.image(), found)?.lossEpoch ?? -1;
  const isHidden = found.leaderEpoch < lossEpoch && reliesOnBrokerValidation(session, found.leaderEpoch);
  return isHidden ? { ...found, leaderEpoch: -1 } : found;
}

function responseFor(partitionIndex: number, found?: FetchedOffset) {
  return {
    partitionIndex,
    committedOffset: found?.offset ?? -1,
    committedLeaderEpoch: found?.leaderEpoch ?? -1,
    metadata: found?.metadata ?? '',
    errorCode: ErrorCode[found?.error ?? 'NONE'],
  };
}
