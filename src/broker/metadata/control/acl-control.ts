/** Implements CreateAcls and DeleteAcls, with the same validation as Kafka's `AclApis` and `AclControlManager`. */

import {
  type Acl,
  AclOperation,
  AclPermission,
  aclCodeName,
  CLUSTER_NAME,
  PatternType,
  ResourceType,
} from '../../../../protocol/acls.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import { parseAddressRange } from '../../../common/platform/network/address-range.ts';
import { type Random, randomUuid } from '../../../common/platform/random.ts';
import { abridged } from '../../../common/text/wording.ts';
import { MetadataVersion } from '../features.ts';
import { type AclFilter, aclKey, matchesAcl } from '../image/acls.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { hasAcl, securityRecords } from '../image/security-records.ts';
import { needsMetadataVersion } from '../releases.ts';
import { checkUserRecords, type Decision, RecordWriter } from './decision.ts';

const MAX_REMOVED_PER_REQUEST = 10_000;
/**
 * These limits cap the number of ACL comparisons and matches in a DeleteAcls request, which bounds its CPU time and
 * response size. They do not apply to the request's first filter.
 */
const MAX_COMPARISONS = 1_000_000;
const MAX_MATCHES = 100_000;

/** Creates ACLs, and returns one result for each: an error, or null on success. */
export function createAcls(
  state: MetadataImage,
  random: Random,
  acls: readonly Acl[],
): Decision<(KafkaError | null)[]> {
  const writer = new RecordWriter(state);
  const created = new Set<string>();
  const records: MetadataRecord[] = [];
  const response = acls.map((acl) => {
    const error = invalidAcl(acl);
    if (error !== undefined) return new KafkaError('INVALID_REQUEST', error);
    const rangeError = invalidRange(acl.host, writer.metadataVersion);
    if (rangeError !== undefined) return rangeError;
    const key = aclKey(acl);
    if (created.has(key) || hasAcl(state, key)) return null;
    created.add(key);
    records.push(writer.write('AccessControlEntryRecord', { id: randomUuid(random), ...acl }));
    checkUserRecords(records);
    return null;
  });
  return { records, response };
}

/** Returns the deleted ACLs for each filter, including those already matched by an earlier filter in the request. */
export function deleteAcls(
  state: MetadataImage,
  filters: readonly AclFilter[],
): Decision<(readonly Acl[] | KafkaError)[]> {
  const writer = new RecordWriter(state);
  const removed = new Map<string, MetadataRecord>();
  const candidatesOf = aclIndex([...securityRecords(state).acls]);
  let comparisons = 0;
  let matches = 0;

  const response = filters.map((filter, index) => {
    const error = invalidFilter(filter);
    if (error !== undefined) return new KafkaError('INVALID_REQUEST', error);

    const candidates = candidatesOf(filter);
    comparisons += candidates.length;
    if (index > 0 && comparisons > MAX_COMPARISONS) {
      throw tooManyFilters(`need more than ${MAX_COMPARISONS} comparisons with ACLs`);
    }

    const matching = candidates.filter(([, acl]) => matchesAcl(filter, acl));
    matches += matching.length;
    if (index > 0 && matches > MAX_MATCHES) throw tooManyFilters(`have more than ${MAX_MATCHES} matches in total`);

    for (const [id] of matching) {
      if (!removed.has(id)) removed.set(id, writer.write('RemoveAccessControlEntryRecord', { id }));
    }
    if (removed.size > MAX_REMOVED_PER_REQUEST) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `The filters match more than ${MAX_REMOVED_PER_REQUEST} ACLs, the limit for one request. ` +
          'Use narrower filters in several requests.',
      );
    }

    return matching.map(([, acl]) => acl);
  });

  return { records: [...removed.values()], response };
}

function tooManyFilters(problem: string): KafkaError {
  return new KafkaError(
    'INVALID_REQUEST',
    `The filters ${problem}. Send fewer filters per request, or give each a principal or an exact resource name.`,
  );
}

type AclEntry = readonly [id: string, acl: Acl];

/**
 * Indexes the ACLs by principal and resource name, so that a filter that specifies either one does not have to scan all
 * ACLs.
 */
function aclIndex(all: readonly AclEntry[]): (filter: AclFilter) => readonly AclEntry[] {
  const indexBy = (field: 'principal' | 'resourceName') => {
    const index = Map.groupBy(all, ([, acl]) => textKey(acl[field]));
    return (value: string | null) => (value === null ? all : (index.get(textKey(value)) ?? []));
  };
  const withPrincipal = indexBy('principal');
  const withName = indexBy('resourceName');
  return ({ principal, resourceName, patternType }) => {
    const ofPrincipal = withPrincipal(principal);
    const ofName = withName(patternType === PatternType.MATCH ? null : resourceName);
    return ofPrincipal.length < ofName.length ? ofPrincipal : ofName;
  };
}

/**
 * Returns the ACLs that match the filter. Throws INVALID_REQUEST if the filter contains an UNKNOWN enum code. A code
 * that was added in a later Kafka version matches nothing.
 */
export function describeAcls(state: MetadataImage, filter: AclFilter): Acl[] {
  const { resourceType, patternType, operation, permissionType } = filter;
  if ([resourceType, patternType, operation, permissionType].includes(UNKNOWN)) {
    throw new KafkaError('INVALID_REQUEST', invalidFilter(filter)!);
  }
  return [...securityRecords(state).acls.values()].filter((acl) => matchesAcl(filter, acl));
}

/** These codes are the same in all four ACL enums. */
const UNKNOWN = 0;
const ANY = 1;
const RESOURCE_TYPES: readonly number[] = Object.values(ResourceType);
const PATTERN_TYPES: readonly number[] = Object.values(PatternType);
const OPERATIONS: readonly number[] = Object.values(AclOperation);
const PERMISSIONS: readonly number[] = Object.values(AclPermission);

function invalidAcl(acl: Acl): string | undefined {
  const { resourceType, resourceName, patternType, operation, permissionType, principal, host } = acl;
  if (resourceType === ResourceType.CLUSTER && resourceName !== CLUSTER_NAME) {
    return `An ACL for the cluster cannot have the resource name '${abridged(resourceName)}'. Use '${CLUSTER_NAME}'.`;
  }
  if (resourceName === '') return "The ACL has no resource name. Name a resource, or use '*' for all.";
  if (!isOne(ResourceType, resourceType)) {
    return `An ACL cannot have the resource type ${nameOf(ResourceType, resourceType)}. Use a specific one, such as TOPIC.`;
  }
  if (patternType !== PatternType.LITERAL && patternType !== PatternType.PREFIXED) {
    return `An ACL cannot have the pattern type ${nameOf(PatternType, patternType)}. Use LITERAL or PREFIXED.`;
  }
  if (!isOne(AclOperation, operation)) {
    return `An ACL cannot have the operation ${nameOf(AclOperation, operation)}. Use a specific one, such as READ, or ALL.`;
  }
  if (!isOne(AclPermission, permissionType)) {
    return `An ACL cannot have the permission type ${nameOf(AclPermission, permissionType)}. Use ALLOW or DENY.`;
  }
  if (!principal.includes(':')) {
    return `The principal '${abridged(principal)}' has no type. Use the form User:alice.`;
  }
  return host === '' ? "The ACL has no host. Use an IP address, or '*' for all hosts." : undefined;
}

function invalidRange(host: string, metadataVersion: number): KafkaError | undefined {
  if (!host.includes('/')) return undefined;
  if (metadataVersion < MetadataVersion.ACL_ADDRESS_RANGES) {
    return needsMetadataVersion(`An ACL for the address range ${abridged(host)}`, MetadataVersion.ACL_ADDRESS_RANGES);
  }
  const range = parseAddressRange(host);
  if (typeof range !== 'string') return undefined;
  return new KafkaError('INVALID_REQUEST', `The ACL host '${abridged(host)}' is not an address range: ${range}.`);
}

function invalidFilter({ resourceType, patternType, operation, permissionType }: AclFilter): string | undefined {
  const fields = [
    ['resource type', resourceType, RESOURCE_TYPES],
    ['pattern type', patternType, PATTERN_TYPES],
    ['operation', operation, OPERATIONS],
    ['permission type', permissionType, PERMISSIONS],
  ] as const;
  for (const [field, code, known] of fields) {
    if (code === UNKNOWN || !known.includes(code)) {
      return `The ACL filter has the unknown ${field} ${code}. Use a specific one, or ANY.`;
    }
  }
  return undefined;
}

type Codes = Readonly<Record<string, number>>;

/** Whether an enum code may appear in an ACL, which is true of all codes except UNKNOWN and ANY. */
function isOne(codes: Codes, code: number): boolean {
  return code !== ANY && nameOf(codes, code) !== 'UNKNOWN';
}

function nameOf(codes: Codes, code: number): string {
  return aclCodeName(codes, code) ?? 'UNKNOWN';
}
