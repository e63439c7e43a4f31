/**
 * The wire format of classic members' subscriptions and assignments, which identify topics by name rather than by ID.
 */

import { decodePayload } from '../../../../../protocol/codec.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../../../protocol/schema/records/consumer-protocol.ts';
import type { Decoded, Message } from '../../../../../protocol/schema/table.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../../../protocol/wire/reader.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { withPrefix } from '../../runtime/record-bytes.ts';
import type { Assignment } from '../assignors/assignor.ts';
import type { ClassicMemberInit } from '../classic/member.ts';
import type { ReportedPartitions } from '../modern/current-assignment.ts';
import type { Subscription } from './consumer-records.ts';

/**
 * The latest schema version that Samsa supports. Newer versions only append fields, so they can be decoded with this
 * version's schema.
 */
const LATEST_VERSION = 3;

export type NamedPartitions = readonly { readonly topic: string; readonly partitions: readonly number[] }[];

/** @throws DecodeError */
export function decodeSubscription(metadata: Buffer): Decoded<typeof consumerProtocolSubscription> {
  return decodeVersioned(consumerProtocolSubscription, metadata);
}

/** @throws DecodeError */
export function decodeAssignment(assignment: Buffer): Decoded<typeof consumerProtocolAssignment> {
  return decodeVersioned(consumerProtocolAssignment, assignment);
}

/**
 * @param metadata the member's encoded subscription. The assignment is encoded with a schema version based on the
 * subscription's version.
 */
export function encodeAssignment({ topicsById }: MetadataImage, assignment: Assignment, metadata: Buffer): Buffer {
  const assignedPartitions = [...assignment].flatMap(([topicId, partitions]) => {
    const topic = topicsById.get(topicId)?.name;
    return topic === undefined ? [] : [{ topic, partitions: [...partitions] }];
  });
  const version = versionOf(metadata);
  return withPrefix(version, consumerProtocolAssignment, version, { assignedPartitions });
}

/** Converts topic names to IDs, omitting topics that do not exist. */
export function toTopicIds({ topicsByName }: MetadataImage, named: NamedPartitions): ReportedPartitions {
  return named.flatMap(({ topic, partitions }) => {
    const topicId = topicsByName.get(topic)?.id;
    return topicId === undefined ? [] : [{ topicId, partitions }];
  });
}

function decodeVersioned<M extends Message>(message: M, bytes: Buffer): Decoded<M> {
  return decodePayload(message, versionOf(bytes), bytes);
}

function versionOf(bytes: Buffer): number {
  const version = new Reader(bytes).int16();
  if (version < 0) throw new DecodeError(`invalid consumer protocol version ${version}`);
  return Math.min(version, LATEST_VERSION);
}

/**
 * Converts what a classic member sent when it joined. Its first protocol is the one in use.
 * @param old the member's previous subscription
 * @throws DecodeError
 */
export function classicSubscription(
  member: ClassicMemberInit,
  old: Subscription,
): { subscription: Subscription; reported: NamedPartitions } {
  const { protocols, sessionTimeoutMs, rebalanceTimeoutMs, clientId, clientHost } = member;
  const { topics, ownedPartitions, rackId } = decodeSubscription(protocols[0]!.metadata);
  const supportedProtocols = protocols.map(({ name, metadata }) => ({ name, metadata }));
  const subscription: Subscription = {
    instanceId: member.groupInstanceId ?? old.instanceId,
    rackId: rackId || old.rackId,
    clientId,
    clientHost,
    subscribedTopicNames: [...new Set(topics)].sort(),
    subscribedTopicRegex: '',
    rebalanceTimeoutMs,
    serverAssignor: old.serverAssignor,
    classicMemberMetadata: { sessionTimeoutMs, supportedProtocols },
  };
  return { subscription, reported: ownedPartitions };
}
