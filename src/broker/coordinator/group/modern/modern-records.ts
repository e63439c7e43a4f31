/**
 * The record types for groups with server-side assignment, keyed by the names that Kafka uses for them. Every record
 * key starts with the group ID, and every record type is at version 0.
 */

import * as consumerGroup from '../../../../../protocol/schema/records/consumer-group.ts';
import * as shareGroup from '../../../../../protocol/schema/records/share-group.ts';
import * as streamsGroup from '../../../../../protocol/schema/records/streams-group.ts';
import type { Decoded, Message } from '../../../../../protocol/schema/table.ts';
import { keptCopy } from '../../../../common/collections/kept-copy.ts';
import { schemasByName } from '../../../../common/records/schemas-by-name.ts';
import { bodyOf, withPrefix } from '../../runtime/record-bytes.ts';
import type { Assignment } from '../assignors/assignor.ts';

const messages = schemasByName({ ...consumerGroup, ...shareGroup, ...streamsGroup });

type Messages = typeof messages;
type KindOf<Name> = Name extends `${infer K}Key` ? K : never;
/** Each kind has two schemas: `ShareGroupMetadata` has `ShareGroupMetadataKey` and `ShareGroupMetadataValue`. */
type Kind = KindOf<keyof Messages>;
export type KeyOf<K extends Kind> = Decoded<Messages[`${K}Key`]>;
export type ValueOf<K extends Kind> = Decoded<Messages[`${K}Value`]>;

interface RecordOf<K extends Kind> {
  readonly kind: K;
  readonly key: KeyOf<K>;
  /** The record value, or null if the record is a tombstone. */
  readonly value: ValueOf<K> | null;
}

export type ModernRecord = { [K in Kind]: RecordOf<K> }[Kind];

const kinds: ReadonlyMap<number, Kind> = new Map(
  Object.values(messages).map(({ apiKey, name }) => [apiKey!, name.replace(/(Key|Value)$/, '') as Kind]),
);

export type ModernGroupType = 'consumer' | 'share' | 'streams';

export function groupTypeOf({ kind }: ModernRecord): ModernGroupType {
  if (kind.startsWith('Consumer')) return 'consumer';
  return kind.startsWith('Streams') ? 'streams' : 'share';
}

/** Creates the records that have the same fields in all three group types. */
export function commonRecords(type: 'Consumer' | 'Share' | 'Streams') {
  return {
    assignmentRecord(groupId: string, assignmentEpoch: number, assignmentTimestamp: number): ModernRecord {
      const value = { assignmentEpoch, assignmentTimestamp };
      return { kind: `${type}GroupTargetAssignmentMetadata`, key: { groupId }, value };
    },
    /** Returns a member's tombstones in the order that Kafka requires. */
    memberTombstones(groupId: string, memberId: string): ModernRecord[] {
      const key = { groupId, memberId };
      return [
        { kind: `${type}GroupCurrentMemberAssignment`, key, value: null },
        { kind: `${type}GroupTargetAssignmentMember`, key, value: null },
        { kind: `${type}GroupMemberMetadata`, key, value: null },
      ];
    },
  };
}

/** Also creates the records that consumer groups and share groups have in common. */
export function partitionRecords(type: 'Consumer' | 'Share') {
  return {
    ...commonRecords(type),
    epochRecord(groupId: string, { epoch, metadataHash }: { epoch: number; metadataHash: bigint }): ModernRecord {
      return { kind: `${type}GroupMetadata`, key: { groupId }, value: { epoch, metadataHash } };
    },
    targetRecord(groupId: string, memberId: string, target: Assignment): ModernRecord {
      const topicPartitions = Array.from(target, ([topicId, partitions]) => ({ topicId, partitions: [...partitions] }));
      return { kind: `${type}GroupTargetAssignmentMember`, key: { groupId, memberId }, value: { topicPartitions } };
    },
  };
}

const VERSION = 0;

function messagesOf(kind: Kind): { readonly key: Message; readonly value: Message } {
  return { key: messages[`${kind}Key`], value: messages[`${kind}Value`] };
}

export function encodeModern({ kind, key, value }: ModernRecord): { key: Buffer; value: Buffer | null } {
  const message = messagesOf(kind);
  return {
    key: withPrefix(message.key.apiKey!, message.key, VERSION, key),
    value: value === null ? null : withPrefix(VERSION, message.value, VERSION, value),
  };
}

/** Returns null if the record type is not one of `messages`. */
export function decodeModern(type: number, key: Buffer, value: Buffer | null): ModernRecord | null {
  const kind = kinds.get(type);
  if (kind === undefined) return null;
  const message = messagesOf(kind);
  const decoded = {
    kind,
    key: bodyOf(message.key, VERSION, key),
    // Copy the value, because members keep references to parts of it, which would otherwise keep the whole read buffer
    // in memory.
    value: value === null ? null : bodyOf(message.value, VERSION, keptCopy(value)),
  };
  // The cast is safe: key and value were decoded with the schemas of `kind`.
  return decoded as ModernRecord;
}
