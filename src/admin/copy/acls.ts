/** Reads the ACLs of one cluster, and adds them to another. */
import { type Acl, PatternType, WILDCARD } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { createAcls, describeAcls } from '../acls.ts';
import { mapInSlices } from './limits.ts';

const ACLS_PER_REQUEST = 1000;

/**
 * Returns the cluster's ACLs. Returns null if the cluster has no authorizer, or if the user is not authorized to
 * describe ACLs and `isPermissionRequired` is false.
 */
export function readAcls(cluster: Cluster, { isPermissionRequired = false } = {}): Promise<Acl[] | null> {
  return allAcls(cluster).catch((failure: unknown) => {
    const isUnavailable = (error: string) =>
      error === 'SECURITY_DISABLED' || (error === 'CLUSTER_AUTHORIZATION_FAILED' && !isPermissionRequired);
    if (failure instanceof KafkaError && isUnavailable(failure.error)) return null;
    throw failure;
  });
}

/**
 * Creates the ACLs that the cluster does not have yet, and returns them. Rejects with SECURITY_DISABLED if the
 * cluster has no authorizer.
 */
export async function addAcls(cluster: Cluster, acls: readonly Acl[]): Promise<Acl[]> {
  if (acls.length === 0) return [];
  const existing = new Set(await mapInSlices(cluster, await allAcls(cluster), aclKey));
  const keys = await mapInSlices(cluster, acls, aclKey);
  // Create the DENY rules first, so that an interrupted copy never grants more access than the source did.
  const missing = acls.filter((_, at) => !existing.has(keys[at]!)).sort((a, b) => a.permissionType - b.permissionType);
  for (let at = 0; at < missing.length; at += ACLS_PER_REQUEST) {
    const creations = missing.slice(at, at + ACLS_PER_REQUEST).map(creationOf);
    await cluster.retrying(() => createAcls(cluster, creations));
  }
  return missing;
}

/** Lists the fields, because an archive can add others, such as tagged fields that no limit counts. */
function creationOf({ resourceType, resourceName, patternType, principal, host, operation, permissionType }: Acl) {
  return { resourceType, resourceName, resourcePatternType: patternType, principal, host, operation, permissionType };
}

function allAcls(cluster: Cluster): Promise<Acl[]> {
  return cluster.retrying(() => describeAcls(cluster));
}

export function aclKey({
  resourceType,
  resourceName,
  patternType,
  principal,
  host,
  operation,
  permissionType,
}: Acl): string {
  return textKey(JSON.stringify([resourceType, resourceName, patternType, principal, host, operation, permissionType]));
}

export function isPattern({ patternType, resourceName }: Acl): boolean {
  return patternType === PatternType.PREFIXED || resourceName === WILDCARD;
}

/** Returns one literal ACL for each of the names that `acl` matches. */
export function narrow(acl: Acl, names: ReadonlySet<string>): Acl[] {
  if (!isPattern(acl)) return names.has(acl.resourceName) ? [acl] : [];
  const prefix = prefixOf(acl);
  // Skip a group whose name is `*`, because a literal ACL for that name would act as a wildcard.
  return [...names]
    .filter((name) => name !== WILDCARD && name.startsWith(prefix))
    .map((resourceName) => ({ ...acl, resourceName, patternType: PatternType.LITERAL }));
}

/**
 * Returns a function that finds the ACLs that match a name, in their original order. It does not compare the name with
 * each ACL, because an archive chooses the numbers of both.
 */
export function aclFinder(acls: readonly Acl[]): (name: string) => Acl[] {
  const [literal, prefixed] = [new Map<string, number[]>(), new Map<string, number[]>()];
  const prefixLengths = new Set<number>();
  for (const [at, acl] of acls.entries()) {
    const name = isPattern(acl) ? prefixOf(acl) : acl.resourceName;
    getOrInsert(isPattern(acl) ? prefixed : literal, textKey(name), () => []).push(at);
    if (isPattern(acl)) prefixLengths.add(name.length);
  }
  return (name) => {
    const lengths = name === WILDCARD ? [] : [...prefixLengths].filter((length) => length <= name.length);
    return lengths
      .flatMap((length) => prefixed.get(textKey(name.slice(0, length))) ?? [])
      .concat(literal.get(textKey(name)) ?? [])
      .sort((a, b) => a - b)
      .map((at) => acls[at]!);
  };
}

export function prefixOf({ patternType, resourceName }: Acl): string {
  return patternType === PatternType.PREFIXED ? resourceName : '';
}
