/**
 * Encodes and decodes __share_group_state records. A snapshot holds the full state of a share partition, and an update
 * holds the changes since the previous record. A snapshot tombstone deletes the state.
 */
import {
  shareSnapshotKey,
  shareSnapshotValue,
  shareUpdateKey,
  shareUpdateValue,
} from '../../../../protocol/schema/records/share-state.ts';
import { DecodeError } from '../../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { bodyOf, withPrefix } from '../runtime/record-bytes.ts';
import type { RecordSerde } from '../runtime/shard.ts';
import type { SharePartitionKey, StateBatch } from './persister.ts';

export interface ShareUpdate {
  readonly snapshotEpoch: number;
  readonly leaderEpoch: number;
  /** See `StoredState.seenEpoch`. Stored only if `leaderEpoch` is lower. */
  readonly seenEpoch?: number;
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
  readonly stateBatches: readonly StateBatch[];
}

export interface ShareSnapshot extends ShareUpdate {
  readonly stateEpoch: number;
  readonly createTimestamp: number;
  /**
   * The time at which the snapshot was written. It is later than `createTimestamp` if an unchanged snapshot was
   * rewritten to allow older records to be deleted.
   */
  readonly writeTimestamp: number;
}

export type ShareRecord =
  | { readonly kind: 'snapshot'; readonly key: SharePartitionKey; readonly value: ShareSnapshot | null }
  | { readonly kind: 'update'; readonly key: SharePartitionKey; readonly value: ShareUpdate };

const SNAPSHOT = 0;
const UPDATE = 1;
const VERSION = 0;

export const shareRecordSerde: RecordSerde<ShareRecord> = {
  encode({ kind, key, value }) {
    if (kind === 'update') {
      return {
        key: withPrefix(UPDATE, shareUpdateKey, VERSION, key),
        value: withPrefix(VERSION, shareUpdateValue, VERSION, value),
      };
    }
    return {
      key: withPrefix(SNAPSHOT, shareSnapshotKey, VERSION, key),
      value: value === null ? null : withPrefix(VERSION, shareSnapshotValue, VERSION, value),
    };
  },

  decode(key, value) {
    if (key === null) throw new DecodeError('__share_group_state record has no key');
    if (value !== null && new Reader(value).int16() !== VERSION) return null;
    const type = new Reader(key).int16();
    if (type === SNAPSHOT) {
      const snapshot = value === null ? null : bodyOf(shareSnapshotValue, VERSION, value);
      return { kind: 'snapshot', key: bodyOf(shareSnapshotKey, VERSION, key), value: snapshot };
    }
    if (type !== UPDATE || value === null) return null;
    const update = bodyOf(shareUpdateValue, VERSION, value);
    return { kind: 'update', key: bodyOf(shareUpdateKey, VERSION, key), value: update };
  },
};
