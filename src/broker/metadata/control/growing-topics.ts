/**
 * Adds replicas to internal topics as brokers join the cluster, using ordinary reassignments. This applies only to
 * topics that have no configured replication factor.
 * While a topic is gaining replicas, its `min.insync.replicas` is lowered. Kafka caps that setting at the replica
 * count, which includes replicas that are not in sync yet. Without the lower value, writes would wait for the new
 * brokers, and would fail permanently if one of those brokers were lost.
 */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import type { ControllerConfig, GrowingTopic } from '../controller-config.ts';
import {
  type BrokerRegistration,
  hasOpenDirectory,
  type MetadataDelta,
  type MetadataImage,
  type PartitionRegistration,
  type TopicImage,
} from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { MIN_ISR } from '../min-isr.ts';
import { alterResource } from './config-control.ts';
import { RecordWriter } from './decision.ts';
import { DirectoryPlacement } from './directory-placement.ts';
import { partitionChange } from './partition-change.ts';
import { isActive, partitionSituation } from './partition-situation.ts';
import { type Assignment, reassignment } from './reassignment.ts';
import { configuredMinIsr, defaultMinIsr } from './topic-configs.ts';

/**
 * Returns the additional records that a metadata change requires. They must be written in the same batch as the change,
 * so that a controller failover cannot commit one without the other.
 * @param state the metadata after the change
 */
export function followingChanges(
  state: MetadataImage,
  { brokers, topics }: Pick<MetadataDelta, 'brokers' | 'topics'>,
  config: ControllerConfig,
): MetadataRecord[] {
  return config.growingTopics.flatMap((growing) => {
    const topic = state.topicsByName.get(growing.name);
    const change = topic && topics.get(topic.id);
    if (topic === undefined || (brokers.size === 0 && change === undefined)) return [];
    const isNew = change?.before === null;
    const growth = brokers.size > 0 || isNew ? grow(state, config, growing, topic) : [];
    const isDone = change?.before != null && isGrowing(change.before) && !isGrowing(topic);
    // Apache Kafka may have stored a `min.insync.replicas` value that exceeds the topic's replica count.
    const replicaCount = topic.partitions.get(0)?.replicas.length ?? Number.POSITIVE_INFINITY;
    const isTooHigh = brokers.size > 0 && replicaCount < configuredMinIsr(state, config, growing.name);
    if (growth.length === 0 && !isNew && !isDone && !isTooHigh) return [];
    return [...minIsrChange(state, config, growing, topic), ...growth];
  });
}

/**
 * Whether a reassignment is increasing the topic's replica count. A reassignment that only moves replicas does not
 * qualify, because it must not reset the topic's `min.insync.replicas`.
 */
function isGrowing({ partitions }: TopicImage): boolean {
  return [...partitions.values()].some((each) => each.addingReplicas.length > each.removingReplicas.length);
}

/**
 * While the topic is still short of its target replica count, sets `min.insync.replicas` low enough that writes
 * continue if one replica fails.
 */
function minIsrChange(
  state: MetadataImage,
  config: ControllerConfig,
  { name, replicationFactor, minInsyncReplicas }: GrowingTopic,
  { partitions }: TopicImage,
): MetadataRecord[] {
  const inUse = Math.min(...[...partitions.values()].map((partition) => settledReplicas(partition).length));
  const wanted = minInsyncReplicas ?? defaultMinIsr(state, config);
  const highest = inUse < replicationFactor ? Math.max(1, inUse - 1) : wanted;
  const value = wanted > highest ? highest : minInsyncReplicas;
  const changes = new Map([[MIN_ISR, value === null ? null : String(value)]]);
  return alterResource(state, config, {
    resourceType: ConfigResourceType.TOPIC,
    resourceName: name,
    changes,
    isNew: false,
  });
}

function grow(
  state: MetadataImage,
  config: ControllerConfig,
  { replicationFactor }: GrowingTopic,
  topic: TopicImage,
): MetadataRecord[] {
  const brokers = [...state.brokers.values()].filter(
    (broker) => isActive(state, broker.id) && hasOpenDirectory(broker),
  );
  const spread = new Spread(brokers, topic);
  const placement = new DirectoryPlacement(state);
  const writer = new RecordWriter(state);
  const records: MetadataRecord[] = [];
  for (const partition of topic.partitions.values()) {
    const assignment = spread.extend(partition, replicationFactor);
    if (assignment === undefined) continue;
    const change = partitionChange({ ...partitionSituation(state, config, topic, partition, placement), assignment });
    if (change !== undefined) records.push(writer.write('PartitionChangeRecord', change));
  }
  return records;
}

/**
 * Spreads new replicas and preferred leaders across brokers and racks. Replicas that are not in sync yet may be moved,
 * so that brokers joining in quick succession get an even share.
 */
class Spread {
  readonly #brokers: readonly BrokerRegistration[];
  readonly #racks: ReadonlyMap<number, string | null>;
  readonly #replicas = new Map<number, number>();
  readonly #preferred = new Map<number, number>();

  constructor(brokers: readonly BrokerRegistration[], { partitions }: TopicImage) {
    this.#brokers = brokers;
    this.#racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
    for (const partition of partitions.values()) for (const id of settledReplicas(partition)) count(this.#replicas, id);
  }

  /**
   * Returns the partition's assignment with additional replicas. Returns undefined if the partition already has enough
   * replicas, no broker is available, or a user is reassigning the partition.
   */
  extend(partition: PartitionRegistration, replicationFactor: number): Assignment | undefined {
    const { replicas, addingReplicas, removingReplicas } = partition;
    const isMoved = removingReplicas.length > 0 || replicas.length > replicationFactor;
    const settled = settledReplicas(partition);
    const target = isMoved ? [...replicas] : [...settled];
    while (target.length < replicationFactor) {
      // If no other broker is available, keep waiting for the replicas that were already being added.
      const next = this.#next(target, addingReplicas) ?? addingReplicas.find((id) => !target.includes(id));
      if (next === undefined) break;
      target.push(next);
      count(this.#replicas, next);
    }
    if (target.length === replicas.length && target.every((id) => replicas.includes(id))) {
      count(this.#preferred, replicas[0]!);
      return undefined;
    }
    const leader = leastLoaded(target, this.#preferred)!;
    count(this.#preferred, leader);
    return reassignment(settled, [leader, ...target.filter((id) => id !== leader)]);
  }

  /**
   * Returns the broker with the fewest replicas, preferring a rack that the partition does not use yet. In a tie, it
   * prefers a broker that is already being added to the partition.
   */
  #next(target: readonly number[], adding: readonly number[]): number | undefined {
    const racks = target.map((id) => this.#racks.get(id));
    const candidates = this.#brokers.filter(({ id }) => !target.includes(id));
    const inOtherRacks = candidates.filter(({ rack }) => !racks.includes(rack));
    const ids = (inOtherRacks.length > 0 ? inOtherRacks : candidates).map(({ id }) => id);
    return leastLoaded([...ids.filter((id) => adding.includes(id)), ...ids], this.#replicas);
  }
}

/** Returns the partition's replicas, excluding any that are still being added by a reassignment. */
function settledReplicas({ replicas, addingReplicas }: PartitionRegistration): readonly number[] {
  return replicas.filter((id) => !addingReplicas.includes(id));
}

function count(counts: Map<number, number>, id: number): void {
  counts.set(id, (counts.get(id) ?? 0) + 1);
}

/** Returns the broker ID with the lowest count. In a tie, the first one wins. */
function leastLoaded(ids: readonly number[], counts: ReadonlyMap<number, number>): number | undefined {
  const of = (id: number): number => counts.get(id) ?? 0;
  return ids.length === 0 ? undefined : ids.reduce((a, b) => (of(b) < of(a) ? b : a));
}
