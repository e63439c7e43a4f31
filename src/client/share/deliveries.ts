/** Reads the delivery state of a queue from its partition leaders. */
import { isRetriable } from '../../../protocol/errors.ts';
import {
  DESCRIBE_SHARE_GROUP_OFFSETS,
  type describeShareGroupOffsetsResponse,
} from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Cluster } from '../cluster.ts';
import { groupByLeader } from '../consume/offsets.ts';
import { errorOf, requestError } from '../errors.ts';
import type { RecordStates } from './share-offsets.ts';

type PartitionResponse = Decoded<
  typeof describeShareGroupOffsetsResponse
>['groups'][number]['topics'][number]['partitions'][number];

export type Deliveries = NonNullable<PartitionResponse['deliveries']> & {
  readonly startOffset: number;
  readonly states: readonly RecordStates[];
};

/** A leader refuses to describe many more partitions at once. */
const PARTITIONS_PER_REQUEST = 900;
/** Keeps responses small when record states are requested, because each partition can have 10,000. */
const PARTITIONS_WITH_STATES = 12;
const FIRST_POLL_MS = 5;
const MAX_POLL_MS = 200;

/**
 * In-flight delivery state, keyed by partition name. Omits partitions whose leader does not report it.
 * @param asksStates for a copy of the queue. A leader that cannot respond at present then causes a retriable error.
 */
export async function deliveriesOf(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
  { asksStates = false } = {},
): Promise<Map<string, Deliveries>> {
  const found = new Map<string, Deliveries>();
  await askLeaders(cluster, groupId, partitions, asksStates, (place, response) => {
    const { startOffset, deliveries, states } = response;
    if (deliveries === null) cluster.forgetLeader(place.topic, place.partition);
    else found.set(partitionName(place), { ...deliveries, startOffset, states });
    const error = errorOf(response, `group ${groupId} in ${partitionName(place)}`);
    if (asksStates && error !== null && isRetriable(error.error)) throw error;
  });
  return found;
}

/**
 * Where a queue is in a partition. The stored start offset can stay behind completed jobs until the next
 * acknowledgement, so only the leader knows.
 */
export function startOffsetOf(stored: number | null, leader: Deliveries | undefined): number | null {
  return stored === null ? null : Math.max(stored, leader?.startOffset ?? stored);
}

/** Whether a partition is writing dead letters while no worker holds any of its jobs, as it does after a fault. */
export function isMovingToDeadLetters(deliveries: Deliveries | undefined): boolean {
  return deliveries?.isArchiving === true && deliveries.holders.length === 0;
}

/**
 * Like `deliveriesOf`, which makes the leaders resume interrupted writes of dead letters, but waits up to `timeoutMs` for
 * those (ADR 0152). It does not wait for a leader that reports why it cannot write them.
 */
export async function settledDeliveriesOf(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
  timeoutMs: number,
): Promise<{ deliveries: Map<string, Deliveries>; hasWaited: boolean }> {
  const { clock } = cluster.ports;
  const deliveries = await deliveriesOf(cluster, groupId, partitions);
  const isPending = (place: TopicPartition): boolean => {
    const found = deliveries.get(partitionName(place));
    return isMovingToDeadLetters(found) && found?.deadLetterProblem === null;
  };

  const deadlineMs = clock.monotonic() + timeoutMs;
  let polls = 0;
  while (partitions.some(isPending) && clock.monotonic() < deadlineMs) {
    await sleep(clock, exponentialBackoff(FIRST_POLL_MS, MAX_POLL_MS, polls++));
    const latest = await deliveriesOf(cluster, groupId, partitions.filter(isPending));
    for (const [name, each] of latest) deliveries.set(name, each);
  }
  return { deliveries, hasWaited: polls > 0 };
}

/**
 * How many unfinished jobs or dead letters of a queue retention has deleted lately, keyed by partition name. Only the
 * leader that deleted them knows, so the result may be incomplete.
 */
export async function deletedJobs(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  if (partitions.length === 0) return found;
  await askLeaders(cluster, groupId, partitions, false, (place, response) => {
    found.set(partitionName(place), response.deletedJobs);
  });
  return found;
}

async function askLeaders(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
  asksStates: boolean,
  onResponse: (place: TopicPartition, response: PartitionResponse) => void,
): Promise<void> {
  const ask = async (leader: number, led: readonly TopicPartition[]): Promise<void> => {
    const topics = byTopic(led).map(([topicName, indexes]) => ({ topicName, partitions: indexes }));
    const body = { groups: [{ groupId, topics }], asksLeader: true, asksStates };
    const { groups } = await cluster.toLeader(leader, led, DESCRIBE_SHARE_GROUP_OFFSETS, body);
    for (const { topicName: topic, partitions: responses } of groups[0]?.topics ?? []) {
      for (const response of responses) onResponse({ topic, partition: response.partitionIndex }, response);
    }
  };

  const { byLeader, leaderless } = await groupByLeader(cluster, partitions);
  const size = asksStates ? PARTITIONS_WITH_STATES : PARTITIONS_PER_REQUEST;
  if (asksStates) for (const error of leaderless.values()) throw error;

  await Promise.all(
    [...byLeader].map(async ([leader, led]) => {
      for (let at = 0; at < led.length; at += size) {
        await ask(leader, led.slice(at, at + size)).catch(asksStates ? undefined : unknown);
      }
    }),
  );
}

/**
 * A `catch` handler that returns null for optional parts of the state, which may be unavailable because a broker is
 * down or the user lacks a permission.
 */
export function unknown(failure: unknown): null {
  requestError(failure);
  return null;
}
