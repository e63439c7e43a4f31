/** Lists, creates and deletes ACLs. Numeric fields use Kafka's codes. */

import { type Acl, AclOperation, AclPermission, aclCodeName, PatternType, ResourceType } from '../../protocol/acls.ts';
import { DESCRIBE_ACLS, type describeAclsRequest } from '../../protocol/schema/29-describe-acls.ts';
import { CREATE_ACLS, type createAclsRequest } from '../../protocol/schema/30-create-acls.ts';
import { DELETE_ACLS } from '../../protocol/schema/31-delete-acls.ts';
import type { Decoded } from '../../protocol/schema/table.ts';
import type { Cluster } from '../client/cluster.ts';
import { throwIfFailed } from '../client/errors.ts';

type Filter = Decoded<typeof describeAclsRequest>;
type Creation = Decoded<typeof createAclsRequest>['creations'][number];

export const ALL_ACLS: Filter = {
  resourceTypeFilter: ResourceType.ANY,
  resourceNameFilter: null,
  patternTypeFilter: PatternType.ANY,
  principalFilter: null,
  hostFilter: null,
  operation: AclOperation.ANY,
  permissionType: AclPermission.ANY,
};

/**
 * Lists the ACLs that match the filter (default: all). Like the other ACL functions, it rejects with SECURITY_DISABLED if the broker
 * has no authorizer.
 */
export async function describeAcls(cluster: Cluster, filter = ALL_ACLS) {
  const response = await (await cluster.any()).send(DESCRIBE_ACLS, filter);
  throwIfFailed(response, 'ACLs');
  // Spreading two objects is many times slower, and a mirror reads its source's ACLs on a broker's event loop.
  return response.resources.flatMap(({ resourceType, resourceName, patternType, acls }) =>
    acls.map(({ principal, host, operation, permissionType }) => ({
      resourceType,
      resourceName,
      patternType,
      principal,
      host,
      operation,
      permissionType,
    })),
  );
}

export async function createAcls(cluster: Cluster, creations: readonly Creation[]): Promise<void> {
  const { results } = await (await cluster.any()).send(CREATE_ACLS, { creations });
  for (const result of results) throwIfFailed(result, 'the ACL');
}

/** Deletes the ACLs that match the filters, and returns the deleted ACLs. */
export async function deleteAcls(cluster: Cluster, filters: readonly Filter[]) {
  const { filterResults } = await (await cluster.any()).send(DELETE_ACLS, { filters });
  for (const result of filterResults) throwIfFailed(result, 'ACLs');
  const removed = filterResults.flatMap(({ matchingAcls }) => matchingAcls);
  for (const acl of removed) throwIfFailed(acl, 'the ACL');
  return removed;
}

/** The filter that matches exactly this ACL. */
export function filterFor(acl: Acl): Filter {
  return {
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: acl.resourceName,
    patternTypeFilter: acl.patternType,
    principalFilter: acl.principal,
    hostFilter: acl.host,
    operation: acl.operation,
    permissionType: acl.permissionType,
  };
}

/** Replaces an ACL's codes with their names. A code from a newer version of Kafka stays a number. */
export function namedAcl(acl: Acl) {
  const nameOf = (codes: Readonly<Record<string, number>>, code: number): string =>
    (aclCodeName(codes, code) ?? String(code)).toLowerCase();
  return {
    principal: acl.principal,
    permission: nameOf(AclPermission, acl.permissionType),
    operation: nameOf(AclOperation, acl.operation),
    resource: nameOf(ResourceType, acl.resourceType),
    pattern: nameOf(PatternType, acl.patternType),
    name: acl.resourceName,
    host: acl.host,
  };
}
