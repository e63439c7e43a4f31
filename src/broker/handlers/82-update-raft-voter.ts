/** UpdateRaftVoter (KIP-853): a voter reports its addresses and supported kraft.version. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { UPDATE_RAFT_VOTER } from '../../../protocol/schema/82-update-raft-voter.ts';
import { handler } from './handler.ts';
import { nodeEndpoints } from './shared/quorum-messages.ts';

export const updateRaftVoter = handler({
  api: UPDATE_RAFT_VOTER,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle(request, { listenerName }, broker) {
    const { clusterId, currentLeaderEpoch, voterId, voterDirectoryId, listeners, kRaftVersionFeature } = request;
    const { minSupportedVersion, maxSupportedVersion } = kRaftVersionFeature;
    const response = await broker.quorum.updateVoter({
      clusterId,
      currentLeaderEpoch,
      voter: { id: voterId, directoryId: voterDirectoryId },
      endpoints: listeners,
      kraftVersions: { minVersion: minSupportedVersion, maxVersion: maxSupportedVersion },
    });
    const { error, leaderId, leaderEpoch } = response;
    const [at] = nodeEndpoints(response, listenerName);
    return {
      errorCode: ErrorCode[error],
      currentLeader: { leaderId, leaderEpoch, ...(at === undefined ? {} : { host: at.host, port: at.port }) },
    };
  },
});
