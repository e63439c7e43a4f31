import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { Offset } from '../../runtime/timeline.ts';
import type { GroupState } from '../group-state.ts';
import { withTopicNames } from '../modern/topic-names.ts';
import type { ConsumerMember } from './consumer-group.ts';
import { preferredAssignor } from './targets.ts';

export type DescribedConsumerGroup = ReturnType<typeof describeConsumerGroup>;

const MemberType = { CLASSIC: 0, CONSUMER: 1 } as const;

/** @throws GROUP_ID_NOT_FOUND unless the ID belongs to a consumer group */
export function describeConsumerGroup(state: GroupState, groupId: string, committed: Offset) {
  const group = state.existing('consumer', groupId, committed);
  const { epoch, assignmentEpoch } = group.epochs(committed);
  const members = [...group.members.values(committed)];
  const image = state.image();
  return {
    groupId,
    groupState: group.stateName(committed),
    groupEpoch: epoch,
    assignmentEpoch,
    assignorName: preferredAssignor(state, members),
    members: members.map((member) => describeMember(image, member, group.target(member.memberId, committed))),
  };
}

function describeMember(
  image: MetadataImage,
  { memberId, subscription, current }: ConsumerMember,
  target: ReadonlyMap<string, readonly number[]>,
) {
  // Include the partitions that are being revoked, because a member owns them until the revocation is complete.
  const owned = new Map<string, number[]>();
  for (const partitions of [current.assigned, current.revoking]) {
    for (const [topicId, epochs] of partitions) owned.set(topicId, [...(owned.get(topicId) ?? []), ...epochs.keys()]);
  }
  return {
    memberId,
    memberEpoch: current.epoch,
    instanceId: subscription.instanceId,
    rackId: subscription.rackId,
    clientId: subscription.clientId,
    clientHost: subscription.clientHost,
    subscribedTopicNames: subscription.subscribedTopicNames,
    subscribedTopicRegex: subscription.subscribedTopicRegex,
    assignment: withTopicNames(image, owned),
    targetAssignment: withTopicNames(image, target),
    memberType: subscription.classicMemberMetadata === null ? MemberType.CONSUMER : MemberType.CLASSIC,
  };
}
