/** Builds StreamsGroupDescribe responses from committed state. */
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { Offset } from '../../runtime/timeline.ts';
import type { GroupState } from '../group-state.ts';
import { checkedTopology } from './check-topology.ts';
import type { StreamsGroup, StreamsMember, TaskOffsets } from './streams-group.ts';
import { streamsAssignor } from './targets.ts';
import { listed, listedOwned } from './tasks.ts';
import { bySubtopologyId, type InternalTopic, type Subtopology, type Topology, withoutTags } from './topology.ts';

export type DescribedStreamsGroup = ReturnType<typeof describeStreamsGroup>;

/** @throws GROUP_ID_NOT_FOUND unless the ID belongs to a streams group */
export function describeStreamsGroup(state: GroupState, groupId: string, committed: Offset) {
  const group = state.existing('streams', groupId, committed);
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

/**
 * Returns the subtopologies with their internal topics' partition counts resolved. If the topology cannot run, returns
 * them unresolved.
 */
function subtopologiesOf(state: GroupState, group: StreamsGroup, topology: Topology): Subtopology[] {
  try {
    const { problem, subtopologies } = checkedTopology(state, group, topology);
    if (problem === null) return [...subtopologies.values()];
  } catch (failure) {
    // Ignore an invalid topology here, so that the group can still be described. Some topology errors appear only once
    // the source topics exist, and members learn of them from their heartbeat responses.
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
    // A member keeps running a task until it has acknowledged the revocation.
    assignment: listedOwned(current.assigned, current.revoking),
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
