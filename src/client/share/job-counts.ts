/** Counts the messages of a queue by state, for the queue API, the CLI, the HTTP API and the console. */

import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import type { Cluster } from '../cluster.ts';
import { boundsOf } from '../consume/offsets.ts';
import { isError } from '../errors.ts';
import type { Member } from '../groups/descriptions.ts';
import { findGroup } from '../groups/groups.ts';
import { describeConfigs } from '../resources/configs.ts';
import { totalOf } from '../resources/log-dirs.ts';
import { existingTopic } from '../resources/topics.ts';
import { scheduledCount } from '../samsa/scheduling.ts';
import { type Backlog, backlogIn } from './backlog.ts';
import { countDeadLetters } from './dead-letters.ts';
import {
  type Deliveries,
  deletedJobs,
  isMovingToDeadLetters,
  settledDeliveriesOf,
  startOffsetOf,
} from './deliveries.ts';
import type { Range } from './offset-ranges.ts';
import { CONFIG_OF, type QueueSettings } from './queue-settings.ts';
import { retryTopicOf } from './retry-topic.ts';
import { isShareGroup, type ShareOffset, shareOffsets } from './share-offsets.ts';

/** How long a count waits for dead letters that are being written. After that, it is marked as approximate. */
const DEAD_LETTER_WAIT_MS = 1000;

/**
 * The messages of a queue by state. The figures are read one after another, so they are not an atomic snapshot.
 * @example const { waiting, active, delayed, dead }: JobCounts = await emails.counts();
 */
export interface JobCounts {
  /** Messages that are ready for a worker. */
  readonly waiting: number;
  /** Messages that a worker has locked. On Apache Kafka, they are counted as waiting. */
  readonly active: number;
  /** Messages that are delayed or waiting to be retried. */
  readonly delayed: number;
  /** Dead letters that are neither retried nor discarded. */
  readonly dead: number;
  /** Unfinished messages that an explicit retention has deleted. */
  readonly deleted?: number;
  /** Whether a count may be too high. */
  readonly approximate?: boolean;
}

export type CountCaveats = Pick<JobCounts, 'deleted' | 'approximate'>;

/**
 * Each unfinished message is either waiting, in flight or delayed. A count is null if a broker does not report it; for
 * example, Apache Kafka has no API for counting in-flight messages, and then counts them as waiting.
 */
export interface QueueCounts {
  /** Messages that are ready for a worker. */
  readonly waiting: number | null;
  readonly inFlight: number | null;
  /** Messages that are scheduled for later, or whose next attempt is not due yet. */
  readonly delayed: number | null;
  /** How many of the unfinished messages have had a failed attempt. */
  readonly retrying: number | null;
}

interface CountOptions {
  /** The queue's offsets, if the caller has just read them. */
  readonly offsets?: readonly ShareOffset[] | undefined;
  /** Where the queue will start reading. Used only if its group does not exist yet. */
  readonly startAt?: QueueSettings['startAt'] | undefined;
  /** Handles the failure of a request that only some counts need. By default, the failure is thrown. */
  readonly onUnavailable?: (failure: unknown) => null;
}

interface CountedJobs extends Pick<Backlog, 'deleted' | 'isExact'> {
  readonly totals: QueueCounts;
  /** The messages that are in a partition, which excludes the scheduled ones. */
  readonly partitions: readonly (TopicPartition & QueueCounts & Pick<ShareOffset, 'offset'>)[];
  readonly deliveries: ReadonlyMap<string, Deliveries>;
}

/** Counts the unfinished messages of a queue in its topics and its retry topic. */
export async function countJobs(
  cluster: Cluster,
  queue: string,
  topics: readonly string[],
  options: CountOptions,
): Promise<CountedJobs> {
  const { startAt, onUnavailable } = options;
  const retryTopic = retryTopicOf(queue);
  const places = await partitionsOf(cluster, queue, topics);
  const exists = options.offsets !== undefined || (await isShareGroup(cluster, queue));
  const { deliveries, hasWaited } = exists
    ? await settledDeliveriesOf(cluster, queue, places, DEAD_LETTER_WAIT_MS)
    : { deliveries: new Map<string, Deliveries>(), hasWaited: false };
  const known = hasWaited ? undefined : options.offsets;
  const listed = known ?? (exists ? await shareOffsets(cluster, queue) : []);
  const offsets = new Map(listed.map((each) => [partitionName(each), each]));
  const bounds = await boundsOf(cluster, places).catch(onUnavailable);

  const backlogOf = async (place: TopicPartition, range: Range | undefined): Promise<Backlog | null> => {
    const stored = offsets.get(partitionName(place));
    const lag = stored?.lag ?? null;
    if (range === undefined) return lag === null ? null : { count: lag, isExact: false, deleted: 0 };

    const isRetries = place.topic === retryTopic;
    const leader = deliveries.get(partitionName(place));
    const backlog = await backlogIn(cluster, place, { bounds: range, stored, leader, isRetryTopic: isRetries });
    if (isRetries || backlog.count === 0 || (stored?.offset ?? null) !== null) return backlog;
    const isSkipped = await skipsBacklog(cluster, queue, exists, startAt).catch(onUnavailable);
    return isSkipped ? { count: 0, isExact: true, deleted: 0 } : backlog;
  };

  // Once a worker has fetched, the queue's offsets no longer show what retention has deleted.
  const shortened = places.filter((_, at) => bounds !== null && bounds[at]![0] > 0);
  const reported = await deletedJobs(cluster, queue, shortened);

  const partitions: CountedJobs['partitions'][number][] = [];
  let deleted = 0;
  let isExact = ![...deliveries.values()].some(isMovingToDeadLetters);
  for (const [at, place] of places.entries()) {
    const name = partitionName(place);
    const offset = startOffsetOf(offsets.get(name)?.offset ?? null, deliveries.get(name));
    const found = await backlogOf(place, bounds?.[at]);
    deleted += Math.max(found?.deleted ?? 0, reported.get(partitionName(place)) ?? 0);
    isExact &&= found?.isExact ?? true;

    const backlog = found?.count ?? null;
    const isRetries = place.topic === retryTopic;
    if (isRetries && offset === null && backlog === 0) continue;

    const counts = exists
      ? splitBacklog(backlog, deliveries.get(partitionName(place)))
      : { waiting: backlog, inFlight: 0, delayed: 0, retrying: 0 };
    partitions.push({ ...place, offset, ...counts, ...(isRetries && { retrying: backlog }) });
  }

  const sources = topics.filter((topic) => topic !== retryTopic);
  const [scheduled, scheduledRetries] = await Promise.all([
    scheduledCount(cluster, sources).catch(onUnavailable),
    scheduledCount(cluster, [retryTopic]).catch(onUnavailable),
  ]);
  const totals = {
    waiting: totalOf(partitions.map(({ waiting }) => waiting)),
    inFlight: totalOf(partitions.map(({ inFlight }) => inFlight)),
    delayed: totalOf([...partitions.map(({ delayed }) => delayed ?? 0), scheduled, scheduledRetries]),
    retrying: totalOf([...partitions.map(({ retrying }) => retrying), scheduledRetries]),
  };
  return { totals, partitions, deliveries, deleted, isExact };
}

/** Combines what the counts of jobs and of dead letters have to add to their figures. */
export function caveatsOf(...counts: readonly Pick<Backlog, 'deleted' | 'isExact'>[]): CountCaveats {
  const deleted = counts.reduce((sum, each) => sum + each.deleted, 0);
  return { ...(deleted > 0 && { deleted }), ...(counts.some(({ isExact }) => !isExact) && { approximate: true }) };
}

/** Splits the unfinished messages of a partition by the state that its leader reports. */
function splitBacklog(backlog: number | null, deliveries: Deliveries | undefined): QueueCounts {
  if (deliveries === undefined) return { waiting: backlog, inFlight: null, delayed: null, retrying: null };
  const { holders, delayed, retrying } = deliveries;
  const inFlight = holders.reduce((sum, { count }) => sum + count, 0);
  return { waiting: backlog === null ? null : Math.max(0, backlog - inFlight - delayed), inFlight, delayed, retrying };
}

/** Like `countJobs`, but retries failures, and adds the dead letters. */
export function countAllJobs(
  cluster: Cluster,
  queue: string,
  topics: readonly string[],
  startAt?: QueueSettings['startAt'],
): Promise<JobCounts & Pick<QueueCounts, 'retrying'>> {
  return cluster.retrying(async () => {
    const jobs = await countJobs(cluster, queue, topics, { startAt });
    const letters = await countDeadLetters(cluster, queue);
    const { totals, partitions } = jobs;
    return {
      waiting: totals.waiting ?? 0,
      active: partitions.reduce((sum, { inFlight }) => sum + (inFlight ?? 0), 0),
      delayed: totals.delayed ?? 0,
      dead: letters.count,
      retrying: totals.retrying,
      ...caveatsOf(jobs, letters),
    };
  });
}

/** The counts that the queue API returns. */
export async function jobCounts(...args: Parameters<typeof countAllJobs>): Promise<JobCounts> {
  const { retrying: _, ...counts } = await countAllJobs(...args);
  return counts;
}

/**
 * Returns the topics that a queue's workers subscribe to. If the queue has no workers, returns the topics that it has
 * read in the past.
 */
export async function topicsOfQueue(cluster: Cluster, queue: string): Promise<string[]> {
  const { members } = await findGroup(cluster, queue);
  return topicsInUse(queue, members, await shareOffsets(cluster, queue));
}

export function topicsInUse(queue: string, members: readonly Member[], offsets: readonly ShareOffset[]): string[] {
  const subscribed = members.flatMap(({ topics }) => topics);
  const topics = subscribed.length > 0 ? subscribed : offsets.map(({ topic }) => topic);
  return [...new Set(topics)].filter((topic) => topic !== retryTopicOf(queue));
}

/** Throws unless the queue has no waiting, active or delayed messages. */
export async function checkDrained(cluster: Cluster, queue: string): Promise<JobCounts> {
  if (!(await isShareGroup(cluster, queue))) {
    throw codedError('QUEUE_NOT_DRAINED', `no worker has joined queue ${queue}`);
  }
  const topics = await topicsOfQueue(cluster, queue);
  const ends = async () => (await boundsOf(cluster, await partitionsOf(cluster, queue, topics))).join();
  const before = await ends();
  const counts = await jobCounts(cluster, queue, topics);
  const { waiting, active, delayed } = counts;
  if (waiting + active + delayed > 0) {
    const advice = delayed > 0 ? '. Advance the clock to deliver delayed messages' : '';
    throw codedError(
      'QUEUE_NOT_DRAINED',
      `queue ${queue} has ${waiting} waiting, ${active} active and ${delayed} delayed messages${advice}`,
    );
  }
  // The counts are not read atomically. If a message moved while they were being read, for example from the scheduler
  // to its topic, an end offset will have changed.
  if (before !== (await ends())) throw codedError('QUEUE_NOT_DRAINED', `queue ${queue} is still receiving messages`);
  return counts;
}

async function partitionsOf(cluster: Cluster, queue: string, topics: readonly string[]): Promise<TopicPartition[]> {
  const partitions: TopicPartition[] = [];
  for (const topic of new Set([...topics, retryTopicOf(queue)])) {
    const found = await existingTopic(cluster, topic).catch((failure: unknown) => {
      // Ignore an authorization error for the retry topic, because a queue that does not use it needs no permission for
      // it.
      if (!isError(failure, 'TOPIC_AUTHORIZATION_FAILED') || topics.includes(topic)) throw failure;
    });
    partitions.push(...(found?.partitions ?? []).map((_, partition) => ({ topic, partition })));
  }
  return partitions;
}

/** Whether the queue skips the existing messages when it reads a partition for the first time. */
async function skipsBacklog(cluster: Cluster, name: string, exists: boolean, startAt: string | undefined) {
  if (!exists && startAt !== undefined) return startAt === 'latest';
  const [config] = await describeConfigs(
    cluster,
    { type: ConfigResourceType.GROUP, name },
    { keys: [CONFIG_OF.startAt] },
  );
  return config?.value === 'latest' && (exists || config.configSource === ConfigSource.GROUP_CONFIG);
}
