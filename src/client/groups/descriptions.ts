/** Each group type has its own describe API. This module normalizes the responses to a single shape. */
import { ErrorCode, type KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_GROUPS, describeGroupsRequest } from '../../../protocol/schema/15-describe-groups.ts';
import {
  CONSUMER_GROUP_DESCRIBE,
  consumerGroupDescribeRequest,
  type consumerGroupDescribeResponse,
} from '../../../protocol/schema/69-consumer-group-describe.ts';
import { SHARE_GROUP_DESCRIBE, shareGroupDescribeRequest } from '../../../protocol/schema/77-share-group-describe.ts';
import {
  STREAMS_GROUP_DESCRIBE,
  streamsGroupDescribeRequest,
  type streamsGroupDescribeResponse,
} from '../../../protocol/schema/89-streams-group-describe.ts';
import type { Decoded, Message } from '../../../protocol/schema/table.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { errorOf } from '../errors.ts';
import { readableAssignment, readSubscription } from './consumer-protocol.ts';

/** A streams member's task IDs in Kafka Streams notation: `0_3` is partition 3 of subtopology 0. */
export interface Tasks {
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly warmup: readonly string[];
}

export interface Member {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  /** The member epoch, or null in a classic group. */
  readonly epoch: number | null;
  /** The topics that the member subscribes to by name. */
  readonly topics: readonly string[];
  /** The member's subscription regex. */
  readonly pattern: string | null;
  /** The current assignment. For a streams member, the source partitions of its active tasks. */
  readonly partitions: readonly TopicPartition[];
  /** The target assignment. Null if the broker does not report it. */
  readonly target: readonly TopicPartition[] | null;
  /** The member's tasks in a streams group, or null in any other type of group. */
  readonly tasks: Tasks | null;
}

export interface Description {
  readonly groupId: string;
  /** The group type in lower case, such as `classic`, `consumer` or `streams`. */
  readonly type: string;
  readonly state: string;
  /** The group epoch, or null for a classic group. */
  readonly epoch: number | null;
  /** The name of the group's assignor, or an empty string if it has none. */
  readonly assignor: string;
  readonly members: readonly Member[];
}

/** The description of one group in a describe response, along with its error code. */
interface Described extends Omit<Description, 'type'> {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

type ConsumerMember = Decoded<typeof consumerGroupDescribeResponse>['groups'][number]['members'][number];
type DescribedMember = Pick<ConsumerMember, 'memberId' | 'clientId' | 'clientHost'> &
  Partial<Pick<ConsumerMember, 'instanceId' | 'memberEpoch' | 'subscribedTopicNames'>>;

interface Describer {
  readonly request: Message;
  describe(link: BrokerLink, groupIds: string[]): Promise<Described[]>;
}

/** The describe API for each group type. If a group's type is unknown, the APIs are tried in this order. */
const DESCRIBERS: ReadonlyMap<string, Describer> = new Map([
  ['consumer', { request: consumerGroupDescribeRequest, describe: consumerGroups }],
  ['classic', { request: describeGroupsRequest, describe: classicGroups }],
  ['streams', { request: streamsGroupDescribeRequest, describe: streamsGroups }],
  ['share', { request: shareGroupDescribeRequest, describe: shareGroups }],
]);

export const DESCRIBED_TYPES: readonly string[] = [...DESCRIBERS.keys()];

/**
 * Errors that indicate that no group of the requested type exists. UNSUPPORTED_VERSION means that the broker has
 * disabled that group type.
 */
const NO_SUCH_GROUP: readonly number[] = [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION];

/**
 * Describes groups of one type in a single request to their coordinator. Returns a description or an error for each.
 * Omits groups that do not exist or have a different type, and all groups if the broker does not support the type.
 */
export async function describeGroups(
  coordinator: BrokerLink,
  type: string,
  groupIds: readonly string[],
): Promise<(Description | KafkaError)[]> {
  const describer = DESCRIBERS.get(type);
  if (describer === undefined || coordinator.versionOf(describer.request) === undefined) return [];
  const described = await describer.describe(coordinator, [...groupIds]);
  // Brokers before 4.0 report a missing group as Dead instead of returning an error.
  const found = described.filter(({ errorCode, state }) => !NO_SUCH_GROUP.includes(errorCode) && state !== 'Dead');
  return found.map(
    ({ errorCode, errorMessage, ...group }) =>
      errorOf({ errorCode, errorMessage }, `group ${group.groupId}`) ?? { ...group, type },
  );
}

function commonFields(group: Pick<Described, 'groupId' | 'errorCode' | 'errorMessage'> & { groupState: string }) {
  const { groupId, errorCode, errorMessage, groupState: state } = group;
  return { groupId, errorCode, errorMessage, state };
}

/** The fields that several types of group report alike, and null for those that only some types have. */
function commonMemberFields(member: DescribedMember): Member {
  const { memberId, instanceId = null, clientId, clientHost: host, memberEpoch: epoch = null } = member;
  const topics = member.subscribedTopicNames ?? [];
  return {
    memberId,
    instanceId,
    clientId,
    host,
    epoch,
    topics,
    pattern: null,
    partitions: [],
    target: null,
    tasks: null,
  };
}

async function classicGroups(link: BrokerLink, groupIds: string[]): Promise<Described[]> {
  const { groups } = await link.send(DESCRIBE_GROUPS, { groups: groupIds });
  return groups.map((group) => {
    // Decode the member metadata only for consumer groups. Kafka Connect and other applications also use classic
    // groups, but with their own metadata formats.
    const hasConsumers = group.protocolType === 'consumer';
    const members = group.members.map((member) => ({
      ...commonMemberFields(member),
      instanceId: member.groupInstanceId,
      topics: hasConsumers ? readSubscription(member.memberMetadata) : [],
      partitions: hasConsumers ? readableAssignment(member.memberAssignment) : [],
    }));
    return { ...commonFields(group), epoch: null, assignor: group.protocolData, members };
  });
}

async function consumerGroups(link: BrokerLink, groupIds: string[]): Promise<Described[]> {
  const { groups } = await link.send(CONSUMER_GROUP_DESCRIBE, { groupIds });
  return groups.map((group) => {
    const members = group.members.map((member) => ({
      ...commonMemberFields(member),
      pattern: member.subscribedTopicRegex || null,
      partitions: partitionsIn(member.assignment),
      target: partitionsIn(member.targetAssignment),
    }));
    return { ...commonFields(group), epoch: group.groupEpoch, assignor: group.assignorName, members };
  });
}

async function shareGroups(link: BrokerLink, groupIds: string[]): Promise<Described[]> {
  const { groups } = await link.send(SHARE_GROUP_DESCRIBE, { groupIds });
  return groups.map((group) => {
    const members = group.members.map((member) => ({
      ...commonMemberFields(member),
      partitions: partitionsIn(member.assignment),
    }));
    return { ...commonFields(group), epoch: group.groupEpoch, assignor: group.assignorName, members };
  });
}

function partitionsIn(assignment: {
  readonly topicPartitions: readonly { readonly topicName: string; readonly partitions: readonly number[] }[];
}): TopicPartition[] {
  return assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );
}

type StreamsGroup = Decoded<typeof streamsGroupDescribeResponse>['groups'][number];
type TaskIds = StreamsGroup['members'][number]['assignment']['activeTasks'];

async function streamsGroups(link: BrokerLink, groupIds: string[]): Promise<Described[]> {
  const { groups } = await link.send(STREAMS_GROUP_DESCRIBE, { groupIds });
  return groups.map((group) => {
    const sources = sourceTopics(group);
    const topics = [...new Set([...sources.values()].flat())];
    const partitionsOf = (tasks: TaskIds): TopicPartition[] =>
      tasks.flatMap(({ subtopologyId, partitions }) =>
        (sources.get(subtopologyId) ?? []).flatMap((topic) => partitions.map((partition) => ({ topic, partition }))),
      );
    const members = group.members.map(({ assignment, ...member }) => ({
      ...commonMemberFields(member),
      topics,
      partitions: partitionsOf(assignment.activeTasks),
      target: partitionsOf(member.targetAssignment.activeTasks),
      tasks: {
        active: taskNames(assignment.activeTasks),
        standby: taskNames(assignment.standbyTasks),
        warmup: taskNames(assignment.warmupTasks),
      },
    }));
    return { ...commonFields(group), epoch: group.groupEpoch, assignor: group.assignorName ?? '', members };
  });
}

/** The topics that each subtopology reads. */
function sourceTopics({ topology }: StreamsGroup): Map<string, string[]> {
  return new Map(
    topology?.subtopologies?.map((each) => [
      each.subtopologyId,
      [...each.sourceTopics, ...each.repartitionSourceTopics.map(({ name }) => name)],
    ]),
  );
}

function taskNames(tasks: TaskIds): string[] {
  return tasks.flatMap(({ subtopologyId, partitions }) =>
    partitions.toSorted((a, b) => a - b).map((partition) => `${subtopologyId}_${partition}`),
  );
}
