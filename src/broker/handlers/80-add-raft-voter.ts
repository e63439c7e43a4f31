/** AddRaftVoter (KIP-853): promotes an observer of the metadata log to a voter. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { ADD_RAFT_VOTER } from '../../../protocol/schema/80-add-raft-voter.ts';
import { handler } from './handler.ts';

export const addRaftVoter = handler({
  api: ADD_RAFT_VOTER,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',

  async handle(request, _context, broker) {
    const { clusterId, timeoutMs, voterId, voterDirectoryId, listeners, ackWhenCommitted } = request;
    const { error, message } = await broker.quorum.addVoter({
      clusterId,
      timeoutMs,
      voter: { id: voterId, directoryId: voterDirectoryId },
      endpoints: listeners,
      ackWhenCommitted,
    });
    return { errorCode: ErrorCode[error], errorMessage: message };
  },
});
