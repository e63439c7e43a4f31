import { isRetriable, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import type { BackgroundTasks } from '../../common/async/background-tasks.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import { nextIteration } from '../../common/async/sleep.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import type { LimitUsage } from '../../common/metrics/limits.ts';
import { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import type { Random } from '../../common/platform/random.ts';
import { Coordinator, type CoordinatorOptions } from '../coordinator/runtime/coordinator.ts';
import type { TransactionEnd } from '../coordinator/runtime/partition-writer.ts';
import type { ShardPorts } from '../coordinator/runtime/shard.ts';
import type { ExpiryClock } from '../log/expiry-clock.ts';
import type { Change, TopicImage } from '../metadata/image/image.ts';
import { cancel, ScheduleOperation, storeCopies } from './decisions.ts';
import { type DeliveryPorts, isMirrorTopic, type SchedulerStats } from './deliveries.ts';
import {
  type ScheduledMessage,
  type SchedulerRecord,
  type SchedulerRequest,
  type SchedulerResponse,
  schedulerRecordSerde,
  type TargetKey,
} from './records.ts';
import { SchedulerShard } from './scheduler-shard.ts';
import { type Amount, COPIES, refusalOf } from './usage.ts';

const WRITE_TIMEOUT_MS = 5_000;
const LOAD_BUFFER_BYTES = 256 * 1024;
const UPKEEP_INTERVAL_MS = 1_000;
const EXPIRY_INTERVAL_MS = 60_000;
/** The most receipts that one write expires, which then takes a few milliseconds. */
const MAX_EXPIRED_RECEIPTS = 500;
const MAX_CONCURRENT_DELIVERIES = 64;
/** The total size of the large messages in delivery. Each of them exists in several copies. */
const MAX_LARGE_DELIVERY_BYTES = 32 * 1024 ** 2;
/** Limits memory: each read returns a whole batch, which can have 16 MiB even if the wanted message is small. */
const MAX_CONCURRENT_READS = 4;

export interface MessageSchedulerOptions
  extends CoordinatorOptions,
    Omit<DeliveryPorts, 'dueClock' | 'permits' | 'largePermits' | 'withinBudget' | 'stats'> {
  readonly expiryClock: Pick<ExpiryClock, 'now' | 'deliveryLagMs'>;
  readonly buffers: BufferPool;
  readonly random: Random;
  /** Whether the disk that holds a scheduler partition is nearly full. */
  readonly isDiskFull: (partition: number) => boolean;
  /** `samsa.scheduler.max.messages` and `samsa.scheduler.max.bytes` */
  readonly limits: Readonly<Amount>;
  readonly producerIdExpirationMs: () => number;
}

/**
 * Stores delayed messages in the __scheduled_messages partitions that this broker leads, and appends them to their
 * targets when they are due (ADR 0098).
 */
export class MessageScheduler extends Coordinator<SchedulerShard, SchedulerRecord> {
  readonly stats: SchedulerStats = { delivered: 0, dropped: 0, failures: 0, lateness: new TimeHistogram() };
  readonly #options: MessageSchedulerOptions;
  readonly #endings = new Mutex();
  readonly #loaded = new Map<number, SchedulerShard>();
  /** The partitions that need to be reloaded, mapped to their leader epochs. */
  readonly #stale = new Map<number, number>();
  /** Locked for a partition while it stores a large request. */
  readonly #backlogs = new Semaphore({ perKey: 1 });
  readonly #permits = new Semaphore({ total: MAX_CONCURRENT_DELIVERIES });
  readonly #largePermits = new Semaphore({ total: MAX_LARGE_DELIVERY_BYTES });
  readonly #reads = new Semaphore({ total: MAX_CONCURRENT_READS });

  constructor(options: MessageSchedulerOptions) {
    super(options, {
      topic: SCHEDULED_MESSAGES_TOPIC,
      serde: schedulerRecordSerde,
      appendLingerMs: -1,
      writeTimeoutMs: WRITE_TIMEOUT_MS,
      compression: 'none',
      loadBufferBytes: LOAD_BUFFER_BYTES,
      loadBuffers: options.buffers,
    });
    this.#options = options;
  }

  /**
   * Starts loading a partition after this broker has become its leader. Does not wait for the load, which can take
   * seconds, because requests to the other coordinators are blocked until all `elect` calls have resolved.
   */
  override async elect(partition: number, leaderEpoch: number): Promise<void> {
    if (this.#stale.delete(partition)) this.runtime.resign(partition, null);
    // Errors can be ignored here, because the coordinator runtime logs them.
    super.elect(partition, leaderEpoch).catch(() => {});
  }

  override resign(partition: number, leaderEpoch: number | null): void {
    super.resign(partition, leaderEpoch);
    if (this.runtime.state(partition) === undefined) this.#stale.delete(partition);
  }

  override async topicsChanged(changes: readonly Change<TopicImage>[]): Promise<void> {
    if (changes.some(({ after }) => after === null)) this.#refresh();
  }

  /**
   * Resolves when the outcome is committed. COORDINATOR_LOAD_IN_PROGRESS means that nothing was stored; after other
   * retriable errors, the outcome is unknown.
   */
  async handle(partition: number, request: SchedulerRequest): Promise<SchedulerResponse> {
    const { clock, expiryClock, image, random, isDiskFull } = this.#options;
    const { topicId, transactionalId, producerId, producerEpoch } = request;
    if (!this.#loaded.has(partition) || !image().topicsById.has(topicId)) {
      const message = `this broker has not loaded partition ${partition} of ${SCHEDULED_MESSAGES_TOPIC} or the target topic`;
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', message);
    }

    // The log lets coordinators use the disk's reserve, which is not meant for new messages. The sender retries after
    // this error, and so reaches the replica that takes over.
    if (request.batch !== null && isDiskFull(partition)) {
      const message = `the disk of ${SCHEDULED_MESSAGES_TOPIC}-${partition} is nearly full; free disk space`;
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', message);
    }

    const scheduling = request.batch === null || request.isCopy ? undefined : new ScheduleOperation(request);
    let firstShard: SchedulerShard | undefined;
    const decide = (shard: SchedulerShard) => {
      firstShard ??= shard;
      // This also fails if the partition has been reloaded since the first step.
      firstShard.checkCurrent();

      const { state } = shard;
      if (request.retries !== null) {
        this.#checkLeaderEpoch(request.retries);
        const [id = 0] = request.retries.ids;
        if (request.batch === null) return { records: [], response: state.index.get(id) === undefined ? 0 : id };
      }
      if (transactionalId !== null) {
        state.checkToken(request);
        const token = state.join(request, random);
        if (request.batch === null) return { records: [], response: token };
      }

      const heldMs = expiryClock.deliveryLagMs;
      const refusal = this.#refusal(request, request.isAppended);
      const refusalToResume = () => this.#refusal(request, true);
      const situation = { state, nowMs: clock.now(), random, heldMs, refusal, refusalToResume };

      if (request.isCopy) {
        if (isMirrorTopic(image(), topicId)) return storeCopies(situation, request);
        throw new KafkaError('INVALID_TOPIC_EXCEPTION', 'delayed messages can be copied only into a mirror topic');
      }
      if (scheduling !== undefined) return scheduling.step(situation);
      if (request.cancelledId >= 0) return cancel(situation, request);
      return { records: [], response: state.find(request)?.count ?? 0 };
    };

    const write = async (onDecided = (): void => {}): Promise<number> => {
      const operation = (shard: SchedulerShard) => {
        const decision = decide(shard);
        onDecided();
        return decision;
      };
      if (transactionalId === null) return this.runtime.write('schedule', partition, operation);

      // Clients are unaware of the scheduler's partition, so the broker adds it to the transaction on their behalf.
      // With a token, that has already happened, and doing it again could begin another transaction.
      this.#loaded.get(partition)?.state.checkToken(request);
      const addsPartition = request.transactionToken < 0;
      const producer = { transactionalId, producerId, producerEpoch, addsPartition, isOngoing: request.isAppended };
      return this.runtime.writeInTransaction('schedule', partition, producer, operation);
    };

    const isLarge = scheduling?.isLarge === true;
    const result = await (isLarge || this.#backlogs.isBusy(String(partition))
      ? this.#afterBacklog(partition, async () => (isLarge ? this.#inSteps(scheduling, write) : [write()]))
      : write());
    return { result, refusal: this.#refusal(request, false) };
  }

  /** Once a partition's new leader has looked for a retry, its predecessor must not store that retry any more. */
  #checkLeaderEpoch({ topicId, partition, leaderEpoch }: NonNullable<SchedulerRequest['retries']>): void {
    const current = this.#options.image().topicsById.get(topicId)?.partitions.get(partition)?.leaderEpoch ?? -1;
    if (current === leaderEpoch) return;
    const error = current < leaderEpoch ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'FENCED_LEADER_EPOCH';
    throw new KafkaError(error, `the partition of these jobs has leader epoch ${current}, not ${leaderEpoch}`);
  }

  /**
   * Keeps a partition's requests in order while a large one is stored in steps.
   * @param start resolves, with the commits of its writes, when the next request may start
   */
  async #afterBacklog(partition: number, start: () => Promise<Promise<number>[]>): Promise<number> {
    const commits = await this.#backlogs.run(String(partition), start);
    try {
      return (await Promise.all(commits))[0]!;
    } catch (cause) {
      const { error, message } = toKafkaError(cause);
      // Earlier steps have stored messages, so do not return an error that tells the client that nothing was stored.
      if (commits.length === 1 || error !== 'COORDINATOR_LOAD_IN_PROGRESS') throw cause;
      throw new KafkaError('NOT_COORDINATOR', message, { cause });
    }
  }

  /** Writes one step per iteration of the event loop, until all are written or one has failed. */
  async #inSteps(
    scheduling: ScheduleOperation,
    write: (onDecided: () => void) => Promise<number>,
  ): Promise<Promise<number>[]> {
    const commits: Promise<number>[] = [];
    let hasFailed = false;
    while (!scheduling.isDone && !hasFailed) {
      await this.#options.timeBudget.slices().pause();
      await new Promise<void>((resolve) => {
        commits.push(write(resolve));
        commits.at(-1)!.catch(() => {
          hasFailed = true;
          resolve();
        });
      });
    }
    return commits;
  }

  async endTransaction(partition: number, end: TransactionEnd): Promise<void> {
    // Ending a large transaction takes tens of milliseconds in each partition, so each gets its own iteration.
    await this.#endings.run(() => nextIteration(this.#options.clock));
    try {
      await this.runtime.endTransaction(partition, end);
    } catch (failure) {
      const { error, message } = toKafkaError(failure);
      // Translate retriable errors to NOT_LEADER_OR_FOLLOWER. The transaction coordinator treats writing a marker as an
      // ordinary partition write, and would not understand coordinator error codes.
      throw isRetriable(error) ? new KafkaError('NOT_LEADER_OR_FOLLOWER', message, { cause: failure }) : failure;
    }
  }

  /**
   * Returns the number of scheduled messages per topic in the loaded partitions, and how late the most overdue message
   * is.
   */
  summary(): { readonly byTopic: ReadonlyMap<string, number>; readonly overdueMs: number } {
    const { clock, image } = this.#options;
    const byTopic = new Map<string, number>();
    let overdueMs = 0;
    for (const { state } of this.#loaded.values()) {
      for (const { key, number, count } of state.targets) {
        const topic = image().topicsById.get(key.topicId)?.name;
        if (topic !== undefined) byTopic.set(topic, (byTopic.get(topic) ?? 0) + count);
        overdueMs = Math.max(overdueMs, clock.now() - state.index.nextDueMs(number));
      }
    }
    return { byTopic, overdueMs };
  }

  /** A topic that still lacks a message that was due at this time. A mirror topic gets none before its promotion. */
  overdueTopic(atMs: number): string | undefined {
    const { image, expiryClock } = this.#options;
    for (const { state } of this.#loaded.values()) {
      for (const { key, number, delivery } of state.targets) {
        const topic = image().topicsById.get(key.topicId)?.name;
        if (topic === undefined || isMirrorTopic(image(), key.topicId)) continue;
        const dueTimes = [
          state.index.nextDueMs(number),
          ...(delivery?.ids ?? []).map((id) => state.index.get(id)?.dueMs),
        ];
        if (dueTimes.some((dueMs) => dueMs !== undefined && dueMs <= atMs - expiryClock.deliveryLagMs)) return topic;
      }
    }
    return undefined;
  }

  /** Reads the target's messages that are due first, if this broker has loaded its scheduler partition. */
  async nextMessages(key: TargetKey, max: number): Promise<ScheduledMessage[]> {
    const shard = [...this.#loaded.values()].find(({ state }) => state.find(key) !== undefined);
    return shard?.nextMessages(key, max) ?? [];
  }

  usage(unit: keyof Amount): LimitUsage {
    return { used: this.runtime.sum(({ state }) => state.usage.total[unit]), max: this.#options.limits[unit] };
  }

  #refusal({ topicId, owner, isCopy }: SchedulerRequest, isAppended: boolean): string | null {
    const usages = Array.from(this.#loaded.values(), ({ state }) => state.usage);
    return refusalOf(usages, this.#options.limits, { topicId, payer: isCopy ? COPIES : owner }, isAppended);
  }

  protected buildShard({ partition: topicPartition }: ShardPorts<SchedulerRecord>): SchedulerShard {
    const { partition } = topicPartition;
    const { clock, expiryClock } = this.#options;
    const dueClock = { now: () => clock.now() - expiryClock.deliveryLagMs };
    const shard: SchedulerShard = new SchedulerShard(
      {
        partition: topicPartition,
        writer: this.#options.writer,
        buffers: this.#options.buffers,
        reads: this.#reads,
        write: (decide) => this.runtime.write('deliver', partition, () => ({ records: decide(), response: undefined })),
        onLoaded: () => this.#loaded.set(partition, shard),
        onUnloaded: () => this.#loaded.get(partition) === shard && this.#loaded.delete(partition),
        onStale: () => {
          const leaderEpoch = this.runtime.leaderEpoch(partition);
          if (leaderEpoch !== undefined) this.#stale.set(partition, leaderEpoch);
        },
      },
      {
        ...this.#options,
        dueClock,
        permits: this.#permits,
        largePermits: this.#largePermits,
        withinBudget: (work) => this.#options.timeBudget.call('', work),
        stats: this.stats,
      },
    );
    return shard;
  }

  protected override beginUpkeep(tasks: BackgroundTasks): void {
    tasks.every(UPKEEP_INTERVAL_MS, 'the upkeep of scheduled messages', async () => {
      for (const [partition, leaderEpoch] of [...this.#stale]) await this.elect(partition, leaderEpoch);
      this.#refresh();
    });
    tasks.every(EXPIRY_INTERVAL_MS, 'the expiration of scheduling producers', async () => {
      // Failed writes are ignored, because the next periodic run retries them.
      for (const shard of [...this.#loaded.values()]) await this.#expireReceipts(shard).catch(() => {});
    });
  }

  #refresh(): void {
    for (const { deliveries } of this.#loaded.values()) deliveries.refresh();
  }

  async #expireReceipts(shard: SchedulerShard): Promise<void> {
    const { expiryClock, image, producerIdExpirationMs } = this.#options;
    const nowMs = expiryClock.now();
    const expirationMs = producerIdExpirationMs();
    const expired: SchedulerRecord[] = [];
    // A write is applied at once, so no receipt can be renewed between its check and its tombstone.
    const flush = () => shard.write(() => expired.splice(0));
    for (const { key, receipts } of shard.state.targets) {
      for (const { producerId, timestampMs } of receipts.values()) {
        if (timestampMs > nowMs - expirationMs && image().topicsById.has(key.topicId)) continue;
        expired.push({ kind: 'receipts', key: { ...key, producerId }, value: null });
        if (expired.length === MAX_EXPIRED_RECEIPTS) await flush();
      }
    }
    await flush();
  }
}
