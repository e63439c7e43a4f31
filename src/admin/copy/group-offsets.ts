/** Reads the committed offsets of all groups from one cluster, and writes them to another cluster. */
import { KafkaError } from '../../../protocol/errors.ts';
import { groupByTopic, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { commitOffsets, committedOffsets } from '../../client/groups/committed-offsets.ts';
import { listGroups } from '../../client/groups/groups.ts';
import { alterShareOffsets, shareOffsets } from '../../client/share/share-offsets.ts';
import { inParallel } from '../../common/async/in-parallel.ts';

export interface GroupOffset extends TopicPartition {
  readonly group: string;
  /** For a share group, this is the offset below which all messages have finished processing. */
  readonly offset: number;
  readonly metadata: string;
  readonly isShareGroup: boolean;
}

export interface SkippedGroup {
  readonly group: string;
  readonly reason: string;
}

const PARALLEL_GROUPS = 8;

/** The errors that indicate that a group has active members or is of a different type. */
const IN_USE: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'REBALANCE_IN_PROGRESS',
  'STALE_MEMBER_EPOCH',
  'NON_EMPTY_GROUP',
  'GROUP_ID_NOT_FOUND',
]);

/**
 * Returns the committed offsets for these topics from every group that the user is authorized to describe. Offsets in
 * pending transactions are ignored.
 */
export async function readGroupOffsets(cluster: Cluster, topics: ReadonlySet<string>): Promise<GroupOffset[]> {
  // Remove duplicates, because two brokers may list the same group while its coordinator is moving.
  const types = new Map((await listGroups(cluster)).map(({ groupId, type }) => [groupId, type]));
  const found: GroupOffset[] = [];
  await inParallel([...types], PARALLEL_GROUPS, async ([group, type]) => {
    const isShareGroup = type === 'share';
    try {
      const offsets = isShareGroup
        ? (await shareOffsets(cluster, group)).map((each) => ({ ...each, metadata: '' }))
        : (await committedOffsets(cluster, group, null, { isStable: false })).values();
      for (const { topic, partition, offset, metadata } of offsets) {
        if (offset !== null && topics.has(topic)) {
          found.push({ group, topic, partition, offset, metadata, isShareGroup });
        }
      }
    } catch (failure) {
      const isHidden = (error: string) => error === 'GROUP_AUTHORIZATION_FAILED' || error === 'GROUP_ID_NOT_FOUND';
      if (!(failure instanceof KafkaError && isHidden(failure.error))) throw failure;
    }
  });
  return found;
}

/** Sets the offsets, creating groups if necessary. Returns the groups that were left alone because they are in use. */
export async function writeGroupOffsets(cluster: Cluster, offsets: readonly GroupOffset[]): Promise<SkippedGroup[]> {
  const skipped: SkippedGroup[] = [];
  const groups = groupByTopic(offsets.map((each) => [each.group, each] as const));
  await inParallel(groups, PARALLEL_GROUPS, async ([group, ofGroup]) => {
    try {
      await (ofGroup[0]!.isShareGroup ? alterShareOffsets : commitOffsets)(cluster, group, ofGroup);
    } catch (failure) {
      if (!(failure instanceof KafkaError && IN_USE.has(failure.error))) throw failure;
      const isOtherType = failure.error === 'GROUP_ID_NOT_FOUND';
      skipped.push({ group, reason: isOtherType ? 'a group of another type has this ID' : 'it has active members' });
    }
  });
  return skipped;
}
