/** Helpers shared by the three ACL APIs: ACL conversion, and the error returned when there is no authorizer. */

import type { Acl } from '../../../../protocol/acls.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { describeAclsRequest } from '../../../../protocol/schema/29-describe-acls.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import type { AclFilter } from '../../metadata/image/acls.ts';

export function aclFilter(wire: Decoded<typeof describeAclsRequest>): AclFilter {
  return {
    resourceType: wire.resourceTypeFilter,
    resourceName: wire.resourceNameFilter,
    patternType: wire.patternTypeFilter,
    principal: wire.principalFilter,
    host: wire.hostFilter,
    operation: wire.operation,
    permissionType: wire.permissionType,
  };
}

export function byResource(acls: readonly Acl[]) {
  const resources = Map.groupBy(acls, (acl) => `${acl.resourceType}:${acl.patternType}:${acl.resourceName}`);
  return Array.from(resources.values(), (ofResource) => {
    const { resourceType, resourceName, patternType } = ofResource[0]!;
    return { resourceType, resourceName, patternType, acls: ofResource };
  });
}

/** @throws SECURITY_DISABLED if no authorizer is configured */
export function checkSecurity({ authorizer }: { readonly authorizer: object | null }): void {
  if (authorizer !== null) return;
  // Security scanners and test suites match "No Authorizer is configured" to detect a cluster without ACLs.
  throw new KafkaError('SECURITY_DISABLED', 'No Authorizer is configured; set authorizer.class.name to use ACLs');
}
