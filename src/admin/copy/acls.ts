/** Reads the ACLs of one cluster, and adds them to another. */

import { type Acl, PatternType, ResourceType, WILDCARD } from '../../../protocol/acls.ts';
import type { Cluster } from '../../client/cluster.ts';
import { isError } from '../../client/errors.ts';
import { countWhile } from '../../common/collections/binary-search.ts';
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
    if (isError(failure, 'SECURITY_DISABLED')) return null;
    if (isError(failure, 'CLUSTER_AUTHORIZATION_FAILED') && !isPermissionRequired) return null;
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

/** Copies only the known fields, so that tagged fields from a source or an archive are not passed on. */
export function creationOf({
  resourceType,
  resourceName,
  patternType,
  principal,
  host,
  operation,
  permissionType,
}: Acl) {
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

/**
 * Returns a function that confines an ACL to the given topics and groups (ADR 0093). A wildcard or prefixed ACL becomes
 * a literal one for each name that it matches, and an ACL on any other resource is dropped.
 */
export function confinerTo(topics: Iterable<string>, groups: Iterable<string>): (acl: Acl) => Acl[] {
  const byType = new Map<number, string[]>([
    [ResourceType.TOPIC, [...topics].sort()],
    [ResourceType.GROUP, [...groups].sort()],
  ]);
  return (acl) => {
    const names = byType.get(acl.resourceType) ?? [];
    const first = isPattern(acl) ? prefixOf(acl) : acl.resourceName;
    const start = countWhile(names.length, (at) => names[at]! < first);
    if (!isPattern(acl)) return names[start] === first ? [acl] : [];
    const end = countWhile(names.length, (at) => at < start || names[at]!.startsWith(first));
    // Skip a group whose name is `*`, because a literal ACL for that name would act as a wildcard.
    return names
      .slice(start, end)
      .filter((name) => name !== WILDCARD)
      .map((resourceName) => ({ ...acl, resourceName, patternType: PatternType.LITERAL }));
  };
}

/** Returns an indexed lookup of the ACLs that match a name, in their original order. */
export function aclFinder(acls: readonly Acl[]): (name: string) => Acl[] {
  const literal = new Map<string, number[]>();
  const prefixed = new Map<string, number[]>();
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

function prefixOf({ patternType, resourceName }: Acl): string {
  return patternType === PatternType.PREFIXED ? resourceName : '';
}
