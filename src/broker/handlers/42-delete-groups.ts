/** DeleteGroups (KIP-229): deletes empty groups. A failure to delete one group does not affect the others. */

import { AclOperation, groupForbidden } from '../../../protocol/acls.ts';
import { ErrorCode, toKafkaError } from '../../../protocol/errors.ts';
import { DELETE_GROUPS } from '../../../protocol/schema/42-delete-groups.ts';
import { mayDoToGroup } from './access/access.ts';
import { handler } from './handler.ts';

export const deleteGroups = handler({
  api: DELETE_GROUPS,
  access: 'byHandler',
  isAdministrative: true,
  pieces: [{ entries: ['groupsNames'], responses: ['results'] }],

  async handle({ groupsNames }, context, broker) {
    const results = [...new Set(groupsNames)].map(async (groupId) => {
      try {
        if (!mayDoToGroup(broker, context, AclOperation.DELETE, groupId)) throw groupForbidden(groupId);
        await broker.groups.delete(groupId);
        return { groupId, errorCode: ErrorCode.NONE };
      } catch (failure) {
        const { errorCode, message } = toKafkaError(failure);
        return { groupId, errorCode, errorMessage: message };
      }
    });
    return { results: await Promise.all(results) };
  },

  failed: (request, { errorCode, message }) => ({
    results: request.groupsNames.map((groupId) => ({ groupId, errorCode, errorMessage: message })),
  }),
});
