/** Writes a share group's rejected and undeliverable records to its dead-letter topic (KIP-1191). */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { type ErrorName, isRetriable, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { allBatches, BATCH_HEADER_BYTES, type NewRecord, type Record } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import {
  DLQ_HEADER_PREFIX,
  ERROR_HEADER,
  isDeadLetterHeader,
  reservedNameProblem,
  SOURCE_HEADER,
  TIMESTAMP_HEADER,
} from '../../../protocol/samsa/dead-letters.ts';
import { COPY_DEAD_LETTERS, JOB_HEADROOM_BYTES, LARGE_JOB_BYTES } from '../../../protocol/samsa/queues.ts';
import { isScheduleHeader } from '../../../protocol/samsa/scheduling.ts';
import { invalidTopicName } from '../../../protocol/topic-name.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Semaphore } from '../../common/async/semaphore.ts';
import { nextIteration, sleep } from '../../common/async/sleep.ts';
import { bufferOf } from '../../common/collections/kept-copy.ts';
import { IntegerSet } from '../../common/collections/safe-keys.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Executor, Requester } from '../../common/platform/workers/executor.ts';
import { compressionJob } from '../../common/records/compression.ts';
import { type ExcerptFor, MAX_HEADERS } from '../../common/records/excerpt.ts';
import { inlineRecords } from '../../common/records/inline.ts';
import type { MetadataImage, TopicImage } from '../metadata/image/image.ts';
import type { FetchPorts } from '../replication/fetch.ts';
import type { Partition } from '../replication/partition.ts';
import { readLogs } from './log-read.ts';
import type { DeadRecords, SharePorts } from './share-ports.ts';
import type { OffsetRange, Run } from './window.ts';

export const ENABLE = 'errors.deadletterqueue.group.enable';
const AUTO_CREATE = 'errors.deadletterqueue.auto.create.topics.enable';
const PREFIX = 'errors.deadletterqueue.topic.name.prefix';
/** The delays between retries, which match Kafka's backoff. */
const RETRY_DELAYS_MS = [1000, 2000, 4000, 8000, 16_000];
const MAX_RETRY_DELAY_MS = 16_000;
/** Most leader changes complete before this many retries. */
const FIRST_REPORTED_RETRY = 3;
/**
 * Errors that can pass although clients do not retry them. For example, a topic cannot be created while too few brokers
 * are running.
 */
const ALSO_TRANSIENT: readonly ErrorName[] = [
  'UNKNOWN_SERVER_ERROR',
  'BROKER_NOT_AVAILABLE',
  'INVALID_REPLICATION_FACTOR',
];
/**
 * Limits on the number of records and bytes in one dead-letter batch, so that building a batch does not block the event
 * loop.
 */
const MAX_LETTERS = 200;
const MAX_BYTES = 1024 * 1024;
/**
 * The memory that is reserved for copying one job of a queue: the first size, until a larger job is found. With the last,
 * the write has all the memory for dead letters to itself.
 */
const JOB_SIZES = [1024 ** 2 + JOB_HEADROOM_BYTES, LARGE_JOB_BYTES, 2 ** 31];
const MIN_COMPRESSED_BYTES = 1024;
/** How long `writePart` may run before it releases its memory to other share partitions. */
const MAX_PART_MS = 250;
/**
 * Upper bounds on the encoding overhead of a record (length, offset and timestamp fields) and of a header (length
 * fields).
 */
const RECORD_OVERHEAD_BYTES = 36;
const HEADER_OVERHEAD_BYTES = 8;
/** The errors with which a topic refuses a batch because of one of its records. */
const OF_CONTENT: readonly ErrorName[] = ['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE', 'INVALID_RECORD'];

export interface DeadLetterPorts extends FetchPorts {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly settings: () => Settings;
  readonly maxMessageBytes: (topic: string) => number;
  readonly excerptFor: ExcerptFor;
  readonly executor: Executor;
  /** Limits the bytes of the dead letters that are being written. */
  readonly memory: Semaphore;
  readonly warn: SharePorts['warn'];
  /**
   * Creates a topic, and resolves when it appears in this broker's metadata. Rejects with a `KafkaError` on failure.
   */
  readonly createTopic: (name: string, configs: readonly { name: string; value: string }[]) => Promise<void>;
  /** Sends a batch to the partition leader with acks=all. Rejects with a `KafkaError` on failure. */
  readonly produce: (leaderId: number, topic: TopicImage, partition: number, batch: Buffer) => Promise<void>;
  /**
   * Resolves with those of the offsets that already have a letter, or with undefined if that needs `maxRecordBytes`.
   * Rejects if it may be known later.
   */
  readonly findWritten: (search: LetterSearch) => Promise<number[] | undefined>;
}

/** A search for the letters of one share partition. */
export interface LetterSearch {
  readonly queue: string;
  /** The partition of the dead-letter topic that receives them. */
  readonly target: TopicPartition;
  /** Their `SOURCE_HEADER`. */
  readonly source: string;
  readonly partition: number;
  readonly offsets: readonly OffsetRange[];
  readonly maxRecordBytes?: number;
}

/**
 * Writes records to the group's dead-letter topic, and resolves when each of them is committed. Errors are retried
 * without a limit (ADR 0152). Rejects once `signal` is aborted.
 */
export async function writeDeadLetters(dead: DeadRecords, ports: DeadLetterPorts): Promise<void> {
  const { group, partition, signal } = dead;
  const { memory, clock } = ports;
  const progress: Progress = {
    client: group.client,
    offset: 0,
    readsFrom: 0,
    written: dead.isResumed ? undefined : new IntegerSet(),
    tooLargeCount: 0,
  };

  // Retries wait outside `attempt`, so that they hold no memory.
  for (let failedReads = 0, failedWrites = 0; progress.offset !== END;) {
    const { deadLetters, isQueue } = group.settings();
    // There is nothing more to write if the dead-letter topic was removed from the group config after these records were
    // marked for archiving.
    if (deadLetters === undefined) return;

    const { topic, copiesRecords } = deadLetters;
    const attempt = async () => {
      await prepareTopic(topic, ports);
      if (isQueue) progress.written ??= await writtenLetters(dead, topic, ports);

      const maxBytes = ports.maxMessageBytes(topic);
      const largestBytes = isQueue ? JOB_SIZES[progress.tooLargeCount]! : LARGE_JOB_BYTES;
      const copyBytes = isQueue ? largestBytes : Math.min(maxBytes, largestBytes);
      const bytes = MAX_BYTES + (copiesRecords ? copyBytes : 0);
      // A record may fit once its headers are left out.
      const maxOriginalBytes = Math.min(bytes, largestBytes);
      const target = { ...deadLetters, maxBytes, maxOriginalBytes, needsCopies: isQueue && copiesRecords };
      return memory.run(progress.client, () => writePart(dead, progress, target, ports), { signal, weight: bytes });
    };

    const { offset } = progress;
    const outcome = await attempt().catch(toKafkaError);
    signal.throwIfAborted();
    if (progress.offset !== offset) {
      failedReads = failedWrites = 0;
      dead.onProblem(undefined);
    }

    if (progress.offset !== END) dead.checkState();
    if (outcome instanceof KafkaError) {
      // A write that has failed may still have taken effect.
      progress.written = undefined;
      const isTransient = isRetriable(outcome.error) || ALSO_TRANSIENT.includes(outcome.error);
      if (!isTransient || failedWrites >= FIRST_REPORTED_RETRY) {
        const records = `records of ${partition.name} in share group ${group.id}`;
        ports.warn('late dead letters', `cannot dead-letter ${records}, will retry: ${outcome.message}`);
        dead.onProblem(outcome.message);
      }
      await sleep(clock, RETRY_DELAYS_MS[failedWrites++] ?? MAX_RETRY_DELAY_MS, signal);
    } else if (!outcome) {
      const delayMs = RETRY_DELAYS_MS[failedReads++];
      const { localStartOffset } = partition.log;
      if (delayMs !== undefined) await sleep(clock, delayMs, signal);
      // The remaining records of that storage tier are dead-lettered without key or value. A queue's jobs wait instead.
      else progress.readsFrom = progress.offset < localStartOffset ? localStartOffset : END;
    }
  }
}

const END = Number.POSITIVE_INFINITY;

interface Progress {
  /** The client on whose behalf the originals are read. */
  readonly client: string;
  /** The letters below this offset are written. */
  offset: number;
  /** The log is unreadable below this offset. */
  readsFrom: number;
  /** The offsets whose letters an interrupted write has stored. Undefined if they have to be looked up. */
  written: IntegerSet | undefined;
  /** How many of the `JOB_SIZES` were too small for a job. */
  tooLargeCount: number;
}

interface Letter {
  /** The offset of the original. */
  readonly offset: number;
  readonly record: NewRecord;
}

interface Target {
  readonly topic: string;
  readonly copiesRecords: boolean;
  /** The topic's `max.message.bytes`. */
  readonly maxBytes: number;
  readonly maxOriginalBytes: number;
  /** Whether a record waits until its whole copy fits. A queue could not retry a letter without one. */
  readonly needsCopies: boolean;
}

function sourceOf({ partition, stateEpoch }: DeadRecords): string {
  return `${partition.topicId}:${stateEpoch}`;
}

async function writtenLetters(dead: DeadRecords, topic: string, ports: DeadLetterPorts): Promise<IntegerSet> {
  const { partition } = dead.partition.topicPartition;
  const target = { topic, partition: partition % (ports.image().topicsByName.get(topic)?.partitions.size ?? 1) };
  const search = { queue: dead.group.id, target, source: sourceOf(dead), partition, offsets: dead.runs };
  const maxRecordBytes = JOB_SIZES.at(-1)!;
  const findLarge = () => ports.findWritten({ ...search, maxRecordBytes });
  const found =
    (await ports.findWritten(search)) ??
    (await ports.memory.run(dead.group.client, findLarge, { signal: dead.signal, weight: maxRecordBytes }));
  const written = new IntegerSet();
  for (const offset of found ?? []) written.add(offset);
  return written;
}

/**
 * Writes letters until it has read about `MAX_BYTES` of originals, or `MAX_PART_MS` has passed. Resolves with false if it stopped
 * because of a storage error. The log is read even if no record is copied, because offsets without a record get no letter.
 */
async function writePart(
  dead: DeadRecords,
  progress: Progress,
  { topic, copiesRecords, maxBytes, maxOriginalBytes, needsCopies }: Target,
  ports: DeadLetterPorts,
): Promise<boolean> {
  const { clock } = ports;
  const requester = { client: progress.client, signal: dead.signal };
  const maxRecordsBytes = maxBytes - BATCH_HEADER_BYTES;
  const deadlineMs = clock.monotonic() + MAX_PART_MS;

  // Each letter keeps all the originals in memory that were read with its own.
  let readBytes = 0;
  let letters: Letter[] = [];
  let bytes = 0;
  let compression: CompressionType = 'none';
  const flush = async (nextOffset: number): Promise<void> => {
    if (letters.length > 0) await sendOrSplit(progress, dead, topic, letters, compression, ports);
    letters = [];
    bytes = 0;
    compression = 'none';
    progress.offset = nextOffset;
  };

  const firstOffset = Math.max(progress.offset, dead.runs[0]!.firstOffset);
  let originals = unknown(progress.readsFrom);
  for (const run of dead.runs) {
    for (let offset = Math.max(run.firstOffset, progress.offset); offset <= run.lastOffset; offset++) {
      if (progress.written?.has(offset)) continue;
      if (offset >= originals.nextOffset) {
        const mustYield = readBytes >= MAX_BYTES || clock.monotonic() > deadlineMs;
        const read = mustYield
          ? undefined
          : await readOriginals(dead.partition, offset, maxOriginalBytes, requester, ports);
        if (needsCopies && !mustYield && read?.byOffset === undefined) {
          await flush(offset);
          if (read?.error?.error !== 'MESSAGE_TOO_LARGE' || progress.tooLargeCount === JOB_SIZES.length - 1) {
            throw unreadableJob(dead, offset, read);
          }
          progress.tooLargeCount++;
          return true;
        }
        if (read === undefined) {
          await flush(offset);
          return mustYield;
        }
        originals = read;
        readBytes += originals.bytes ?? 0;
      }

      const { byOffset, nextOffset } = originals;
      if (byOffset?.has(offset) === false) {
        offset = Math.min(nextOffset, ...[...byOffset.keys()].filter((each) => each > offset)) - 1;
        continue;
      }

      const original = copiesRecords ? byOffset?.get(offset) : undefined;
      const bare = { timestamp: clock.now(), key: null, value: null, headers: headersOf(dead, run, offset) };
      const candidates = lettersFor(bare, original, run.error);
      // A job that its own topic has accepted in compressed form may fit only once it is compressed again.
      const letter = candidates.find((each) => needsCopies || bytesOf(each) <= maxRecordsBytes) ?? bare;

      const isFull = letters.length === MAX_LETTERS || bytes + bytesOf(letter) > Math.min(maxRecordsBytes, MAX_BYTES);
      if (isFull) await flush(offset);
      if (isFull && offset > firstOffset && clock.monotonic() > deadlineMs) return true;

      if (copiesRecords && compression === 'none') compression = originals.compression ?? 'none';
      letters.push({ offset, record: letter });
      bytes += bytesOf(letter);
    }
  }

  await flush(END);
  return true;
}

/** @param read undefined after a storage error */
function unreadableJob({ partition }: DeadRecords, offset: number, read: Originals | undefined): KafkaError {
  const problem = `the job at offset ${offset} of ${partition.name} cannot be read`;
  if (read === undefined) return new KafkaError('KAFKA_STORAGE_ERROR', `${problem}, because of a storage error`);
  const fix = `To give it a letter without its content, set the group's ${COPY_DEAD_LETTERS}=false for a moment.`;
  return new KafkaError(
    'INVALID_RECORD',
    `${problem}: ${read.error?.message.split(';')[0] ?? 'it is corrupt'}. ${fix}`,
  );
}

/** Checks that the topic accepts dead-letter records, and creates it if the broker config allows. */
async function prepareTopic(topic: string, { image, settings, createTopic }: DeadLetterPorts): Promise<void> {
  const prefix = settings().text(PREFIX) ?? '';
  if (!topic.startsWith(prefix)) {
    throw new KafkaError(
      'INVALID_CONFIG',
      `the dead-letter topic name ${topic} must start with ${prefix} (the broker's ${PREFIX})`,
    );
  }
  if (!image().topicsByName.has(topic)) {
    // An existing topic is protected by `ENABLE`, which a queue's own topics do not have.
    const problem = invalidTopicName(topic) ?? reservedNameProblem(topic);
    if (problem !== undefined) throw new KafkaError('INVALID_CONFIG', `${topic}: ${problem}`);
    if (settings().value(AUTO_CREATE) !== true) {
      const fix = `Create it with ${ENABLE}=true, or set the broker's ${AUTO_CREATE}=true.`;
      throw new KafkaError('INVALID_CONFIG', `the topic ${topic} does not exist. ${fix}`);
    }
    await createTopic(topic, [
      { name: ENABLE, value: 'true' },
      { name: 'message.timestamp.type', value: 'CreateTime' },
    ]);
  }
  if (!acceptsDeadLetters(image(), topic)) {
    throw new KafkaError(
      'INVALID_CONFIG',
      `the topic ${topic} does not accept dead-letter records. Set its config ${ENABLE}=true.`,
    );
  }
}

export function acceptsDeadLetters(image: MetadataImage, topic: string): boolean {
  return image.configs(ConfigResourceType.TOPIC, topic).get(ENABLE)?.trim().toLowerCase() === 'true';
}

function headersOf(dead: DeadRecords, run: Run, offset: number) {
  const { group } = dead;
  const { topicPartition } = dead.partition;
  // The reason for dead-lettering is not persisted, so a new leader infers it from the delivery count.
  const isRejected = run.isRejected || run.deliveryCount < group.settings().deliveryCountLimit;
  const headers = Object.entries({
    topic: topicPartition.topic,
    partition: topicPartition.partition,
    offset,
    group: group.id,
    'delivery.count': run.deliveryCount,
    // Consumers of the dead-letter topic can tell the two causes apart only by these values, so they match Kafka's.
    message: isRejected ? 'Offset rejected by client.' : 'Offset delivery count exceeded the threshold.',
  }).map(([name, value]) => ({ key: DLQ_HEADER_PREFIX + name, value: Buffer.from(String(value)) }));
  return group.settings().isQueue ? [...headers, { key: SOURCE_HEADER, value: Buffer.from(sourceOf(dead)) }] : headers;
}

/**
 * Returns the candidate dead-letter records for an original record, from the most to the least detailed. Only Samsa's
 * clients report an error message.
 */
function lettersFor(
  bare: NewRecord & Pick<Record, 'headers'>,
  original: Record | undefined,
  error: Buffer | undefined,
): NewRecord[] {
  const copies = original === undefined ? [] : [{ ...bare, key: original.key, value: original.value }];
  const withError =
    error === undefined ? bare : { ...bare, headers: [...bare.headers, { key: ERROR_HEADER, value: error }] };
  if (original === undefined) return [withError];
  // Drop any schedule header. A record written by a mirror or by Apache Kafka can have one, and it would cause the
  // dead-letter batch to be delayed or rejected. Also drop keys that are not UTF-8, which would triple in size.
  const own = original.headers.filter(
    (header) => !isDeadLetterHeader(header) && !isScheduleHeader(header) && !header.key.includes('\uFFFD'),
  );
  const timestamp = { key: TIMESTAMP_HEADER, value: Buffer.from(String(original.timestamp)) };
  // A retry needs the original's headers, but not the error.
  const complete = (error === undefined ? [bare] : [withError, bare]).map(({ headers }) => ({
    ...copies[0]!,
    headers: [...own, ...headers, timestamp],
  }));
  // A letter with too many headers would stop the readers of the dead-letter topic.
  return [...complete.filter(({ headers }) => headers.length <= MAX_HEADERS), ...copies, withError];
}

function bytesOf({ key, value, headers = [] }: NewRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) {
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  }
  return bytes;
}

/** The original records that are still in the log, from a given offset up to `nextOffset`. */
interface Originals {
  /** Undefined if the records could not be read, so that each offset may have one. */
  readonly byOffset: ReadonlyMap<number, Record> | undefined;
  readonly nextOffset: number;
  /** Their total size, uncompressed. */
  readonly bytes?: number;
  readonly compression?: CompressionType;
  /** Why the record could not be read, if its batch is intact. */
  readonly error?: KafkaError;
}

function unknown(nextOffset: number): Originals {
  return { byOffset: undefined, nextOffset };
}

function none(nextOffset: number): Originals {
  return { byOffset: new Map(), nextOffset };
}

/**
 * Reads the original records from the batch that contains `offset`. Resolves with undefined after a storage error, which may be temporary.
 */
async function readOriginals(
  partition: Partition,
  offset: number,
  maxRecordBytes: number,
  requester: Requester,
  ports: DeadLetterPorts,
): Promise<Originals | undefined> {
  // Yield to the event loop before each read, because a batch may take a millisecond to decompress.
  await nextIteration(ports.clock);
  if (offset < partition.log.logStartOffset) return none(partition.log.logStartOffset);

  // Read up to the log end offset, because a new leader's high watermark may not have caught up yet.
  const limits = { client: requester.client, maxBytes: 1, isolation: 'logEnd' } as const;
  const { reads, release } = await readLogs([{ partition, fetchOffset: offset, maxBytes: 1 }], limits, ports);
  if (reads[0]!.pending !== undefined) {
    // The records are still in remote storage, or fetch memory is exhausted. The caller repeats the read.
    release();
    return none(offset);
  }

  const { error } = reads[0]!;
  if (error?.error === 'KAFKA_STORAGE_ERROR' || error?.error === 'REPLICA_NOT_AVAILABLE') {
    release();
    return undefined;
  }

  try {
    const [batch] = reads[0]!.data.records.flatMap(allBatches);
    // Do not copy records from a corrupt batch, because the copies would get a valid checksum that hides the
    // corruption.
    if (batch === undefined || !batch.isValid()) return unknown(offset + 1);
    if (batch.magic >= 2 && offset < batch.baseOffset) return none(batch.baseOffset);
    if (batch.isControl) return none(batch.nextOffset);

    const limits = { fromOffset: offset, maxRecords: MAX_LETTERS, maxBytes: MAX_BYTES };
    const copy = await ports.excerptFor(requester)(batch.bytes(), { ...limits, maxRecordBytes });

    // Copy the excerpt, because it may point into the read buffer, which is about to be released.
    const part = allBatches(Buffer.from(copy))[0]!;
    return {
      byOffset: new Map(Array.from(inlineRecords(part), (each) => [each.offset, each])),
      nextOffset: Math.max(part.nextOffset, offset + 1),
      bytes: copy.length,
      compression: batch.compression,
    };
  } catch (error) {
    // A cancelled read does not mean that the record is unreadable.
    requester.signal.throwIfAborted();
    if (error instanceof KafkaError) return { ...unknown(offset + 1), error };
    throw error;
  } finally {
    release();
  }
}

/**
 * Like `send`, but if the topic refuses a batch because of one letter, those before it are written one at a time.
 * `progress` then points at the refused letter.
 */
async function sendOrSplit(progress: Progress, ...args: Parameters<typeof send>): Promise<void> {
  const [dead, name, letters, compression, ports] = args;
  try {
    await send(...args);
  } catch (thrown) {
    if (letters.length === 1 || !OF_CONTENT.includes(toKafkaError(thrown).error)) throw thrown;
    for (const letter of letters) {
      await send(dead, name, [letter], compression, ports);
      progress.offset = letter.offset + 1;
    }
  }
}

/** @param compression the codec of the originals */
async function send(
  dead: DeadRecords,
  name: string,
  letters: readonly Letter[],
  compression: CompressionType,
  ports: DeadLetterPorts,
): Promise<void> {
  dead.signal.throwIfAborted();
  const plain = buildBatch(letters.map(({ record }) => record));
  // If the worker thread fails, the letters are stored uncompressed rather than lost.
  const packed =
    compression === 'none' || plain.length < MIN_COMPRESSED_BYTES
      ? plain
      : await ports.executor
          .run(compressionJob, { batch: plain, compression }, { client: dead.group.client })
          .catch(() => plain);
  const batch = packed.length < plain.length ? bufferOf(packed) : plain;
  if (batch.length > ports.maxMessageBytes(name)) {
    const fix = `Raise its max.message.bytes to ${batch.length} or more.`;
    throw new KafkaError('MESSAGE_TOO_LARGE', `a job does not fit the topic ${name}. ${fix}`);
  }

  const counts = dead.group.deadLetters;
  const topic = ports.image().topicsByName.get(name);
  // The next attempt creates the topic again if it may.
  if (topic === undefined) throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `the topic ${name} was deleted`);
  const partition = dead.partition.topicPartition.partition % topic.partitions.size;

  counts.requests++;
  try {
    await ports.produce(topic.partitions.get(partition)!.leader, topic, partition, batch);
  } catch (error) {
    counts.failedRequests++;
    throw error;
  }
  counts.records += letters.length;
}
