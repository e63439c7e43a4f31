/**
 * Reads a queue's dead-letter topic, and the state that tracks which dead letters have been resolved, that is, retried
 * or discarded (ADR 0099). The functions in this module do not retry after transient errors.
 */
import { ConfigResourceType, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { DLQ_HEADER_PREFIX, RESOLVED_TOPIC_SUFFIX } from '../../../protocol/dead-letters.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { ScanBudget } from '../../common/records/scan-budget.ts';
import type { Cluster } from '../cluster.ts';
import { describeConfigs } from '../configs.ts';
import { throwIfFailed } from '../errors.ts';
import { type FetchedPartition, Fetcher, type FetchOptions, type Position } from '../fetch.ts';
import type { ConsumedMessage, Message } from '../messages.ts';
import { type Isolation, listOffsetsOnce } from '../offsets.ts';
import { contains, type Range, without } from './offset-ranges.ts';
import { CONFIG_OF } from './queue-settings.ts';

/**
 * The maximum number of dead letters per read. Each read is processed in one transaction, so this also limits the
 * transaction size.
 */
const CHUNK_MESSAGES = 500;
/** Compaction keeps the topic of resolved dead letters far smaller than this. */
const MAX_RESOLVED_BYTES = 64 * 1024 ** 2;
const RESOLVED_READ_BYTES = 4 * 1024 ** 2;
const DELETE_ADVICE = 'If you delete that topic, resolved dead letters are listed again';

export interface DeadLetterLog {
  readonly queue: string;
  readonly topic: string;
  readonly topicId: string;
  /** The start and end offsets of each partition, indexed by partition number. */
  readonly bounds: readonly Range[];
  /** Whether the queue skips the messages of aborted transactions. */
  readonly isReadCommitted: boolean;
  /** Whether the queue starts reading a new topic from the earliest offset. */
  readonly startsAtEarliest: boolean;
}

/** A list of offset ranges for each partition of a dead-letter topic, indexed by partition. */
export type Offsets = readonly (readonly Range[])[];

/** One read from a partition of the dead-letter topic. */
export interface Chunk {
  readonly partition: number;
  /** The parts of the requested offset ranges that this read covered. */
  readonly covered: readonly Range[];
  /** The queue's dead letters at those offsets. Other queues may share the topic. */
  readonly letters: readonly ConsumedMessage[];
  readonly bytes: number;
}

/**
 * Looks up a queue's dead-letter topic. Resolves with undefined if none is configured or if the configured topic does
 * not exist.
 */
export async function findLog(cluster: Cluster, queue: string): Promise<DeadLetterLog | undefined> {
  const keys = [CONFIG_OF.deadLetterTopic, CONFIG_OF.isolation, CONFIG_OF.startAt];
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name: queue }, { keys });
  const [topic, isolation, startAt] = keys.map((key) => configs.find(({ name }) => name === key)?.value);
  const found = topic ? await existingTopic(cluster, topic) : undefined;
  if (!topic || found === undefined) return undefined;
  const bounds = await boundsOf(
    cluster,
    found.partitions.map((_, partition) => ({ topic, partition })),
  );
  return {
    queue,
    topic,
    topicId: found.topicId,
    bounds,
    isReadCommitted: isolation === 'read_committed',
    startsAtEarliest: startAt === 'earliest',
  };
}

export async function existingTopic(cluster: Cluster, name: string) {
  const found = (await cluster.metadata([name])).topics[0]!;
  if (found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return undefined;
  throwIfFailed(found, `topic ${name}`);
  return found;
}

/** The start and end offset of each partition. */
export async function boundsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  isolation?: Isolation,
): Promise<Range[]> {
  const at = async (timestamp: number): Promise<number[]> => {
    const { found, failure } = await listOffsetsOnce(cluster, partitions, timestamp, isolation);
    if (failure !== undefined) throw failure;
    return partitions.map((each) => found.get(partitionName(each))!);
  };
  const [starts, ends] = [await at(EARLIEST_TIMESTAMP), await at(LATEST_TIMESTAMP)];
  return starts.map((start, index) => [start, ends[index]!]);
}

/** The name of the compacted topic that tracks which dead letters have been retried or discarded. */
export function resolvedTopicOf({ topic }: DeadLetterLog): string {
  return topic + RESOLVED_TOPIC_SUFFIX;
}

/**
 * The key includes the topic ID. Otherwise, if the dead-letter topic were recreated, the old state would mark its new
 * dead letters as resolved.
 */
function keyOf({ queue, topicId }: DeadLetterLog, partition: number): string {
  return JSON.stringify({ queue, topicId, partition });
}

/** Builds the record that stores the resolved offset ranges of one partition, replacing those stored before. */
export function resolvedRecord(log: DeadLetterLog, partition: number, ranges: readonly Range[]): Message {
  return { partition: 0, key: keyOf(log, partition), value: JSON.stringify(ranges) };
}

/**
 * Reads the offsets of the dead letters that have been retried or discarded.
 * @param isForUpdate if true, fail with a retriable error rather than return state that may be stale. The state may be
 * stale if an open transaction hides later records, or if the broker does not know about the topic yet.
 */
export async function readResolved(cluster: Cluster, log: DeadLetterLog, isForUpdate = false): Promise<Offsets> {
  const state = { topic: resolvedTopicOf(log), partition: 0 };
  // Keep only this queue's keys: anyone who may write to the topic chooses the others.
  const values = new Map<string, Buffer | null>(log.bounds.map((_, partition) => [keyOf(log, partition), null]));
  const budget = new ScanBudget(state.topic, MAX_RESOLVED_BYTES, DELETE_ADVICE);
  if (isForUpdate || (await existingTopic(cluster, state.topic)) !== undefined) {
    const [start, end] = (await boundsOf(cluster, [state], isForUpdate ? 'read_uncommitted' : 'read_committed'))[0]!;
    for (let offset = start; offset < end; ) {
      const read = await readAt(
        cluster,
        { ...state, offset },
        { isolation: 'read_committed', maxBytes: RESOLVED_READ_BYTES },
      );
      budget.spend(read.messages);
      for (const { key, value } of read.messages) if (values.has(String(key))) values.set(String(key), value);
      offset = read.nextOffset;
    }
  }
  return log.bounds.map((_, partition) => parseRanges(values.get(keyOf(log, partition)), state.topic));
}

function parseRanges(value: Buffer | null | undefined, topic: string): Range[] {
  const isRange = (each: unknown) => Array.isArray(each) && each.length === 2 && each.every(Number.isSafeInteger);
  let cause: unknown;
  try {
    const ranges = JSON.parse(value?.toString() ?? '[]');
    if (ranges.every(isRange)) return ranges;
  } catch (failure) {
    cause = failure;
  }
  throw new KafkaError('INVALID_RECORD', `${topic} has an invalid record. ${DELETE_ADVICE}`, { cause });
}

/**
 * Returns the offsets in `wanted` that have not been retried or discarded. By default, `wanted` covers the whole topic.
 */
export async function unresolved(
  cluster: Cluster,
  log: DeadLetterLog,
  wanted: Offsets = log.bounds.map((range) => [range]),
): Promise<Offsets> {
  const resolved = await readResolved(cluster, log);
  return wanted.map((ranges, partition) => without(ranges, resolved[partition]!));
}

/** Reads the records at the given offsets in ascending order. The offsets must be within the bounds of the log. */
export async function* chunksOf(cluster: Cluster, log: DeadLetterLog, wanted: Offsets): AsyncGenerator<Chunk> {
  const { topic, queue } = log;
  for (let [partition, left] of wanted.entries()) {
    while (left.length > 0) {
      const offset = left[0]![0];
      const maxMessages = Math.min(CHUNK_MESSAGES, left.at(-1)![1] - offset);
      const { messages, nextOffset, bytes } = await readAt(cluster, { topic, partition, offset }, { maxMessages });
      const covered = without(left, [[nextOffset, Number.POSITIVE_INFINITY]]);
      const letters = messages.filter((each) => contains(covered, each.offset) && dlqHeader(each, 'group') === queue);
      yield { partition, covered, letters, bytes };
      left = without(left, covered);
    }
  }
}

/** Reads one of the headers that Kafka defines for dead letters. */
export function dlqHeader(letter: ConsumedMessage, name: string): string | undefined {
  return headerOf(letter, DLQ_HEADER_PREFIX + name);
}

export function headerOf({ headers }: ConsumedMessage, name: string): string | undefined {
  return headers.findLast(({ key }) => key === name)?.value?.toString();
}

/**
 * Reads from an offset that is below the partition's end offset. Rejects with a retriable error if the offset is not
 * readable yet. If retention has deleted the offset, the result is empty and its next offset is the log start offset.
 */
export async function readAt(
  cluster: Cluster,
  position: Position,
  options: Pick<FetchOptions, 'isolation' | 'maxMessages' | 'maxBytes'>,
): Promise<Pick<FetchedPartition, 'messages' | 'nextOffset' | 'bytes'>> {
  const [read] = await new Fetcher(cluster).fetch({ partitions: [position], ...options });
  if (read?.error?.error === 'OFFSET_OUT_OF_RANGE') {
    const [start] = (await boundsOf(cluster, [position]))[0]!;
    if (start > position.offset) return { messages: [], nextOffset: start, bytes: 0 };
  }
  if (read?.error) throw read.error;
  if (read !== undefined && read.nextOffset > position.offset) return read;
  const where = `offset ${position.offset} of ${partitionName(position)}`;
  throw new KafkaError('OFFSET_NOT_AVAILABLE', `${where} is not readable yet; a transaction may be open`);
}
