/** RemoveRaftVoter (KIP-853): removes a voter from the metadata quorum. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { REMOVE_RAFT_VOTER } from '../../../protocol/schema/81-remove-raft-voter.ts';
import { handler } from './handler.ts';

export const removeRaftVoter = handler({
  api: REMOVE_RAFT_VOTER,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',

  async handle({ clusterId, voterId, voterDirectoryId }, _context, broker) {
    const voter = { id: voterId, directoryId: voterDirectoryId };
    const { error, message } = await broker.quorum.removeVoter({ clusterId, voter });
    return { errorCode: ErrorCode[error], errorMessage: message };
  },
});
