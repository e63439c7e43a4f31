import { LATEST, type SnapshotRegistry, TimelineMap } from '../../runtime/timeline.ts';
import { toAssignment } from '../assignors/assignor.ts';
import type { Group } from '../group.ts';
import { NO_ASSIGNMENT } from '../modern/current-assignment.ts';
import { ModernGroup } from '../modern/modern-group.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import type { ModernMember } from '../modern/roster.ts';
import {
  consumerRecords,
  fromCurrentRecord,
  groupTombstones,
  memberTombstones,
  type ResolvedPattern,
  type Subscription,
} from './consumer-records.ts';

export interface ConsumerMember extends ModernMember {
  readonly subscription: Subscription;
}

/** State derived from the members' subscriptions. */
interface Overview {
  /** The number of members that subscribe to each regular expression. */
  readonly patterns: ReadonlyMap<string, number>;
  /** The names of all subscribed topics. */
  readonly topics: ReadonlySet<string>;
}

export const NEW_SUBSCRIPTION: Subscription = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  subscribedTopicNames: [],
  subscribedTopicRegex: '',
  rebalanceTimeoutMs: -1,
  serverAssignor: null,
  classicMemberMetadata: null,
};

/**
 * The persisted state of a consumer group that uses the KIP-848 protocol, in which members only send heartbeats and the
 * broker assigns the partitions.
 */
export class ConsumerGroup extends ModernGroup<ConsumerMember> implements Group {
  readonly type = 'consumer';
  readonly protocolType = 'consumer';
  readonly records = consumerRecords;
  /** Maps each resolved regular expression to the topics that match it. */
  readonly patterns: TimelineMap<string, ResolvedPattern>;
  /** Whether the log has a ConsumerGroupPartitionMetadata record, which Kafka wrote before version 4.1. */
  hasOldTopicsRecord = false;
  #overview: Overview | null = null;

  constructor(groupId: string, registry: SnapshotRegistry) {
    super(groupId, registry);
    this.patterns = new TimelineMap(registry);
  }

  newMember(memberId: string): ConsumerMember {
    return { memberId, subscription: NEW_SUBSCRIPTION, current: NO_ASSIGNMENT };
  }

  replay({ kind, key, value }: ModernRecord): boolean {
    switch (kind) {
      case 'ConsumerGroupMetadata':
        if (value === null) return false;
        this.setEpochs(value);
        break;
      case 'ConsumerGroupPartitionMetadata':
        this.hasOldTopicsRecord = value !== null;
        break;
      case 'ConsumerGroupTargetAssignmentMetadata':
        this.replayAssignment(value);
        break;
      case 'ConsumerGroupTargetAssignmentMember':
        this.replayTarget(key.memberId, value && toAssignment(value.topicPartitions));
        break;
      case 'ConsumerGroupCurrentMemberAssignment':
        this.replayCurrent(key.memberId, value && fromCurrentRecord(value));
        break;
      case 'ConsumerGroupMemberMetadata':
        this.#overview = null;
        this.replaySubscription(key.memberId, value && this.#withSharedNames(value));
        break;
      case 'ConsumerGroupRegularExpression':
        this.#overview = null;
        if (value === null) this.patterns.delete(key.regularExpression);
        else this.patterns.set(key.regularExpression, value);
    }
    return true;
  }

  /**
   * Lets members that subscribe to the same topics share one array of topic names, which saves memory and speeds up
   * subscription scans.
   */
  #withSharedNames(subscription: Subscription): Subscription {
    const { subscribedTopicNames: names } = subscription;
    const seen = new Set<readonly string[]>();
    for (const member of this.members.values()) {
      const { subscribedTopicNames: others } = member.subscription;
      const isSame =
        !seen.has(others) && others.length === names.length && others.every((name, i) => name === names[i]);
      if (isSame) return { ...subscription, subscribedTopicNames: others };
      seen.add(others);
    }
    return subscription;
  }

  override onReverted(): void {
    super.onReverted();
    this.#overview = null;
  }

  overview(): Overview {
    this.#overview ??= this.#look();
    return this.#overview;
  }

  #look(): Overview {
    const patterns = new Map<string, number>();
    for (const { subscription } of this.members.values()) {
      const { subscribedTopicRegex: pattern } = subscription;
      if (pattern) patterns.set(pattern, (patterns.get(pattern) ?? 0) + 1);
    }
    return { patterns, topics: topicsOf(this.patterns, this.members.values()) };
  }

  override usesClassicProtocol({ subscription }: ConsumerMember): boolean {
    return subscription.classicMemberMetadata !== null;
  }

  isSubscribedTo(topic: string): boolean {
    return this.overview().topics.has(topic);
  }

  tombstones(): ModernRecord[] {
    const ofMembers = Array.from(this.members.keys(), (memberId) => memberTombstones(this.groupId, memberId));
    return [...ofMembers.flat(), ...groupTombstones(this.groupId, this.patterns.keys(LATEST))];
  }
}

export interface Patterns {
  get(pattern: string): ResolvedPattern | undefined;
}

/**
 * Returns the names of the topics that the members subscribe to. Regular expressions that have not been resolved yet
 * are ignored.
 */
export function topicsOf(patterns: Patterns, members: Iterable<{ readonly subscription: Subscription }>): Set<string> {
  const lists = new Set<readonly string[] | undefined>();
  for (const { subscription } of members) {
    lists.add(subscription.subscribedTopicNames);
    if (subscription.subscribedTopicRegex) lists.add(patterns.get(subscription.subscribedTopicRegex)?.topics);
  }
  const topics = new Set<string>();
  for (const list of lists) for (const name of list ?? []) topics.add(name);
  return topics;
}
