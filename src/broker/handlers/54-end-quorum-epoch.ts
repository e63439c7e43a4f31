/** EndQuorumEpoch (KIP-595): a leader resigns and proposes successors. */
import { END_QUORUM_EPOCH } from '../../../protocol/schema/54-end-quorum-epoch.ts';
import { NO_DIRECTORY } from '../raft/replica-key.ts';
import { handler } from './handler.ts';
import { electionResponse, metadataPartition } from './shared/quorum-messages.ts';

export const endQuorumEpoch = handler({
  api: END_QUORUM_EPOCH,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ clusterId, topics, leaderEndpoints }, context, broker) {
    const { leaderId, leaderEpoch, preferredSuccessors, preferredCandidates } = metadataPartition(topics);
    const candidates =
      context.apiVersion < 1
        ? preferredSuccessors.map((id) => ({ id, directoryId: NO_DIRECTORY }))
        : preferredCandidates.map((each) => ({ id: each.candidateId, directoryId: each.candidateDirectoryId }));
    const response = await broker.quorum.endQuorumEpoch({
      clusterId,
      leaderId,
      leaderEpoch,
      preferredCandidates: candidates,
      leaderEndpoints,
    });
    return electionResponse(response, {}, context);
  },
});
