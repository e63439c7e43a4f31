/** Resets the offsets of a group or a queue. */

import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { type OffsetSpec, resolveOffsets } from '../../client/consume/offset-spec.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { ignoring } from '../../client/errors.ts';
import { findGroup } from '../../client/groups/groups.ts';
import { moveOffsets, positionsOf } from '../../client/groups/reset-offsets.ts';
import type { TopicSelection } from '../../client/groups/topic-selection.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { newPlan, offsetPins, type Pins, pinnedOffset } from './change.ts';
import { currentTopic, rangesOf, requireWithin } from './topics.ts';

export interface ResetRequest {
  /** One position for all partitions, or the exact offset of each, by partition name. */
  readonly to: OffsetSpec | Map<string, number>;
  /** Default: the topics in which the group has offsets, and those that its members subscribe to. */
  readonly selections: readonly TopicSelection[];
}

export async function prepareReset(cluster: Cluster, groupId: string, { to, selections }: ResetRequest, pins: Pins) {
  const { members, subscribed, state, type } = await subscriptionOf(cluster, groupId);
  // A classic group reports no subscriptions during a rebalance.
  if (selections.length === 0 && members > 0 && state?.endsWith('Rebalance')) {
    throw new KafkaError(
      'NON_EMPTY_GROUP',
      `group ${groupId} has members that are rebalancing; try again, or name its topics`,
    );
  }

  // The members stop before the reset runs, and then only the pins show what they subscribed to.
  const pinned = Array.from(pins.keys(), (name) => name.replace(/-\d+$/, ''));
  const topics = await existingTopics(cluster, [...subscribed, ...pinned]);
  const positions = await positionsOf(cluster, groupId, selections, topics);
  const covered = [...new Set(positions.map(({ topic }) => topic))];
  // A queue has offsets in every topic that it has been assigned.
  const mayOmitTopics = selections.length === 0 && members === 0 && type !== 'share';

  const resolve = async (cluster: Cluster) => {
    const targets = to instanceof Map ? to : await resolveOffsets(cluster, positions, to);
    const ends = await listOffsets(cluster, positions, LATEST_TIMESTAMP);
    return positions.map((each) => {
      const name = partitionName(each);
      if (to instanceof Map) requireWithin(each, to.get(name)!, ends.get(name)!);
      return { ...each, to: pinnedOffset(pins, name, targets.get(name)!, ends.get(name)) };
    });
  };

  let previewed: Awaited<ReturnType<typeof resolve>> | undefined;
  return {
    /** The topics to name in a later reset, if the group has members now. */
    topics: members > 0 && selections.length === 0 ? covered : [],
    async preview() {
      const ranges = await rangesOf(cluster, positions);
      const topicIds: string[] = [];
      for (const topic of covered) topicIds.push((await currentTopic(cluster, topic)).topicId);
      const offsets = await resolve(cluster);
      previewed = offsets;

      // As for its lag, a partition without a committed offset counts from its start.
      const distances = offsets.map((move, at) => move.to - Math.max(move.from ?? 0, ranges[at]!.start));
      const skipped = distances.reduce((sum, distance) => sum + Math.max(0, distance), 0);
      const repeated = distances.reduce((sum, distance) => sum + Math.max(0, -distance), 0);
      const plan = newPlan({
        scope: { topicIds, offsets },
        pins: offsetPins(offsets.map((move) => [partitionName(move), move.to])),
        steps: [`Set the offsets of ${count(offsets.length, 'partition')} in ${someOf(covered)}`],
        warnings: [
          ...(members > 0 ? [`The group has ${count(members, 'member')}. Stop them first.`] : []),
          ...(mayOmitTopics ? [omissionWarning(covered)] : []),
          ...(repeated > 0 ? [`The group reads ${count(repeated, 'offset')} again.`] : []),
        ],
        losses: skipped > 0 ? [`The group skips ${count(skipped, 'offset')}, and never processes their records.`] : [],
      });
      return { offsets, plan, changed: false };
    },
    async apply(cluster: Cluster) {
      const offsets = previewed ?? (await resolve(cluster));
      await moveOffsets(cluster, groupId, offsets);
      return { offsets, changed: true };
    },
  };
}

function omissionWarning(covered: readonly string[]): string {
  return (
    `The group has no members, so only the topics in which it has committed are reset: ${someOf(covered)}. ` +
    'If its consumers read other topics, reset those by name.'
  );
}

/** A reset can create a group, even one with an empty ID, and needs no permission to describe the group's other topics. */
async function subscriptionOf(cluster: Cluster, groupId: string) {
  const group = await findGroup(cluster, groupId).catch(
    ignoring('GROUP_ID_NOT_FOUND', 'INVALID_GROUP_ID', 'TOPIC_AUTHORIZATION_FAILED'),
  );
  const members = group?.members ?? [];
  // The topics that match a subscription's pattern appear only in its assignment.
  const subscribed = members.flatMap(({ topics, partitions }) => [...topics, ...partitions.map(({ topic }) => topic)]);
  return { members: members.length, subscribed, state: group?.state, type: group?.type };
}

/** A consumer can subscribe to a topic that does not exist yet. */
async function existingTopics(cluster: Cluster, names: readonly string[]): Promise<string[]> {
  const { topics } = await cluster.retrying(() => cluster.metadata([...new Set(names)]));
  return topics.flatMap(({ name, errorCode }) => (errorCode === ErrorCode.NONE && name !== null ? [name] : []));
}
