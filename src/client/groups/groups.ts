/** Lists and describes groups of all types, including their members and lag. */

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { RETRY_TOPIC_PREFIX } from '../../../protocol/samsa/scheduling.ts';
import { LIST_GROUPS } from '../../../protocol/schema/16-list-groups.ts';
import { DELETE_GROUPS } from '../../../protocol/schema/42-delete-groups.ts';
import { SHARE_GROUP_DESCRIBE } from '../../../protocol/schema/77-share-group-describe.ts';
import { comparePartitions, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { GROUP_METADATA_TOPIC } from '../../common/config/system-topics.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { existing, listOffsets } from '../consume/offsets.ts';
import { isError, throwIfFailed } from '../errors.ts';
import { type Listing, listCompletely } from '../resources/coordinator-listing.ts';
import { removeQueueSettings } from '../share/queue-settings.ts';
import { deleteRetryTopic, retryTopicOf } from '../share/retry-topic.ts';
import { consumedTopics, isShareGroup, shareOffsets } from '../share/share-offsets.ts';
import { committedOffsets } from './committed-offsets.ts';
import { DESCRIBED_TYPES, type Description, describeGroups, type Member } from './descriptions.ts';

export interface ListedGroup {
  readonly groupId: string;
  /** The group type in lower case, such as `classic` or `consumer`. */
  readonly type: string;
  readonly protocolType: string;
  readonly state: string;
  /** The coordinator's broker ID. */
  readonly coordinator: number;
}

/** A group's description and coordinator. `members` is empty if the broker cannot describe groups of this type. */
export interface Group extends Description {
  /** The coordinator's broker ID. */
  readonly coordinator: number;
}

/** A group's position in a partition. */
export interface Lag extends TopicPartition {
  /** The committed offset, or null if the group has not committed one. */
  readonly offset: number | null;
  /** The partition's end offset, or null if the partition does not exist or has no leader. */
  readonly end: number | null;
  /**
   * The number of records that the group has yet to consume, or null if it is unknown. If the group has no committed
   * offset, the lag is measured from the log start offset.
   */
  readonly lag: number | null;
  readonly member: Member | undefined;
}

/** All groups that the user may describe. Retries, and finally rejects, while any group coordinator is unavailable. */
export function listGroups(cluster: Cluster): Promise<ListedGroup[]> {
  return cluster.retrying(() => listCompletely(cluster, GROUP_METADATA_TOPIC, 'groups', groupsAt));
}

/** Omits the groups of unavailable coordinators, so never conclude from it that a group does not exist. */
export function listGroupsForDisplay(cluster: Cluster): Promise<ListedGroup[]> {
  return cluster.retrying(async () => {
    const { brokers } = await cluster.metadata([]);
    const lists = brokers.map(async ({ nodeId }) => groupsAt(await cluster.broker(nodeId), nodeId));
    return (await Promise.all(lists)).flatMap(({ items }) => items);
  });
}

async function groupsAt(link: BrokerLink, coordinator: number): Promise<Listing<ListedGroup>> {
  const response = await link.send(LIST_GROUPS, { asksCoverage: true });
  throwIfFailed(response, `ListGroups on broker ${coordinator}`);
  const items = response.groups.map(({ groupId, groupType, groupState: state, protocolType }) => {
    const type = groupType === '' ? 'classic' : groupType.toLowerCase();
    return { groupId, type, protocolType, state, coordinator };
  });
  return { items, coverage: response.coverage };
}

/** Describes a group of any type. Rejects with GROUP_ID_NOT_FOUND if the group does not exist. */
export function findGroup(cluster: Cluster, groupId: string): Promise<Group> {
  return cluster.retrying(() => findGroupOnce(cluster, groupId));
}

/** Like `findGroup`, but without retries. */
export async function findGroupOnce(cluster: Cluster, groupId: string): Promise<Group> {
  const { nodeId: coordinator } = await cluster.findCoordinator(groupId);
  const link = await cluster.coordinator(groupId);
  for (const type of DESCRIBED_TYPES) {
    const [found] = await describeGroups(link, type, [groupId]);
    if (found instanceof KafkaError) throw found;
    if (found !== undefined) return { ...found, coordinator };
  }
  const listed = (await groupsAt(link, coordinator)).items.find((each) => each.groupId === groupId);
  if (listed === undefined) throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} not found`);
  return { groupId, coordinator, type: listed.type, state: listed.state, epoch: null, assignor: '', members: [] };
}

/**
 * Deletes a group and its offsets. If the group is a queue, its settings and retries are deleted too, also if an
 * interrupted call has already deleted the group itself. Rejects with GROUP_ID_NOT_FOUND if there is nothing to delete,
 * or with NON_EMPTY_GROUP if the group has members.
 */
export async function deleteGroup(cluster: Cluster, groupId: string): Promise<void> {
  const mayBeQueue = await isShareGroup(cluster, groupId);
  try {
    await cluster.toCoordinator(groupId, DELETE_GROUPS, { groupsNames: [groupId] }, ({ results }) => {
      for (const result of results) throwIfFailed(result, `group ${groupId}`);
    });
  } catch (failure) {
    const isMissing = isError(failure, 'GROUP_ID_NOT_FOUND');
    if (isMissing && (await couldBeQueue(cluster, groupId)) && (await deleteQueueRemains(cluster, groupId))) return;
    throw failure;
  }
  if (mayBeQueue) await deleteQueueRemains(cluster, groupId);
}

/** Only classic groups can have an empty ID, and older versions of Apache Kafka have no share groups. */
async function couldBeQueue(cluster: Cluster, groupId: string): Promise<boolean> {
  return groupId !== '' && (await cluster.any()).versionOf(SHARE_GROUP_DESCRIBE[0]) !== undefined;
}

/** Deletes what a queue has besides its group. Returns whether there was anything. */
async function deleteQueueRemains(cluster: Cluster, queue: string): Promise<boolean> {
  const hadSettings = await removeQueueSettings(cluster, queue);
  const hadRetries = await deleteRetryTopic(cluster, queue);
  return hadSettings || hadRetries;
}

/**
 * Runs a deletion of topics, and then deletes the retries of each queue that has no other topic. They would otherwise
 * run in a new queue of the same name.
 */
export async function withRetriesDeleted<Result extends { readonly name: string | null; readonly errorCode: number }>(
  cluster: Cluster,
  deletion: () => Promise<Result[]>,
): Promise<Result[]> {
  const queues = await queuesWithRetries(cluster);
  const results = await deletion();
  const deleted = new Set(results.flatMap(({ name, errorCode }) => (errorCode === ErrorCode.NONE ? [name] : [])));
  for (const [queue, topics] of queues) {
    if (topics.length > 0 && topics.every((topic) => deleted.has(topic))) await deleteRetryTopic(cluster, queue);
  }
  return results;
}

/** The topics of each queue that has a retry topic. A failed coordinator must not prevent freeing disk space. */
async function queuesWithRetries(cluster: Cluster): Promise<Map<string, string[]>> {
  const retryTopics = (await cluster.metadata(null)).topics.filter(({ name }) => name?.startsWith(RETRY_TOPIC_PREFIX));
  const queues = new Map<string, string[]>();
  for (const { groupId } of retryTopics.length === 0 ? [] : await listGroupsForDisplay(cluster)) {
    const retryTopic = retryTopicOf(groupId);
    if (!retryTopics.some(({ name }) => name === retryTopic)) continue;
    const topics = (await consumedTopics(cluster, groupId).catch(() => [])).filter((topic) => topic !== retryTopic);
    queues.set(groupId, topics);
  }
  return queues;
}

/**
 * Returns a share group's lag per partition, not counting messages that have already been completed. `member` is
 * undefined, because a partition is shared by several members.
 */
async function shareLags(cluster: Cluster, groupId: string): Promise<Lag[]> {
  const offsets = await shareOffsets(cluster, groupId);
  const ends = await listOffsets(cluster, await existing(cluster, offsets, { isLed: true }), LATEST_TIMESTAMP);
  return offsets.map(({ topic, partition, offset, lag }) => {
    const end = ends.get(partitionName({ topic, partition })) ?? null;
    return { topic, partition, offset, end, lag, member: undefined };
  });
}

/**
 * Returns the group's lag for each partition, sorted by topic and partition. The result covers every topic for which
 * the group has committed offsets or assigned partitions.
 */
export async function lagsOf(
  cluster: Cluster,
  { groupId, type, members }: Pick<Group, 'groupId' | 'type' | 'members'>,
): Promise<Lag[]> {
  if (type === 'share') return shareLags(cluster, groupId);
  const committed = [...(await committedOffsets(cluster, groupId, null, { isStable: false })).values()];
  const [lags] = await consumerLags(cluster, [{ committed, members }], (partitions, timestamp) =>
    listOffsets(cluster, partitions, timestamp),
  );
  return lags!;
}

/** A consumer group's committed offsets and assignments. */
interface Positions {
  readonly committed: readonly (TopicPartition & { readonly offset: number })[];
  readonly members: readonly Member[];
}

/**
 * Like `lagsOf`, but for several consumer groups at once. As in franz-go's kadm package, the lag of a partition without
 * a committed offset is measured from its log start offset.
 * @param offsetsAt looks up offsets with `listOffsets`; the caller decides whether it retries
 */
export async function consumerLags(
  cluster: Cluster,
  groups: readonly Positions[],
  offsetsAt: (partitions: readonly TopicPartition[], timestamp: number) => Promise<ReadonlyMap<string, number>>,
): Promise<Lag[][]> {
  const named = ({ committed, members }: Positions): TopicPartition[] => [
    ...committed,
    ...members.flatMap(({ partitions }) => partitions),
  ];
  const topicsOf = (partitions: readonly TopicPartition[]): string[] => [
    ...new Set(partitions.map(({ topic }) => topic)),
  ];

  const names = topicsOf(groups.flatMap(named));
  if (names.length === 0) return groups.map(() => []);

  const partitionsByTopic = new Map(
    (await cluster.metadata(names)).topics.map(({ name, partitions }) => [
      name,
      partitions.map(({ partitionIndex, leaderId }) => ({ topic: name ?? '', partition: partitionIndex, leaderId })),
    ]),
  );
  const led = [...partitionsByTopic.values()].flat().filter(({ leaderId }) => leaderId >= 0);

  const positions = groups.map((group) => {
    const own = named(group);
    const all = [...own, ...topicsOf(own).flatMap((topic) => partitionsByTopic.get(topic) ?? [])];
    return {
      members: group.members,
      offsets: new Map(group.committed.map((each) => [partitionName(each), each.offset])),
      partitions: new Map(all.map((each) => [partitionName(each), each])),
    };
  });
  const uncommitted = new Set(
    positions.flatMap(({ offsets, partitions }) => [...partitions.keys()].filter((name) => !offsets.has(name))),
  );

  // Read the start offsets first, so that they cannot exceed the end offsets.
  const starts = await offsetsAt(
    led.filter((each) => uncommitted.has(partitionName(each))),
    EARLIEST_TIMESTAMP,
  );
  const ends = await offsetsAt(led, LATEST_TIMESTAMP);

  return positions.map(({ members, offsets, partitions }) => {
    const owners = new Map(
      members.flatMap((member) => member.partitions.map((each) => [partitionName(each), member] as const)),
    );
    return [...partitions]
      .map(([name, { topic, partition }]) => {
        const offset = offsets.get(name) ?? null;
        const from = offset ?? starts.get(name);
        const end = ends.get(name) ?? null;
        const lag = from === undefined || end === null ? null : end - from;
        return { topic, partition, offset, end, lag, member: owners.get(name) };
      })
      .sort(comparePartitions);
  });
}
