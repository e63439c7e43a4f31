/** Collects a queue's state from its coordinator and its partition leaders. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { waitAtMost } from '../../common/async/sleep.ts';
import type { Cluster } from '../cluster.ts';
import { isError } from '../errors.ts';
import { findGroup, type Group } from '../groups/groups.ts';
import { describeConfigs } from '../resources/configs.ts';
import { countDeadLetters } from './dead-letters.ts';
import { type Deliveries, unknown } from './deliveries.ts';
import { type CountCaveats, caveatsOf, countJobs, type QueueCounts, topicsInUse } from './job-counts.ts';
import { pendingRetries, type RetryingMessage } from './pending-retries.ts';
import { CONFIG_OF, isDeclaredQueue, RETRY_POLICY_KEYS, retryPolicyOf } from './queue-settings.ts';
import { shareOffsets } from './share-offsets.ts';

const MAX_LISTED = 20;

export interface QueueState extends QueueCounts, CountCaveats {
  readonly queue: string;
  readonly state: string;
  /**
   * The queue's attempt limit. This field and the other settings are null if the user is not authorized to read them.
   */
  readonly attempts: number | null;
  readonly lockMs: number | null;
  readonly deadLetterTopic: string | null;
  /** The number of dead-lettered messages that have not yet been retried or discarded. */
  readonly deadLetters: number | null;
  /** Why failed messages cannot be written to the dead-letter topic. They count as waiting until they are. */
  readonly deadLetterProblem: string | null;
  readonly workers: readonly {
    readonly member: string;
    readonly clientId: string;
    readonly host: string;
    readonly inFlight: number;
  }[];
  readonly partitions: readonly (TopicPartition & QueueCounts & { readonly offset: number | null })[];
  /** Some of the messages being retried, with the most deliveries first. */
  readonly deliveredOften: readonly RetryingMessage[];
}

/**
 * Describes a queue. Rejects with GROUP_ID_NOT_FOUND unless the ID belongs to a share group, or to a queue that awaits
 * its first worker.
 */
export async function describeQueue(cluster: Cluster, groupId: string): Promise<QueueState> {
  const { deliveries, ...state } = await stateAtLeaders(cluster, groupId);
  const isAllListed = (state.retrying ?? 0) <= state.deliveredOften.length;
  const pending = isAllListed ? [] : await pendingRetries(cluster, groupId, state.partitions, deliveries);
  const retrying = [...state.deliveredOften, ...pending].sort((a, b) => b.deliveryCount - a.deliveryCount);
  return { ...state, deliveredOften: retrying.slice(0, MAX_LISTED) };
}

/** Like `findGroup`, but resolves with undefined for a queue that awaits its first worker, and so has no group yet. */
export function findGroupUnlessDeclared(cluster: Cluster, groupId: string): Promise<Group | undefined> {
  return findGroup(cluster, groupId).catch(async (failure: unknown) => {
    if (isError(failure, 'GROUP_ID_NOT_FOUND') && (await isDeclaredQueue(cluster, groupId))) return undefined;
    throw failure;
  });
}

/**
 * Like `describeQueue`, but `deliveredOften` has only what the partition leaders report, in any order.
 * @param onlyTopic leaves out the queue's other topics, except for its retries
 */
async function stateAtLeaders(
  cluster: Cluster,
  groupId: string,
  onlyTopic?: string,
): Promise<QueueState & { readonly deliveries: ReadonlyMap<string, Deliveries> }> {
  const group = await findGroupUnlessDeclared(cluster, groupId);
  const { type = 'share', state = 'Empty', members = [] } = group ?? {};
  if (type !== 'share') throw new KafkaError('GROUP_ID_NOT_FOUND', `${groupId} is a ${type} group, not a queue`);

  const offsets = group && (await shareOffsets(cluster, groupId));
  const inUse = offsets === undefined ? [groupId] : topicsInUse(groupId, members, offsets);
  const topics = onlyTopic === undefined ? inUse : [onlyTopic];
  const [jobs, { letters, ...settings }] = await Promise.all([
    countJobs(cluster, groupId, topics, { offsets, onUnavailable: unknown }),
    settingsOf(cluster, groupId),
  ]);
  const { totals, partitions, deliveries } = jobs;

  const held = new Map<string, number>();
  for (const { holders } of deliveries.values()) {
    for (const { memberId, count } of holders) held.set(memberId, (held.get(memberId) ?? 0) + count);
  }

  const often = partitions.flatMap(({ topic, partition }) =>
    (deliveries.get(partitionName({ topic, partition }))?.mostDelivered ?? []).map(
      ({ offset, deliveryCount, isAcquired, dueMs }): RetryingMessage => ({
        topic,
        partition,
        offset,
        deliveryCount,
        state: isAcquired ? 'inFlight' : dueMs < 0 ? 'waiting' : 'delayed',
        dueMs: dueMs < 0 ? null : dueMs,
      }),
    ),
  );

  return {
    queue: groupId,
    state,
    ...totals,
    ...settings,
    deadLetters: letters?.count ?? null,
    ...caveatsOf(jobs, ...(letters === null ? [] : [letters])),
    deadLetterProblem: [...deliveries.values()].find((each) => each.deadLetterProblem)?.deadLetterProblem ?? null,
    workers: members
      .toSorted((a, b) => a.clientId.localeCompare(b.clientId))
      .map(({ memberId: member, clientId, host }) => ({
        member,
        clientId,
        host,
        inFlight: held.get(member) ?? 0,
      })),
    partitions,
    deliveredOften: often,
    deliveries,
  };
}

type QueueSummary = QueueCounts & CountCaveats & Pick<QueueState, 'deadLetterTopic' | 'deadLetters'>;

/** Counts the messages of several queues. Omits those that fail, or that have not been counted within the timeout. */
export async function summarizeQueues(
  cluster: Cluster,
  groupIds: readonly string[],
  timeoutMs: number,
  onlyTopic?: string,
): Promise<ReadonlyMap<string, QueueSummary>> {
  const summaries = new Map<string, QueueSummary>();
  // Closing separate connections ends the requests that are still being retried.
  const child = cluster.createChild();
  const counting = groupIds.map(async (groupId) => {
    const state = await stateAtLeaders(child, groupId, onlyTopic);
    const { waiting, inFlight, delayed, retrying, deadLetterTopic, deadLetters, deleted = 0, approximate } = state;
    const caveats = caveatsOf({ deleted, isExact: approximate !== true });
    summaries.set(groupId, { waiting, inFlight, delayed, retrying, deadLetterTopic, deadLetters, ...caveats });
  });
  await waitAtMost(cluster.ports.clock, timeoutMs, Promise.allSettled(counting));

  const counted = new Map(summaries);
  await child.close();
  return counted;
}

async function settingsOf(cluster: Cluster, name: string) {
  const keys = [CONFIG_OF.lockMs, CONFIG_OF.deadLetterTopic, ...RETRY_POLICY_KEYS];
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name }, { keys }).catch(unknown);
  const [lockMs, topic] = keys.map((key) => configs?.find((config) => config.name === key)?.value);
  return {
    attempts: configs && retryPolicyOf(configs).attempts,
    lockMs: lockMs ? Number(lockMs) : null,
    deadLetterTopic: topic || null,
    letters: topic ? await countDeadLetters(cluster, name).catch(unknown) : null,
  };
}
