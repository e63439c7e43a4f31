/** Vote (KIP-595, KIP-853, KIP-996): a candidate requests a vote or a pre-vote. */
import { VOTE } from '../../../protocol/schema/52-vote.ts';
import { handler } from './handler.ts';
import { electionResponse, metadataPartition } from './shared/quorum-messages.ts';

export const vote = handler({
  api: VOTE,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ clusterId, voterId, topics }, context, broker) {
    const requested = metadataPartition(topics);
    const response = await broker.quorum.vote({
      clusterId,
      voter: { id: voterId, directoryId: requested.voterDirectoryId },
      replica: { id: requested.replicaId, directoryId: requested.replicaDirectoryId },
      replicaEpoch: requested.replicaEpoch,
      lastOffset: requested.lastOffset,
      lastOffsetEpoch: requested.lastOffsetEpoch,
      preVote: requested.preVote,
    });
    return electionResponse(response, { voteGranted: response.voteGranted }, context);
  },
});
