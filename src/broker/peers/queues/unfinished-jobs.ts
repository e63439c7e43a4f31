/** Finds out which records of a partition a queue still needs: its unfinished jobs, and its unresolved dead letters. */
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { DEAD_LETTER_TOPIC, hasQueueConfigs } from '../../../../protocol/samsa/queues.ts';
import { retryTopicOf } from '../../../../protocol/samsa/scheduling.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { chunksOf, findLog, unresolved } from '../../../client/share/dead-letter-log.ts';
import { deliveriesOf } from '../../../client/share/deliveries.ts';
import { within } from '../../../client/share/offset-ranges.ts';
import { shareOffsets } from '../../../client/share/share-offsets.ts';
import { holdsBrokerState } from '../../../common/config/system-topics.ts';
import { type Persister, type StateSummary, UNINITIALIZED } from '../../coordinator/share/persister.ts';
import { configResource, type MetadataImage } from '../../metadata/image/image.ts';
import type { Partition } from '../../replication/partition.ts';
import { acceptsDeadLetters } from '../../share/dead-letters.ts';

export interface QueueConfig {
  readonly name: string;
  readonly deadLetterTopic: string | undefined;
  readonly startsAtLatest: boolean;
}

export interface JobSources {
  readonly image: () => MetadataImage;
  readonly persister: Pick<Persister, 'readSummary'>;
  /** Runs `read` with a client of this cluster. */
  readonly withClient: <T>(read: (cluster: Cluster) => Promise<T>) => Promise<T>;
}

export interface Unfinished {
  readonly kind: 'unfinished job' | 'dead letter';
  readonly firstOffset: number;
  /** How many of them are below the offset that was passed as `countedEnd`. */
  readonly count: number;
}

export function queuesIn(configsByResource: MetadataImage['configsByResource']): QueueConfig[] {
  return [...configsByResource].flatMap(([key, configs]) => {
    if (!hasQueueConfigs(configs)) return [];
    const { type, name } = configResource(key);
    const deadLetterTopic = configs.get(DEAD_LETTER_TOPIC)?.trim();
    const startsAtLatest = configs.get('share.auto.offset.reset')?.trim() === 'latest';
    return type === ConfigResourceType.GROUP ? { name, deadLetterTopic, startsAtLatest } : [];
  });
}

/** Whether the topic is for dead letters, but no group names it. A queue that once did may have left letters in it. */
export function isFormerDeadLetterTopic(image: MetadataImage, topic: string): boolean {
  if (!acceptsDeadLetters(image, topic)) return false;
  return ![...image.configsByResource.values()].some((configs) => configs.get(DEAD_LETTER_TOPIC)?.trim() === topic);
}

/**
 * What the queue still needs of a partition below `end`; undefined if nothing. Rejects if that cannot be determined.
 * @param partition must be led by this broker
 * @param isFormer the result of `isFormerDeadLetterTopic`
 */
export async function unfinishedIn(
  queue: QueueConfig,
  partition: Partition,
  limits: { readonly end: number; readonly countedEnd: number },
  sources: JobSources,
  isFormer: boolean,
): Promise<Unfinished | undefined> {
  if (isFormer || queue.deadLetterTopic === partition.topicPartition.topic) {
    const letters = await sources.withClient((cluster) => lettersIn(cluster, queue, partition, limits));
    // A queue may read the former dead-letter topic of another.
    if (letters !== undefined || !isFormer) return letters;
  }

  const { log, topicId, topicPartition } = partition;
  const state = await sources.persister.readSummary({
    groupId: queue.name,
    topicId,
    partition: topicPartition.partition,
  });
  if (state.startOffset === UNINITIALIZED && !(await willRead(queue, partition, state, sources))) return undefined;

  // The stored start offset does not include the latest acknowledgements, whereas the count does.
  const finishedEnd = state.startOffset + Math.max(state.deliveryCompleteCount, 0);
  const firstOffset = Math.max(state.startOffset, log.logStartOffset);
  if (firstOffset >= limits.end || finishedEnd >= log.highWatermark) return undefined;
  const count = Math.max(0, limits.countedEnd - Math.max(finishedEnd, log.logStartOffset));
  return { kind: 'unfinished job', firstOffset, count };
}

/** Whether the queue's next worker will read a partition in which the queue has no offset. */
async function willRead(
  { name, startsAtLatest }: QueueConfig,
  { topicId, topicPartition: { topic, partition } }: Partition,
  state: StateSummary,
  { image, persister }: JobSources,
): Promise<boolean> {
  const isSubscribedTo = async (id: string) =>
    hasState(await persister.readSummary({ groupId: name, topicId: id, partition: 0 }));

  if (topic === retryTopicOf(name)) return true;
  // A queue reads a partition that was added to one of its topics from the start, whatever its configs say.
  if (!hasState(state) && partition > 0 && (await isSubscribedTo(topicId))) return true;
  if (startsAtLatest) return false;
  if (hasState(state)) return true;
  if (topic !== name) return false;

  // A queue reads the topic with its name, unless it has subscribed to others. Its first worker may be subscribing now.
  for (const other of image().topicsByName.values()) {
    const isOwn = other.name === name || other.name === retryTopicOf(name) || holdsBrokerState(other.name);
    if (!isOwn && (await isSubscribedTo(other.id))) return false;
  }
  return true;
}

/** The state epoch is the group epoch at the time of the subscription, which starts at 1. */
function hasState({ stateEpoch, startOffset }: StateSummary): boolean {
  return stateEpoch > 0 || startOffset !== UNINITIALIZED;
}

async function lettersIn(
  cluster: Cluster,
  queue: QueueConfig,
  { topicPartition: { topic, partition }, log: { logStartOffset } }: Partition,
  { end, countedEnd }: { readonly end: number; readonly countedEnd: number },
): Promise<Unfinished | undefined> {
  const log = await findLog(cluster, queue.name, topic);
  if (log === undefined) return undefined;
  const open = (await unresolved(cluster, log)).map((ranges, at) =>
    at === partition ? within(ranges, [[0, end]]) : [],
  );

  let firstOffset: number | undefined;
  let count = 0;
  for await (const { letters, covered } of chunksOf(cluster, log, open)) {
    firstOffset ??= letters[0]?.offset;
    count += letters.filter(({ offset }) => offset < countedEnd).length;
    if (firstOffset !== undefined && covered.at(-1)![1] >= countedEnd) break;
  }
  // A leader that resumes an interrupted write must find its letters, even if they have been resolved since (ADR 0152).
  const isCurrent = queue.deadLetterTopic === topic;
  if (isCurrent && countedEnd < end && firstOffset !== logStartOffset && (await isArchiving(cluster, queue))) {
    firstOffset = logStartOffset;
  }
  return firstOffset === undefined ? undefined : { kind: 'dead letter', firstOffset, count };
}

async function isArchiving(cluster: Cluster, { name }: QueueConfig): Promise<boolean> {
  const unfinished = (await shareOffsets(cluster, name)).filter(({ lag }) => lag !== 0);
  // With `asksStates`, a leader that cannot respond causes an error instead of being left out.
  const deliveries = await deliveriesOf(cluster, name, unfinished, { asksStates: true });
  return [...deliveries.values()].some((each) => each.isArchiving);
}
