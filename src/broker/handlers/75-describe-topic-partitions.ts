/** DescribeTopicPartitions (KIP-966): returns topics sorted by name, and uses a cursor for pagination. */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import {
  DESCRIBE_TOPIC_PARTITIONS,
  type describeTopicPartitionsResponse,
} from '../../../protocol/schema/75-describe-topic-partitions.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { isInternalTopic } from '../../common/config/system-topics.ts';
import { isReplicaOffline, type MetadataImage, type PartitionRegistration } from '../metadata/image/image.ts';
import { mayDoToTopic } from './access/access.ts';
import { topicOperations } from './access/authorized-operations.ts';
import { handler } from './handler.ts';

type TopicResponse = NonNullable<Encodable<typeof describeTopicPartitionsResponse>['topics']>[number];

export const describeTopicPartitions = handler({
  api: DESCRIBE_TOPIC_PARTITIONS,
  access: 'byHandler',

  async handle({ topics, cursor, responsePartitionLimit }, context, broker) {
    const image = broker.image();
    const mayDescribe = (name: string): boolean => mayDoToTopic(broker, context, AclOperation.DESCRIBE, name);
    const all =
      topics.length === 0
        ? [...image.topicsByName.keys()].filter(mayDescribe)
        : [...new Set(topics.map(({ name }) => name))];
    const names = all.sort().filter((name) => cursor === null || name >= cursor.topicName);
    let remaining = Math.max(1, Math.min(responsePartitionLimit, broker.config.maxRequestPartitionSizeLimit));
    const responses: TopicResponse[] = [];
    const slices = broker.scheduler.slices().begin();
    for (const name of names) {
      if (slices.isOver) await slices.pause();
      const first = name === cursor?.topicName ? cursor.partitionIndex : 0;
      if (remaining === 0) return { topics: responses, nextCursor: { topicName: name, partitionIndex: first } };
      if (!mayDescribe(name)) {
        responses.push({ name, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED });
        continue;
      }
      const topic = image.topicsByName.get(name);
      if (topic === undefined) {
        const isNameValid = broker.topics.isValidName(name);
        responses.push({
          name,
          errorCode: isNameValid ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION,
          topicAuthorizedOperations: topicOperations(broker, context, name),
        });
        continue;
      }
      const rest = [...topic.partitions.values()].filter(({ partition }) => partition >= first);
      const page = rest.slice(0, remaining);
      remaining -= page.length;
      responses.push({
        name,
        topicId: topic.id,
        isInternal: isInternalTopic(name),
        topicAuthorizedOperations: topicOperations(broker, context, name),
        partitions: page.map((partition) => describe(partition, image)),
      });
      const next = rest[page.length];
      if (next !== undefined)
        return { topics: responses, nextCursor: { topicName: name, partitionIndex: next.partition } };
    }
    return { topics: responses, nextCursor: null };
  },

  failed: ({ topics }, { errorCode }) => ({ topics: topics.map(({ name }) => ({ name, errorCode })) }),
});

function describe(registration: PartitionRegistration, image: MetadataImage) {
  const { partition, leader, leaderEpoch, replicas, isr, elr, lastKnownElr } = registration;
  return {
    errorCode: leader < 0 ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.NONE,
    partitionIndex: partition,
    leaderId: leader,
    leaderEpoch,
    replicaNodes: replicas,
    isrNodes: isr,
    eligibleLeaderReplicas: elr,
    lastKnownElr,
    offlineReplicas: replicas.filter((id) => isReplicaOffline(image, registration, id)),
  };
}
