/**
 * Encodes and decodes records of __consumer_offsets. A key is the record type (int16) and a body; a value is the
 * version (int16) and a body. A null value is a tombstone.
 */

import {
  groupMetadataKey,
  groupMetadataValue,
  legacyOffsetCommitKey,
  legacyOffsetCommitValue,
  offsetCommitKey,
  offsetCommitValue,
} from '../../../../protocol/schema/records/consumer-offsets.ts';
import type { Decoded, Message } from '../../../../protocol/schema/table.ts';
import { DecodeError } from '../../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { ZERO_UUID } from '../../../../protocol/wire/uuid-text.ts';
import { keptCopy } from '../../../common/collections/kept-copy.ts';
import { MetadataVersion } from '../../metadata/features.ts';
import { bodyOf, withPrefix } from '../runtime/record-bytes.ts';
import type { RecordSerde } from '../runtime/shard.ts';
import { decodeModern, encodeModern, type ModernRecord } from './modern/modern-records.ts';

export type OffsetCommitValue = Decoded<typeof offsetCommitValue>;
export type GroupMetadataValue = Decoded<typeof groupMetadataValue>;

export interface OffsetCommitRecord {
  readonly kind: 'offsetCommit';
  readonly key: Decoded<typeof offsetCommitKey>;
  readonly value: OffsetCommitValue | null;
}

export interface GroupMetadataRecord {
  readonly kind: 'groupMetadata';
  readonly key: Decoded<typeof groupMetadataKey>;
  readonly value: GroupMetadataValue | null;
}

export type GroupRecord = OffsetCommitRecord | GroupMetadataRecord | ModernRecord;

const LEGACY_OFFSET_COMMIT = 0;
const OFFSET_COMMIT = 1;
const GROUP_METADATA = 2;

const KEY_VERSION = 0;
/** The record versions that Kafka writes. */
const GROUP_METADATA_VERSION = 3;
const OFFSET_COMMIT_VERSION = 4;
/** The last offset record version without a topic ID. Kafka 3.3 and 3.4 cannot load later versions. */
const INFLEXIBLE_OFFSET_COMMIT_VERSION = 3;
/** The only offset record version with an expiry time. Clients can set one in OffsetCommit versions up to 4. */
const EXPIRING_OFFSET_COMMIT_VERSION = 1;
const NO_EXPIRY = -1;

/** @param metadataVersion the finalized feature level, which determines the version of offset records */
export const groupRecordSerde = (metadataVersion: () => number): RecordSerde<GroupRecord> => ({
  encode(record) {
    switch (record.kind) {
      case 'offsetCommit': {
        const expires = record.value !== null && record.value.expireTimestamp !== NO_EXPIRY;
        const current =
          metadataVersion() >= MetadataVersion.FLEXIBLE_RECORDS
            ? OFFSET_COMMIT_VERSION
            : INFLEXIBLE_OFFSET_COMMIT_VERSION;
        const version = expires ? EXPIRING_OFFSET_COMMIT_VERSION : current;
        return {
          key: withPrefix(OFFSET_COMMIT, offsetCommitKey, KEY_VERSION, record.key),
          value: record.value === null ? null : withPrefix(version, offsetCommitValue, version, record.value),
        };
      }
      case 'groupMetadata':
        return {
          key: withPrefix(GROUP_METADATA, groupMetadataKey, KEY_VERSION, record.key),
          value:
            record.value === null
              ? null
              : withPrefix(GROUP_METADATA_VERSION, groupMetadataValue, GROUP_METADATA_VERSION, record.value),
        };
      default:
        return encodeModern(record);
    }
  },

  decode(key, value) {
    if (key === null) throw new DecodeError('__consumer_offsets record has no key');
    const type = new Reader(key).int16();
    switch (type) {
      case LEGACY_OFFSET_COMMIT: {
        const legacy = value === null ? null : versioned(legacyOffsetCommitValue, value);
        return {
          kind: 'offsetCommit',
          key: bodyOf(legacyOffsetCommitKey, KEY_VERSION, key),
          value: legacy === null ? null : newOffsetCommitValue(legacy),
        };
      }
      case OFFSET_COMMIT:
        return {
          kind: 'offsetCommit',
          key: bodyOf(offsetCommitKey, KEY_VERSION, key),
          value: value === null ? null : versioned(offsetCommitValue, value),
        };
      case GROUP_METADATA:
        return {
          kind: 'groupMetadata',
          key: bodyOf(groupMetadataKey, KEY_VERSION, key),
          // Copy the value, because the group keeps a reference to these bytes, and a slice would keep the whole read
          // buffer in memory.
          value: value === null ? null : versioned(groupMetadataValue, keptCopy(value)),
        };
      default:
        return decodeModern(type, key, value);
    }
  },
});

/** Builds a complete offset commit value, with defaults for missing fields. */
export function newOffsetCommitValue(
  value: Pick<OffsetCommitValue, 'offset' | 'metadata' | 'commitTimestamp'> & Partial<OffsetCommitValue>,
): OffsetCommitValue {
  return { leaderEpoch: -1, expireTimestamp: NO_EXPIRY, topicId: ZERO_UUID, seenEpoch: -1, ...value };
}

export function offsetTombstone(group: string, topic: string, partition: number): OffsetCommitRecord {
  return { kind: 'offsetCommit', key: { group, topic, partition }, value: null };
}

export function groupTombstone(group: string): GroupMetadataRecord {
  return { kind: 'groupMetadata', key: { group }, value: null };
}

function versioned<M extends Message>(message: M, bytes: Buffer): Decoded<M> {
  return bodyOf(message, new Reader(bytes).int16(), bytes);
}
