/** Plans changes to groups and queues. */
import { ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { committedOffsets } from '../../client/groups/committed-offsets.ts';
import { findGroup } from '../../client/groups/groups.ts';
import type { OffsetMove } from '../../client/groups/reset-offsets.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { countSelected, requireLog, type Selection } from '../../client/share/dead-letters.ts';
import { CONFIG_OF, type QueueSettings } from '../../client/share/queue-settings.ts';
import { describeQueue } from '../../client/share/queue-state.ts';
import { count } from '../../common/text/wording.ts';
import { configStep } from './config-plans.ts';
import { newPlan, offsetPins, type Pins, type Plan, pinnedOffset } from './plan.ts';
import { currentTopic } from './topic-plans.ts';

/** @param moves the result of `planReset`, whose targets the pins override */
export async function planOfReset(
  cluster: Cluster,
  moves: readonly OffsetMove[],
  pins: Pins,
): Promise<{ plan: Plan; offsets: OffsetMove[] }> {
  const topicIds: string[] = [];
  for (const topic of new Set(moves.map((move) => move.topic))) {
    topicIds.push((await currentTopic(cluster, topic)).topicId);
  }

  const ends = pins.size === 0 ? undefined : await listOffsets(cluster, moves, LATEST_TIMESTAMP);
  const offsets = moves.map((move) => {
    const name = partitionName(move);
    return { ...move, to: pinnedOffset(pins, name, move.to, ends?.get(name)) };
  });

  const total = (sign: number): number =>
    offsets.reduce((sum, { from, to }) => sum + Math.max(0, sign * (to - (from ?? to))), 0);
  const skipped = total(1);
  const repeated = total(-1);
  const plan = newPlan({
    scope: { topicIds, offsets },
    pins: offsetPins(offsets.map((move) => [partitionName(move), move.to])),
    steps: [`Set the offsets of ${count(offsets.length, 'partition')}`],
    warnings: repeated > 0 ? [`The group reads ${count(repeated, 'offset')} again.`] : [],
    losses: skipped > 0 ? [`The group skips ${count(skipped, 'offset')}, and never processes their messages.`] : [],
  });
  return { plan, offsets };
}

export async function planGroupDeletion(cluster: Cluster, groupId: string): Promise<{ plan: Plan }> {
  // A queue that awaits its first worker has no group yet.
  const group = await findGroup(cluster, groupId).catch((failure: unknown) => {
    if (!(failure instanceof KafkaError) || failure.error !== 'GROUP_ID_NOT_FOUND') throw failure;
  });
  if (group === undefined || group.type === 'share') return { plan: await planQueueDeletion(cluster, groupId) };

  const committed = await committedOffsets(cluster, groupId, null);
  const plan = newPlan({
    scope: [groupId, Array.from(committed, ([name, { offset }]) => `${name} ${offset}`).sort()],
    steps: [`Delete group ${groupId}. No messages are deleted`],
    warnings: stillRunning(group.members.length, 'member'),
    losses: [`Its offsets in ${count(committed.size, 'partition')} cannot be restored.`],
  });
  return { plan };
}

async function planQueueDeletion(cluster: Cluster, queue: string): Promise<Plan> {
  const { retrying, partitions, workers } = await describeQueue(cluster, queue);
  const retries = retrying === null ? 'Any pending retries' : `The pending retries of ${count(retrying, 'message')}`;
  return newPlan({
    scope: [queue, retrying, partitions.map((each) => `${partitionName(each)} ${each.offset}`).sort()],
    steps: [`Delete queue ${queue}. Its topics and its dead-letter topic are kept`],
    warnings: stillRunning(workers.length, 'worker'),
    losses: [
      ...(retrying === 0 ? [] : [`${retries} will be deleted.`]),
      'The queue’s settings and progress cannot be restored.',
    ],
  });
}

function stillRunning(members: number, noun: string): string[] {
  return members === 0 ? [] : [`It has ${count(members, noun)}, and can be deleted only when it has none.`];
}

/** Plans to retry or discard dead letters that exist now. Returns the end offsets that exclude later ones. */
export async function planDeadLetters(
  cluster: Cluster,
  queue: string,
  action: 'retry' | 'discard',
  selection: Selection,
  pins: Pins,
): Promise<{ plan: Plan; ends: number[]; count: number }> {
  const log = await requireLog(cluster, queue);
  const ends = log.bounds.map(([, end], partition) => pinnedOffset(pins, partition, end));
  const found = await cluster.retrying(() => countSelected(cluster, log, selection, ends));

  const letters = `${found.isExact ? '' : 'up to '}${count(found.count, 'dead letter')}`;
  const later = selection === 'all' ? '. Those that arrive from now on are kept' : '';
  const effects =
    action === 'retry'
      ? { steps: [`Retry ${letters}, in this queue only${later}`] }
      : { steps: [`Discard ${letters}${later}`], losses: ['Discarded messages cannot be retried.'] };
  const plan = newPlan({
    scope: [queue, action, selection, log.topicId, ends],
    pins: offsetPins(ends.entries()),
    ...(found.count > 0 && effects),
  });
  return { plan, ends, count: found.count };
}

export async function planQueueSettings(cluster: Cluster, queue: string, settings: QueueSettings) {
  const current = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name: queue });
  const wanted = new Map(Object.entries(settings));
  const changes = Object.entries(CONFIG_OF).flatMap(([setting, name]) => {
    const from = current.find((config) => config.name === name)?.value || null;
    return wanted.get(setting) === undefined ? [] : [{ name, from, to: String(wanted.get(setting)) }];
  });
  return { plan: newPlan({ scope: [queue, changes], steps: changes.map((change) => configStep(change, 'none')) }) };
}
