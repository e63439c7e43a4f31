/** OffsetForLeaderEpoch (KIP-101, KIP-320): returns the offset at which a leader epoch ends in the leader's log. */

import { AclOperation } from '../../../protocol/acls.ts';
import { ErrorCode, toKafkaError } from '../../../protocol/errors.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { checkTopicAccess, mayDoToCluster } from './access/access.ts';
import { handler } from './handler.ts';

const UNDEFINED = { leaderEpoch: -1, endOffset: -1 };

export const offsetForLeaderEpoch = handler({
  api: OFFSET_FOR_LEADER_EPOCH,
  access: 'byHandler',
  pieces: [{ entries: ['topics', 'partitions'], responses: ['topics', 'partitions'] }],

  handle(request, context, broker) {
    const isBroker = mayDoToCluster(broker, context, AclOperation.CLUSTER_ACTION);
    if (isBroker && request.replicaId >= 0) context.quota?.exempt();
    return {
      topics: request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition: index, currentLeaderEpoch, leaderEpoch }) => {
          try {
            if (!isBroker) checkTopicAccess(broker, context, AclOperation.DESCRIBE, topic);
            const partition = broker.replicas.get({ topic, partition: index });
            partition.checkLeader(currentLeaderEpoch);
            const end = partition.endOffsetForEpoch(leaderEpoch) ?? UNDEFINED;
            return { partition: index, errorCode: ErrorCode.NONE, ...end };
          } catch (thrown) {
            return { partition: index, errorCode: toKafkaError(thrown).errorCode, ...UNDEFINED };
          }
        }),
      })),
    };
  },

  failed(request, { errorCode }) {
    return {
      topics: request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition }) => ({ partition, errorCode, ...UNDEFINED })),
      })),
    };
  },
});
