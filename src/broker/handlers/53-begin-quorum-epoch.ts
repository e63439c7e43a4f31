/** BeginQuorumEpoch (KIP-595): a newly elected leader of the controller quorum announces itself to the other voters. */
import { BEGIN_QUORUM_EPOCH } from '../../../protocol/schema/53-begin-quorum-epoch.ts';
import { handler } from './handler.ts';
import { electionResponse, metadataPartition } from './shared/quorum-messages.ts';

export const beginQuorumEpoch = handler({
  api: BEGIN_QUORUM_EPOCH,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ clusterId, voterId, topics, leaderEndpoints }, context, broker) {
    const { voterDirectoryId, leaderId, leaderEpoch } = metadataPartition(topics);
    const voter = { id: voterId, directoryId: voterDirectoryId };
    const response = await broker.quorum.beginQuorumEpoch({ clusterId, voter, leaderId, leaderEpoch, leaderEndpoints });
    return electionResponse(response, {}, context);
  },
});
