/** BeginQuorumEpoch (KIP-595): a newly elected leader of the controller quorum announces itself to the other voters. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { BEGIN_QUORUM_EPOCH } from '../../../protocol/schema/53-begin-quorum-epoch.ts';
import { handler } from './handler.ts';
import { metadataPartition, nodeEndpoints, partitionResponse } from './shared/quorum-messages.ts';

export const beginQuorumEpoch = handler({
  api: BEGIN_QUORUM_EPOCH,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ clusterId, voterId, topics, leaderEndpoints }, { apiVersion, listenerName }, broker) {
    const { voterDirectoryId, leaderId, leaderEpoch } = metadataPartition(topics);
    const voter = { id: voterId, directoryId: voterDirectoryId };
    const response = await broker.quorum.beginQuorumEpoch({ clusterId, voter, leaderId, leaderEpoch, leaderEndpoints });
    return {
      errorCode: ErrorCode.NONE,
      topics: partitionResponse(response, {}),
      ...(apiVersion < 1 ? {} : { nodeEndpoints: nodeEndpoints(response, listenerName) }),
    };
  },
});
