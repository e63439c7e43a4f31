/**
 * Provides the ACLs and delegation tokens of a metadata image. They are decoded from the records that the image stores,
 * and then cached.
 */

import type { Acl } from '../../../../protocol/acls.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { MetadataImage } from './image.ts';
import type { metadataRecords } from './records.ts';

/** A delegation token (KIP-48). Times are in epoch milliseconds; principals have the form `User:alice`. */
export type DelegationToken = Decoded<(typeof metadataRecords)['DelegationTokenRecord']>;

interface SecurityRecords {
  /** The ACLs, keyed by ACL ID. */
  readonly acls: ReadonlyMap<string, Acl>;
  /** The delegation tokens, keyed by token ID. */
  readonly tokens: ReadonlyMap<string, DelegationToken>;
}

const views = new WeakMap<MetadataImage['kept'], SecurityRecords>();

/** Decodes an image's ACLs and delegation tokens. The result is cached until the underlying records change. */
export function securityRecords({ kept }: Pick<MetadataImage, 'kept'>): SecurityRecords {
  return getOrInsert(views, kept, () => {
    const acls = new Map<string, Acl>();
    const tokens = new Map<string, DelegationToken>();
    for (const record of kept.values()) {
      if (record.type === 'AccessControlEntryRecord') {
        // A rest pattern is many times slower, and this runs for all ACLs whenever one changes.
        const { id, resourceType, resourceName, patternType, principal, host, operation, permissionType } =
          record.value;
        acls.set(id, { resourceType, resourceName, patternType, principal, host, operation, permissionType });
      } else if (record.type === 'DelegationTokenRecord') tokens.set(record.value.tokenId, record.value);
    }
    return { acls, tokens };
  });
}
