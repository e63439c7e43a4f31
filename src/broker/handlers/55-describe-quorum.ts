/**
 * DescribeQuorum (KIP-595, KIP-836, KIP-853): returns the quorum leader and the replication progress of each replica of
 * the metadata log.
 */
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_QUORUM } from '../../../protocol/schema/55-describe-quorum.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import type { ReplicaDescription } from '../raft/messages.ts';
import { handler } from './handler.ts';

export const describeQuorum = handler({
  api: DESCRIBE_QUORUM,
  access: { cluster: 'DESCRIBE' },
  forwarding: 'always',

  handle({ topics }, { apiVersion }, broker) {
    const [requested] = topics;
    const isKnown = topics.length === 1 && requested?.topicName === METADATA_TOPIC && requested.partitions.length === 1;
    if (!isKnown || requested.partitions[0]?.partitionIndex !== 0) {
      return {
        errorCode: ErrorCode.NONE,
        topics: topics.map(({ topicName, partitions }) => ({
          topicName,
          partitions: partitions.map(({ partitionIndex }) => ({
            partitionIndex,
            errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
            errorMessage: `only ${METADATA_TOPIC}-0 has a quorum; request that partition alone`,
          })),
        })),
      };
    }

    const { error, leaderId, leaderEpoch, highWatermark, voters, observers, nodes } = broker.quorum.describeQuorum();
    const replica = ({ id, directoryId, ...state }: ReplicaDescription) => ({
      replicaId: id,
      ...(apiVersion < 2 ? {} : { replicaDirectoryId: directoryId }),
      ...state,
    });
    const partition = {
      partitionIndex: 0,
      errorCode: ErrorCode[error],
      leaderId,
      leaderEpoch,
      highWatermark,
      currentVoters: voters.map(replica),
      observers: observers.map(replica),
    };

    const listeners = nodes.map(({ voterId, endpoints }) => ({ nodeId: voterId, listeners: endpoints }));
    return {
      errorCode: ErrorCode.NONE,
      topics: [{ topicName: METADATA_TOPIC, partitions: [partition] }],
      ...(apiVersion < 2 ? {} : { nodes: listeners }),
    };
  },
});
