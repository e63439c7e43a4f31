/**
 * Reads a queue's dead-letter topic, and the state that tracks which dead letters have been resolved, that is, retried
 * or discarded (ADR 0099). The functions in this module do not retry after transient errors.
 */

import { ConfigResourceType, MAX_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import {
  DLQ_HEADER_PREFIX,
  ERROR_HEADER,
  MAX_ERROR_LENGTH,
  RESOLVED_TOPIC_SUFFIX,
  SPAN_HEADER,
} from '../../../protocol/samsa/dead-letters.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { keptCopy } from '../../common/collections/kept-copy.ts';
import { parseRecordJson } from '../../common/json/untrusted-json.ts';
import { MAX_RECORD_BYTES } from '../../common/records/excerpt.ts';
import { ScanBudget } from '../../common/records/scan-budget.ts';
import { QUEUE_MAX_OBJECTS, tooLarge } from '../../common/records/unpacker.ts';
import { type Cluster, yieldInBroker } from '../cluster.ts';
import type { FetchedPartition, Position } from '../consume/fetch.ts';
import { boundsOf, listOffsetsOnce } from '../consume/offsets.ts';
import { readPart, scan } from '../consume/scan.ts';
import { type ConsumedMessage, keptBytes, type Message } from '../messages.ts';
import { describeConfigs } from '../resources/configs.ts';
import { existingTopic } from '../resources/topics.ts';
import { contains, merged, type Range, without } from './offset-ranges.ts';
import { CONFIG_OF } from './queue-settings.ts';

/**
 * The maximum number of dead letters per read. Each read is processed in one transaction, so this also limits the
 * transaction size.
 */
const CHUNK_MESSAGES = 500;
const CHUNK_BYTES = 1024 ** 2;
/** Compaction keeps the topic of resolved dead letters far smaller than this. */
const MAX_RESOLVED_BYTES = 64 * 1024 ** 2;
const RESOLVED_READ_BYTES = 4 * 1024 ** 2;
/** The limit for the state of one queue, which is parsed on the event loop. It includes that of earlier topics. */
const MAX_STATE_BYTES = 1024 ** 2;
/** How many earlier topics of the same name are considered as originals of the dead-letter topic. */
const MAX_PREDECESSORS = 4;
/** The limit for the state that is written for one topic: about 10,000 ranges. */
const MAX_WRITTEN_BYTES = Math.floor(MAX_STATE_BYTES / (MAX_PREDECESSORS + 1));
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
  /** The memory of the records that were read, once decoded. */
  readonly bytes: number;
}

/**
 * Looks up a queue's dead-letter topic. Resolves with undefined if none is configured or if the configured topic does
 * not exist.
 * @param named a topic to use instead of the configured one
 */
export async function findLog(cluster: Cluster, queue: string, named?: string): Promise<DeadLetterLog | undefined> {
  const keys = [CONFIG_OF.deadLetterTopic, CONFIG_OF.isolation, CONFIG_OF.startAt];
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.GROUP, name: queue }, { keys });
  const [configured, isolation, startAt] = keys.map((key) => configs.find(({ name }) => name === key)?.value);
  const topic = named ?? configured;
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

/** The name of the compacted topic that tracks which dead letters have been retried or discarded. */
export function resolvedTopicOf({ topic }: Pick<DeadLetterLog, 'topic'>): string {
  return topic + RESOLVED_TOPIC_SUFFIX;
}

/**
 * The key includes the topic ID. Otherwise, if the dead-letter topic were recreated, the old state would mark its new
 * dead letters as resolved. A restored or mirrored topic has a new ID too; see `inheritedRanges`.
 */
function keyOf({ queue, topicId }: DeadLetterLog, partition: number): string {
  return JSON.stringify({ queue, topicId, partition });
}

/** Returns the partition of this queue that a key belongs to, whatever its topic ID. */
function partitionOfKey({ queue }: Pick<DeadLetterLog, 'queue'>, key: string): number | undefined {
  const prefix = `{"queue":${JSON.stringify(queue)},"topicId":"`;
  const found = key.startsWith(prefix) ? /^[\w-]{22}","partition":(\d{1,9})}$/.exec(key.slice(prefix.length)) : null;
  return found === null ? undefined : Number(found[1]);
}

/** The timestamp of a partition's first record, and its largest timestamp. */
type Span = readonly [firstMs: number, lastMs: number];

/** Whether even the first record of a partition is newer than `timeMs`, as it is if the topic was recreated since. */
export async function startsAfter(cluster: Cluster, place: TopicPartition, timeMs: number): Promise<boolean> {
  return (await recordAt(cluster, place, 0)).timestamp > timeMs;
}

export async function spanOf(cluster: Cluster, { topic }: DeadLetterLog, partition: number): Promise<Span> {
  const place = { topic, partition };
  return [(await recordAt(cluster, place, 0)).timestamp, (await recordAt(cluster, place, MAX_TIMESTAMP)).timestamp];
}

async function recordAt(cluster: Cluster, place: TopicPartition, timestamp: number) {
  await yieldInBroker(cluster);
  const { found, timestamps, failure } = await listOffsetsOnce(cluster, [place], timestamp);
  if (failure !== undefined) throw failure;
  return { offset: found.get(partitionName(place))!, timestamp: timestamps.get(partitionName(place))! };
}

/**
 * Builds the record that stores the resolved offset ranges of one partition, replacing those in `stored`. Throws
 * POLICY_VIOLATION rather than let the state grow until it cannot be read.
 */
export function resolvedRecord(
  log: DeadLetterLog,
  stored: Offsets,
  partition: number,
  ranges: readonly Range[],
  span: Span,
): Message {
  if (
    ranges.length > stored[partition]!.length &&
    JSON.stringify(stored.with(partition, ranges)).length > MAX_WRITTEN_BYTES
  ) {
    const fix = 'retry or discard the oldest ones first, or all of them';
    throw new KafkaError(
      'POLICY_VIOLATION',
      `the resolved dead letters of queue ${log.queue} have too many gaps: ${fix}`,
    );
  }
  const headers = { [SPAN_HEADER]: span.join(' ') };
  return { partition: 0, key: keyOf(log, partition), value: JSON.stringify(ranges), headers };
}

/** What is kept of a state record. */
interface State {
  readonly value: Buffer | null;
  readonly span: Span;
}

function stateOf(message: ConsumedMessage): State {
  const [, firstMs = 0, lastMs = message.timestamp] =
    /^(\d{1,15}) (\d{1,15})$/.exec(headerOf(message, SPAN_HEADER) ?? '') ?? [];
  return { value: message.value && keptCopy(message.value), span: [Number(firstMs), Number(lastMs)] };
}

/**
 * Returns the part of a state record for another topic ID that applies to this topic. A copy has the same timestamps as
 * its original, whereas a recreated topic has only later ones, and so does a copy after its last copied record (ADR
 * 0130). An older state record has no span, but is newer than the dead letters that it covers.
 */
async function inheritedRanges(cluster: Cluster, log: DeadLetterLog, partition: number, state: State) {
  const [firstMs, lastMs] = state.span;
  const place = { topic: log.topic, partition };
  const { offset: start } = await recordAt(cluster, place, firstMs);
  if (start < 0) return [];
  const { offset: later } = await recordAt(cluster, place, Math.max(lastMs, 0) + 1);
  const end = later < 0 ? log.bounds[partition]![1] : later;
  if (end <= start) return [];
  return without(
    parseRanges(state.value, resolvedTopicOf(log)),
    merged([
      [0, start],
      [end, Number.POSITIVE_INFINITY],
    ]),
  );
}

/**
 * Reads the offsets of the dead letters that have been retried or discarded.
 * @param isForUpdate if true, fail with a retriable error rather than return state that may be stale. The state may be
 * stale if an open transaction hides later records, or if the broker does not know about the topic yet.
 */
export async function readResolved(cluster: Cluster, log: DeadLetterLog, isForUpdate = false): Promise<Offsets> {
  const state = { topic: resolvedTopicOf(log), partition: 0 };
  // Keep only this queue's keys: anyone who may write to the topic chooses the others.
  const kept = log.bounds.map(() => new Map<string, State>());
  let stateBytes = 0;
  const budget = new ScanBudget(state.topic, MAX_RESOLVED_BYTES, DELETE_ADVICE);

  if (isForUpdate || (await existingTopic(cluster, state.topic)) !== undefined) {
    const [start, end] = (await boundsOf(cluster, [state], isForUpdate ? 'read_uncommitted' : 'read_committed'))[0]!;
    const options = { isolation: 'read_committed', maxBytes: RESOLVED_READ_BYTES } as const;
    for await (const read of scan(cluster, { ...state, offset: start }, end, options)) {
      budget.spend(read.messages);

      for (const message of read.messages) {
        const key = String(message.key);
        const partition = partitionOfKey(log, key) ?? -1;
        const states = kept[partition];
        if (states === undefined) continue;

        const others = [...states.keys()].filter((each) => each !== key && each !== keyOf(log, partition));
        const isFull = others.length === MAX_PREDECESSORS && key !== keyOf(log, partition);
        const replaced = isFull ? others[0]! : key;
        stateBytes += (message.value?.length ?? 0) - (states.get(replaced)?.value?.length ?? 0);
        if (stateBytes > MAX_STATE_BYTES) {
          const excess = `${state.topic} has more than 1 MiB of state for queue ${log.queue}`;
          throw new KafkaError('MESSAGE_TOO_LARGE', `${excess}. ${DELETE_ADVICE}`);
        }

        states.delete(replaced);
        states.set(key, stateOf(message));
      }
    }
  }

  const resolved: Range[][] = [];
  for (const [partition, states] of kept.entries()) {
    // The topic's own state includes what it has inherited.
    const own = states.get(keyOf(log, partition))?.value;
    states.delete(keyOf(log, partition));
    const inherited: Range[][] = [];
    for (const each of own ? [] : states.values()) inherited.push(await inheritedRanges(cluster, log, partition, each));
    resolved.push(own ? parseRanges(own, state.topic) : merged(inherited.flat()));
  }
  return resolved;
}

/**
 * Returns a test of whether a letter may count as resolved in a copy of its topic. It is true for at least the letters
 * that `inheritedRanges` covers.
 * @param messages the committed records of the topic of resolved letters
 */
export async function resolvedInCopy(
  log: Pick<DeadLetterLog, 'queue' | 'topic'>,
  messages: AsyncIterable<ConsumedMessage> | Iterable<ConsumedMessage>,
): Promise<(letter: ConsumedMessage) => boolean> {
  const states = new Map<string, State & { readonly partition: number }>();
  for await (const message of messages) {
    const partition = partitionOfKey(log, String(message.key));
    if (partition !== undefined) states.set(String(message.key), { ...stateOf(message), partition });
  }

  const parsed = Array.from(states.values(), (each) => ({
    ...each,
    ranges: parseRanges(each.value, resolvedTopicOf(log)),
  }));
  const byPartition = Map.groupBy(parsed, ({ partition }) => partition);
  return ({ partition, offset, timestamp }) =>
    (byPartition.get(partition) ?? []).some(({ span, ranges }) => timestamp <= span[1] && contains(ranges, offset));
}

function parseRanges(value: Buffer | null | undefined, topic: string): Range[] {
  const isRange = (each: unknown) => Array.isArray(each) && each.length === 2 && each.every(Number.isSafeInteger);
  let cause: unknown;
  try {
    const ranges = parseRecordJson(value?.toString() ?? '[]');
    if (Array.isArray(ranges) && ranges.every(isRange)) return merged(ranges);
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

/**
 * Reads the records at the given offsets in ascending order. The offsets must be within the bounds of the log.
 * @param scale multiplies the limits of a chunk
 */
export async function* chunksOf(
  cluster: Cluster,
  log: DeadLetterLog,
  wanted: Offsets,
  { scale = 1, maxRecordBytes }: { readonly scale?: number; readonly maxRecordBytes?: number | undefined } = {},
): AsyncGenerator<Chunk> {
  const { topic, queue } = log;
  const limits = { maxBytes: scale * CHUNK_BYTES, maxObjects: scale * QUEUE_MAX_OBJECTS, maxRecordBytes };
  for (let [partition, left] of wanted.entries()) {
    while (left.length > 0) {
      const offset = left[0]![0];
      const maxMessages = Math.min(scale * CHUNK_MESSAGES, left.at(-1)![1] - offset);
      const position = { topic, partition, offset };
      const part = await readPart(cluster, position, { ...limits, maxMessages }).catch((failure: unknown) =>
        standIn(queue, position, tooLarge(failure)),
      );
      const covered = without(left, [[part.nextOffset, Number.POSITIVE_INFINITY]]);
      const isOwn = (each: ConsumedMessage) => dlqHeader(each, 'group', Buffer.byteLength(queue) + 1) === queue;
      const letters = part.messages.filter((each) => contains(covered, each.offset) && isOwn(each));
      yield { partition, covered, letters, bytes: decodedBytes(part) };
      left = without(left, covered);
    }
  }
}

const standIns = new WeakSet<ConsumedMessage>();

/**
 * A client in a broker cannot read records above a size limit. Such a letter is replaced by an empty one, so that it is
 * still listed and counted, and does not hide later ones.
 */
function standIn(queue: string, position: Position, { message }: KafkaError) {
  const error = `this dead letter cannot be read here (${message.split(';')[0]}): use samsa queue or the Node API`;
  const headers = [
    { key: `${DLQ_HEADER_PREFIX}group`, value: Buffer.from(queue) },
    { key: ERROR_HEADER, value: Buffer.from(error) },
  ];
  const letter = { ...position, timestamp: 0, key: null, value: null, headers };
  standIns.add(letter);
  return { messages: [letter], nextOffset: position.offset + 1, bytes: MAX_RECORD_BYTES };
}

/** Whether this is what `chunksOf` returns in place of a letter that is too large. */
export function isStandIn(letter: ConsumedMessage): boolean {
  return standIns.has(letter);
}

/** Reads one of the headers that Kafka defines for dead letters. */
export function dlqHeader(letter: ConsumedMessage, name: string, maxBytes?: number): string | undefined {
  return headerOf(letter, DLQ_HEADER_PREFIX + name, maxBytes);
}

/** A writer can forge a header of any size, so the text is cut. By default, it has room for any genuine error message. */
export function headerOf(
  { headers }: ConsumedMessage,
  name: string,
  maxBytes = 3 * MAX_ERROR_LENGTH,
): string | undefined {
  return headers.findLast(({ key }) => key === name)?.value?.toString('utf8', 0, maxBytes);
}

/** The memory of a part's decoded messages, or of their batches if those are larger. */
export function decodedBytes({ messages, bytes }: Pick<FetchedPartition, 'messages' | 'bytes'>): number {
  return Math.max(
    bytes,
    messages.reduce((sum, message) => sum + keptBytes(message), 0),
  );
}
