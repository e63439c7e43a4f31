import { KafkaError } from '../../../../protocol/errors.ts';
import type { LimitUsage } from '../../../common/metrics/limits.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { Change, TopicImage } from '../../metadata/image/image.ts';
import type { Decision } from '../runtime/decision.ts';
import type { ShardBackground } from '../runtime/shard-background.ts';
import { RAISE_STATE_LIMIT } from '../runtime/state-limits.ts';
import { LATEST, type Offset, type SnapshotRegistry, TimelineMap } from '../runtime/timeline.ts';
import { ClassicAsGroup } from './classic/classic-as-group.ts';
import { ClassicGroups } from './classic/classic-groups.ts';
import { resume } from './classic/rebalance.ts';
import type { ConsumerGroup } from './consumer/consumer-group.ts';
import type { Group, GroupType } from './group.ts';
import type { GroupCounts } from './group-counts.ts';
import { GroupPorts } from './group-ports.ts';
import type { GroupMetadataValue, GroupRecord } from './group-records.ts';
import { groupHash, topicHash } from './metadata-hash.ts';
import type { HeartbeatPace } from './modern/heartbeat-pace.ts';
import { OffsetStore } from './offsets/offset-store.ts';
import type { ShareGroup } from './share/share-group.ts';
import type { StreamsGroup } from './streams/streams-group.ts';

/** The last persisted generation of a classic group. `metadata` is null if the group has only offsets. */
interface SavedClassicGroup {
  readonly type: 'classic';
  readonly metadata: GroupMetadataValue | null;
}

export type SavedGroup = SavedClassicGroup | ConsumerGroup | ShareGroup | StreamsGroup;

export type SavedAs<T extends GroupType> = Extract<SavedGroup, { readonly type: T }>;

export type GroupWrite<T> = Decision<GroupRecord, T>;

export type GroupStatePorts = GroupPorts &
  Pick<GroupState, 'registry' | 'background' | 'expiryClock' | 'pace' | 'counts' | 'usage'>;

/** The state of a __consumer_offsets partition: the persisted groups and offsets, and the in-memory classic groups. */
export class GroupState extends GroupPorts {
  readonly registry: SnapshotRegistry;
  readonly background: ShardBackground<GroupRecord>;
  /** The clock used to decide whether offsets and groups have expired. */
  readonly expiryClock: Pick<Clock, 'now'>;
  readonly pace: HeartbeatPace;
  readonly counts: GroupCounts;
  /** The usage of all of this broker's partitions. */
  readonly usage: (kind: 'groups' | 'offsets') => LimitUsage;
  readonly groups: TimelineMap<string, SavedGroup>;
  readonly offsets: OffsetStore;
  readonly classic: ClassicGroups;
  /** A cache of topic hashes, keyed by topic name. Each hash is computed on first use. */
  readonly #topicHashes = new Map<string, bigint>();
  /**
   * A counter that is incremented whenever topics are created, changed or deleted. Groups use it to tell when to
   * recheck their subscribed topics.
   */
  topicsVersion = 0;
  /** The metadata offset of the most recent topic creation. */
  newTopicsOffset = -1;

  constructor(ports: GroupStatePorts) {
    super(ports);
    const { registry } = ports;
    this.registry = registry;
    this.usage = ports.usage;
    this.background = ports.background;
    this.expiryClock = ports.expiryClock;
    this.pace = ports.pace;
    this.counts = ports.counts;
    this.groups = new TimelineMap(registry);
    this.offsets = new OffsetStore(registry);
    this.classic = new ClassicGroups(ports, {
      saved: (groupId) => this.find('classic', groupId)?.metadata,
      onRestored: (group) => resume(this.classic, group),
    });
  }

  /** The group as of offset `at`. Classic groups always show their latest state, because they rebalance in memory. */
  group(groupId: string, at: Offset = LATEST): Group | undefined {
    const stored = this.groups.get(groupId, at);
    if (stored?.type !== 'classic') return stored;
    return new ClassicAsGroup(this.classic, this.classic.peek(groupId, stored.metadata));
  }

  /** The group, if it has this type. */
  find<T extends GroupType>(type: T, groupId: string, at: Offset = LATEST): SavedAs<T> | undefined {
    const stored = this.groups.get(groupId, at);
    return hasType(stored, type) ? stored : undefined;
  }

  /** @throws GROUP_ID_NOT_FOUND unless the ID belongs to a group of this type */
  existing<T extends GroupType>(type: T, groupId: string, at: Offset = LATEST): SavedAs<T> {
    const group = this.find(type, groupId, at);
    if (group === undefined) throw this.notFound(groupId, type, at);
    return group;
  }

  /** @throws GROUP_MAX_SIZE_REACHED if the group is new, and the broker already has too many */
  checkGroupLimit(groupId: string): void {
    if (this.groups.has(groupId)) return;
    const { used, max } = this.usage('groups');
    if (used < max) return;
    const message = `this broker coordinates ${used} groups; delete unused ones, or ${RAISE_STATE_LIMIT}`;
    throw new KafkaError('GROUP_MAX_SIZE_REACHED', message);
  }

  /** The error for a group that does not exist or has the wrong type for the request. */
  notFound(groupId: string, type: GroupType, at: Offset = LATEST): KafkaError {
    const found = this.groups.get(groupId, at);
    const reason =
      found === undefined ? 'not found' : `has the type ${found.type}, but the request is for a ${type} group`;
    return new KafkaError('GROUP_ID_NOT_FOUND', `group ${abridged(groupId)} ${reason}`);
  }

  /**
   * The hash of a group's subscribed topics, ignoring nonexistent topics. If it changes, the group needs a new
   * assignment.
   */
  metadataHash(topicNames: Iterable<string>): bigint {
    const { topicsByName, brokers } = this.image();
    const hashes = new Map<string, bigint>();
    for (const name of topicNames) {
      const topic = topicsByName.get(name);
      if (topic === undefined || hashes.has(name)) continue;
      const hash = this.#topicHashes.get(name) ?? topicHash(topic, brokers);
      this.#topicHashes.set(name, hash);
      hashes.set(name, hash);
    }
    return groupHash(hashes);
  }

  /** Call when topics are created, changed or deleted. Each group rechecks its topics on its next heartbeat. */
  topicsChanged(changes: readonly Change<TopicImage>[]): void {
    this.topicsVersion++;
    for (const { before, after } of changes) {
      this.#topicHashes.delete((after ?? before)!.name);
      if (before === null) this.newTopicsOffset = this.image().offset;
    }
  }
}

function hasType<T extends GroupType>(group: SavedGroup | undefined, type: T): group is SavedAs<T> {
  return group?.type === type;
}
