import { isDeepStrictEqual } from 'node:util';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { decodeAssignment, decodeSubscription } from '../consumer/classic-protocol.ts';
import type { Trigger } from '../rebalance-history.ts';
import type { ClassicGroup } from './group.ts';
import type { ClassicMember, Join } from './member.ts';
import { isOutdated, MAX_COMPARED_BYTES, namesOf } from './static-members.ts';

/** Why a member joins again although no rebalance is under way. Call it before `join` is applied to the member. */
export function triggerOfRejoin(image: MetadataImage, group: ClassicGroup, member: ClassicMember, join: Join): Trigger {
  const unexplained: Trigger = { cause: 'rejoined', member };
  const before = member.metadata(group.protocolName ?? '');
  const after = join.protocols.find(({ name }) => name === group.protocolName)?.metadata;
  if (!group.usesConsumerProtocol || after === undefined) return unexplained;
  if (Math.max(before.length, after.length, member.assignment.length) > MAX_COMPARED_BYTES) return unexplained;

  try {
    const { topics, ownedPartitions } = decodeSubscription(before);
    const hasSameTopics = isDeepStrictEqual(new Set(topics), new Set(decodeSubscription(after).topics));
    if (!hasSameTopics) return { cause: 'subscription-changed', member };
    if (!group.isIn('STABLE')) return unexplained;

    // A cooperative member rejoins once it has revoked the partitions that its last assignment lacks.
    const assigned = new Set(namesOf(decodeAssignment(member.assignment).assignedPartitions));
    const hasRevoked = namesOf(ownedPartitions).some((name) => !assigned.has(name));
    if (hasRevoked) return { ...unexplained, isFollowUp: true };

    return isOutdated(image, group) ? { cause: 'topics-changed' } : unexplained;
  } catch (failure) {
    if (failure instanceof DecodeError) return unexplained;
    throw failure;
  }
}
