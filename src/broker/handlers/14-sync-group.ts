/** SyncGroup: the group leader sends the assignments for all members, and each member receives its own assignment. */

import { ErrorCode } from '../../../protocol/errors.ts';
import { SYNC_GROUP } from '../../../protocol/schema/14-sync-group.ts';
import { keptCopy } from '../../common/collections/kept-copy.ts';
import { handler } from './handler.ts';

/** The first version that carries the protocol type and name (KIP-559). */
const FIRST_VERSION_WITH_PROTOCOL = 5;

export const syncGroup = handler({
  api: SYNC_GROUP,
  access: { group: 'READ' },

  async handle(request, context, broker) {
    const lacksProtocol = request.protocolType === null || request.protocolName === null;
    if (context.apiVersion >= FIRST_VERSION_WITH_PROTOCOL && lacksProtocol) {
      return { errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL };
    }
    // Copy the assignments, because the group outlives the request buffer.
    const assignments = new Map(request.assignments.map((each) => [each.memberId, keptCopy(each.assignment)]));
    const { error, ...assigned } = await broker.groups.sync({ ...request, assignments });
    return { errorCode: ErrorCode[error], ...assigned };
  },
});
