/** Measures the current lag of groups. Throughout this folder, NaN stands for an unknown number. */
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { FIND_NEXT_RECORDS } from '../../../protocol/samsa/schema/find-next-records.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { totalLag } from '../../client/groups/total-lag.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Slices } from '../../common/async/time-budget.ts';
import type { GroupPositions } from '../coordinator/group/group-positions.ts';
import { UNINITIALIZED } from '../coordinator/share/persister.ts';
import { byLeader, listOffsetsInto } from '../peers/listed-offsets.ts';
import type { Partition } from '../replication/partition.ts';
import { type NextRecords, SEARCH_TIMEOUT_MS } from './next-records.ts';
import type { LagPorts } from './ports.ts';

/** A broker that does not respond leaves its partitions unknown, and must not make a scrape time out. */
const PEER_TIMEOUT_MS = 2500;
/** Each age can cost a read from disk. */
const MAX_AGES = 2000;
/** Larger requests would take too long to encode and decode. */
const MAX_PER_REQUEST = 1000;

export interface PartitionLag extends TopicPartition {
  /** The committed offset, or the start offset of a share group. */
  offset: number;
  /** How many offsets are done: `offset`, plus the later records that a share group has completed. */
  done: number;
  end: number;
  /** Without a committed offset, it is counted from the log start offset. */
  lag: number;
  ageMs: number;
}

export interface TopicLag {
  readonly topic: string;
  readonly topicId: string;
  /** Indexed by partition. */
  readonly partitions: readonly PartitionLag[];
}

export interface GroupLag extends Omit<GroupPositions, 'topics'> {
  readonly topics: readonly TopicLag[];
}

type MeterPorts = LagPorts & { readonly nextRecords: NextRecords };

/** Reads the groups' offsets before the end offsets, so that a busy group never seems to be beyond the end. */
export async function measureLag(ports: MeterPorts, positions: readonly GroupPositions[]): Promise<GroupLag[]> {
  const slices = ports.timeBudget.slices().begin();
  const groups: GroupLag[] = [];
  const all: PartitionLag[] = [];
  const uncommitted: PartitionLag[] = [];
  for (const each of positions) {
    if (slices.isOver) await slices.pause();
    const group = withoutEnds(each);
    groups.push(group);
    for (const partition of group.topics.flatMap(({ partitions }) => partitions)) {
      all.push(partition);
      if (!group.isShare && Number.isNaN(partition.offset)) uncommitted.push(partition);
    }
  }
  await addShareOffsets(ports, groups, slices);

  const starts = await listOffsets(ports, uncommitted, EARLIEST_TIMESTAMP, slices);
  for (const [at, partition] of uncommitted.entries()) partition.done = starts[at]!;

  const ends = await listOffsets(ports, all, LATEST_TIMESTAMP, slices);
  for (const [at, partition] of all.entries()) {
    partition.end = ends[at]!;
    partition.lag = partition.end - partition.done;
    if (partition.lag <= 0) partition.ageMs = 0;
  }

  await addAges(ports, await mostLagging(groups, slices));
  return groups;
}

async function addShareOffsets(ports: MeterPorts, groups: readonly GroupLag[], slices: Slices): Promise<void> {
  const { persister, clock } = ports;
  const reads: Promise<void>[] = [];
  let isLate = false;
  for (const { groupId, topics } of groups.filter(({ isShare }) => isShare)) {
    if (slices.isOver) await slices.pause();
    for (const { topicId, partitions } of topics) {
      const read = async (each: PartitionLag): Promise<void> => {
        const key = { groupId, topicId, partition: each.partition };
        const { startOffset, deliveryCompleteCount } = await persister.readSummary(key);
        if (isLate || startOffset === UNINITIALIZED) return;
        each.offset = startOffset;
        if (deliveryCompleteCount !== UNINITIALIZED) each.done = startOffset + deliveryCompleteCount;
      };
      // Without its share coordinator, a partition's lag stays unknown.
      for (const each of partitions) reads.push(read(each).catch(() => {}));
    }
  }
  if (reads.length > 0) await waitAtMost(clock, PEER_TIMEOUT_MS, Promise.all(reads));
  isLate = true;
}

/** Returns the offsets in the order of `partitions`. */
async function listOffsets(
  ports: MeterPorts,
  partitions: readonly TopicPartition[],
  timestamp: number,
  slices: Slices,
): Promise<number[]> {
  const { replicas, brokerClient, image, clock } = ports;
  const offsets: number[] = [];
  const remote = new Map<number, string>();
  const unlisted = new Map<string, TopicPartition>();
  for (const each of partitions) {
    if (offsets.length % 100 === 0 && slices.isOver) await slices.pause();
    const replica = replicas.find(each.topic, each.partition);
    if (!replica?.isLeader) {
      const name = partitionName(each);
      remote.set(offsets.length, name);
      unlisted.set(name, each);
    }
    offsets.push(replica?.isLeader ? localOffset(replica, timestamp) : Number.NaN);
  }
  if (remote.size === 0) return offsets;

  const found = new Map<string, number | KafkaError>();
  const requests: Promise<void>[] = [];
  for (const wanted = [...unlisted.values()]; wanted.length > 0; await slices.pause()) {
    requests.push(listOffsetsInto(found, brokerClient, image(), wanted.splice(0, MAX_PER_REQUEST), timestamp));
  }
  await waitAtMost(clock, PEER_TIMEOUT_MS, Promise.all(requests));
  for (const [at, name] of remote) {
    const offset = found.get(name);
    if (typeof offset === 'number') offsets[at] = offset;
  }
  return offsets;
}

async function addAges(ports: MeterPorts, partitions: readonly PartitionLag[]): Promise<void> {
  const { nodeId, brokerClient, image, clock } = ports;
  const searches = Array.from(byLeader(image(), partitions), async ([leader, led]) => {
    const positions = led.map(({ topic, partition, offset, done }) => {
      return { topic, partition, offset: Number.isNaN(offset) ? done : offset };
    });
    const records =
      leader === nodeId
        ? await ports.nextRecords.find(positions)
        : (await brokerClient.send(leader, FIND_NEXT_RECORDS, { positions })).records;

    for (const [at, { offset, timestamp }] of records.entries()) {
      const each = led[at]!;
      // The marker that ends a transaction has an offset, which most clients never commit.
      if (offset >= each.end) each.lag = 0;
      each.ageMs = each.lag === 0 ? 0 : Math.max(0, clock.now() - timestamp);
    }
  });
  // The ages stay unknown if a leader is unreachable, or runs Apache Kafka.
  if (searches.length > 0) await waitAtMost(clock, SEARCH_TIMEOUT_MS + 500, Promise.allSettled(searches));
}

function withoutEnds(group: GroupPositions): GroupLag {
  const topics = Array.from(group.topics, ([{ name: topic, id: topicId, partitions: all }, offsets]) => {
    const partitions = Array.from({ length: all.size }, (_, partition): PartitionLag => {
      const offset = offsets.get(partition) ?? Number.NaN;
      return { topic, partition, offset, done: offset, end: Number.NaN, lag: Number.NaN, ageMs: Number.NaN };
    });
    return { topic, topicId, partitions };
  });
  return { ...group, topics };
}

function localOffset(partition: Partition, timestamp: number): number {
  if (timestamp === EARLIEST_TIMESTAMP) return partition.log.logStartOffset;
  try {
    // A new leader's high watermark may be stale.
    partition.leader.checkEpochCommitted();
    return partition.log.highWatermark;
  } catch (failure) {
    if (failure instanceof KafkaError) return Number.NaN;
    throw failure;
  }
}

/** Selects up to `MAX_AGES` lagging partitions: as many for each topic of each group, and those with the most lag. */
async function mostLagging(groups: readonly GroupLag[], slices: Slices): Promise<PartitionLag[]> {
  const byTopic: PartitionLag[][] = [];
  for (const { topics } of groups) {
    if (slices.isOver) await slices.pause();
    for (const { partitions } of topics) {
      const lagging = partitions.filter(({ lag }) => lag > 0);
      if (lagging.length > 0) byTopic.push(lagging.sort((a, b) => b.lag - a.lag));
    }
  }

  const selected: PartitionLag[] = [];
  for (let rank = 0, left = byTopic; left.length > 0 && selected.length < MAX_AGES; rank++) {
    for (const lagging of left) selected.push(lagging[rank]!);
    left = left.filter(({ length }) => length > rank + 1);
  }
  return selected.slice(0, MAX_AGES);
}

/** A group's total lag in a topic, and the age of its oldest unread record there. */
export function totalsOf({ partitions }: TopicLag): { readonly lag: number; readonly ageMs: number } {
  const lag = totalLag(partitions) ?? Number.NaN;
  if (Number.isNaN(lag)) return { lag, ageMs: Number.NaN };

  // A consumer that starts at the latest offset commits nothing in a quiet partition, and will never read its records.
  const committed = partitions.filter(({ offset }) => !Number.isNaN(offset));
  const lagging = (committed.length > 0 ? committed : partitions).filter((each) => each.lag > 0);
  const ages = lagging.map(({ ageMs }) => ageMs).filter((ageMs) => !Number.isNaN(ageMs));
  const isUnknown = lagging.length > 0 && ages.length === 0;
  return { lag, ageMs: isUnknown ? Number.NaN : ages.reduce((oldest, ageMs) => Math.max(oldest, ageMs), 0) };
}
