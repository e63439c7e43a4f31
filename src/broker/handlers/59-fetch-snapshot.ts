/** FetchSnapshot (KIP-630): returns a snapshot chunk to a replica that has fallen behind the log start offset. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { FETCH_SNAPSHOT } from '../../../protocol/schema/59-fetch-snapshot.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import { handler } from './handler.ts';
import { metadataPartition, nodeEndpoints } from './shared/quorum-messages.ts';

export const fetchSnapshot = handler({
  api: FETCH_SNAPSHOT,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ clusterId, replicaId, maxBytes, topics }, { apiVersion, listenerName }, broker) {
    const { currentLeaderEpoch, snapshotId, position, replicaDirectoryId } = metadataPartition(topics);
    const response = await broker.quorum.fetchSnapshot({
      clusterId,
      replica: { id: replicaId, directoryId: replicaDirectoryId },
      currentLeaderEpoch,
      snapshotId,
      position,
      maxBytes,
    });
    const { error, leaderId, leaderEpoch } = response;
    const partition = {
      index: 0,
      errorCode: ErrorCode[error],
      snapshotId: response.snapshotId,
      currentLeader: { leaderId, leaderEpoch },
      size: response.size,
      position: response.position,
      unalignedRecords: [response.bytes],
    };
    return {
      errorCode: ErrorCode.NONE,
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
      ...(apiVersion < 1 ? {} : { nodeEndpoints: nodeEndpoints(response, listenerName) }),
    };
  },
});
