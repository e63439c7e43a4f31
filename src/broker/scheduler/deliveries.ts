import { setMaxListeners } from 'node:events';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { type ErrorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, type BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { incrementSequence } from '../../../protocol/records/record.ts';
import { scheduleId } from '../../../protocol/samsa/scheduling.ts';
import { partitionKey, partitionName } from '../../../protocol/topic-partition.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Semaphore } from '../../common/async/semaphore.ts';
import { nextIteration, sleep } from '../../common/async/sleep.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { MIRROR_TOPIC_KEYS } from '../../common/config/mirror-keys.ts';
import type { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { MetadataImage, TopicImage } from '../metadata/image/image.ts';
import { tombstone } from './decisions.ts';
import type { IndexEntry } from './message-index.ts';
import type { Delivery, ScheduledMessage, SchedulerRecord, TargetKey } from './records.ts';
import type { SchedulerState, Target } from './scheduler-state.ts';

const MAX_MESSAGES = 500;
const MAX_BYTES = 256 * 1024;
/**
 * The minimum interval between batches to one target partition, unless that target has a backlog. Each batch costs two
 * replicated appends, so sending batches back to back would saturate the CPU even at low message rates. The intervals
 * of all targets are aligned, so that their appends can be replicated by the same fetch requests.
 */
const INTERVAL_MS = 40;
/** How long before its due time a message is prefetched. It must exceed the interval between calls to `refresh`. */
const PREFETCH_MS = 3000;
const FIRST_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 500;
/**
 * The number of failed attempts after which failures are logged. Most leader changes complete before this many
 * attempts.
 */
const FIRST_LOGGED_FAILURE = 20;
/** The delay before retrying a message that its target has rejected. */
const REJECTED_DELAY_MS = 60_000;
/** The pause after a rejected message, so that a topic that rejects all of them cannot keep the broker busy. */
const REJECTED_PAUSE_MS = 100;
/**
 * Rejections that a new producer ID resolves. After an unclean election, the target partition may have lost the
 * producer's earlier batches, and any writer of the topic can use the ID with a higher epoch.
 */
const OF_PRODUCER: readonly ErrorName[] = [
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_TXN_STATE',
];
/**
 * Errors that indicate that the target partition did not append the batch and would reject it again if it were resent.
 */
const REJECTIONS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
  ...OF_PRODUCER,
]);

/** Totals since broker startup. */
export interface SchedulerStats {
  delivered: number;
  /** The number of messages that were dropped because their target topic was deleted. */
  dropped: number;
  failures: number;
  readonly lateness: TimeHistogram;
}

export interface DeliveryPorts {
  readonly clock: Clock;
  /** The clock that determines which messages are due. See `ExpiryClock.deliveryLagMs`. */
  readonly dueClock: Pick<Clock, 'now'>;
  readonly image: () => MetadataImage;
  readonly producerIds: { next(): Promise<number> };
  readonly maxMessageBytes: (topic: string) => number;
  /** Sends a batch to the target partition's leader with acks=all. Rejects with a `KafkaError` if the write fails. */
  readonly produce: (leaderId: number, topic: TopicImage, partition: number, batch: Buffer) => Promise<void>;
  /** Logs a warning, rate-limited per `kind`. */
  readonly warn: (kind: string, message: string) => void;
  /** Limits the number of concurrent deliveries, each of which has at most `MAX_BYTES` or a single message. */
  readonly permits: Semaphore;
  /** Limits the total size of the larger messages that are being delivered. Small ones never wait for it. */
  readonly largePermits: Semaphore;
  /**
   * Calls `work` once the deliveries have time left in an iteration of the event loop. Nothing else makes them yield if their
   * messages are cached.
   */
  readonly withinBudget: <T>(work: () => T | Promise<T>) => Promise<T>;
  readonly stats: SchedulerStats;
}

/** The log of the scheduler's partition. */
export interface SchedulerLog {
  /**
   * Calls `decide` with the state up to date, and writes the records that it returns. Resolves when those records and
   * all earlier ones are committed.
   */
  write(decide: () => readonly SchedulerRecord[]): Promise<void>;
  /**
   * Like `write`, but resolves as soon as the records have been applied to the in-memory state, without waiting for the
   * commit.
   */
  apply(records: readonly SchedulerRecord[]): Promise<void>;
  reader(): MessageReader;
  /** Loads the batch that contains `offset` into the page cache. */
  prefetch(offset: number): Promise<BatchOffsets | undefined>;
}

export type BatchOffsets = Pick<BatchView, 'baseOffset' | 'lastOffset'>;

/** Reads scheduled messages by offset, and caches the last batch that it read. */
export interface MessageReader {
  read(offset: number): Promise<ScheduledMessage>;
  /** Returns the cached batch to the buffer pool. The messages remain valid. */
  release(): void;
}

/** The delivery progress for one target partition. It is kept only in the memory of the current leader. */
interface Progress {
  timer: Timer | undefined;
  timerMs: number;
  isRunning: boolean;
  /** The time at which delivery of the most recent batch started, according to `dueClock`. */
  beganMs: number;
  /** The messages that are due up to this time have been prefetched. */
  prefetchedMs: number;
  /**
   * The maximum number of messages in the next batch. It is reduced after the target rejects a batch, to isolate the
   * message that caused the rejection.
   */
  maxMessages: number;
  /** The monotonic time before which no batch is started. */
  resumeMs: number;
}

/**
 * Appends due messages to their target partitions exactly once. Before a batch is sent, the producer ID and sequence
 * number that it will use are committed to the scheduler's log. After a failover, the new leader resends the same
 * batch, and the target partition discards it if it is a duplicate. Targets are handled independently, but share a
 * limited number of permits, of which each owner gets a share (ADR 0008).
 */
export class Deliveries {
  readonly #state: SchedulerState;
  readonly #log: SchedulerLog;
  readonly #ports: DeliveryPorts;
  readonly #progress = new Map<Target, Progress>();
  /**
   * The producer used for each target partition, keyed by `partitionKey`. A new leader never reuses these producers, so
   * their next sequence numbers are not persisted.
   */
  readonly #producers = new Map<string, Omit<Delivery, 'ids'> & TargetKey>();
  readonly #stopping = new AbortController();
  #isPrefetching = false;

  constructor(state: SchedulerState, log: SchedulerLog, ports: DeliveryPorts) {
    this.#state = state;
    this.#log = log;
    this.#ports = ports;
    // Remove the listener limit, because every target that is backing off adds an abort listener to this signal.
    setMaxListeners(0, this.#stopping.signal);
  }

  start(): void {
    this.#state.onQueued = (target) => this.#arm(target);
    this.refresh();
  }

  stop(): void {
    this.#stopping.abort(new KafkaError('NOT_COORDINATOR', 'the scheduler partition was unloaded'));
    for (const { timer } of this.#progress.values()) timer?.cancel();
  }

  /** Restarts all timers, because the wall clock may have changed or topics may have been deleted. */
  refresh(): void {
    for (const [target, progress] of this.#progress) {
      progress.timer?.cancel();
      progress.timerMs = Number.POSITIVE_INFINITY;
      if (this.#state.find(target.key) !== target && !progress.isRunning) this.#progress.delete(target);
    }
    for (const target of this.#state.targets) this.#arm(target);
    const { topicsById } = this.#ports.image();
    for (const [name, { topicId }] of this.#producers) if (!topicsById.has(topicId)) this.#producers.delete(name);
    if (!this.#isPrefetching) void this.#prefetch();
  }

  /**
   * Prefetches the messages that will soon be due. After a long delay they are no longer in the page cache, and a batch
   * would wait for one disk read per message.
   */
  async #prefetch(): Promise<void> {
    const { index } = this.#state;
    const { clock, dueClock } = this.#ports;
    this.#isPrefetching = true;
    for (const [target, progress] of this.#progress) {
      const nowMs = dueClock.now();
      // Skip targets that have nothing due soon, or that have a backlog.
      if (Math.abs(index.nextDueMs(target.number) - nowMs) > PREFETCH_MS) continue;
      await nextIteration(clock);
      const fromMs = Math.max(nowMs, progress.prefetchedMs);
      let last: BatchOffsets | undefined;
      for (const id of index.due(target.number, nowMs + PREFETCH_MS, 2 * MAX_MESSAGES)) {
        const entry = index.get(id);
        if (entry === undefined || entry.dueMs <= fromMs || this.#stopping.signal.aborted) continue;
        progress.prefetchedMs = entry.dueMs;
        // A large message is a batch by itself, so reading it twice would only take memory that no permit covers.
        if (entry.bytes > MAX_BYTES) continue;
        if (last !== undefined && entry.offset >= last.baseOffset && entry.offset <= last.lastOffset) continue;
        // The delivery reads the message again, and reports any error.
        last = await this.#log.prefetch(entry.offset).catch(() => undefined);
        await nextIteration(clock);
      }
    }
    this.#isPrefetching = false;
  }

  /** Returns the time at which delivery of the target's next batch should start. */
  #dueMs({ key, number, delivery }: Target, { beganMs }: Progress): number {
    if (delivery !== null) return 0;
    const dueMs = this.#state.index.nextDueMs(number);
    if (!Number.isFinite(dueMs)) return dueMs;
    const image = this.#ports.image();
    if (!image.topicsById.has(key.topicId)) return 0;
    // Copied messages wait for the promotion, which the next `refresh` notices.
    if (isMirrorTopic(image, key.topicId)) return Number.POSITIVE_INFINITY;
    const hasBacklog = dueMs <= beganMs;
    return hasBacklog ? dueMs : Math.max(dueMs, beganMs - (beganMs % INTERVAL_MS) + INTERVAL_MS);
  }

  #arm(target: Target): void {
    const { clock, dueClock } = this.#ports;
    const progress = getOrInsert(this.#progress, target, newProgress);
    const dueMs = this.#dueMs(target, progress);
    if (progress.isRunning || dueMs >= progress.timerMs || this.#stopping.signal.aborted) return;
    progress.timer?.cancel();
    progress.timerMs = dueMs;
    progress.timer = clock.after(dueMs - dueClock.now(), () => void this.#run(target, progress));
  }

  async #run(target: Target, progress: Progress): Promise<void> {
    const { clock, dueClock, permits, largePermits } = this.#ports;
    const { signal } = this.#stopping;
    progress.timerMs = Number.POSITIVE_INFINITY;
    progress.isRunning = true;
    let failures = 0;
    while (!signal.aborted && this.#dueMs(target, progress) <= dueClock.now()) {
      try {
        const first = this.#firstMessage(target);
        const bytes = Math.max(MAX_BYTES, first?.bytes ?? 0);
        const deliver = () => permits.run('', () => this.#deliver(target, progress, bytes), { signal });
        await (bytes > MAX_BYTES ? largePermits.run('', deliver, { signal, weight: bytes }) : deliver());
        failures = 0;
        const pauseMs = progress.resumeMs - clock.monotonic();
        if (pauseMs > 0) await sleep(clock, pauseMs, signal);
      } catch (failure) {
        if (signal.aborted) return;
        if (++failures >= FIRST_LOGGED_FAILURE) this.#warn(target, failure);
        await sleep(clock, exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, failures - 1), signal).catch(() => {});
      }
    }
    progress.isRunning = false;
    this.#arm(target);
  }

  /** The message that the target's next batch starts with. */
  #firstMessage({ number, delivery }: Target): IndexEntry | undefined {
    const { index } = this.#state;
    const [id] = delivery?.ids ?? index.due(number, this.#ports.dueClock.now(), 1);
    return id === undefined ? undefined : index.get(id);
  }

  /** Delivers one batch. After a failure at any step, calling it again continues from the replayed state. */
  async #deliver(target: Target, progress: Progress, permittedBytes: number): Promise<void> {
    const { clock, image, withinBudget, produce, stats } = this.#ports;
    const { topicId, partition } = target.key;
    const topic = image().topicsById.get(topicId);
    if (topic === undefined) return withinBudget(() => this.#drop(target));

    const messages = await (target.delivery === null
      ? this.#begin(target, topic, progress, permittedBytes)
      : this.#resume(target));
    const { delivery } = target;
    if (delivery === null) return;

    const { producerId, baseSequence, ids } = delivery;
    const batch = await withinBudget(() => {
      // Use the delivery time as the record timestamp, so that the retention period starts when the message is delivered.
      const timestamp = clock.now();
      return buildBatch(
        messages.map(({ key, value, headers }) => ({ timestamp, key, value, headers })),
        { producerId, producerEpoch: 0, baseSequence },
      );
    });

    // Take the producer out of the pool while the batch is being sent. If the outcome of the send is never learned, the
    // producer's next sequence number is unknown, so the producer must not be reused.
    const name = partitionKey(target.key);
    const isOwn = this.#producers.get(name)?.producerId === producerId;
    this.#producers.delete(name);

    try {
      const leaderId = image().topicsById.get(topicId)?.partitions.get(partition)?.leader ?? -1;
      await produce(leaderId, topic, partition, batch);
    } catch (failure) {
      stats.failures++;
      if (!REJECTIONS.has(toKafkaError(failure).error)) throw failure;
      return this.#rejected(target, ids, progress, toKafkaError(failure));
    }

    if (isOwn) {
      this.#producers.set(name, {
        ...target.key,
        producerId,
        baseSequence: incrementSequence(baseSequence, ids.length),
      });
    }

    progress.maxMessages = MAX_MESSAGES;
    stats.delivered += ids.length;
    for (const { dueMs } of messages) stats.lateness.took(Math.max(0, clock.now() - dueMs));

    // Delete the messages and their delivery record in one atomic batch, so that a new leader never finds a delivery
    // whose messages are gone. There is no need to wait for the commit, because the next delivery is written after this
    // batch in the same log. If this write is lost, the scheduler partition is reloaded and the delivery is repeated.
    await withinBudget(() => this.#log.apply([...ids.map(tombstone), noDelivery(target)]));
  }

  /**
   * Starts a delivery: reads the next due messages, drops any that were cancelled in the meantime, and commits a
   * delivery record for the rest.
   */
  async #begin(
    target: Target,
    topic: TopicImage,
    progress: Progress,
    permittedBytes: number,
  ): Promise<ScheduledMessage[]> {
    const { clock, dueClock, withinBudget, producerIds, maxMessageBytes } = this.#ports;
    const { index } = this.#state;
    const { read, release } = this.#log.reader();
    const chosen = new Map<number, ScheduledMessage>();
    let room = Math.min(MAX_BYTES, maxMessageBytes(topic.name) - BATCH_HEADER_BYTES);
    progress.beganMs = dueClock.now();

    for (const id of await withinBudget(() => index.due(target.number, progress.beganMs, progress.maxMessages))) {
      const entry = index.get(id);
      if (entry === undefined) continue;
      if (entry.bytes > (chosen.size > 0 ? room : permittedBytes)) break;

      const message = await read(entry.offset).catch((failure: unknown) => {
        if (toKafkaError(failure).error !== 'CORRUPT_MESSAGE') throw failure;
        this.#postpone(target, id, failure);
      });
      if (message === undefined) continue;

      // If a message was scheduled during a clock jump, its due time in the index may be too early.
      if (message.dueMs > clock.now()) {
        index.postpone(id, message.dueMs);
        continue;
      }

      room -= entry.bytes;
      chosen.set(id, message);
    }
    release();
    if (chosen.size === 0) return [];

    const name = partitionKey(target.key);
    const producer = this.#producers.get(name) ?? {
      ...target.key,
      producerId: await producerIds.next(),
      baseSequence: 0,
    };
    this.#producers.set(name, producer);

    await this.#log.write(() => {
      for (const id of chosen.keys()) if (index.get(id) === undefined) chosen.delete(id);
      return chosen.size === 0
        ? []
        : [{ kind: 'delivery', key: target.key, value: { ...producer, ids: [...chosen.keys()] } }];
    });
    return [...chosen.values()];
  }

  /** Reads the messages of an unfinished delivery that was started by an earlier attempt or by a previous leader. */
  async #resume({ delivery }: Target): Promise<ScheduledMessage[]> {
    // Wait for all earlier writes to be committed, because the delivery record may still be uncommitted.
    await this.#log.write(() => []);
    const { read, release } = this.#log.reader();
    const messages: ScheduledMessage[] = [];
    for (const id of delivery!.ids) messages.push(await read(this.#state.index.get(id)!.offset));
    release();
    return messages;
  }

  async #rejected(target: Target, ids: readonly number[], progress: Progress, error: KafkaError): Promise<void> {
    if (!OF_PRODUCER.includes(error.error)) {
      progress.maxMessages = Math.ceil(ids.length / 2);
      if (ids.length === 1) {
        this.#postpone(target, ids[0]!, error);
        progress.resumeMs = this.#ports.clock.monotonic() + REJECTED_PAUSE_MS;
      }
    }
    await this.#log.write(() => [noDelivery(target)]);
  }

  /** Postpones a message that cannot be delivered now, so that it does not block the others. */
  #postpone(target: Target, id: number, failure: unknown): void {
    this.#state.index.postpone(id, this.#ports.dueClock.now() + REJECTED_DELAY_MS);
    this.#warn(target, failure, id);
  }

  /**
   * Deletes the messages for a target topic that no longer exists. The topic cannot be missing merely because this
   * broker's metadata is stale: the leader that accepted the messages knew the topic, and every later leader has
   * metadata that is at least as recent.
   */
  #drop(target: Target): Promise<void> {
    return this.#log.write(() => {
      const ids = this.#state.index.due(target.number, Number.POSITIVE_INFINITY, MAX_MESSAGES);
      this.#ports.stats.dropped += ids.length;
      return [...(target.delivery === null ? [] : [noDelivery(target)]), ...ids.map(tombstone)];
    });
  }

  #warn({ key: { topicId, partition } }: Target, failure: unknown, id?: number): void {
    const { error, message } = toKafkaError(failure);
    const topic = this.#ports.image().topicsById.get(topicId)?.name ?? topicId;
    const what = id === undefined ? 'scheduled messages' : `scheduled message ${scheduleId(topic, partition, id)}`;
    this.#ports.warn(error, `cannot deliver ${what} to ${partitionName({ topic, partition })}, will retry: ${message}`);
  }
}

export function isMirrorTopic(image: MetadataImage, topicId: string): boolean {
  const name = image.topicsById.get(topicId)?.name;
  return name !== undefined && image.configs(ConfigResourceType.TOPIC, name).has(MIRROR_TOPIC_KEYS.name);
}

function newProgress(): Progress {
  const timerMs = Number.POSITIVE_INFINITY;
  return {
    timer: undefined,
    timerMs,
    isRunning: false,
    beganMs: 0,
    prefetchedMs: 0,
    resumeMs: 0,
    maxMessages: MAX_MESSAGES,
  };
}

function noDelivery({ key }: Target): SchedulerRecord {
  return { kind: 'delivery', key, value: null };
}
