/** DescribeGroups: returns classic groups and their members. */

import { AclOperation, groupForbidden } from '../../../protocol/acls.ts';
import { toKafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_GROUPS } from '../../../protocol/schema/15-describe-groups.ts';
import type { DescribedGroup } from '../coordinator/group/describe-groups.ts';
import { mayDoToGroup } from './access/access.ts';
import { groupOperations } from './access/authorized-operations.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';

/**
 * The first version that returns GROUP_ID_NOT_FOUND for an unknown group. Earlier versions report the group's state as
 * Dead instead.
 */
const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 6;
const DEAD = 'Dead';

export const describeGroups = handler({
  api: DESCRIBE_GROUPS,
  access: 'byHandler',
  describes: [['groups']],
  pieces: [{ entries: ['groups'], responses: ['groups'] }],

  async handle(request, context, broker) {
    const mayDescribe = (group: string): boolean => mayDoToGroup(broker, context, AclOperation.DESCRIBE, group);
    const hidden = request.groups
      .filter((groupId) => !mayDescribe(groupId))
      .map((groupId) => ({ groupId, errorCode: groupForbidden(groupId).errorCode }));
    const found = request.groups.filter(mayDescribe).map(async (groupId) => {
      const group = await describe(groupId, context.apiVersion, broker);
      const isThere = !('errorCode' in group);
      return request.includeAuthorizedOperations && isThere
        ? { ...group, authorizedOperations: groupOperations(broker, context, groupId) }
        : group;
    });
    return { groups: [...hidden, ...(await Promise.all(found))] };
  },

  failed: (request, { errorCode }) => ({ groups: request.groups.map((groupId) => ({ groupId, errorCode })) }),
});

async function describe(groupId: string, apiVersion: number, broker: BrokerContext) {
  try {
    return inProtocol(await broker.groups.describe(groupId));
  } catch (failure) {
    const { error, errorCode, message: errorMessage } = toKafkaError(failure);
    if (error !== 'GROUP_ID_NOT_FOUND') return { groupId, errorCode };
    if (apiVersion < FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND) return { groupId, groupState: DEAD };
    return { groupId, groupState: DEAD, errorCode, errorMessage };
  }
}

function inProtocol({ members, protocolName, ...group }: DescribedGroup) {
  return {
    ...group,
    protocolData: protocolName,
    members: members.map(({ metadata, assignment, ...member }) => ({
      ...member,
      memberMetadata: metadata,
      memberAssignment: assignment,
    })),
  };
}
