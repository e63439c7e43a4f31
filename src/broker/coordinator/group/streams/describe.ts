/** StreamsGroupDescribe, from committed records. */
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { Offset } from '../../runtime/timeline.ts';
import type { GroupState } from '../group-state.ts';
import { checkedTopology } from './check-topology.ts';
import type { StreamsGroup, StreamsMember, TaskOffsets } from './streams-group.ts';
import { streamsAssignor } from './targets.ts';
import { listed, listedOwned } from './tasks.ts';
import { bySubtopologyId, type InternalTopic, type Subtopology, type Topology, withoutTags } from './topology.ts';

export type DescribedStreamsGroup = ReturnType<typeof describeStreamsGroup>;

/** @throws GROUP_ID_NOT_FOUND, also for groups of another type */
export function describeStreamsGroup(state: GroupState, groupId: string, committed: Offset) {
  const group = state.streamsGroup(groupId, committed);
  if (group === undefined) throw state.notFound(groupId, 'streams', committed);
  const { epoch, assignmentEpoch } = group.epochs(committed);
  const topology = group.topology(committed);
  return {
    groupId,
    groupState: group.stateName(committed),
    groupEpoch: epoch,
    assignmentEpoch,
    assignorName: streamsAssignor.name,
    topology: topology && {
      epoch: topology.epoch,
      subtopologies: subtopologiesOf(state, group, topology).map(describeSubtopology),
    },
    members: Array.from(group.members.values(committed), (member) => describeMember(group, member, committed)),
  };
}

/** With the partition counts of internal topics if the topology can run. Otherwise as it was sent. */
function subtopologiesOf(state: GroupState, group: StreamsGroup, topology: Topology): Subtopology[] {
  try {
    const { problem, subtopologies } = checkedTopology(state, group, topology);
    if (problem === null) return [...subtopologies.values()];
  } catch (failure) {
    // A topology turns out to be invalid only when its source topics exist. Its members are told so.
    if (!(failure instanceof KafkaError)) throw failure;
  }
  return topology.subtopologies.toSorted(bySubtopologyId);
}

function describeSubtopology(subtopology: Subtopology) {
  const byName = (a: InternalTopic, b: InternalTopic): number => (a.name < b.name ? -1 : 1);
  return {
    subtopologyId: subtopology.subtopologyId,
    sourceTopics: subtopology.sourceTopics.toSorted(),
    repartitionSinkTopics: subtopology.repartitionSinkTopics.toSorted(),
    stateChangelogTopics: subtopology.stateChangelogTopics.toSorted(byName),
    repartitionSourceTopics: subtopology.repartitionSourceTopics.toSorted(byName),
  };
}

function describeMember(group: StreamsGroup, { memberId, subscription, current }: StreamsMember, committed: Offset) {
  const { rebalanceTimeoutMs: _, ...details } = withoutTags(subscription);
  const reported = group.taskOffsets.get(memberId);
  return {
    memberId,
    memberEpoch: current.epoch,
    ...details,
    taskOffsets: describeOffsets(reported?.offsets),
    taskEndOffsets: describeOffsets(reported?.endOffsets),
    assignment: listedOwned(current.assigned),
    targetAssignment: listed(group.target(memberId, committed)),
    isClassic: false,
  };
}

function describeOffsets(offsets: TaskOffsets = new Map()) {
  return [...offsets.keys()]
    .sort()
    .flatMap((subtopologyId) =>
      [...offsets.get(subtopologyId)!]
        .sort(([a], [b]) => a - b)
        .map(([partition, offset]) => ({ subtopologyId, partition, offset })),
    );
}
