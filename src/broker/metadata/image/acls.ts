/** ACL equality, and filter matching for DescribeAcls and DeleteAcls. */
import {
  type Acl,
  AclOperation,
  AclPermission,
  PatternType,
  ResourceType,
  WILDCARD,
} from '../../../../protocol/acls.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';

/** A filter that selects ACLs. A field that is null or ANY matches every value. */
export interface AclFilter {
  readonly resourceType: number;
  readonly resourceName: string | null;
  readonly patternType: number;
  readonly principal: string | null;
  readonly host: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

/** A map key that uniquely identifies an ACL. */
export function aclKey(acl: Acl): string {
  const { resourceType, patternType, resourceName, principal, host, operation, permissionType } = acl;
  return textKey(JSON.stringify([resourceType, patternType, resourceName, principal, host, operation, permissionType]));
}

export function matchesAcl(filter: AclFilter, acl: Acl): boolean {
  return (
    (filter.resourceType === ResourceType.ANY || filter.resourceType === acl.resourceType) &&
    matchesPattern(filter, acl) &&
    (filter.principal === null || filter.principal === acl.principal) &&
    (filter.host === null || filter.host === acl.host) &&
    (filter.operation === AclOperation.ANY || filter.operation === acl.operation) &&
    (filter.permissionType === AclPermission.ANY || filter.permissionType === acl.permissionType)
  );
}

function matchesPattern({ patternType, resourceName }: AclFilter, acl: Acl): boolean {
  const isOfAnyType = patternType === PatternType.ANY || patternType === PatternType.MATCH;
  if (!isOfAnyType && patternType !== acl.patternType) return false;
  if (resourceName === null) return true;
  if (patternType !== PatternType.MATCH) return resourceName === acl.resourceName;
  // The MATCH pattern type selects every ACL that applies to the named resource.
  if (acl.patternType === PatternType.PREFIXED) return resourceName.startsWith(acl.resourceName);
  return resourceName === acl.resourceName || acl.resourceName === WILDCARD;
}
