/** Builds ShareGroupDescribe responses from committed state. */
import type { Offset } from '../../runtime/timeline.ts';
import { simpleAssignor } from '../assignors/simple.ts';
import type { GroupState } from '../group-state.ts';
import { withTopicNames } from '../modern/topic-names.ts';
import { existingShareGroup } from './find-group.ts';

export type DescribedShareGroup = ReturnType<typeof describeShareGroup>;

/** @throws GROUP_ID_NOT_FOUND if the group does not exist or is not a share group */
export function describeShareGroup(state: GroupState, groupId: string, committed: Offset) {
  const group = existingShareGroup(state, groupId, committed);
  const { epoch, assignmentEpoch } = group.epochs(committed);
  const members = Array.from(group.members.values(committed), ({ memberId, subscription, current }) => {
    const assigned = new Map(Array.from(current.assigned, ([topicId, epochs]) => [topicId, [...epochs.keys()]]));
    return {
      ...subscription,
      memberId,
      memberEpoch: current.epoch,
      assignment: withTopicNames(state.image(), assigned),
    };
  });
  const groupState = group.stateName(committed);
  return { groupId, groupState, groupEpoch: epoch, assignmentEpoch, assignorName: simpleAssignor.name, members };
}
