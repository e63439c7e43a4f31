/** Collects a queue's state from its coordinator and its partition leaders. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { isRetriable, KafkaError } from '../../../protocol/errors.ts';
import type { describeShareGroupOffsetsResponse } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { groupByLeader } from '../consume/offsets.ts';
import { errorOf, requestError } from '../errors.ts';
import { findGroup } from '../groups/groups.ts';
import { describeConfigs } from '../resources/configs.ts';
import { totalOf } from '../resources/log-dirs.ts';
import { scheduledCount } from '../samsa/scheduling.ts';
import { boundsOf, existingTopic } from './dead-letter-log.ts';
import { countDeadLetters } from './dead-letters.ts';
import type { Range } from './offset-ranges.ts';
import { CONFIG_OF, RETRY_POLICY_KEYS, retryPolicyOf } from './queue-settings.ts';
import { retryBacklog } from './retry-backlog.ts';
import { retryTopicOf } from './retry-topic.ts';
import { type RecordStates, type ShareOffset, shareOffsets } from './share-offsets.ts';

const MAX_LISTED = 20;

type Deliveries = NonNullable<
  Decoded<
    typeof describeShareGroupOffsetsResponse
  >['groups'][number]['topics'][number]['partitions'][number]['deliveries']
> & { readonly startOffset: number; readonly states: readonly RecordStates[] };

/**
 * A queue's message counts. A count is null if a broker does not report it; for example, Apache Kafka has no API for
 * counting in-flight messages.
 */
export interface QueueCounts {
  /**
   * The number of messages that are neither completed nor locked by a worker. If the number of in-flight messages is
   * unknown, they are included here.
   */
  readonly waiting: number | null;
  readonly inFlight: number | null;
  /** The number of waiting or in-flight messages that have had at least one failed attempt. */
  readonly retrying: number | null;
}

export interface RetryingMessage extends TopicPartition {
  readonly offset: number;
  readonly deliveryCount: number;
  readonly state: 'waiting' | 'delayed' | 'inFlight';
  /** Milliseconds until the delay ends or the lock expires. */
  readonly dueMs: number | null;
}

export interface QueueState extends QueueCounts {
  readonly queue: string;
  readonly state: string;
  /**
   * The number of messages that are scheduled for later delivery or for a retry. They are not included in the other
   * counts.
   */
  readonly delayed: number | null;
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
  /** The messages being retried that have been delivered most often. */
  readonly deliveredOften: readonly RetryingMessage[];
}

/** Describes a queue. Rejects with GROUP_ID_NOT_FOUND unless the ID belongs to a share group. */
export async function describeQueue(cluster: Cluster, groupId: string): Promise<QueueState> {
  const { type, state, members } = await findGroup(cluster, groupId);
  if (type !== 'share') throw new KafkaError('GROUP_ID_NOT_FOUND', `${groupId} is a ${type} group, not a queue`);

  const [stored, settings] = await Promise.all([shareOffsets(cluster, groupId), settingsOf(cluster, groupId)]);
  const retries = await retryLogOf(cluster, groupId, stored).catch(unknown);
  const topics = new Set([...stored.map(({ topic }) => topic), retryTopicOf(groupId)]);
  const unread = retries !== null && retries.stored === undefined ? [retries.partition] : [];
  const [known, delayed] = await Promise.all([
    deliveriesOf(cluster, groupId, [...stored, ...unread]),
    scheduledCount(cluster, [...topics]).catch(unknown),
  ]);

  const offsets = retries === null ? stored : await withRetryBacklog(cluster, stored, retries, known);
  const partitions = offsets.map(({ topic, partition, offset, lag }) => {
    const deliveries = known.get(partitionName({ topic, partition }));
    const inFlight = deliveries === undefined ? null : (totalOf(deliveries.holders.map(({ count }) => count)) ?? 0);
    const waiting = lag === null ? null : Math.max(0, lag - (inFlight ?? 0));
    return { topic, partition, offset, waiting, inFlight, retrying: deliveries?.retrying ?? null };
  });

  const held = new Map<string, number>();
  for (const { holders } of known.values()) {
    for (const { memberId, count } of holders) held.set(memberId, (held.get(memberId) ?? 0) + count);
  }

  const often = offsets.flatMap(({ topic, partition }) =>
    (known.get(partitionName({ topic, partition }))?.mostDelivered ?? []).map(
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
    waiting: totalOf(partitions.map(({ waiting }) => waiting)),
    inFlight: totalOf(partitions.map(({ inFlight }) => inFlight)),
    retrying: totalOf(partitions.map(({ retrying }) => retrying)),
    delayed,
    ...settings,
    deadLetterProblem: [...known.values()].find((each) => each.deadLetterProblem)?.deadLetterProblem ?? null,
    workers: members
      .toSorted((a, b) => a.clientId.localeCompare(b.clientId))
      .map(({ memberId: member, clientId, host }) => ({
        member,
        clientId,
        host,
        inFlight: held.get(member) ?? 0,
      })),
    partitions,
    deliveredOften: often.sort((a, b) => b.deliveryCount - a.deliveryCount).slice(0, MAX_LISTED),
  };
}

interface RetryLog {
  readonly partition: TopicPartition;
  readonly bounds: Range;
  readonly stored: ShareOffset | undefined;
}

/** Looks up the retry topic's partition. Returns null if it is missing or known to be drained. */
async function retryLogOf(cluster: Cluster, groupId: string, offsets: ShareOffset[]): Promise<RetryLog | null> {
  const partition = { topic: retryTopicOf(groupId), partition: 0 };
  const stored = offsets.find((each) => partitionName(each) === partitionName(partition));
  if (stored?.lag === 0 || (await existingTopic(cluster, partition.topic)) === undefined) return null;
  return { partition, bounds: (await boundsOf(cluster, [partition]))[0]!, stored };
}

/** Corrects the lag of the retry topic, which has transaction markers, and may have messages before it has an offset. */
async function withRetryBacklog(
  cluster: Cluster,
  offsets: ShareOffset[],
  { partition, bounds, stored }: RetryLog,
  known: ReadonlyMap<string, Deliveries>,
): Promise<ShareOffset[]> {
  const lag = await retryBacklog(cluster, partition, bounds, stored, known.get(partitionName(partition))?.startOffset);
  if (stored === undefined) return lag === 0 ? offsets : [...offsets, { ...partition, offset: null, lag }];
  return offsets.map((each) => (each === stored ? { ...each, lag } : each));
}

/**
 * A `catch` handler that returns null for optional parts of the state, which may be unavailable because a broker is
 * down or the user lacks a permission.
 */
function unknown(failure: unknown): null {
  requestError(failure);
  return null;
}

async function settingsOf(cluster: Cluster, name: string) {
  const keys = [CONFIG_OF.lockMs, CONFIG_OF.deadLetterTopic, ...RETRY_POLICY_KEYS];
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name }, { keys }).catch(unknown);
  const [lockMs, topic] = keys.map((key) => configs?.find((config) => config.name === key)?.value);
  return {
    attempts: configs && retryPolicyOf(configs).attempts,
    lockMs: lockMs ? Number(lockMs) : null,
    deadLetterTopic: topic || null,
    deadLetters: topic ? await countDeadLetters(cluster, name).catch(unknown) : null,
  };
}

/** A leader refuses to describe many more partitions at once. */
const PARTITIONS_PER_REQUEST = 900;
/** Keeps responses small when record states are requested, because each partition can have 10,000. */
const PARTITIONS_WITH_STATES = 12;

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
  const ask = async (leader: number, led: readonly TopicPartition[]): Promise<void> => {
    const topics = byTopic(led).map(([topicName, indexes]) => ({ topicName, partitions: indexes }));
    const body = { groups: [{ groupId, topics }], asksLeader: true, asksStates };
    const { groups } = await cluster.toLeader(leader, led, DESCRIBE_SHARE_GROUP_OFFSETS, body);

    for (const { topicName: topic, partitions: responses } of groups[0]?.topics ?? []) {
      for (const response of responses) {
        const { partitionIndex: partition, startOffset, deliveries, states } = response;
        if (deliveries === null) cluster.forgetLeader(topic, partition);
        else found.set(partitionName({ topic, partition }), { ...deliveries, startOffset, states });
        const error = errorOf(response, `group ${groupId} in ${partitionName({ topic, partition })}`);
        if (asksStates && error !== null && isRetriable(error.error)) throw error;
      }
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
  return found;
}
