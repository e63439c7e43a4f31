import { KafkaError } from '../../../protocol/errors.ts';
import { CorruptBatchError } from '../../../protocol/records/verified-batches.ts';
import { partitionKey, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Cluster } from '../cluster.ts';
import { Backoff } from './backoff.ts';
import { prepareWorker } from './failure-defaults.ts';
import { type PlannedFetch, planFetches, type Source } from './fetch-plan.ts';
import { LeaderSearch } from './leader-search.ts';
import type { Delivery } from './lock.ts';
import type { QueueSettings } from './queue-settings.ts';
import { type ReceiveOptions, Receivers } from './receivers.ts';
import { Retries } from './retries.ts';
import { retryTopicOf } from './retry-topic.ts';
import { isFinal, ShareMember } from './share-member.ts';
import { ShareSession } from './share-session.ts';

/** When a fetch response is overdue by this long, the `receive` calls waiting on it try other brokers. */
const OVERDUE_MS = 2000;
/** How often to refresh leaders and discover new partitions when there are no failures. */
const LOOK_UP_MS = 2000;
/**
 * How long a `receive` call may keep waiting after its deadline if the first assignment has not arrived or a broker is
 * slow to respond.
 */
const GRACE_MS = 10_000;
/**
 * How long `close` waits for the brokers to respond. Even if they do not, they release the locks when the connections
 * close.
 */
const CLOSE_MS = 2000;
/** A leader is assumed to have a backlog after this many consecutive fetches that acquired records. */
const BACKLOG_FETCHES = 2;
/** Partition errors that are fatal to the consumer, because fetching again would only use up delivery attempts. */
const FINAL_FOR_PARTITION = ['TOPIC_AUTHORIZATION_FAILED', 'UNSUPPORTED_COMPRESSION_TYPE'];

export interface ShareConsumerOptions {
  readonly groupId: string;
  readonly topics: readonly string[];
  /** Queue settings to write to the group config before the consumer joins. */
  readonly settings?: QueueSettings;
  /** Whether to create missing topics if `auto.create.topics.enable` allows it. Default: false. */
  readonly createsTopics?: boolean;
  /**
   * Returns how many messages to prefetch and lock while the queue has a backlog (ADR 0053). By default, nothing is
   * prefetched.
   */
  readonly prefetch?: () => number;
  /** Returns the most records that one fetch may ask for. Default: as many as the pending `receive` calls want. */
  readonly maxFetchRecords?: () => number;
  /** Called when a recoverable error occurs. It may be called more than once. */
  readonly onTrouble?: (failure: unknown) => void;
}

/** A broker that leads subscribed partitions, or on which the consumer still holds locks. */
class Leader implements Source {
  readonly nodeId: number;
  readonly session: ShareSession;
  partitions: readonly TopicIdPartition[] = [];
  request: Promise<void> | undefined;
  /** Whether the in-flight request is a fetch that carries no acknowledgements. Such a fetch can be cancelled. */
  isFetching = false;
  /** The number of consecutive fetches that acquired records. */
  streak = 0;
  /** Whether the last request was a long-poll fetch. */
  hasWaited = false;
  hasMessages = false;
  askedMs = Number.NEGATIVE_INFINITY;
  deliveredMs = 0;

  constructor(nodeId: number, session: ShareSession) {
    this.nodeId = nodeId;
    this.session = session;
  }

  get isBusy(): boolean {
    return this.request !== undefined;
  }

  /**
   * Whether the last long poll returned no messages. If so, the next fetch is scheduled on an `upkeep` timer, so that
   * advancing a test clock by a day does not run a day's worth of fetches.
   */
  get isIdle(): boolean {
    return this.hasWaited && !this.hasMessages;
  }

  get holdingSinceMs(): number | undefined {
    return this.session.lockCount > 0 ? this.deliveredMs : undefined;
  }
}

/**
 * A share group consumer (KIP-932) that serves any number of concurrent callers. Unless it prefetches, it acquires
 * only as many messages as callers are waiting for, from all partitions of its topics (ADR 0053). It survives leader
 * and coordinator changes and broker outages.
 */
export class ShareConsumer {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #options: ShareConsumerOptions;
  readonly #member: ShareMember;
  readonly #receivers: Receivers;
  readonly #backoff: Backoff;
  readonly #search: LeaderSearch;
  readonly #retries: Retries;
  readonly #leaders = new Map<number, Leader>();
  /** The errors of the partitions that their leaders have stopped at a corrupt batch, keyed by `partitionKey`. */
  readonly #corrupt = new Map<string, KafkaError>();
  readonly #started: Promise<void>;
  #resolveStarted = (): void => {};
  /** Whether the first assignment has arrived and the leaders are known. */
  #isStarted = false;
  #lastTrouble: unknown;
  #warnings: readonly KafkaError[] = [];
  /** Why the consumer stopped; null if it was closed, undefined while it is running. */
  #ended: { readonly failure: unknown } | null | undefined;
  #closed: Promise<void> | undefined;
  #isPlanDue = false;
  #planTimer: Timer | undefined;
  #lookUpTimer: Timer | undefined;
  /** Whether the consumer is backing off after a failure, until the next leader lookup. */
  #isResting = false;

  /** Starts joining the group immediately. The consumer keeps its own connections until `close`. */
  constructor(cluster: Cluster, options: ShareConsumerOptions) {
    const { groupId, topics, settings = {}, createsTopics = false } = options;
    this.#cluster = cluster.createChild();
    this.#clock = cluster.ports.clock;
    this.#options = options;
    this.#receivers = new Receivers(this.#clock);
    this.#backoff = new Backoff(this.#clock, cluster.config.retryBackoffMaxMs);

    this.#search = new LeaderSearch(this.#cluster, topics, retryTopicOf(groupId), createsTopics);
    this.#retries = new Retries(this.#cluster, {
      groupId,
      topics: () => this.#search.topics,
      onTopic: () => {
        this.#search.resumeRetryTopic();
        void this.#lookUp();
      },
      onTrouble: (failure) => this.#trouble(failure),
    });

    this.#started = new Promise((resolve) => {
      this.#resolveStarted = resolve;
    });
    this.#member = new ShareMember(this.#cluster, {
      groupId,
      topics: () => this.#search.topics,
      beforeJoin: async () => {
        // Look up the topics first. This creates any that are missing and detects missing permissions before the group
        // is created.
        await this.#search.find();
        this.#warnings = await prepareWorker(this.#cluster, groupId, settings, this.#search.topics);
        for (const warning of this.#warnings) options.onTrouble?.(warning);
        await this.#retries.prepare();
      },
      onHeartbeat: () => {
        if (!this.#isStarted && !this.#isResting) void this.#lookUp();
      },
      onTrouble: (failure) => this.#trouble(failure),
      onFailure: (failure) => this.#fail(failure),
    });
    this.#member.start();
  }

  /** Why the queue may not back off or keep failed messages, as found when the consumer joined. */
  get warnings(): string[] {
    return this.#warnings.map(({ message }) => message);
  }

  get hasEnded(): boolean {
    return this.#ended !== undefined;
  }

  /**
   * Whether acknowledgements are sent along with the next fetch, so that accepting a message and calling `receive` in
   * the same event loop iteration takes one round trip instead of two. This is done only while there is a single leader and
   * it has a backlog. With several leaders, a receiver must remain free to fetch from a different one.
   */
  get piggybacks(): boolean {
    const [leader] = this.#leaders.values();
    return this.#leaders.size === 1 && leader!.streak >= BACKLOG_FETCHES;
  }

  /** CORRUPT_MESSAGE if a partition delivers nothing until a batch is repaired. The other partitions are unaffected. */
  get corruption(): KafkaError | undefined {
    return this.#corrupt.values().next().value;
  }

  /** Whether messages are already buffered, so that the next `receive` call does not have to fetch. */
  get hasPrefetched(): boolean {
    return this.#receivers.hasUnclaimed;
  }

  /**
   * Resolves when the consumer has joined and knows the leaders, or is closed. Rejects with the same errors as
   * `receive`.
   */
  async started(): Promise<void> {
    await this.#started;
    if (this.#ended) throw this.#ended.failure;
  }

  /**
   * Resolves with the next messages, each with a lock. Resolves with an empty list when the wait expires, or after
   * `close` or `stopWaiting`. Rejects on fatal errors such as GROUP_AUTHORIZATION_FAILED, which stop the consumer, or
   * if the wait expires before the consumer has joined.
   */
  async receive(options: ReceiveOptions): Promise<readonly Delivery[]> {
    if (this.#ended) throw this.#ended.failure;
    if (this.#ended === null) return [];
    this.#planSoon();
    return this.#receivers.add(options);
  }

  /**
   * Completes all pending `receive` calls. A call with an in-flight fetch still gets its messages, so no delivery
   * attempt is wasted.
   */
  stopWaiting(): void {
    for (const receiver of this.#receivers.all) receiver.isEnding = true;
    this.#plan();
  }

  /** Flushes pending acknowledgements, releases the remaining locks and leaves the group. Never rejects. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /**
   * Closes the connections immediately. Brokers release the locks, and the group removes the member when its session
   * times out.
   */
  abandon(): void {
    this.#end(null);
    this.#member.stop();
    this.#closed ??= Promise.resolve();
    for (const { session } of this.#leaders.values()) session.close();
    this.#cluster.close();
  }

  async #close(): Promise<void> {
    this.#end(null);
    const late = this.#clock.after(CLOSE_MS, () => this.abandon());
    const finish = async (leader: Leader): Promise<void> => {
      const { session } = leader;
      // Nothing is left to send, so cancel the fetch before it acquires more records.
      if (leader.isFetching && !session.hasAcknowledgements) return session.close();
      while (leader.request !== undefined) await leader.request;
      await session.finish();
    };
    await Promise.allSettled([...[...this.#leaders.values()].map(finish), this.#member.leave()]);
    late.cancel();
    this.abandon();
  }

  #fail(failure: unknown): void {
    this.#end({ failure });
  }

  /** Stops receiving. Locked records can still be acknowledged. */
  #end(ended: { readonly failure: unknown } | null): void {
    if (this.#ended !== undefined) return;
    this.#ended = ended;
    this.#lookUpTimer?.cancel();
    this.#resolveStarted();
    this.#receivers.releaseUnclaimed();
    for (const receiver of this.#receivers.all) {
      if (ended === null) receiver.resolve([]);
      else receiver.reject(ended.failure);
    }
    this.#plan();
  }

  #trouble(failure: unknown): void {
    this.#lastTrouble = failure;
    if (!this.hasEnded) this.#options.onTrouble?.(failure);
  }

  /**
   * Defers sending until the next event loop iteration, so that the `receive` calls and acknowledgements of this one are
   * batched into the same requests.
   */
  #planSoon(): void {
    if (this.#isPlanDue) return;
    this.#isPlanDue = true;
    this.#clock.nextIteration(() => {
      this.#isPlanDue = false;
      this.#plan();
    });
  }

  /** Sends the next request to each leader that has none in flight. Acknowledgements take priority over fetches. */
  #plan(): void {
    this.#planTimer?.cancel();
    for (const leader of this.#leaders.values()) {
      if (leader.isBusy) continue;
      if (leader.session.hasAcknowledgements) this.#request(leader, () => this.#acknowledge(leader));
      else if (leader.partitions.length === 0) leader.hasMessages = false;
    }
    const nowMs = this.#clock.monotonic();
    const sources = [...this.#leaders.values()].filter(({ partitions }) => partitions.length > 0);
    let againMs = Number.POSITIVE_INFINITY;
    for (const receiver of this.#receivers.free) {
      const { dueMs, asked, isEnding } = receiver;
      const hasAskedAll = this.#isStarted && sources.every(({ nodeId }) => asked.has(nodeId));
      const endMs = hasAskedAll ? dueMs : dueMs + GRACE_MS;
      if (!isEnding && nowMs < endMs) againMs = Math.min(againMs, nowMs < dueMs ? dueMs : endMs);
      else if (isEnding || this.#isStarted) receiver.resolve([]);
      else receiver.reject(this.#lastTrouble ?? notStarted(this.#options.groupId));
    }
    const plan = planFetches(sources, this.#receivers.all, nowMs);
    for (const fetch of plan.fetches) this.#request(fetch.source, () => this.#fetch(fetch));
    againMs = Math.min(againMs, plan.againMs);
    if (Number.isFinite(againMs)) this.#planTimer = this.#clock.after(againMs - nowMs, () => this.#plan());
  }

  #request(leader: Leader, send: () => Promise<void>): void {
    const startedMs = this.#clock.monotonic();
    leader.hasWaited = false;
    leader.request = send()
      .catch((failure: unknown) => {
        leader.partitions = [];
        this.#failed(failure, startedMs, isFinal(failure));
      })
      .then(() => {
        leader.request = undefined;
        if (leader.session.hasAcknowledgements) this.#plan();
        else if (leader.isIdle) this.#clock.after(0, () => this.#plan(), 'upkeep');
        else this.#planSoon();
      });
  }

  /**
   * Sends a leader's queued acknowledgements, as part of a fetch if possible. That fetch does not wait for new
   * messages, so the acknowledgements are confirmed promptly.
   */
  #acknowledge(leader: Leader): Promise<void> {
    const receivers = this.piggybacks ? this.#receivers.free.filter(({ isEnding }) => !isEnding) : [];
    if (receivers.length === 0 || !leader.session.canPiggyback(leader.partitions)) return leader.session.acknowledge();
    return this.#fetch({ source: leader, receivers, waitMs: 0 }, true);
  }

  async #fetch({ source: leader, receivers, waitMs }: PlannedFetch<Leader>, piggybacks = false): Promise<void> {
    const { nodeId, session } = leader;
    const startedMs = this.#clock.monotonic();
    leader.askedMs = startedMs;
    leader.isFetching = !piggybacks;
    leader.hasWaited = waitMs > 0;
    for (const receiver of receivers) receiver.askingAt = nodeId;

    const releaseReceivers = (): void => {
      for (const receiver of receivers) if (receiver.askingAt === nodeId) receiver.askingAt = undefined;
    };
    const overdue = this.#clock.after(waitMs + OVERDUE_MS, () => {
      releaseReceivers();
      leader.hasMessages = false;
      if (!this.#isResting) void this.#lookUp();
      this.#plan();
    });

    try {
      const wanted = receivers.reduce((sum, { max }) => sum + max, 0);
      const maxRecords = Math.min(wanted, this.#options.maxFetchRecords?.() ?? wanted);
      const prefetch = leader.streak >= BACKLOG_FETCHES ? (this.#options.prefetch?.() ?? 0) : 0;
      const { partitions } = leader;
      const { deliveries, isEmpty, errors } = await session.fetch(partitions, maxRecords, waitMs, piggybacks, prefetch);

      if (this.#corrupt.size > 0) for (const each of partitions) this.#corrupt.delete(partitionKey(each));
      leader.hasMessages = !isEmpty;
      leader.streak = isEmpty ? 0 : leader.streak + 1;
      if (!isEmpty) leader.deliveredMs = this.#clock.monotonic();
      else if (errors.length === 0) for (const { asked } of receivers) asked.add(nodeId);

      const admitted = deliveries.flatMap((each) => this.#retries.admit(each));
      // Hand out redeliveries first, so that only first deliveries wait in the prefetch buffer.
      if (prefetch > 0) admitted.sort((a, b) => b.deliveryCount - a.deliveryCount);
      this.#receivers.deliver(admitted, receivers, prefetch > 0);
      if (this.hasEnded || this.#cluster.ports.keepsNoRecords === true) this.#receivers.releaseUnclaimed();

      // Stop fetching the failed partitions until the next leader lookup.
      const failed = new Set(errors.map(([partition]) => partitionKey(partition)));
      if (failed.size > 0) leader.partitions = leader.partitions.filter((each) => !failed.has(partitionKey(each)));
      for (const [partition, error] of errors) this.#partitionFailed(partition, error, startedMs);
    } finally {
      leader.isFetching = false;
      overdue.cancel();
      releaseReceivers();
    }
  }

  #partitionFailed(partition: TopicIdPartition, error: KafkaError, startedMs: number): void {
    if (error.error === 'TOPIC_AUTHORIZATION_FAILED' && !this.#options.topics.includes(partition.topic)) {
      this.#search.ignoreRetryTopic();
      this.#trouble(
        new KafkaError(
          error.error,
          `this worker cannot receive retries: it lacks the Read permission for ${partition.topic}`,
        ),
      );
      return;
    }
    // The topic may have been recreated, or the group may not have initialized a new partition's state yet.
    if (!this.#isResting) this.#member.hurry();
    if (error instanceof CorruptBatchError) this.#trouble(error);
    else if (error.error === 'CORRUPT_MESSAGE') this.#corrupt.set(partitionKey(partition), error);
    this.#failed(error, startedMs, FINAL_FOR_PARTITION.includes(error.error));
  }

  #failed(failure: unknown, startedMs: number, isEnd: boolean): void {
    if (this.hasEnded) return;
    if (isEnd) this.#fail(failure);
    if (isEnd || this.#isResting) return;
    this.#isResting = true;
    this.#lookUpAfter(this.#backoff.failed(startedMs));
    if (this.#backoff.isLong && !(failure instanceof CorruptBatchError)) this.#trouble(failure);
  }

  #lookUpAfter(delayMs: number): void {
    this.#lookUpTimer?.cancel();
    this.#lookUpTimer = this.#clock.after(delayMs, () => void this.#lookUp(), 'upkeep');
  }

  /**
   * Refreshes the partition leaders. The next lookup does not wait for this one to finish, because the broker being
   * queried may be unresponsive.
   */
  async #lookUp(): Promise<void> {
    if (this.hasEnded) return;
    const startedMs = this.#clock.monotonic();
    this.#isResting = false;
    this.#lookUpAfter(LOOK_UP_MS);

    try {
      const subscribed = this.#search.topics.length;
      const { byLeader, missing } = await this.#search.find();
      if (this.hasEnded) return;
      if (this.#search.topics.length > subscribed) this.#member.hurry();
      if (missing !== undefined) this.#failed(missing, startedMs, false);
      if (!this.#isStarted && this.#member.assignment.size === 0) return;

      if (this.#corrupt.size > 0) {
        const existing = new Set([...byLeader.values()].flat().map(partitionKey));
        for (const key of this.#corrupt.keys()) if (!existing.has(key)) this.#corrupt.delete(key);
      }

      for (const nodeId of byLeader.keys()) if (!this.#leaders.has(nodeId)) this.#addLeader(nodeId);
      for (const leader of this.#leaders.values()) {
        leader.partitions = byLeader.get(leader.nodeId) ?? [];
        if (leader.partitions.length > 0 || leader.isBusy || leader.session.lockCount > 0) continue;
        leader.session.close();
        this.#leaders.delete(leader.nodeId);
      }

      this.#isStarted = true;
      this.#resolveStarted();
      this.#plan();
    } catch (failure) {
      this.#failed(failure, startedMs, isFinal(failure));
    }
  }

  #addLeader(nodeId: number): void {
    const session = new ShareSession({
      cluster: this.#cluster,
      nodeId,
      groupId: this.#options.groupId,
      memberId: this.#member.memberId,
      // Send renewals immediately: a test clock may advance past the lock's expiry before the next event loop iteration.
      onAcknowledgement: (type) => (type === 'renew' ? this.#plan() : this.#planSoon()),
    });
    this.#leaders.set(nodeId, new Leader(nodeId, session));
  }
}

function notStarted(groupId: string): KafkaError {
  return new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', `group ${groupId} has not assigned partitions yet; try again`);
}
