/**
 * The partitions for which a share group has state on the share coordinators (record type 15). Each change is recorded
 * before the coordinators are called and confirmed afterwards, so a crash between the two steps cannot leave untracked
 * state.
 */
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { type Assignment, toAssignment } from '../assignors/assignor.ts';
import type { ModernRecord, ValueOf } from '../modern/modern-records.ts';

export interface StatePartitions {
  /** Partitions whose initialization has started but has not been confirmed yet. */
  readonly initializing: Assignment;
  /** Partitions whose share state has been initialized. Only these partitions can be assigned to members. */
  readonly initialized: Assignment;
  /** The IDs of topics whose share state is being deleted, where the deletion has not been confirmed yet. */
  readonly deleting: ReadonlySet<string>;
}

export const NO_STATE_PARTITIONS: StatePartitions = {
  initializing: new Map(),
  initialized: new Map(),
  deleting: new Set(),
};

export function fromStatePartitionsRecord(value: ValueOf<'ShareGroupStatePartitionMetadata'>): StatePartitions {
  return {
    initializing: toAssignment(value.initializingTopics),
    initialized: toAssignment(value.initializedTopics),
    deleting: new Set(value.deletingTopics.map(({ topicId }) => topicId)),
  };
}

/**
 * Builds the record that lists the group's partitions with share state. Deleted topics are omitted, because the share
 * coordinators remove their state automatically.
 */
export function statePartitionsRecord(
  groupId: string,
  { initializing, initialized, deleting }: StatePartitions,
  { topicsById }: MetadataImage,
): ModernRecord {
  const named = (topicId: string) => {
    const topicName = topicsById.get(topicId)?.name;
    return topicName === undefined ? [] : [{ topicId, topicName }];
  };
  const withPartitions = (topics: Assignment) =>
    [...topics].flatMap(([id, partitions]) => named(id).map((topic) => ({ ...topic, partitions: [...partitions] })));
  const value = {
    initializingTopics: withPartitions(initializing),
    initializedTopics: withPartitions(initialized),
    deletingTopics: [...deleting].flatMap(named),
  };
  return { kind: 'ShareGroupStatePartitionMetadata', key: { groupId }, value };
}

/** Returns the IDs of all topics for which the group may have state on the share coordinators. */
export function topicsWithState({ initializing, initialized, deleting }: StatePartitions): Set<string> {
  return new Set([...initializing.keys(), ...initialized.keys(), ...deleting]);
}

export function startInitializing(before: StatePartitions, partitions: Assignment): StatePartitions {
  const deleting = new Set([...before.deleting].filter((topicId) => !partitions.has(topicId)));
  return { ...before, initializing: union(before.initializing, partitions), deleting };
}

export function endInitializing(before: StatePartitions, partitions: Assignment): StatePartitions {
  const initializing = difference(before.initializing, partitions);
  return { ...before, initializing, initialized: union(before.initialized, partitions) };
}

export function startDeleting(before: StatePartitions, topicIds: ReadonlySet<string>): StatePartitions {
  const others = (topics: Assignment) => new Map([...topics].filter(([topicId]) => !topicIds.has(topicId)));
  return {
    initializing: others(before.initializing),
    initialized: others(before.initialized),
    deleting: new Set([...before.deleting, ...topicIds]),
  };
}

export function endDeleting(before: StatePartitions, topicIds: ReadonlySet<string>): StatePartitions {
  return { ...before, deleting: new Set([...before.deleting].filter((topicId) => !topicIds.has(topicId))) };
}

function union(a: Assignment, b: Assignment): Assignment {
  const all = new Map(a);
  for (const [topicId, partitions] of b) {
    all.set(
      topicId,
      [...new Set([...(a.get(topicId) ?? []), ...partitions])].sort((x, y) => x - y),
    );
  }
  return all;
}

export function difference(a: Assignment, b: Assignment): Assignment {
  const rest = new Map<string, number[]>();
  for (const [topicId, partitions] of a) {
    const others = new Set(b.get(topicId));
    const left = partitions.filter((partition) => !others.has(partition));
    if (left.length > 0) rest.set(topicId, left);
  }
  return rest;
}
