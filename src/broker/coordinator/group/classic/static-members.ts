/** What a static member's restart requires besides replacing the member (KIP-345). */
import { isDeepStrictEqual } from 'node:util';
import { partitionName } from '../../../../../protocol/topic-partition.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { toCoordinatorError } from '../../runtime/errors.ts';
import { decodeAssignment, decodeSubscription, type NamedPartitions } from '../consumer/classic-protocol.ts';
import type { JoinResult } from '../requests.ts';
import type { ClassicGroups, GroupDecision } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import type { ClassicMember, Join } from './member.ts';
import { STANDARD_ASSIGNORS } from './protocols.ts';

/** Larger subscriptions are not compared, because they would be decoded on the event loop. */
export const MAX_COMPARED_BYTES = 1024 * 1024;

/**
 * Whether partitions would stay without an owner if `member` simply took over the assignment of `old`: it subscribes to
 * other topics, `old` stopped between the two rounds of a cooperative rebalance, or `old` was the leader and missed a
 * change to the topics.
 */
export function needsNewAssignment(
  image: MetadataImage,
  group: ClassicGroup,
  old: ClassicMember,
  member: ClassicMember,
): boolean {
  const oldMetadata = old.metadata(group.protocolName ?? '');
  const metadata = member.metadata(group.protocolName ?? '');
  if (!group.usesConsumerProtocol || Math.max(oldMetadata.length, metadata.length) > MAX_COMPARED_BYTES) return false;

  try {
    const { topics, ownedPartitions } = decodeSubscription(oldMetadata);
    if (!isDeepStrictEqual(new Set(topics), new Set(decodeSubscription(metadata).topics))) return true;
    if (group.isLeader(member.memberId) && isOutdated(image, group)) return true;

    const unassigned = new Set(namesOf(ownedPartitions));
    // The old member comes first, because it has usually kept all of its partitions.
    for (const { assignment } of [old, ...group.members()]) {
      if (unassigned.size === 0) break;
      if (assignment.length === 0) continue;
      for (const name of namesOf(decodeAssignment(assignment).assignedPartitions)) unassigned.delete(name);
    }
    return unassigned.size > 0;
  } catch (failure) {
    if (failure instanceof DecodeError) return false;
    throw failure;
  }
}

/**
 * Whether the assignment was computed for other partition counts. Only the leader watches them, and a restarted one
 * takes the current counts for those of the assignment.
 * @throws DecodeError
 */
export function isOutdated({ topicsByName }: MetadataImage, group: ClassicGroup): boolean {
  const { subscribedTopics, protocolName } = group;
  if (subscribedTopics === null || !STANDARD_ASSIGNORS.has(protocolName)) return false;

  const counts = new Map<string, number>();
  for (const { assignment } of group.members()) {
    if (assignment.length === 0) continue;
    for (const { topic, partitions } of decodeAssignment(assignment).assignedPartitions) {
      counts.set(topic, (counts.get(topic) ?? 0) + partitions.length);
    }
  }
  return [...subscribedTopics].some(
    (name) => (counts.get(name) ?? 0) !== (topicsByName.get(name)?.partitions.size ?? 0),
  );
}

export function* namesOf(topics: NamedPartitions): Generator<string> {
  for (const { topic, partitions } of topics) {
    for (const partition of partitions) yield partitionName({ topic, partition });
  }
}

/**
 * Lets a static member join a rebalance, and puts its new ID into the stored generation before it responds. Otherwise a
 * coordinator that takes over during the rebalance would know the instance by its old ID, and fence the member, which
 * is fatal for it.
 * @param enter adds the member, and writes no records
 */
export function withStoredId(
  groups: ClassicGroups,
  join: Join,
  memberId: string,
  enter: (join: Join) => GroupDecision,
): GroupDecision {
  const saved = groups.saved(join.groupId);
  const old = saved?.members.find(({ groupInstanceId }) => groupInstanceId === join.groupInstanceId);
  if (!saved || old === undefined) return enter(join);

  const leader = saved.leader === old.memberId ? memberId : saved.leader;
  const members = saved.members.map((member) => (member === old ? { ...old, memberId } : member));
  return respondAfterWrite(join, (held) => ({
    ...enter(held),
    records: [{ kind: 'groupMetadata', key: { group: join.groupId }, value: { ...saved, leader, members } }],
  }));
}

/**
 * Holds back the response to `join`, which any later operation may send, until the decision's records are committed. If
 * they are not, the member joins again without an ID.
 */
export function respondAfterWrite(join: Join, decide: (held: Join) => GroupDecision): GroupDecision {
  const written = Promise.withResolvers<void>();
  const reply = (result: JoinResult): void => void written.promise.then(() => join.reply(result));
  const decision = decide({ ...join, reply });
  return {
    ...decision,
    onCompleted: (error) => {
      if (error !== null) join.reply({ error: toCoordinatorError(error), memberId: '' });
      written.resolve();
      decision.onCompleted?.(error);
    },
  };
}
