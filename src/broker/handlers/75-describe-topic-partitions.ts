/** DescribeTopicPartitions (KIP-966): returns topics sorted by name, and uses a cursor for pagination. */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import {
  DESCRIBE_TOPIC_PARTITIONS,
  type describeTopicPartitionsResponse,
} from '../../../protocol/schema/75-describe-topic-partitions.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { OrderedMap } from '../../common/collections/ordered-map.ts';
import { isInternalTopic } from '../../common/config/system-topics.ts';
import { isReplicaOffline, type MetadataImage, type PartitionRegistration } from '../metadata/image/image.ts';
import { mayDoToTopic } from './access/access.ts';
import { topicOperations } from './access/authorized-operations.ts';
import { handler } from './handler.ts';
import { mappedOnDemand } from './shared/mapped-on-demand.ts';

type TopicResponse = NonNullable<Encodable<typeof describeTopicPartitionsResponse>['topics']>[number];

export const describeTopicPartitions = handler({
  api: DESCRIBE_TOPIC_PARTITIONS,
  access: 'byHandler',

  async handle({ topics, cursor, responsePartitionLimit }, context, broker) {
    const image = broker.image();
    const mayDescribe = (name: string): boolean => mayDoToTopic(broker, context, AclOperation.DESCRIBE, name);
    const slices = broker.timeBudget.slices().begin();
    const all =
      topics.length === 0 ? [...image.topicsByName.keys()].filter(mayDescribe) : topics.map(({ name }) => name);

    // Sort by inserting into an ordered map, so that the work can yield to the event loop, which `Array.sort` cannot.
    const names = new OrderedMap<string, string>((a, b) => (a < b ? -1 : Number(a !== b)));
    for (const name of all) {
      if (slices.isOver) await slices.pause();
      if (cursor === null || name >= cursor.topicName) names.set(name, name);
    }

    let remaining = Math.max(1, Math.min(responsePartitionLimit, broker.config.maxRequestPartitionSizeLimit));
    const responses: TopicResponse[] = [];
    for (const name of names.values()) {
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
      if (next !== undefined) {
        return { topics: responses, nextCursor: { topicName: name, partitionIndex: next.partition } };
      }
    }

    return { topics: responses, nextCursor: null };
  },

  failed: ({ topics }, { errorCode }) => ({ topics: mappedOnDemand(topics, ({ name }) => ({ name, errorCode })) }),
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
