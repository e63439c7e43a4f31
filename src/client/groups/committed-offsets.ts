import { ErrorCode } from '../../../protocol/errors.ts';
import { OFFSET_COMMIT } from '../../../protocol/schema/08-offset-commit.ts';
import { OFFSET_FETCH, type offsetFetchResponse } from '../../../protocol/schema/09-offset-fetch.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { throwIfFailed } from '../errors.ts';

/** The last OffsetFetch version that takes a single group. */
const OFFSET_FETCH_VERSION = 7;
/** The last OffsetCommit and OffsetFetch version that identifies topics by name. */
const LAST_VERSION_WITH_NAMES = 9;
const VERSION_WITH_TOPIC_IDS = 10;
const DELETED: ReadonlySet<number> = new Set([ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID]);

export interface CommittedOffset extends TopicPartition {
  readonly offset: number;
  readonly metadata: string;
}

/**
 * Returns a group's committed offsets, keyed by `topic-partition`. If `partitions` is null, returns the offsets of all
 * partitions. Unless `isStable` is false, waits for pending transactional offset commits to complete. A consumer that
 * is not a member of the group sets `renewsOffsets`, or its offsets would expire while it polls a quiet topic.
 */
export async function committedOffsets(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
  { isStable = true, renewsOffsets = false } = {},
): Promise<Map<string, CommittedOffset>> {
  if (partitions?.length === 0) return new Map();
  const topics =
    partitions === null ? null : byTopic(partitions).map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
  const response = await cluster.toCoordinator(
    groupId,
    OFFSET_FETCH,
    { groupId, topics, requireStable: isStable, renewsOffsets },
    (got) => {
      throwIfFailed(got, `OffsetFetch for group ${groupId}`);
      for (const each of got.topics.flatMap(({ partitions: found }) => found)) {
        throwIfFailed(each, `OffsetFetch for group ${groupId}`);
      }
    },
    { maxVersion: OFFSET_FETCH_VERSION },
  );
  return new Map(offsetsIn(response.topics).map((each) => [partitionName(each), each]));
}

/** The committed offsets of several groups on one coordinator. Omits groups that the user is not authorized to read. */
export async function offsetsOfGroups(
  coordinator: BrokerLink,
  groupIds: readonly string[],
): Promise<Map<string, CommittedOffset[]>> {
  const request = { groups: groupIds.map((groupId) => ({ groupId, topics: null })), requireStable: false };
  const { groups } = await coordinator.send(OFFSET_FETCH, request, { maxVersion: LAST_VERSION_WITH_NAMES });
  const readable = groups.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
  return new Map(readable.map(({ groupId, topics }) => [groupId, offsetsIn(topics)]));
}

type FetchedTopic = Pick<Decoded<typeof offsetFetchResponse>['topics'][number], 'name' | 'partitions'>;

function offsetsIn(topics: readonly FetchedTopic[]): CommittedOffset[] {
  const found = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, committedOffset: offset, metadata }) => ({
      topic,
      partition,
      offset,
      metadata: metadata ?? '',
    })),
  );
  return found.filter(({ offset }) => offset >= 0);
}

/** The offset of the next record that the group will consume from a partition. */
export interface OffsetToCommit extends TopicPartition {
  readonly offset: number;
  readonly metadata?: string;
}

/** Converts offsets to the OffsetCommit and TxnOffsetCommit request format. */
export function topicsToCommit(offsets: readonly OffsetToCommit[]) {
  const byName = new Map(offsets.map((each) => [partitionName(each), each]));
  return byTopic([...byName.values()]).map(([name, indexes]) => ({
    name,
    partitions: indexes.map((partitionIndex) => {
      const { offset, metadata = '' } = byName.get(partitionName({ topic: name, partition: partitionIndex }))!;
      return { partitionIndex, committedOffset: offset, committedMetadata: metadata };
    }),
  }));
}

/**
 * The group member that commits the offsets. A commit from outside the group is allowed only while the group is empty.
 */
export interface Committer {
  readonly generationId: number;
  readonly memberId: string;
  /** Set only for static members. */
  readonly groupInstanceId?: string | null;
}

const NOBODY: Committer = { generationId: -1, memberId: '' };

/** Converts a committer to OffsetCommit and TxnOffsetCommit request fields. */
export function committerFields({ generationId, memberId, groupInstanceId = null }: Committer = NOBODY) {
  return { generationIdOrMemberEpoch: generationId, memberId, groupInstanceId };
}

export interface CommitOptions {
  readonly committer?: Committer;
  /** Whether to ignore deleted partitions. By default they cause an error. */
  readonly ignoresDeleted?: boolean;
  /** How long to retry. Default: `default.api.timeout.ms`. */
  readonly retryTimeoutMs?: number;
  /**
   * The IDs of the topics, by name. Without them, a coordinator that has not yet seen a topic's re-creation takes the
   * commit for one of the old topic, and later deletes it. Ignored by brokers that lack OffsetCommit version 10.
   */
  readonly topicIds?: ReadonlyMap<string, string>;
}

/** Commits the given offsets, skipping partitions whose offset is not known yet. Rejects with the first error. */
export async function commitOffsets(
  cluster: Cluster,
  groupId: string,
  offsets: readonly OffsetToCommit[],
  { committer, ignoresDeleted = false, retryTimeoutMs, topicIds }: CommitOptions = {},
): Promise<void> {
  const topics = topicsToCommit(offsets.filter(({ offset }) => offset >= 0)).map(({ name, partitions }) => ({
    name,
    topicId: topicIds?.get(name) ?? ZERO_UUID,
    partitions,
  }));
  if (topics.length === 0) return;
  const lacksId = topics.some(({ topicId }) => topicId === ZERO_UUID);
  await cluster.toCoordinator(
    groupId,
    OFFSET_COMMIT,
    { groupId, ...committerFields(committer), topics },
    (response) => {
      for (const each of response.topics.flatMap(({ partitions }) => partitions)) {
        if (ignoresDeleted && DELETED.has(each.errorCode)) continue;
        throwIfFailed(each, `OffsetCommit for group ${groupId}`);
      }
    },
    { maxVersion: lacksId ? LAST_VERSION_WITH_NAMES : VERSION_WITH_TOPIC_IDS, retryTimeoutMs },
  );
}
