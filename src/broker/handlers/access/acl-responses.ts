/** Helpers shared by the three ACL APIs: ACL conversion, and the error returned when there is no authorizer. */

import type { Acl } from '../../../../protocol/acls.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { AclFilter } from '../../metadata/image/acls.ts';

interface WireFilter {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export function aclFilter(wire: WireFilter): AclFilter {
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
  const resources = new Map<string, { resourceType: number; resourceName: string; patternType: number; acls: Acl[] }>();
  for (const acl of acls) {
    const { resourceType, resourceName, patternType } = acl;
    const key = `${resourceType}:${patternType}:${resourceName}`;
    const resource = resources.get(key) ?? { resourceType, resourceName, patternType, acls: [] };
    resources.set(key, resource);
    resource.acls.push(acl);
  }
  return [...resources.values()];
}

/** @throws SECURITY_DISABLED if no authorizer is configured */
export function checkSecurity({ authorizer }: { readonly authorizer: object | null }): void {
  if (authorizer !== null) return;
  // Security scanners and test suites match "No Authorizer is configured" to detect a cluster without ACLs.
  throw new KafkaError('SECURITY_DISABLED', 'No Authorizer is configured; set authorizer.class.name to use ACLs');
}
