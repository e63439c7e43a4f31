/** Encodes and decodes what classic consumers embed in JoinGroup and SyncGroup. */
import { decodePayload } from '../../../../protocol/codec.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../../protocol/schema/records/consumer-protocol.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { withPrefix } from '../../../../src/broker/coordinator/runtime/record-bytes.ts';

const VERSION = 3;

export function subscriptionBytes(
  topics: readonly string[],
  owned: readonly TopicPartition[] = [],
  generationId = -1,
): Buffer {
  const subscription = { topics: [...topics], ownedPartitions: byTopic(owned), generationId };
  return withPrefix(VERSION, consumerProtocolSubscription, VERSION, subscription);
}

export function parseSubscription(bytes: Buffer): { topics: readonly string[]; owned: TopicPartition[] } {
  const { topics, ownedPartitions } = decodePayload(consumerProtocolSubscription, VERSION, bytes);
  return { topics, owned: flattened(ownedPartitions) };
}

export function assignmentBytes(partitions: readonly TopicPartition[], userData: Buffer | null = null): Buffer {
  const assignment = { assignedPartitions: byTopic(partitions), userData };
  return withPrefix(VERSION, consumerProtocolAssignment, VERSION, assignment);
}

export function parseAssignment(bytes: Buffer): TopicPartition[] {
  return flattened(decodePayload(consumerProtocolAssignment, VERSION, bytes).assignedPartitions);
}

function byTopic(partitions: readonly TopicPartition[]) {
  const topics = Map.groupBy(partitions, ({ topic }) => topic);
  return Array.from(topics, ([topic, all]) => ({ topic, partitions: all.map(({ partition }) => partition) }));
}

function flattened(topics: readonly { topic: string; partitions: readonly number[] }[]): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
}
