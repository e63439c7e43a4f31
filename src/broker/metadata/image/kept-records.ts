/**
 * Identifies records that the image stores without interpreting them, so that later records replace or remove earlier
 * ones.
 */
import { textKey } from '../../../common/collections/safe-keys.ts';
import type { MetadataRecord } from './records.ts';

export interface KeptIdentity {
  readonly key: string;
  /** Whether the record removes the entry. */
  readonly removes: boolean;
}

/** Undefined for records that are not stored. */
export function keptIdentity(record: MetadataRecord): KeptIdentity | undefined {
  switch (record.type) {
    case 'AccessControlEntryRecord':
      return { key: identity('acl', record.value.id), removes: false };
    case 'RemoveAccessControlEntryRecord':
      return { key: identity('acl', record.value.id), removes: true };
    case 'DelegationTokenRecord':
      return { key: identity('token', record.value.tokenId), removes: false };
    case 'RemoveDelegationTokenRecord':
      return { key: identity('token', record.value.tokenId), removes: true };
    case 'ZkMigrationStateRecord':
      return { key: 'zk-migration', removes: false };
    default:
      return undefined;
  }
}

function identity(kind: string, ...parts: (string | number)[]): string {
  return textKey(`${kind}:${JSON.stringify(parts)}`);
}
