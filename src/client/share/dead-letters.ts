/** Lists, counts, retries and discards the dead letters of a queue (KIP-1191, ADR 0099). */

import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { crc32c } from '../../../protocol/records/crc32c.ts';
import { ERROR_HEADER, isDeadLetterHeader, TIMESTAMP_HEADER } from '../../../protocol/samsa/dead-letters.ts';
import { LARGE_JOB_BYTES } from '../../../protocol/samsa/queues.ts';
import { DESCRIBE_ACLS } from '../../../protocol/schema/29-describe-acls.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { getOrInsert, memoize } from '../../common/collections/get-or-insert.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { type Cluster, yieldInBroker } from '../cluster.ts';
import type { Position } from '../consume/fetch.ts';
import { boundsOf } from '../consume/offsets.ts';
import { readPart } from '../consume/scan.ts';
import { requestError } from '../errors.ts';
import { type ConsumedMessage, type Message, messageBytes } from '../messages.ts';
import { ensureTopic, existingTopic } from '../resources/topics.ts';
import { isLedBySamsa } from '../samsa/scheduling.ts';
import { TransactionalProducer } from '../transactions/transactional-producer.ts';
import {
  type Chunk,
  chunksOf,
  type DeadLetterLog,
  decodedBytes,
  dlqHeader,
  findLog,
  headerOf,
  isStandIn,
  type Offsets,
  readResolved,
  resolvedRecord,
  resolvedTopicOf,
  spanOf,
  startsAfter,
  unresolved,
} from './dead-letter-log.ts';
import { deletedJobs, settledDeliveriesOf, unknown } from './deliveries.ts';
import { contains, merged, type Range, rangesOf, sizeOf, within, without } from './offset-ranges.ts';
import { ensureRetryTopic, fromRetry, retryTopicOf, storeRetryStartOffset, toRetry } from './retry-topic.ts';
import { consumedTopics, shareOffsets } from './share-offsets.ts';

const DEFAULT_PAGE_SIZE = 100;
/** The maximum number of offsets and decoded bytes to read for one count, one page of results or one transaction. */
const MAX_SCANNED_OFFSETS = 5000;
const MAX_SCANNED_BYTES = 4 * 1024 * 1024;
/** A client with a process of its own delays nobody else, so it reads this many times as much to count exactly. */
const OWN_PROCESS_SCALE = 16;
/** It also uses larger transactions. Their 4 MiB must still be written within the transaction timeout on a slow link. */
const OWN_PROCESS_CHUNK_SCALE = 4;
/** Limits the time for one count or page, because each read may decompress a large batch for one small record. */
const MAX_SCAN_MS = 5000;
/**
 * Use small segments so that compaction keeps this topic short, because the whole topic is read each time the dead
 * letters are counted.
 */
const RESOLVED_TOPIC_CONFIGS = { 'cleanup.policy': 'compact', 'segment.bytes': 1024 * 1024, 'segment.ms': 3_600_000 };
/**
 * The errors that a transaction fails with once its producer is fenced by a newer one that has the same
 * transactional ID.
 */
const FENCED = ['PRODUCER_FENCED', 'INVALID_PRODUCER_EPOCH', 'INVALID_TXN_STATE', 'TRANSACTION_ABORTABLE'];
const MAX_FENCED_ATTEMPTS = 20;
/** How many offsets from a letter to look for another of the same job, when the topic is not read from its start. */
const TWIN_DISTANCE = 1000;
/** How many of the most recently read jobs `FirstLetters` remembers. */
const MAX_REMEMBERED_JOBS = 20_000;
/** Within this time, a leader has either written its dead letters or reported why it cannot. */
const ARCHIVING_WAIT_MS = 10_000;

export interface StoredDeadLetter {
  /** The dead letter's position in the dead-letter topic, in the form `partition:offset`. */
  readonly id: string;
  /** The original message. Its key and value are null if they were not copied and the original has been deleted. */
  readonly message: ConsumedMessage;
  /** The error that the worker reported, or null if it did not report one. */
  readonly error: string | null;
  readonly deliveryCount: number;
  readonly deadLetteredAt: number;
}

export interface DeadLetterPage {
  readonly letters: readonly StoredDeadLetter[];
  /**
   * The value to pass as `after` to get the next page, or null if this is the last page. A page can be short or even
   * empty although more pages follow.
   */
  readonly next: string | null;
}

/**
 * Options of `Queue.deadLetters`.
 * @example await emails.deadLetters({ limit: 10, after: '0:41' });
 */
export interface DeadLetterOptions {
  /** The maximum number of dead letters. Default: 100. */
  readonly limit?: number | undefined;
  /** Lists only dead letters after the one with this ID. */
  readonly after?: string | undefined;
}

/**
 * Selects dead letters: either a list of IDs, or `'all'` for every dead letter that exists when the operation starts.
 */
export type Selection = readonly string[] | 'all';

/**
 * Returns one page of unresolved dead letters, ordered by partition and then oldest first. The amount of data read per
 * page is limited.
 * @param earlierPages the letters before `after`, if the caller has read them
 */
export function deadLetterPage(
  cluster: Cluster,
  queue: string,
  { limit = DEFAULT_PAGE_SIZE, after }: DeadLetterOptions,
  earlierPages?: FirstLetters,
): Promise<DeadLetterPage> {
  const last = after === undefined ? { partition: -1, offset: 0 } : parseId(after);
  return cluster.retrying(async () => {
    const log = await findLog(cluster, queue);
    if (log === undefined) return { letters: [], next: null };

    const wanted = log.bounds.map((range, partition) =>
      partition < last.partition ? [] : without([range], partition === last.partition ? [[0, last.offset + 1]] : []),
    );
    const all = await unresolved(cluster, log);
    const open = all.map((ranges, partition) => within(ranges, wanted[partition]!));

    const firsts = earlierPages ?? new FirstLetters();
    if (earlierPages === undefined && after !== undefined) {
      const before: Range = [last.offset - TWIN_DISTANCE, last.offset + 1];
      const nearby = all.map((ranges, partition) => (partition === last.partition ? within(ranges, [before]) : []));
      await visitLetters(cluster, log, nearby, (letter) => firsts.of(letter));
    }

    const originals = new Originals(cluster, queue);
    const letters: StoredDeadLetter[] = [];
    const budget = new Budget(open, cluster.ports.clock);
    for await (const chunk of chunksOf(cluster, log, open)) {
      budget.spend(chunk);
      for (const letter of chunk.letters) {
        if (firsts.isRepeat(letter)) continue;
        const isLate = budget.isLate && letters.length > 0 && !isComplete(letter);
        if (letters.length === limit || originals.bytes >= MAX_SCANNED_BYTES || isLate) {
          return { letters, next: letters.at(-1)!.id };
        }

        // Ignore a failure to read the original. A user without Read permission on the queue's topic can still see the
        // data in the dead letter itself.
        const original = await originals.of(letter).catch((failure: unknown) => void requestError(failure));
        letters.push(describe(letter, original));
      }

      if (budget.unread > 0 && (budget.isSpent || letters.length === limit)) {
        return { letters, next: idOf({ partition: chunk.partition, offset: chunk.covered.at(-1)![1] - 1 }) };
      }
    }
    return { letters, next: null };
  });
}

/** Returns up to `limit` unresolved dead letters, reading as many pages as necessary. */
export async function listDeadLetters(
  cluster: Cluster,
  queue: string,
  { limit = DEFAULT_PAGE_SIZE, after }: DeadLetterOptions,
): Promise<StoredDeadLetter[]> {
  const letters: StoredDeadLetter[] = [];
  const firsts = after === undefined ? new FirstLetters() : undefined;
  for (let from: string | undefined | null = after; from !== null && letters.length < limit;) {
    const page = await deadLetterPage(cluster, queue, { limit: limit - letters.length, after: from }, firsts);
    letters.push(...page.letters);
    from = page.next;
  }
  return letters;
}

/**
 * Counts the unresolved dead letters, and those that retention has deleted lately. It reads only a limited amount of the
 * topic, and takes every remaining offset for one of this queue's dead letters. Does not retry after transient errors.
 */
export async function countDeadLetters(
  cluster: Cluster,
  queue: string,
): Promise<{ count: number; deleted: number; isExact: boolean }> {
  const log = await findLog(cluster, queue);
  if (log === undefined) return { count: 0, deleted: 0, isExact: true };

  const { count, isExact } = await countAt(cluster, log, await unresolved(cluster, log));

  const shortened = log.bounds.flatMap(([start], partition) => (start > 0 ? { topic: log.topic, partition } : []));
  const deleted = [...(await deletedJobs(cluster, queue, shortened)).values()].reduce((sum, each) => sum + each, 0);
  return { count, deleted, isExact };
}

/** Counts the unresolved dead letters of a selection that precede the `ends` of their partitions, as `countDeadLetters` does. */
export async function countSelected(
  cluster: Cluster,
  log: DeadLetterLog,
  selection: Selection,
  ends: readonly number[],
): Promise<{ count: number; isExact: boolean }> {
  const open = preceding(await unresolved(cluster, log), ends);
  const wanted = selection === 'all' ? open : offsetsOf(log, selection.map(parseId));
  return countAt(
    cluster,
    log,
    open.map((ranges, partition) => within(ranges, wanted[partition]!)),
  );
}

async function countAt(cluster: Cluster, log: DeadLetterLog, offsets: Offsets) {
  const firsts = new FirstLetters();
  let count = 0;
  const unread = await visitLetters(cluster, log, offsets, (letter) => {
    if (!firsts.isRepeat(letter)) count++;
  });
  return { count: count + unread, isExact: unread === 0 };
}

function preceding(offsets: Offsets, ends: readonly number[]): Offsets {
  return offsets.map((ranges, partition) => within(ranges, [[0, ends[partition] ?? 0]]));
}

function offsetsOf(log: DeadLetterLog, places: readonly Omit<Position, 'topic'>[]): Offsets {
  return log.bounds.map((_, index) => rangesOf(places.filter(({ partition }) => partition === index)));
}

/** Rejects with RESOURCE_NOT_FOUND if the queue has no dead-letter topic. */
export async function requireLog(cluster: Cluster, queue: string): Promise<DeadLetterLog> {
  const log = await cluster.retrying(() => findLog(cluster, queue));
  if (log === undefined) throw new KafkaError('RESOURCE_NOT_FOUND', `queue ${queue} has no dead-letter topic`);
  return log;
}

/**
 * Retries or discards dead letters, skipping any that are already resolved, and returns how many it processed. A
 * retried message goes to the queue's retry topic with its attempt count reset. If some dead letters cannot be found or
 * restored, it processes the rest and then rejects with RESOURCE_NOT_FOUND. The `warning` reports messages that were
 * retried without their headers.
 * @param options `ends` limits `'all'` to the letters before an offset in each partition
 */
export async function resolveDeadLetters(
  cluster: Cluster,
  queue: string,
  action: 'retry' | 'discard',
  selection: Selection,
  { signal, ends }: { readonly signal?: AbortSignal; readonly ends?: readonly number[] | undefined } = {},
): Promise<{ count: number; warning?: string }> {
  const places = selection === 'all' ? undefined : selection.map(parseId);
  const log = await requireLog(cluster, queue);
  if (action === 'retry' && !log.isReadCommitted) {
    const fix = `set isolation to read_committed, or run \`${shellCommand`samsa config set group ${queue} share.isolation.level=read_committed`}\``;
    throw new KafkaError(
      'INVALID_CONFIG',
      `queue ${queue} would process records twice if the retry were interrupted: ${fix}`,
    );
  }

  // A user who may not describe the queue can still resolve its letters.
  await finishArchiving(cluster, queue).catch(unknown);

  const resolution = new Resolution(cluster, log, action, signal);
  await resolution.run(places, ends ?? log.bounds.map(([, end]) => end));

  const { count, failureCount, firstFailure, headerlessCount, firstHeaderless } = resolution;
  const more = (total: number) => (total > 1 ? ` (and ${total - 1} more)` : '');
  const problems: string[] = [];
  if (failureCount > 0) problems.push(`${firstFailure}${more(failureCount)}`);
  if (headerlessCount > 0) {
    const what = "was retried without the original's headers and timestamp, which it did not hold";
    problems.push(`dead letter ${firstHeaderless}${more(headerlessCount)} ${what}`);
  }

  if (problems.length === 0) return { count };
  if (failureCount === 0) return { count, warning: problems[0]! };
  const done = `${count} ${action === 'retry' ? 'retried' : 'discarded'}`;
  throw new KafkaError('RESOURCE_NOT_FOUND', [...problems, done].join('; '));
}

/**
 * Waits until the jobs that have a letter are archived. Before that, the letter is the only record of its own write, so
 * it would be written again if its topic were deleted.
 */
async function finishArchiving(cluster: Cluster, queue: string): Promise<void> {
  const unfinished = (await shareOffsets(cluster, queue)).filter(({ lag }) => lag !== 0);
  if (unfinished.length === 0) return;
  // A cached leader may predate the fault that interrupted the write.
  await cluster.metadata([...new Set(unfinished.map(({ topic }) => topic))]);
  await settledDeliveriesOf(cluster, queue, unfinished, ARCHIVING_WAIT_MS);
}

/**
 * A single operation that retries or discards dead letters. Each chunk is processed in one transaction, which writes
 * the retried messages together with the new state. All operations on a dead-letter topic use the same transactional
 * ID, and read the state only after acquiring that ID. If two transactions run concurrently, at most one of them can
 * therefore commit.
 */
class Resolution {
  count = 0;
  firstFailure = '';
  failureCount = 0;
  /** The ID of the first dead letter that was retried without the original's headers. */
  firstHeaderless = '';
  headerlessCount = 0;
  readonly #cluster: Cluster;
  readonly #log: DeadLetterLog;
  readonly #action: 'retry' | 'discard';
  readonly #signal: AbortSignal | undefined;
  readonly #originals: Originals;
  readonly #firsts = new FirstLetters();
  #producer: TransactionalProducer | undefined;

  constructor(cluster: Cluster, log: DeadLetterLog, action: 'retry' | 'discard', signal: AbortSignal | undefined) {
    this.#cluster = cluster;
    this.#log = log;
    this.#action = action;
    this.#signal = signal;
    this.#originals = new Originals(cluster, log.queue);
  }

  /** @param places the positions of the dead letters to process, or undefined for all that precede `ends` */
  async run(places: readonly Omit<Position, 'topic'>[] | undefined, ends: readonly number[]): Promise<void> {
    const cluster = this.#cluster;
    const log = this.#log;
    const missing = (place: Omit<Position, 'topic'>) => this.#fail(place, `does not exist in queue ${log.queue}`);
    const isStored = ({ partition, offset }: Omit<Position, 'topic'>): boolean =>
      contains(log.bounds.slice(partition, partition + 1), offset);
    for (const place of places ?? []) if (!isStored(place)) missing(place);
    const wanted = places && offsetsOf(log, places.filter(isStored));
    let left: Offsets = await cluster.retrying(async () => {
      const open = await unresolved(cluster, log);
      return wanted === undefined ? preceding(open, ends) : withTwins(cluster, log, open, wanted);
    });
    const scale = cluster.ports.timeBudget === undefined ? OWN_PROCESS_CHUNK_SCALE : 1;
    while (left.some((ranges) => ranges.length > 0)) {
      this.#signal?.throwIfAborted();
      const chunk: Chunk = (await cluster.retrying(() => chunksOf(cluster, log, left, { scale }).next())).value;
      const { partition, letters } = chunk;
      const covered = await this.#resolve(chunk);
      for (const [start, end] of places === undefined ? [] : without(covered, rangesOf(letters))) {
        for (let offset = start; offset < end; offset++) missing({ partition, offset });
      }
      left = left.with(partition, without(left[partition]!, covered));
    }
  }

  #fail(place: Omit<Position, 'topic'>, why: string): void {
    if (this.failureCount++ === 0) this.firstFailure = `dead letter ${idOf(place)} ${why}`;
  }

  /**
   * Retries or discards the dead letters in a chunk, and returns the offsets that were processed. If the original
   * records are large, only the first part of the chunk is processed.
   */
  async #resolve({ partition, covered, letters: all }: Chunk): Promise<readonly Range[]> {
    // The further letters of a job are resolved without being retried or counted.
    const letters = all.filter((letter) => !this.#firsts.isRepeat(letter));
    const maxBytes = this.#originals.bytes + MAX_SCANNED_BYTES;
    const retries = new Map<number, Message>();
    const kept: ConsumedMessage[] = [];
    const headerless = new Set<ConsumedMessage>();
    for (const letter of this.#action === 'retry' ? letters : []) {
      if (this.#originals.bytes >= maxBytes) {
        covered = without(covered, [[letter.offset, Number.POSITIVE_INFINITY]]);
        break;
      }

      const restored = await this.#cluster.retrying(() => this.#originals.toRetry(letter, () => this.#prepare()));
      if (typeof restored === 'string') {
        kept.push(letter);
        this.#fail(letter, restored);
        continue;
      }
      retries.set(letter.offset, toRetry(restored.message, 0));
      if (!restored.hasHeaders) headerless.add(letter);
    }

    // Also mark the offsets of other queues' dead letters as resolved for this queue. This keeps the number of ranges
    // small and the dead letter count exact.
    const done = without(covered, rangesOf(kept));
    if (done.length === 0) return covered;

    const producer = await this.#prepare();
    const span = await this.#cluster.retrying(() => spanOf(this.#cluster, this.#log, partition));
    const commit = () =>
      producer.run(this.#cluster, async (transaction) => {
        const log = this.#log;
        const stored = await this.#cluster.retrying(() => readResolved(this.#cluster, log, true));
        const resolved = stored[partition]!;
        const open = without(done, resolved);
        if (open.length === 0) return [];

        const fresh = letters.filter(({ offset }) => contains(open, offset));
        // Treat offsets that have been deleted from the log as resolved, so that the ranges of old dead letters merge
        // into a single range.
        const deleted: Range = [0, log.bounds[partition]![0]];
        const state = resolvedRecord(log, stored, partition, merged([deleted, ...resolved, ...done]), span);
        await transaction.send(resolvedTopicOf(log), [state]);
        await transaction.send(
          retryTopicOf(log.queue),
          fresh.flatMap(({ offset }) => retries.get(offset) ?? []),
          // Such a job has fitted the queue's topic only because it was compressed.
          { compression: fresh.some((each) => messageBytes(each) > LARGE_JOB_BYTES) ? 'gzip' : 'none' },
        );
        return fresh;
      });

    const committed = await retry(
      this.#cluster.ports.clock,
      commit,
      (...args) => this.#backoffMs(...args),
      this.#signal,
    );

    this.count += committed.length;
    for (const letter of committed) {
      if (headerless.has(letter) && this.headerlessCount++ === 0) this.firstHeaderless = idOf(letter);
    }
    return covered;
  }

  async #prepare(): Promise<TransactionalProducer> {
    if (this.#producer !== undefined) return this.#producer;
    const name = resolvedTopicOf(this.#log);
    await ensureTopic(this.#cluster, { name, numPartitions: 1, configs: RESOLVED_TOPIC_CONFIGS });
    if (this.#action === 'retry') await this.#prepareRetryTopic();
    this.#producer = new TransactionalProducer(name);
    return this.#producer;
  }

  async #prepareRetryTopic(): Promise<void> {
    const cluster = this.#cluster;
    const { queue, startsAtEarliest } = this.#log;
    await ensureRetryTopic(cluster, queue, [this.#log.topic, ...(await consumedTopics(cluster, queue))]);
    if (startsAtEarliest || (await isLedBySamsa(cluster, { topic: retryTopicOf(queue), partition: 0 }))) return;
    if (await storeRetryStartOffset(cluster, queue)) return;
    const why = `Apache Kafka would skip the retried records, because queue ${queue} does not start at earliest`;
    throw new KafkaError('NON_EMPTY_GROUP', `${why}: stop its workers before retrying dead letters for the first time`);
  }

  /**
   * Returns the backoff before a fenced operation is retried. It is randomized, so that two concurrent operations do
   * not keep fencing each other.
   */
  #backoffMs(cause: unknown, retries: number): number {
    if (!(cause instanceof KafkaError) || !FENCED.includes(cause.error)) throw cause;
    if (retries < MAX_FENCED_ATTEMPTS) {
      return exponentialBackoff(50, 2000, retries) * (1 + this.#cluster.ports.random.float());
    }
    const sentence = `another client is working on the dead letters in ${this.#log.topic}; try again later`;
    throw new KafkaError('CONCURRENT_TRANSACTIONS', sentence, { cause });
  }
}

/** A job, at the position of its original record. */
export type Job = Pick<ConsumedMessage, 'topic' | 'partition' | 'offset' | 'timestamp' | 'value'>;

/** Identifies a job in all of its retries and letters. Its position is not enough, because topics can be recreated. */
export function jobKey({ topic, partition, offset, timestamp, value }: Job): string {
  return `${topic.slice(0, 249)} ${partition} ${offset} ${timestamp} ${value && crc32c(value)}`;
}

/** Undefined without the job's timestamp, because it cannot be told from one at the same offset of a recreated topic. */
export function jobIn(letter: ConsumedMessage): Job | undefined {
  return isComplete(letter) && originOf(letter).offset >= 0 ? copyIn(letter).message : undefined;
}

/** For a letter without `jobIn`, returns a test of whether the record at the position that it names is its original. */
export function originalTest(letter: ConsumedMessage): (record: ConsumedMessage) => boolean {
  const checksumOf = ({ value }: ConsumedMessage) => value && crc32c(value);
  const { timestamp } = letter;
  const checksum = hasCopy(letter) ? checksumOf(letter) : undefined;
  return (record) => record.timestamp <= timestamp && (checksum === undefined || checksum === checksumOf(record));
}

/**
 * Recognizes further letters of the same job. A letter can be written twice if a write arrives late, and a backup can
 * have a job's next letter without the retry of its first.
 */
class FirstLetters {
  readonly #idByJob = new Map<string, string>();

  /** The ID of the first letter of this job that has been passed here. */
  of(letter: ConsumedMessage): string {
    const job = jobIn(letter);
    if (job === undefined) return idOf(letter);
    const first = getOrInsert(this.#idByJob, jobKey(job), () => idOf(letter));
    if (this.#idByJob.size > MAX_REMEMBERED_JOBS) this.#idByJob.delete(this.#idByJob.keys().next().value!);
    return first;
  }

  isRepeat(letter: ConsumedMessage): boolean {
    return this.of(letter) !== idOf(letter);
  }
}

/** Returns the offsets in `wanted` that are `open`, and those of the other open letters of the same jobs. */
async function withTwins(cluster: Cluster, log: DeadLetterLog, open: Offsets, wanted: Offsets): Promise<Offsets> {
  const chosen = open.map((ranges, partition) => within(ranges, wanted[partition]!));
  const nearby = open.map((ranges, partition) =>
    within(ranges, merged(chosen[partition]!.map(([start, end]) => [start - TWIN_DISTANCE, end + TWIN_DISTANCE]))),
  );

  const firsts = new FirstLetters();
  const found: { readonly partition: number; readonly offset: number; readonly job: string }[] = [];
  await visitLetters(cluster, log, nearby, (letter) =>
    found.push({ partition: letter.partition, offset: letter.offset, job: firsts.of(letter) }),
  );

  const jobs = new Set(
    found.filter(({ partition, offset }) => contains(chosen[partition]!, offset)).map(({ job }) => job),
  );
  const twins = found.filter(({ job }) => jobs.has(job));
  return chosen.map((ranges, index) =>
    merged([...ranges, ...rangesOf(twins.filter(({ partition }) => partition === index))]),
  );
}

/** Passes on the letters at these offsets until one `Budget` is spent. Returns the number of offsets left unread. */
async function visitLetters(
  cluster: Cluster,
  log: DeadLetterLog,
  wanted: Offsets,
  onLetter: (letter: ConsumedMessage) => unknown,
): Promise<number> {
  const isInBroker = cluster.ports.timeBudget !== undefined;
  const budget = new Budget(wanted, cluster.ports.clock, isInBroker ? 1 : OWN_PROCESS_SCALE);
  for await (const chunk of chunksOf(cluster, log, wanted)) {
    budget.spend(chunk);
    for (const letter of chunk.letters) onLetter(letter);
    if (budget.isSpent) break;
  }
  return budget.unread;
}

/** Limits how much of a dead-letter topic one request reads. */
class Budget {
  unread: number;
  #offsets = 0;
  #bytes = 0;
  readonly #scale: number;
  readonly #clock: Clock;
  readonly #deadlineMs: number;

  /** @param scale multiplies the limits on offsets and bytes */
  constructor(wanted: Offsets, clock: Clock, scale = 1) {
    this.#scale = scale;
    this.unread = sizeOf(wanted.flat());
    this.#clock = clock;
    this.#deadlineMs = clock.monotonic() + MAX_SCAN_MS;
  }

  get isLate(): boolean {
    return this.#clock.monotonic() >= this.#deadlineMs;
  }

  get isSpent(): boolean {
    return Math.max(this.#offsets / MAX_SCANNED_OFFSETS, this.#bytes / MAX_SCANNED_BYTES) >= this.#scale || this.isLate;
  }

  spend({ covered, bytes }: Chunk): void {
    this.unread -= sizeOf(covered);
    this.#offsets += sizeOf(covered);
    this.#bytes += bytes;
  }
}

/**
 * Restores the original messages of dead letters, reading any missing parts from the queue's topic. A dead letter lacks
 * the original headers if Apache Kafka 4.4.0 wrote it. It also lacks the key and value if they were too large to copy.
 */
class Originals {
  /** The decoded size of the records that have been read from the queue's topics. */
  bytes = 0;
  readonly #cluster: Cluster;
  readonly #queue: string;
  #partitions: ReadonlySet<string> | undefined;
  #hasAuthorizer: boolean | undefined;
  readonly #bounds = new Map<string, Range | undefined>();

  constructor(cluster: Cluster, queue: string) {
    this.#cluster = cluster;
    this.#queue = queue;
  }

  /**
   * Reads the original record for a dead letter. Returns undefined if the dead letter already contains all of its data,
   * if the original has been deleted, or if a retry would deliver the letter's own copy, which a list must then show.
   */
  async of(letter: ConsumedMessage): Promise<ConsumedMessage | undefined> {
    if (isComplete(letter) || !(await this.#isOfQueue(letter))) return undefined;
    const origin = originOf(letter);
    if (hasCopy(letter) && !(await this.#mayCopyFrom(origin.topic))) return undefined;
    const bounds = await this.#boundsOf(origin);
    if (bounds === undefined || !contains([bounds], origin.offset)) return undefined;
    const part = await readPart(this.#cluster, origin, { maxMessages: 1 });
    this.bytes += decodedBytes(part);
    const original = part.messages.find(({ offset }) => offset === origin.offset);
    if (original === undefined) return undefined;
    // The topic may have been recreated and hold a different message at that offset.
    if (hasCopy(letter)) {
      return equal(original.key, letter.key) && equal(original.value, letter.value) ? original : undefined;
    }
    // One newer record is not enough, because its producer's clock may be fast.
    const isNewer =
      original.timestamp > letter.timestamp && (await startsAfter(this.#cluster, origin, letter.timestamp));
    return isNewer ? undefined : original;
  }

  /**
   * Returns the message to redeliver, or the reason why it cannot be restored.
   * @param prepare creates the retry topic before a reason advises writing to it, which would otherwise create it with
   *   the broker's default limits
   */
  async toRetry(
    letter: ConsumedMessage,
    prepare: () => Promise<unknown>,
  ): Promise<{ message: ConsumedMessage; hasHeaders: boolean } | string> {
    if (isStandIn(letter)) return 'is too large to be retried over HTTP: use samsa queue retry or the Node API';
    if (!(await this.#isOfQueue(letter))) {
      return `is not from a topic of queue ${this.#queue}, so it can only be discarded`;
    }
    const origin = originOf(letter);
    const mayRead = isComplete(letter) || (await this.#mayCopyFrom(origin.topic));
    const original = mayRead ? await this.of(letter) : undefined;
    const hasHeaders = original !== undefined || isComplete(letter);
    if (hasHeaders || hasCopy(letter)) return { message: jobOf(letter, original).message, hasHeaders };
    if (mayRead) return 'has no copy of its record, and the original was deleted, so it can only be discarded';
    await prepare();
    return (
      'has no copy of its record, and a cluster with ACLs retries only copies. A copy needs the group config ' +
      `errors.deadletterqueue.copy.record.enable=true, and must fit in the max.message.bytes of ${letter.topic}. ` +
      `The letter names ${partitionName(origin)} at offset ${origin.offset}, but may be forged: add that record to ` +
      `${retryTopicOf(this.#queue)} only if the queue's workers may read its topic, and then discard the letter`
    );
  }

  /**
   * Whether records of this topic may be copied to the retry topic. The user may be more privileged than the queue's
   * workers, who can forge dead letters and read the retry topic. Nothing proves what they may read elsewhere, not even
   * the queue's offsets (ADR 0099).
   */
  async #mayCopyFrom(topic: string): Promise<boolean> {
    if (topic === retryTopicOf(this.#queue)) return true;
    this.#hasAuthorizer ??= await mayHaveAuthorizer(this.#cluster);
    return !this.#hasAuthorizer;
  }

  /** Whether the dead letter refers to a partition that the queue has subscribed to, which needs only Describe. */
  async #isOfQueue(letter: ConsumedMessage): Promise<boolean> {
    // The queue has no offsets in a retry topic that was deleted.
    if (isComplete(letter) && originOf(letter).topic === retryTopicOf(this.#queue)) return true;
    this.#partitions ??= new Set((await shareOffsets(this.#cluster, this.#queue)).map(partitionName));
    return this.#partitions.has(partitionName(originOf(letter)));
  }

  async #boundsOf(origin: Position): Promise<Range | undefined> {
    const name = partitionName(origin);
    if (this.#bounds.has(name)) return this.#bounds.get(name);
    await yieldInBroker(this.#cluster);
    const exists = origin.partition < ((await existingTopic(this.#cluster, origin.topic))?.partitions.length ?? 0);
    const [bounds] = exists ? await boundsOf(this.#cluster, [origin]) : [];
    this.#bounds.set(name, bounds);
    return bounds;
  }
}

/** False only if the broker says that it has no authorizer, in which case every user can read every topic. */
async function mayHaveAuthorizer(cluster: Cluster): Promise<boolean> {
  const { errorCode } = await (await cluster.any()).send(DESCRIBE_ACLS, {
    resourceTypeFilter: ResourceType.CLUSTER,
    resourceNameFilter: null,
    patternTypeFilter: PatternType.LITERAL,
    principalFilter: null,
    hostFilter: null,
    operation: AclOperation.ALL,
    permissionType: AclPermission.DENY,
  });
  return errorCode !== ErrorCode.SECURITY_DISABLED;
}

/** The job according to the letter's own copy. Decoding headers is the main cost of a retry, so it is done once. */
const copyIn = memoize((letter: ConsumedMessage) =>
  fromRetry({
    ...letter,
    ...originOf(letter),
    timestamp: integerOf(headerOf(letter, TIMESTAMP_HEADER)) ?? letter.timestamp,
    headers: letter.headers.filter((header) => !isDeadLetterHeader(header)),
  }),
);

function jobOf(letter: ConsumedMessage, original: ConsumedMessage | undefined): ReturnType<typeof fromRetry> {
  return original === undefined ? copyIn(letter) : fromRetry(original);
}

function describe(letter: ConsumedMessage, original: ConsumedMessage | undefined): StoredDeadLetter {
  const { message, deliveries } = jobOf(letter, original);
  return {
    id: idOf(letter),
    message,
    error: headerOf(letter, ERROR_HEADER) || null,
    deliveryCount: deliveries + (integerOf(dlqHeader(letter, 'delivery.count')) ?? 0),
    deadLetteredAt: letter.timestamp,
  };
}

/** The position of the record that was dead-lettered. That record may be in the queue's retry topic. */
export const originOf = memoize((letter: ConsumedMessage): Position => {
  const [partition = -1, offset = -1] = ['partition', 'offset'].map((name) => integerOf(dlqHeader(letter, name)));
  return { topic: dlqHeader(letter, 'topic') ?? '', partition, offset };
});

function integerOf(text: string | undefined): number | undefined {
  return /^-?\d{1,15}$/.test(text ?? '') ? Number(text) : undefined;
}

/** Whether the dead letter contains the key, value, headers and timestamp of the original message. */
function isComplete(letter: ConsumedMessage): boolean {
  return letter.headers.some(({ key, value }) => key === TIMESTAMP_HEADER && value !== null);
}

function hasCopy({ key, value }: ConsumedMessage): boolean {
  return key !== null || value !== null;
}

function equal(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}

function idOf({ partition, offset }: Omit<Position, 'topic'>): string {
  return `${partition}:${offset}`;
}

function parseId(id: string): Omit<Position, 'topic'> {
  const [, partition, offset] = /^(\d{1,9}):(\d{1,15})$/.exec(id) ?? [];
  if (offset !== undefined) return { partition: Number(partition), offset: Number(offset) };
  throw new KafkaError('INVALID_REQUEST', `${JSON.stringify(id)} is not the ID of a dead letter, such as 0:17`);
}
