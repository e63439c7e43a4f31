/** The subscriptions and assignments of classic members, as their clients encode them. Topics are named, not identified. */
import { decodePayload } from '../../../../../protocol/codec.ts';
import { consumerProtocolAssignment } from '../../../../../protocol/schema/records/consumer-protocol-assignment.ts';
import { consumerProtocolSubscription } from '../../../../../protocol/schema/records/consumer-protocol-subscription.ts';
import type { Decoded, Message } from '../../../../../protocol/schema/table.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../../../protocol/wire/reader.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { withPrefix } from '../../runtime/record-bytes.ts';
import type { Assignment } from '../assignors/assignor.ts';
import type { ReportedPartitions } from '../modern/current-assignment.ts';

/** Later versions begin with the fields of this one. */
const LATEST_VERSION = 3;

type NamedPartitions = readonly { readonly topic: string; readonly partitions: readonly number[] }[];

/** @throws DecodeError */
export function decodeSubscription(metadata: Buffer): Decoded<typeof consumerProtocolSubscription> {
  return decodeVersioned(consumerProtocolSubscription, metadata);
}

/** @throws DecodeError */
export function decodeAssignment(assignment: Buffer): Decoded<typeof consumerProtocolAssignment> {
  return decodeVersioned(consumerProtocolAssignment, assignment);
}

/** @param metadata the member's subscription, which has the version that it understands */
export function encodeAssignment({ topicsById }: MetadataImage, assignment: Assignment, metadata: Buffer): Buffer {
  const assignedPartitions = [...assignment].flatMap(([topicId, partitions]) => {
    const topic = topicsById.get(topicId)?.name;
    return topic === undefined ? [] : [{ topic, partitions: [...partitions] }];
  });
  const version = versionOf(metadata);
  return withPrefix(version, consumerProtocolAssignment, version, { assignedPartitions });
}

/** Leaves out topics that do not exist. */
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
  if (version < 0) throw new DecodeError(`the consumer protocol has no version ${version}`);
  return Math.min(version, LATEST_VERSION);
}
