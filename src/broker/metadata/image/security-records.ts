/**
 * Provides the ACLs and delegation tokens of a metadata image. They are decoded from the records that the image stores,
 * and then cached. Once an image's are cached, those of the next image are derived from them, so that the cost of a
 * change does not grow with the number of ACLs.
 */

import type { Acl } from '../../../../protocol/acls.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { withChanges } from '../../../common/collections/layered-map.ts';
import { aclKey } from './acls.ts';
import type { MetadataImage } from './image.ts';
import type { MetadataRecord, metadataRecords } from './records.ts';

/** A delegation token (KIP-48). Times are in epoch milliseconds; principals have the form `User:alice`. */
export type DelegationToken = Decoded<(typeof metadataRecords)['DelegationTokenRecord']>;

interface SecurityRecords {
  /** The ACLs, keyed by ACL ID. */
  readonly acls: ReadonlyMap<string, Acl>;
  /** The delegation tokens, keyed by token ID. */
  readonly tokens: ReadonlyMap<string, DelegationToken>;
}

type Kept = MetadataImage['kept'];
type Acls = SecurityRecords['acls'];
/** The number of ACLs with each `aclKey`. Nothing in the log's format prevents equal ACLs with different IDs. */
type AclCounts = ReadonlyMap<string, number>;

const views = new WeakMap<Kept, SecurityRecords>();
/** Separate from `views`, because only the active controller needs the counts. */
const aclCounts = new WeakMap<Acls, AclCounts>();

/** Decodes an image's ACLs and delegation tokens. */
export function securityRecords({ kept }: Pick<MetadataImage, 'kept'>): SecurityRecords {
  return getOrInsert(views, kept, () => {
    const acls = new Map<string, Acl>();
    const tokens = new Map<string, DelegationToken>();
    for (const record of kept.values()) {
      if (record.type === 'AccessControlEntryRecord') acls.set(record.value.id, aclOf(record.value));
      else if (record.type === 'DelegationTokenRecord') tokens.set(record.value.tokenId, record.value);
    }
    return { acls, tokens };
  });
}

/** Whether the image has an ACL with this `aclKey`. */
export function hasAcl(image: Pick<MetadataImage, 'kept'>, key: string): boolean {
  const { acls } = securityRecords(image);
  return getOrInsert(aclCounts, acls, () => recounted(new Map(), [], acls.values())).has(key);
}

/** Derives what is cached for `to` from what is cached for `from`, given the records that differ between them. */
export function deriveSecurityRecords(
  from: Kept,
  to: Kept,
  changes: Iterable<{ readonly before: MetadataRecord | null; readonly after: MetadataRecord | null }>,
): void {
  const view = views.get(from);
  if (view === undefined || from === to) return;

  const aclChanges = new Map<string, Acl | undefined>();
  const tokenChanges = new Map<string, DelegationToken | undefined>();
  for (const { before, after } of changes) {
    if (before?.type === 'AccessControlEntryRecord') aclChanges.set(before.value.id, undefined);
    if (after?.type === 'AccessControlEntryRecord') aclChanges.set(after.value.id, aclOf(after.value));
    if (before?.type === 'DelegationTokenRecord') tokenChanges.set(before.value.tokenId, undefined);
    if (after?.type === 'DelegationTokenRecord') tokenChanges.set(after.value.tokenId, after.value);
  }
  const acls = withChanges(view.acls, aclChanges);
  views.set(to, { acls, tokens: withChanges(view.tokens, tokenChanges) });

  const counts = aclCounts.get(view.acls);
  if (counts === undefined) return;
  const removed = [...aclChanges.keys()].flatMap((id) => view.acls.get(id) ?? []);
  const added = [...aclChanges.values()].filter((acl) => acl !== undefined);
  aclCounts.set(acls, recounted(counts, removed, added));
}

function recounted(counts: AclCounts, removed: Iterable<Acl>, added: Iterable<Acl>): AclCounts {
  const changes = new Map<string, number | undefined>();
  const count = (acl: Acl, step: number): void => {
    const key = aclKey(acl);
    const current = (changes.has(key) ? changes : counts).get(key) ?? 0;
    changes.set(key, current + step || undefined);
  };
  for (const acl of removed) count(acl, -1);
  for (const acl of added) count(acl, 1);
  return withChanges(counts, changes);
}

/** Omits the record's other fields. A rest pattern would be many times slower. */
function aclOf({ resourceType, resourceName, patternType, principal, host, operation, permissionType }: Acl): Acl {
  return { resourceType, resourceName, patternType, principal, host, operation, permissionType };
}
