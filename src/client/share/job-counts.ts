/** Counts the messages of a queue by state. */
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { findGroup } from '../groups/groups.ts';
import { describeConfigs } from '../resources/configs.ts';
import { scheduledCount } from '../samsa/scheduling.ts';
import { boundsOf, existingTopic } from './dead-letter-log.ts';
import { countDeadLetters } from './dead-letters.ts';
import { CONFIG_OF, type QueueSettings } from './queue-settings.ts';
import { deliveriesOf } from './queue-state.ts';
import { retryBacklog } from './retry-backlog.ts';
import { retryTopicOf } from './retry-topic.ts';
import { consumedTopics, isShareGroup, shareOffsets } from './share-offsets.ts';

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
}

/**
 * Counts the messages of a queue by state.
 * @param startAt where the queue will start reading; used only if its group does not exist yet
 */
export function jobCounts(
  cluster: Cluster,
  queue: string,
  topics: readonly string[],
  startAt?: QueueSettings['startAt'],
): Promise<JobCounts> {
  return cluster.retrying(async () => {
    const retryTopic = retryTopicOf(queue);
    const partitions = await partitionsOf(cluster, queue, topics);
    const exists = await isShareGroup(cluster, queue);
    const offsets = new Map(
      (exists ? await shareOffsets(cluster, queue) : []).map((each) => [partitionName(each), each]),
    );
    const known = exists ? await deliveriesOf(cluster, queue, partitions) : undefined;
    const bounds = await boundsOf(cluster, partitions);

    let waiting = 0;
    let active = 0;
    let delayed = 0;
    for (const [at, each] of partitions.entries()) {
      const [start, end] = bounds[at]!;
      const stored = offsets.get(partitionName(each));
      const deliveries = known?.get(partitionName(each));

      let lag = stored?.lag ?? end - start;
      if (each.topic === retryTopic) {
        lag = await retryBacklog(cluster, each, [start, end], stored, deliveries?.startOffset);
      } else if (lag > 0 && (stored?.offset ?? null) === null) {
        if (await skipsBacklog(cluster, queue, exists, startAt)) lag = 0;
      }

      const held = deliveries?.holders.reduce((sum, { count }) => sum + count, 0) ?? 0;
      active += held;
      delayed += deliveries?.delayed ?? 0;
      waiting += Math.max(0, lag - held - (deliveries?.delayed ?? 0));
    }

    delayed += await scheduledCount(cluster, [...new Set([...topics, retryTopic])]);
    return { waiting, active, delayed, dead: await countDeadLetters(cluster, queue) };
  });
}

/**
 * Returns the topics that a queue's workers subscribe to. If the queue has no workers, returns the topics that it has
 * read in the past.
 */
export async function topicsOfQueue(cluster: Cluster, queue: string): Promise<string[]> {
  const subscribed = (await findGroup(cluster, queue)).members.flatMap(({ topics }) => topics);
  const topics = subscribed.length > 0 ? subscribed : await consumedTopics(cluster, queue);
  return [...new Set(topics)].filter((topic) => topic !== retryTopicOf(queue));
}

/** Throws unless the queue has no waiting, active or delayed messages. */
export async function checkDrained(cluster: Cluster, queue: string): Promise<JobCounts> {
  if (!(await isShareGroup(cluster, queue))) throw new Error(`no worker has joined queue ${queue}`);
  const topics = await topicsOfQueue(cluster, queue);
  const ends = async () => (await boundsOf(cluster, await partitionsOf(cluster, queue, topics))).join();
  const before = await ends();
  const counts = await jobCounts(cluster, queue, topics);
  const { waiting, active, delayed } = counts;
  if (waiting + active + delayed > 0) {
    const advice = delayed > 0 ? '. Advance the clock to deliver delayed messages' : '';
    throw new Error(`queue ${queue} has ${waiting} waiting, ${active} active and ${delayed} delayed messages${advice}`);
  }
  // The counts are not read atomically. If a message moved while they were being read, for example from the scheduler
  // to its topic, an end offset will have changed.
  if (before !== (await ends())) throw new Error(`queue ${queue} is still receiving messages`);
  return counts;
}

async function partitionsOf(cluster: Cluster, queue: string, topics: readonly string[]): Promise<TopicPartition[]> {
  const partitions: TopicPartition[] = [];
  for (const topic of new Set([...topics, retryTopicOf(queue)])) {
    const found = await existingTopic(cluster, topic).catch((failure: unknown) => {
      // Ignore an authorization error for the retry topic, because a queue that does not use it needs no permission for
      // it.
      const isDenied = failure instanceof KafkaError && failure.error === 'TOPIC_AUTHORIZATION_FAILED';
      if (isDenied && !topics.includes(topic)) return undefined;
      throw failure;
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
