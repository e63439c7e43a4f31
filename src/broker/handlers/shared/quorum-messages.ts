/**
 * Helpers shared by the KRaft quorum APIs. Each request to these APIs refers to a single partition, and each response
 * identifies the current quorum leader.
 */

import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { METADATA_TOPIC } from '../../../../protocol/topic-partition.ts';
import type { LeaderView } from '../../raft/messages.ts';
import { METADATA_TOPIC_ID } from '../../raft/raft-log.ts';
import type { RequestContext } from '../request-context.ts';

interface TopicLike<P> {
  readonly topicName?: string;
  readonly name?: string;
  readonly topic?: string;
  readonly topicId?: string;
  readonly partitions: readonly P[];
}

interface PartitionLike {
  readonly partitionIndex?: number;
  readonly partition?: number;
}

/**
 * Returns the partition that the request refers to. Throws INVALID_REQUEST unless it is the `__cluster_metadata`
 * partition.
 */
export function metadataPartition<P extends PartitionLike>(topics: readonly TopicLike<P>[]): P {
  const [topic] = topics;
  const partition = topic?.partitions[0];
  const name = topic?.topicName ?? topic?.name ?? topic?.topic;
  const isTopic = name === METADATA_TOPIC || topic?.topicId === METADATA_TOPIC_ID;
  const isOne = topics.length === 1 && topic?.partitions.length === 1;
  if (partition === undefined || !isOne || !isTopic || (partition.partitionIndex ?? partition.partition) !== 0) {
    throw new KafkaError('INVALID_REQUEST', `only ${METADATA_TOPIC}-0 is replicated by the quorum`);
  }
  return partition;
}

/** The leader's address on the listener that received the request. */
export function nodeEndpoints(
  { leaderId, leaderEndpoints }: LeaderView,
  listenerName: string,
): { nodeId: number; host: string; port: number }[] {
  return leaderEndpoints
    .filter(({ name }) => name === listenerName)
    .map(({ host, port }) => ({ nodeId: leaderId, host, port }));
}

/** Builds a Vote, BeginQuorumEpoch or EndQuorumEpoch response. `rest` is added to its partition. */
export function electionResponse<T extends object>(
  view: LeaderView,
  rest: T,
  { apiVersion, listenerName }: RequestContext,
) {
  const { error, leaderId, leaderEpoch } = view;
  const partition = { partitionIndex: 0, errorCode: ErrorCode[error], leaderId, leaderEpoch, ...rest };
  return {
    errorCode: ErrorCode.NONE,
    topics: [{ topicName: METADATA_TOPIC, partitions: [partition] }],
    ...(apiVersion < 1 ? {} : { nodeEndpoints: nodeEndpoints(view, listenerName) }),
  };
}
