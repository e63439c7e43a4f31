/** LeaveGroup for one or more members (KIP-345). */
import { ErrorCode } from '../../../protocol/errors.ts';
import { LEAVE_GROUP } from '../../../protocol/schema/13-leave-group.ts';
import { handler } from './handler.ts';

/** The first version with a list of members. Earlier versions carry a single member and a single error code. */
const FIRST_VERSION_WITH_MEMBERS = 3;

export const leaveGroup = handler({
  api: LEAVE_GROUP,
  access: { group: 'READ' },
  pieces: [{ entries: ['members'], responses: ['members'] }],

  async handle({ groupId, memberId, members }, { apiVersion }, broker) {
    if (apiVersion < FIRST_VERSION_WITH_MEMBERS) {
      const [error = 'NONE'] = await broker.groups.leave(groupId, [{ memberId, groupInstanceId: null, reason: null }]);
      return { errorCode: ErrorCode[error] };
    }
    const errors = await broker.groups.leave(groupId, members);
    return {
      members: members.map(({ memberId, groupInstanceId }, i) => ({
        memberId,
        groupInstanceId,
        errorCode: ErrorCode[errors[i]!],
      })),
    };
  },
});
