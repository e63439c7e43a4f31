import { LeaderRecoveryState, NO_LEADER } from '../../../../protocol/constants.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { withChanges } from '../../../common/collections/layered-map.ts';
import type { Change, MetadataImage, PartitionRegistration, TopicChange, TopicImage } from './image.ts';
import { DirectoryId } from './image.ts';
import type { metadataRecords } from './records.ts';

type PartitionValue = Decoded<(typeof metadataRecords)['PartitionRecord']>;
type PartitionChangeValue = Decoded<(typeof metadataRecords)['PartitionChangeRecord']>;

/** Sentinel values that a PartitionChangeRecord uses to leave a field unchanged. */
export const NO_LEADER_CHANGE = -2;
const NO_RECOVERY_STATE_CHANGE = -1;

interface EditedTopic {
  readonly id: string;
  readonly name: string;
  readonly before: TopicImage | undefined;
  readonly partitions: Map<number, PartitionRegistration>;
  readonly changed: Set<number>;
}

/** A shared empty list, to save memory. */
const NONE: readonly never[] = Object.freeze([]);

/** Replays records about topics and partitions. */
export class TopicsBuilder {
  readonly #from: MetadataImage;
  readonly #edited = new Map<string, EditedTopic>();
  readonly #removed = new Map<string, TopicImage>();

  constructor(from: MetadataImage) {
    this.#from = from;
  }

  add(id: string, name: string): void {
    if (this.#edited.has(id) || this.#from.topicsById.has(id)) {
      throw new Error(`TopicRecord for ${id}, which already exists`);
    }
    this.#edited.set(id, { id, name, before: undefined, partitions: new Map(), changed: new Set() });
  }

  addPartition(value: PartitionValue): void {
    const topic = this.#edit(value.topicId, 'PartitionRecord');
    topic.partitions.set(value.partitionId, registrationOf(value));
    topic.changed.add(value.partitionId);
  }

  changePartition(value: PartitionChangeValue): void {
    const topic = this.#edit(value.topicId, 'PartitionChangeRecord');
    const partition = topic.partitions.get(value.partitionId);
    if (partition === undefined) {
      const where = partitionName({ topic: topic.name, partition: value.partitionId });
      throw new Error(`PartitionChangeRecord for ${where}, which does not exist`);
    }
    topic.partitions.set(value.partitionId, mergeChange(partition, value));
    topic.changed.add(value.partitionId);
  }

  hasEdited(topicId: string): boolean {
    return this.#edited.has(topicId);
  }

  /** A partition as of the last replayed record. */
  partition(topicId: string, partition: number): PartitionRegistration | undefined {
    return (this.#edited.get(topicId) ?? this.#from.topicsById.get(topicId))?.partitions.get(partition);
  }

  /** Removes a topic and returns its name. */
  remove(id: string): string {
    const edited = this.#edited.get(id);
    const topic = edited === undefined ? this.#from.topicsById.get(id) : edited.before;
    const name = edited?.name ?? topic?.name;
    if (name === undefined || this.#removed.has(id)) throw new Error(`RemoveTopicRecord for unknown topic ID ${id}`);
    this.#edited.delete(id);
    if (topic !== undefined) this.#removed.set(id, topic);
    return name;
  }

  /** Clears the eligible leader replicas (ELR) of one topic, or of all topics if `topicName` is empty. */
  clearElr(topicName: string): void {
    for (const id of topicName === '' ? this.#ids() : [this.#idOf(topicName)]) {
      const topic = this.#edited.get(id) ?? this.#from.topicsById.get(id)!;
      for (const [number, partition] of topic.partitions) {
        if (partition.elr.length === 0 && partition.lastKnownElr.length === 0) continue;
        const edited = this.#edit(id, 'ClearElrRecord');
        edited.partitions.set(number, {
          ...partition,
          elr: NONE,
          lastKnownElr: NONE,
          partitionEpoch: partition.partitionEpoch + 1,
        });
        edited.changed.add(number);
      }
    }
  }

  /** The partitions do not count as changed, because their epochs stay the same. */
  forgetFormerReplica(brokerId: number): void {
    for (const id of this.#ids()) {
      for (const [number, partition] of (this.#edited.get(id) ?? this.#from.topicsById.get(id)!).partitions) {
        if (!partition.formerReplicas.includes(brokerId)) continue;
        const formerReplicas = list(partition.formerReplicas.filter((each) => each !== brokerId));
        this.#edit(id, 'BrokerRegistrationChangeRecord').partitions.set(number, { ...partition, formerReplicas });
      }
    }
  }

  build(): {
    readonly topicsByName: ReadonlyMap<string, TopicImage>;
    readonly topicsById: ReadonlyMap<string, TopicImage>;
    readonly changes: ReadonlyMap<string, TopicChange>;
  } {
    const { topicsByName, topicsById } = this.#from;
    const changes = new Map<string, TopicChange>();
    if (this.#edited.size === 0 && this.#removed.size === 0) return { topicsByName, topicsById, changes };

    const byName = new Map<string, TopicImage | undefined>();
    const byId = new Map<string, TopicImage | undefined>();
    // Apply removals first, because a new topic may reuse the name of a removed one.
    for (const [id, before] of this.#removed) {
      byName.set(before.name, undefined);
      byId.set(id, undefined);
      changes.set(id, { before, after: null, partitions: removedPartitions(before) });
    }

    for (const { id, name, before, partitions, changed } of this.#edited.values()) {
      const after: TopicImage = { name, id, partitions };
      byName.set(name, after);
      byId.set(id, after);

      const partitionChanges = new Map<number, Change<PartitionRegistration>>();
      for (const number of changed) {
        partitionChanges.set(number, {
          before: before?.partitions.get(number) ?? null,
          after: partitions.get(number) ?? null,
        });
      }
      changes.set(id, { before: before ?? null, after, partitions: partitionChanges });
    }

    return {
      topicsByName: withChanges(topicsByName, byName),
      topicsById: withChanges(topicsById, byId),
      changes,
    };
  }

  #edit(id: string, type: string): EditedTopic {
    return getOrInsert(this.#edited, id, () => {
      const before = this.#removed.has(id) ? undefined : this.#from.topicsById.get(id);
      if (before === undefined) throw new Error(`${type} for unknown topic ID ${id}`);
      return { id, name: before.name, before, partitions: new Map(before.partitions), changed: new Set() };
    });
  }

  #ids(): string[] {
    const ids = new Set([...this.#from.topicsById.keys(), ...this.#edited.keys()]);
    return [...ids].filter((id) => !this.#removed.has(id));
  }

  #idOf(name: string): string {
    for (const topic of this.#edited.values()) if (topic.name === name) return topic.id;
    const topic = this.#from.topicsByName.get(name);
    if (topic === undefined || this.#removed.has(topic.id)) throw new Error(`ClearElrRecord for unknown topic ${name}`);
    return topic.id;
  }
}

function removedPartitions(topic: TopicImage): ReadonlyMap<number, Change<PartitionRegistration>> {
  return new Map(Array.from(topic.partitions, ([number, before]) => [number, { before, after: null }]));
}

function list<T>(values: readonly T[] | null): readonly T[] {
  return values === null || values.length === 0 ? NONE : values;
}

/**
 * Returns `other` instead of `values` if the two lists are equal, so that they share memory. This helps because the ISR
 * usually equals the replica list.
 */
function shared<T>(values: readonly T[], other: readonly T[]): readonly T[] {
  if (values.length === 0) return NONE;
  return values.length === other.length && values.every((value, i) => value === other[i]) ? other : values;
}

function registrationOf(value: PartitionValue): PartitionRegistration {
  return {
    partition: value.partitionId,
    replicas: value.replicas,
    isr: shared(value.isr, value.replicas),
    removingReplicas: list(value.removingReplicas),
    addingReplicas: list(value.addingReplicas),
    leader: value.leader,
    leaderEpoch: value.leaderEpoch,
    partitionEpoch: value.partitionEpoch,
    directories: value.directories.length === 0 ? value.replicas.map(() => DirectoryId.MIGRATING) : value.directories,
    leaderRecoveryState: value.leaderRecoveryState,
    elr: list(value.eligibleLeaderReplicas),
    lastKnownElr: list(value.lastKnownElr),
    formerReplicas: list(value.formerReplicas),
    lossEpoch: value.lossEpoch,
  };
}

/** Applies a PartitionChangeRecord to a partition. */
export function mergeChange(before: PartitionRegistration, value: PartitionChangeValue): PartitionRegistration {
  const replicas = value.replicas ?? before.replicas;
  const leaderChanges = value.leader !== NO_LEADER_CHANGE;
  const leaderRecoveryState =
    value.leaderRecoveryState === NO_RECOVERY_STATE_CHANGE ? before.leaderRecoveryState : value.leaderRecoveryState;
  const mayLose = !value.isLossless && electsIneligible(before, value.leader, leaderRecoveryState);
  return {
    partition: before.partition,
    replicas,
    isr: value.isr === null ? before.isr : shared(value.isr, replicas),
    removingReplicas: value.removingReplicas === null ? before.removingReplicas : list(value.removingReplicas),
    addingReplicas: value.addingReplicas === null ? before.addingReplicas : list(value.addingReplicas),
    leader: leaderChanges ? value.leader : before.leader,
    // Every leader change bumps the leader epoch, even when the partition is left without a leader.
    leaderEpoch: leaderChanges ? before.leaderEpoch + 1 : before.leaderEpoch,
    partitionEpoch: before.partitionEpoch + 1,
    directories: value.directories ?? directoriesFor(replicas, before),
    leaderRecoveryState,
    elr: value.eligibleLeaderReplicas === null ? before.elr : list(value.eligibleLeaderReplicas),
    lastKnownElr: value.lastKnownElr === null ? before.lastKnownElr : list(value.lastKnownElr),
    formerReplicas:
      value.replicas === null
        ? before.formerReplicas
        : list([...before.formerReplicas, ...before.replicas].filter((id) => !replicas.includes(id))),
    lossEpoch: mayLose ? before.leaderEpoch + 1 : before.lossEpoch,
  };
}

/**
 * Whether a change elects a leader that is not known to have all committed records. After an outage, only eligible
 * leader replicas are. Without that feature, the last member of the ISR is elected whatever it has lost.
 */
function electsIneligible(before: PartitionRegistration, leader: number, leaderRecoveryState: number): boolean {
  if (leader === NO_LEADER_CHANGE || leader === NO_LEADER || leader === before.leader) return false;
  if (before.leader === NO_LEADER) return !before.elr.includes(leader);
  return leaderRecoveryState === LeaderRecoveryState.RECOVERING;
}

/**
 * Returns the directory ID for each of `replicas`. Existing replicas keep their directories, and new replicas are not
 * assigned to a directory yet.
 */
function directoriesFor(replicas: readonly number[], before: PartitionRegistration): readonly string[] {
  if (replicas === before.replicas) return before.directories;
  return replicas.map((replica) => before.directories[before.replicas.indexOf(replica)] ?? DirectoryId.UNASSIGNED);
}
