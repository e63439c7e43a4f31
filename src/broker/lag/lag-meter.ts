/** Asks the leaders for what `group-progress.ts` needs to know about the logs. */
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { FIND_NEXT_RECORDS } from '../../../protocol/samsa/schema/find-next-records.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Slices } from '../../common/async/time-budget.ts';
import { UNINITIALIZED } from '../coordinator/share/persister.ts';
import { byLeader, listOffsetsInto } from '../peers/listed-offsets.ts';
import type { Partition } from '../replication/partition.ts';
import { type GroupProgress, markMovedOn, type PartitionProgress, placeAt, readTopics } from './group-progress.ts';
import { type NextRecords, SEARCH_TIMEOUT_MS } from './next-records.ts';
import type { LagPorts, PositionObserver, PositionQuery } from './ports.ts';
import type { SeenRecords } from './seen-records.ts';

/** A broker that does not respond leaves its partitions unknown, and must not make a scrape time out. */
const PEER_TIMEOUT_MS = 2500;
/** Each age can cost a read from disk. */
const MAX_AGES = 2000;
/** Larger requests would take too long to encode and decode. */
const MAX_PER_REQUEST = 1000;

export interface MeterPorts extends LagPorts {
  readonly nextRecords: NextRecords;
  readonly seenRecords: SeenRecords;
  readonly observe: PositionObserver;
}

interface Unplaced extends PositionQuery {
  readonly partition: PartitionProgress;
}

/**
 * Completes the groups' progress. Their offsets were read before the end offsets, so that a busy group never seems to
 * be beyond the end.
 */
export async function measureLag(ports: MeterPorts, groups: readonly GroupProgress[]): Promise<void> {
  const slices = ports.timeBudget.slices().begin();
  await addShareOffsets(ports, groups, slices);
  await addEnds(ports, groups, slices);
  const deleted = await addAges(ports, await mostLagging(groups, slices));

  const unplaced: Unplaced[] = [];
  for (const group of groups) {
    if (slices.isOver) await slices.pause();
    for (const { partitions } of group.isShare ? [] : readTopics(group)) {
      for (const partition of partitions) {
        const isUnknown = partition.isRead && Number.isNaN(partition.offset) && !Number.isNaN(partition.end);
        if (isUnknown || deleted.has(partition)) unplaced.push({ groupId: group.groupId, partition });
      }
    }
  }
  await addPositions(ports, unplaced, slices);

  const nowMs = ports.clock.now();
  for (const group of groups) markMovedOn(group, nowMs);
}

async function addEnds(ports: MeterPorts, groups: readonly GroupProgress[], slices: Slices): Promise<void> {
  const all: PartitionProgress[] = [];
  for (const { topics } of groups) {
    if (slices.isOver) await slices.pause();
    for (const { partitions } of topics) for (const partition of partitions) all.push(partition);
  }

  const ends = await listOffsets(ports, all, LATEST_TIMESTAMP, slices);
  for (const [at, partition] of all.entries()) {
    partition.end = ends[at]!;
    partition.lag = partition.end - partition.done;
    if (partition.lag <= 0) partition.ageMs = 0;
  }
}

/** Places the partitions that have no usable offset, if their members were observed, or if they have no records. */
async function addPositions(ports: MeterPorts, unplaced: readonly Unplaced[], slices: Slices): Promise<void> {
  if (unplaced.length === 0) return;
  const observed = await ports.observe(unplaced);
  const lagging: PartitionProgress[] = [];
  const unknown: PartitionProgress[] = [];
  for (const [at, { partition }] of unplaced.entries()) {
    const position = observed[at];
    if (position !== undefined) placeAt(partition, position.offset);
    else if (Number.isNaN(partition.offset)) unknown.push(partition);

    if (position === undefined || partition.lag === 0) continue;
    partition.isStuckAtStart = position.isStuck;
    lagging.push(partition);
  }

  const starts = await listOffsets(ports, unknown, EARLIEST_TIMESTAMP, slices);
  for (const [at, partition] of unknown.entries()) if (starts[at]! >= partition.end) placeAt(partition, partition.end);
  await addAges(ports, lagging.slice(0, MAX_AGES));
}

async function addShareOffsets(ports: MeterPorts, groups: readonly GroupProgress[], slices: Slices): Promise<void> {
  const { persister, clock } = ports;
  const reads: Promise<void>[] = [];
  let isLate = false;
  for (const { groupId, topics } of groups.filter(({ isShare }) => isShare)) {
    if (slices.isOver) await slices.pause();
    for (const { topicId, partitions } of topics) {
      const read = async (each: PartitionProgress): Promise<void> => {
        const key = { groupId, topicId, partition: each.partition };
        const { startOffset, deliveryCompleteCount } = await persister.readSummary(key);
        if (isLate || startOffset === UNINITIALIZED) return;
        each.offset = startOffset;
        each.position = startOffset;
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

/** Returns the partitions whose position is below the log start offset. */
async function addAges(ports: MeterPorts, partitions: readonly PartitionProgress[]): Promise<Set<PartitionProgress>> {
  const { nodeId, brokerClient, image, clock, seenRecords } = ports;
  const deleted = new Set<PartitionProgress>();
  let isLate = false;
  const searches = Array.from(byLeader(image(), partitions), async ([leader, led]) => {
    const positions = led.map(({ topic, partition, position }) => ({ topic, partition, offset: position }));
    const records =
      leader === nodeId
        ? await ports.nextRecords.find(positions)
        : (await brokerClient.send(leader, FIND_NEXT_RECORDS, { positions })).records;
    if (isLate) return;

    for (const [at, next] of records.entries()) {
      const each = led[at]!;
      if (next.logStartOffset > each.position) deleted.add(each);
      // Markers and aborted records have offsets, which most clients never commit.
      if (seenRecords.update(positions[at]!, next) >= each.end) each.lag = 0;
      else if (next.isCutShort) each.lag = Number.NaN;
      each.ageMs = each.lag === 0 ? 0 : Math.max(0, clock.now() - next.timestamp);
    }
  });
  // The ages stay unknown if a leader is unreachable, or runs Apache Kafka.
  if (searches.length > 0) await waitAtMost(clock, SEARCH_TIMEOUT_MS + 500, Promise.allSettled(searches));
  isLate = true;
  return deleted;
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
async function mostLagging(groups: readonly GroupProgress[], slices: Slices): Promise<PartitionProgress[]> {
  const byTopic: PartitionProgress[][] = [];
  for (const { topics } of groups) {
    if (slices.isOver) await slices.pause();
    for (const { partitions } of topics) {
      const lagging = partitions.filter(({ lag }) => lag > 0);
      if (lagging.length > 0) byTopic.push(lagging.sort((a, b) => b.lag - a.lag));
    }
  }

  const selected: PartitionProgress[] = [];
  for (let rank = 0, left = byTopic; left.length > 0 && selected.length < MAX_AGES; rank++) {
    for (const lagging of left) selected.push(lagging[rank]!);
    left = left.filter(({ length }) => length > rank + 1);
  }
  return selected.slice(0, MAX_AGES);
}
