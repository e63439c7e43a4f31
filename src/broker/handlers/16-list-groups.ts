/** ListGroups, filtered by state (KIP-518) and type (KIP-848). */

import { AclOperation } from '../../../protocol/acls.ts';
import { LIST_GROUPS } from '../../../protocol/schema/16-list-groups.ts';
import { mayDoToCluster, mayDoToGroup } from './access/access.ts';
import { handler } from './handler.ts';

export const listGroups = handler({
  api: LIST_GROUPS,
  access: 'byHandler',

  async handle({ statesFilter: states, typesFilter: types, asksCoverage }, context, broker) {
    const coverage = asksCoverage ? broker.groups.coverage() : null;
    const groups = await broker.groups.list({ states, types });
    if (mayDoToCluster(broker, context, AclOperation.DESCRIBE)) return { groups, coverage };
    return {
      groups: groups.filter(({ groupId }) => mayDoToGroup(broker, context, AclOperation.DESCRIBE, groupId)),
      coverage,
    };
  },
});
