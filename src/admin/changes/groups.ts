/** Deletes groups and queues, and changes a queue's settings and dead letters. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { ignoring } from '../../client/errors.ts';
import { committedOffsets } from '../../client/groups/committed-offsets.ts';
import { deleteOffsets } from '../../client/groups/delete-offsets.ts';
import { deleteGroup, findGroup } from '../../client/groups/groups.ts';
import { formatPartitions } from '../../client/groups/partition-ranges.ts';
import { selectedPartitions, type TopicSelection } from '../../client/groups/topic-selection.ts';
import { describeConfigs } from '../../client/resources/configs.ts';
import { countSelected, requireLog, resolveDeadLetters, type Selection } from '../../client/share/dead-letters.ts';
import { applyFailureDefaults } from '../../client/share/failure-defaults.ts';
import { CONFIG_OF, prepareQueue, type QueueSettings } from '../../client/share/queue-settings.ts';
import { describeQueue } from '../../client/share/queue-state.ts';
import { count, someOf } from '../../common/text/wording.ts';
import { newPlan, offsetPins, type Pins, type Plan, pinnedOffset } from './change.ts';
import { configStep } from './configs.ts';

export function prepareGroupDeletion(cluster: Cluster, groupId: string) {
  return {
    preview: async () => ({ plan: await planGroupDeletion(cluster, groupId) }),
    apply: (cluster: Cluster) => deleteGroup(cluster, groupId),
  };
}

async function planGroupDeletion(cluster: Cluster, groupId: string): Promise<Plan> {
  // A queue that awaits its first worker has no group yet.
  const group = await findGroup(cluster, groupId).catch(ignoring('GROUP_ID_NOT_FOUND'));
  if (group === undefined || group.type === 'share') return planQueueDeletion(cluster, groupId);

  const committed = await committedOffsets(cluster, groupId, null);
  return newPlan({
    scope: [groupId, Array.from(committed, ([name, { offset }]) => `${name} ${offset}`).sort()],
    steps: [`Delete group ${groupId}. No records are deleted`],
    warnings: stillRunning(group.members.length, 'member'),
    losses: [`Its offsets in ${count(committed.size, 'partition')} cannot be restored.`],
  });
}

async function planQueueDeletion(cluster: Cluster, queue: string): Promise<Plan> {
  const { retrying, partitions, workers } = await describeQueue(cluster, queue);
  const retries = retrying === null ? 'Any pending retries' : `The pending retries of ${count(retrying, 'record')}`;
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

export async function prepareOffsetDeletion(cluster: Cluster, groupId: string, selections: readonly TopicSelection[]) {
  const partitions = await selectedPartitions(cluster, selections);
  const steps = [`Delete the offsets of group ${groupId} in ${formatPartitions(partitions)}`];
  return {
    async preview() {
      const subscribed = new Set((await findGroup(cluster, groupId)).members.flatMap(({ topics }) => topics));
      const inUse = subscribed.intersection(new Set(selections.map(({ topic }) => topic)));
      const warnings = inUse.size === 0 ? [] : [`The group has members that read ${someOf(inUse)}. Stop them first.`];
      const plan = newPlan({ scope: steps, steps, warnings, losses: ['The offsets cannot be restored.'] });
      return { results: partitions.map((each) => ({ ...each, error: null })), plan };
    },
    apply: async (cluster: Cluster) => ({ results: await deleteOffsets(cluster, groupId, partitions) }),
  };
}

interface DeadLetterRequest {
  readonly action: 'retry' | 'discard';
  readonly selection: Selection;
  readonly signal?: AbortSignal;
}

/** Retries or discards dead letters. Those that arrive after the preview are kept. */
export function prepareDeadLetters(cluster: Cluster, queue: string, request: DeadLetterRequest, pins: Pins) {
  const { action, selection } = request;
  let previewedEnds: number[] | undefined;
  return {
    async preview() {
      const log = await requireLog(cluster, queue);
      const ends = log.bounds.map(([, end], partition) => pinnedOffset(pins, partition, end));
      const found = await cluster.retrying(() => countSelected(cluster, log, selection, ends));
      previewedEnds = ends;

      const letters = `${found.isExact ? '' : 'up to '}${count(found.count, 'dead letter')}`;
      const later = selection === 'all' ? '. Those that arrive from now on are kept' : '';
      const effects =
        action === 'retry'
          ? { steps: [`Retry ${letters}, in this queue only${later}`] }
          : { steps: [`Discard ${letters}${later}`], losses: ['Discarded records cannot be retried.'] };
      const plan = newPlan({
        scope: [queue, action, selection, log.topicId, ends],
        pins: offsetPins(ends.entries()),
        ...(found.count > 0 && effects),
      });
      return { count: found.count, plan };
    },
    apply: (cluster: Cluster) =>
      resolveDeadLetters(cluster, queue, action, selection, { ...request, ends: previewedEnds }),
  };
}

export function prepareQueueSettings(cluster: Cluster, queue: string, settings: QueueSettings) {
  return {
    async preview() {
      const current = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name: queue });
      const wanted = new Map(Object.entries(settings));
      const changes = Object.entries(CONFIG_OF).flatMap(([setting, name]) => {
        const from = current.find((config) => config.name === name)?.value || null;
        return wanted.get(setting) === undefined ? [] : [{ name, from, to: String(wanted.get(setting)) }];
      });
      return { plan: newPlan({ scope: [queue, changes], steps: changes.map((change) => configStep(change, 'none')) }) };
    },
    async apply(cluster: Cluster): Promise<void> {
      await prepareQueue(cluster, queue, settings, (refusal) => {
        throw refusal;
      });
      // A missing backoff does not fail the change. Workers report it when they start.
      await applyFailureDefaults(cluster, queue, settings, [queue]);
    },
  };
}
