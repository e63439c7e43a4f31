/** Logic shared by the describe APIs for consumer, share and streams groups. */

import { AclOperation } from '../../../../protocol/acls.ts';
import { ErrorCode, toKafkaError } from '../../../../protocol/errors.ts';
import { mayDoToGroup, mayDoToTopic } from '../access/access.ts';
import { groupOperations } from '../access/authorized-operations.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';

/**
 * Returns a description or an error for each group. Unauthorized groups come first, as in Kafka.
 * @param topicsOf the topics in a description; the client must be allowed to describe all of them
 */
export async function describeEach<G extends object>(
  request: { readonly groupIds: readonly string[]; readonly includeAuthorizedOperations: boolean },
  context: RequestContext,
  broker: BrokerContext,
  describe: (groupId: string) => Promise<G>,
  topicsOf: (group: G) => readonly string[],
) {
  const mayDescribe = (group: string): boolean => mayDoToGroup(broker, context, AclOperation.DESCRIBE, group);
  const hidden = request.groupIds
    .filter((groupId) => !mayDescribe(groupId))
    .map((groupId) => ({ groupId, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }));
  const found = request.groupIds.filter(mayDescribe).map(async (groupId) => {
    try {
      const group = await describe(groupId);
      if (!topicsOf(group).every((topic) => mayDoToTopic(broker, context, AclOperation.DESCRIBE, topic))) {
        const errorMessage = 'describing this group needs an ACL that allows DESCRIBE on each topic that it uses';
        return { groupId, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage };
      }
      if (!request.includeAuthorizedOperations) return group;
      return { ...group, authorizedOperations: groupOperations(broker, context, groupId) };
    } catch (failure) {
      const { errorCode, message: errorMessage } = toKafkaError(failure);
      return { groupId, errorCode, errorMessage };
    }
  });
  return { groups: [...hidden, ...(await Promise.all(found))] };
}
