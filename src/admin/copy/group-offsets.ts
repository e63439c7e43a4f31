/** Reads the committed offsets of all groups from one cluster, and writes them to another cluster. */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { MAX_REPEATED_ID_LENGTH } from '../../../protocol/request-limits.ts';
import { groupByTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { commitOffsets, committedOffsets } from '../../client/groups/committed-offsets.ts';
import { listGroups } from '../../client/groups/groups.ts';
import { deliveriesOf } from '../../client/share/deliveries.ts';
import { alterShareOffsets, type RecordStates, shareOffsets } from '../../client/share/share-offsets.ts';
import { inParallel } from '../../common/async/in-parallel.ts';

export interface GroupOffset extends TopicPartition {
  readonly group: string;
  /** For a share group, this is the offset below which all messages have finished processing. */
  readonly offset: number;
  readonly metadata: string;
  readonly isShareGroup: boolean;
  /** For a share group, the finished and failed records above `offset`. Absent if there are none, or with Apache Kafka. */
  readonly states?: readonly RecordStates[];
}

export interface SkippedGroup {
  readonly group: string;
  readonly reason: string;
  /** Whether a limit of the cluster refuses the offsets. Otherwise, the group is in use. */
  readonly isRefused?: boolean;
}

const PARALLEL_GROUPS = 8;
const OTHER_TYPE = 'a group of another type has this ID';
const HAS_MEMBERS = 'it has active members';

/** The errors that indicate that a group has active members or is of a different type. */
const IN_USE: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'REBALANCE_IN_PROGRESS',
  'STALE_MEMBER_EPOCH',
  'NON_EMPTY_GROUP',
  'GROUP_ID_NOT_FOUND',
]);

/** The errors with which a cluster refuses one group's offsets, however often they are sent. */
const REFUSED: ReadonlySet<string> = new Set([
  'OFFSET_METADATA_TOO_LARGE',
  'INVALID_COMMIT_OFFSET_SIZE',
  'INVALID_GROUP_ID',
  'INVALID_REQUEST',
  'POLICY_VIOLATION',
]);
/** Larger commits are split, because the coordinator stores each as one batch. */
const COMMIT_BYTES = 256 * 1024;
const OFFSET_OVERHEAD_BYTES = 100;

/**
 * Returns the committed offsets for these topics from every group that the user is authorized to describe. Offsets in
 * pending transactions are ignored. `warn` receives a sentence for each share group whose ID is too long to describe.
 * `onHidden` receives each group that the user can list, but not describe.
 * @param selected the topics. If it maps them to their numbers of partitions, offsets in other partitions are ignored.
 */
export async function readGroupOffsets(
  cluster: Cluster,
  selected: ReadonlySet<string> | ReadonlyMap<string, number>,
  warn?: (sentence: string) => void,
  onHidden?: (group: string) => void,
): Promise<GroupOffset[]> {
  const topics = new Set(selected.keys());
  const isSelected = ({ topic, partition }: TopicPartition): boolean =>
    'get' in selected ? partition >= 0 && partition < (selected.get(topic) ?? 0) : selected.has(topic);

  // Remove duplicates, because two brokers may list the same group while its coordinator is moving.
  const types = new Map((await listGroups(cluster)).map(({ groupId, type }) => [groupId, type]));
  const found: GroupOffset[] = [];
  await inParallel([...types], PARALLEL_GROUPS, async ([group, type]) => {
    const isShareGroup = type === 'share';
    try {
      const offsets = isShareGroup
        ? await queuePositions(cluster, group, topics, isSelected)
        : (await committedOffsets(cluster, group, null, { isStable: false })).values();

      for (const each of offsets) {
        const { topic, partition, offset, metadata } = each;
        const states = 'states' in each && each.states.length > 0 ? { states: each.states } : {};
        if (offset !== null && isSelected(each)) {
          found.push({ group, topic, partition, offset, metadata, isShareGroup, ...states });
        }
      }
    } catch (failure) {
      const error = failure instanceof KafkaError ? failure.error : '';
      if (error === 'INVALID_REQUEST' && isShareGroup && group.length > MAX_REPEATED_ID_LENGTH) {
        const reason = `its ID has more than ${MAX_REPEATED_ID_LENGTH} characters`;
        warn?.(
          `the offsets of share group ${group.slice(0, MAX_REPEATED_ID_LENGTH)}… are not copied, because ${reason}`,
        );
      } else if (error === 'GROUP_AUTHORIZATION_FAILED') onHidden?.(group);
      else if (error !== 'GROUP_ID_NOT_FOUND') throw failure;
    }
  });

  return found;
}

/**
 * Reads the positions of a share group from the partition leaders. The coordinator's start offset trails them by one
 * acknowledgement, which never comes if the queue is idle.
 */
async function queuePositions(
  cluster: Cluster,
  group: string,
  topics: ReadonlySet<string>,
  isSelected: (partition: TopicPartition) => boolean,
) {
  const read = async () =>
    (await shareOffsets(cluster, group, topics, isSelected)).filter(({ offset }) => offset !== null);
  const [partitions, led] = await cluster.retrying(async () => {
    const stored = await read();
    return [stored, await deliveriesOf(cluster, group, stored, { asksStates: true })] as const;
  });
  // Apache Kafka's leaders do not report positions. But if a partition has no lag, then everything below an end offset
  // that was read earlier is finished.
  const drained = partitions.filter((each) => each.lag === 0 && !led.has(partitionName(each)));
  const ends = drained.length === 0 ? undefined : (await listOffsetsOnce(cluster, drained, LATEST_TIMESTAMP)).found;
  return (ends === undefined ? partitions : await read()).map(({ topic, partition, offset: stored, lag }) => {
    const name = partitionName({ topic, partition });
    const leader = led.get(name);
    const offset = Math.max(stored!, leader?.startOffset ?? 0, (lag === 0 && ends?.get(name)) || 0);
    // Drop states above 2^53, which no record can have and which a backup cannot store.
    const states =
      leader?.startOffset === offset ? leader.states.filter((each) => Number.isSafeInteger(each.lastOffset)) : [];
    return { topic, partition, offset, metadata: '', states };
  });
}

/** Limits a position to the records that were copied. */
export function clampedTo(endOffset: number, { states = [], ...position }: GroupOffset): GroupOffset {
  const kept = states
    .filter(({ firstOffset }) => firstOffset < endOffset)
    // List the fields, so that a source's tagged fields are not passed on to the coordinator.
    .map(({ firstOffset, lastOffset, deliveryState, deliveryCount }) => ({
      firstOffset,
      lastOffset: Math.min(lastOffset, endOffset - 1),
      deliveryState,
      deliveryCount,
    }));
  return { ...position, offset: Math.min(position.offset, endOffset), ...(kept.length > 0 && { states: kept }) };
}

/** Returns the groups that `writeGroupOffsets` would leave alone at present. */
export async function groupsInUse(cluster: Cluster, offsets: readonly GroupOffset[]): Promise<SkippedGroup[]> {
  const isShareGroup = new Map(offsets.map((each) => [each.group, each.isShareGroup]));
  return (isShareGroup.size === 0 ? [] : await listGroups(cluster)).flatMap(({ groupId: group, type, state }) => {
    if (!isShareGroup.has(group)) return [];
    if (isShareGroup.get(group) !== (type === 'share')) return [{ group, reason: OTHER_TYPE }];
    return hasMembers(state) ? [{ group, reason: HAS_MEMBERS }] : [];
  });
}

/** Returns the groups that have members. A queue that has just started has no offsets to recognize it by. */
export async function runningGroups(cluster: Cluster): Promise<Set<string>> {
  return new Set((await listGroups(cluster)).filter(({ state }) => hasMembers(state)).map(({ groupId }) => groupId));
}

function hasMembers(state: string): boolean {
  return state !== 'Empty' && state !== 'Dead';
}

/** Sets the offsets, creating groups if necessary. Returns the groups that are in use, or whose offsets were refused. */
export async function writeGroupOffsets(cluster: Cluster, offsets: readonly GroupOffset[]): Promise<SkippedGroup[]> {
  const skipped: SkippedGroup[] = [];
  const groups = groupByTopic(offsets.map((each) => [each.group, each] as const));
  // Commit by topic ID, because a coordinator may still know a deleted topic of the same name.
  const topicIds = await topicIdsOf(cluster, offsets);
  await inParallel(groups, PARALLEL_GROUPS, async ([group, ofGroup]) => {
    try {
      if (ofGroup[0]!.isShareGroup) await alterShareOffsets(cluster, group, ofGroup);
      else await commitInParts(cluster, group, ofGroup, topicIds);
    } catch (failure) {
      const error = failure instanceof KafkaError ? failure.error : '';
      if (REFUSED.has(error)) skipped.push({ group, reason: `they are refused with ${error}`, isRefused: true });
      else if (!IN_USE.has(error)) throw failure;
      else skipped.push({ group, reason: error === 'GROUP_ID_NOT_FOUND' ? OTHER_TYPE : HAS_MEMBERS });
    }
  });
  return skipped;
}

async function topicIdsOf(cluster: Cluster, offsets: readonly GroupOffset[]): Promise<Map<string, string>> {
  const names = new Set(offsets.filter(({ isShareGroup }) => !isShareGroup).map(({ topic }) => topic));
  if (names.size === 0) return new Map();
  return cluster.retrying(async () => {
    const { topics } = await cluster.metadata([...names]);
    for (const topic of topics) throwIfFailed(topic, `Metadata for topic ${topic.name}`);
    return new Map(topics.map(({ name, topicId }) => [name ?? '', topicId]));
  });
}

async function commitInParts(
  cluster: Cluster,
  group: string,
  offsets: readonly GroupOffset[],
  topicIds: ReadonlyMap<string, string>,
): Promise<void> {
  let start = 0;
  let bytes = 0;
  for (const [at, { topic, metadata }] of offsets.entries()) {
    bytes += OFFSET_OVERHEAD_BYTES + Buffer.byteLength(group + topic + metadata);
    if (bytes < COMMIT_BYTES && at < offsets.length - 1) continue;
    await commitOffsets(cluster, group, offsets.slice(start, at + 1), { topicIds });
    start = at + 1;
    bytes = 0;
  }
}
