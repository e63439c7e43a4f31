/**
 * Encodes and decodes the data that classic consumers exchange in JoinGroup and SyncGroup (`ConsumerProtocol`). The
 * data consists of a version number followed by a body.
 */
import { decodePayload, encodeWhole } from '../../../protocol/codec.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../protocol/schema/records/consumer-protocol.ts';
import { type Decoded, type Encodable, type Message, versionRange } from '../../../protocol/schema/table.ts';
import { byTopic, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../protocol/wire/reader.ts';

/**
 * Version 1 is the first subscription version that lists the member's owned partitions. With eager rebalancing, that
 * list is always empty.
 */
const VERSION = 1;

export function writeSubscription(topics: readonly string[], userData: Buffer | null = null): Buffer {
  return write(consumerProtocolSubscription, { topics: [...topics], userData });
}

/**
 * Each member's subscribed topics. Invalid metadata counts as an empty subscription, so that the rest of the group can
 * proceed.
 */
export function subscriptionsOf(
  members: readonly { readonly memberId: string; readonly metadata: Buffer }[],
): Map<string, string[]> {
  return new Map(members.map(({ memberId, metadata }) => [memberId, readSubscription(metadata)]));
}

/** Returns the topics in an encoded subscription, or an empty list if it cannot be decoded. */
export function readSubscription(bytes: Buffer): string[] {
  return readableSubscription(bytes)?.topics ?? [];
}

/** Returns undefined if the subscription cannot be decoded. */
export function readableSubscription(bytes: Buffer): Decoded<typeof consumerProtocolSubscription> | undefined {
  try {
    return read(consumerProtocolSubscription, bytes);
  } catch (failure) {
    if (failure instanceof DecodeError) return undefined;
    throw failure;
  }
}

export function writeAssignment(partitions: readonly TopicPartition[]): Buffer {
  const assignedPartitions = byTopic(partitions).map(([topic, indexes]) => ({ topic, partitions: indexes }));
  return write(consumerProtocolAssignment, { assignedPartitions });
}

/**
 * Decodes the partitions assigned to a member. An empty buffer means that no partitions are assigned. Throws
 * `DecodeError` if the bytes are invalid.
 */
export function readAssignment(bytes: Buffer): TopicPartition[] {
  if (bytes.length === 0) return [];
  return read(consumerProtocolAssignment, bytes).assignedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );
}

/** Treats an invalid assignment as empty, since a group leader can send arbitrary bytes. */
export function readableAssignment(bytes: Buffer): TopicPartition[] {
  try {
    return readAssignment(bytes);
  } catch (failure) {
    if (failure instanceof DecodeError) return [];
    throw failure;
  }
}

function write<M extends Message>(message: M, value: Encodable<M>): Buffer {
  const prefix = Buffer.alloc(2);
  prefix.writeInt16BE(VERSION);
  return Buffer.concat([prefix, encodeWhole(message, VERSION, value)]);
}

/** Newer versions only append fields, so they can be read with the highest known version. */
function read<M extends Message>(message: M, bytes: Buffer): Decoded<M> {
  const { low, high } = versionRange(message.versions);
  const version = new Reader(bytes).int16();
  if (version < low) throw new DecodeError(`unsupported ${message.name} version ${version}`);
  return decodePayload(message, Math.min(version, high), bytes);
}
