import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { LARGE_JOB_BYTES } from '../../../protocol/samsa/queues.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Cluster } from '../cluster.ts';
import { messageBytes, toRecord } from '../messages.ts';
import { describeConfigs } from '../resources/configs.ts';
import type { Delivery, Outcome, Retry } from './lock.ts';
import { BACKOFF_MODE, CONFIG_OF, RETRY_POLICY_KEYS, type RetryPolicy, retryPolicyOf } from './queue-settings.ts';
import {
  ensureRetryTopic,
  fromRetry,
  mayReadRetryTopic,
  retryTopicOf,
  storeRetryStartOffset,
  toRetry,
} from './retry-topic.ts';

/** How often a busy worker refreshes the queue's settings. */
const REFRESH_MS = 5_000;

export interface RetriesOptions {
  readonly groupId: string;
  readonly topics: () => readonly string[];
  /** Called to make the consumer look up the retry topic, which it may not have discovered yet. */
  readonly onTopic: () => void;
  readonly onTrouble: (failure: unknown) => void;
}

/**
 * Implements retries that are delayed or that exceed the broker's limits. The worker releases the message together
 * with a copy, which the broker schedules for the queue's retry topic. If the original waited in its share partition
 * instead, it would hold up the messages behind it (ADR 0098).
 */
export class Retries {
  readonly #cluster: Cluster;
  readonly #options: RetriesOptions;
  readonly #preparing = new Mutex();
  #policy: RetryPolicy = retryPolicyOf([]);
  #nextRefreshMs = 0;
  #hasTopic = false;

  constructor(cluster: Cluster, options: RetriesOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /**
   * Loads the queue's retry settings. Must be called before joining the group. Rejects if the worker cannot apply the
   * settings.
   */
  async prepare(): Promise<void> {
    const { groupId, onTrouble } = this.#options;
    const configs = await this.#refresh();
    const hasDeadLetters = Boolean(configs?.get(CONFIG_OF.deadLetterTopic));
    if (configs !== undefined && !hasDeadLetters && !this.#usesTopic) return;
    if (!(await mayReadRetryTopic(this.#cluster, groupId))) {
      const effect = this.#policy.isLong
        ? "this worker cannot apply the queue's retry settings"
        : 'this worker will not receive retried dead letters, or delayed retries scheduled by other workers';
      const error = new KafkaError('TOPIC_AUTHORIZATION_FAILED', `${effect}: ${this.#missingAcl}`);
      if (this.#policy.isLong) throw error;
      return onTrouble(error);
    }
    // A broker that has no backoff configs is Apache Kafka. On Apache Kafka, the retry topic's start offset must be
    // stored before the worker joins, because the offset can be set only while the group is empty.
    if (hasDeadLetters && configs?.get(CONFIG_OF.startAt) !== 'earliest' && !configs?.has(BACKOFF_MODE)) {
      await ensureRetryTopic(this.#cluster, groupId, this.#options.topics())
        .then(() => storeRetryStartOffset(this.#cluster, groupId))
        .catch(onTrouble);
    }
  }

  get #usesTopic(): boolean {
    return this.#policy.isLong || this.#policy.firstMs > 0;
  }

  get #missingAcl(): string {
    return `this user lacks the permission Read for topic ${retryTopicOf(this.#options.groupId)}`;
  }

  /** Reads the queue's settings. Returns undefined if the user may not read them; the broker then handles retries. */
  async #refresh(): Promise<ReadonlyMap<string, string | null> | undefined> {
    this.#nextRefreshMs = this.#cluster.ports.clock.monotonic() + REFRESH_MS;
    const group = { type: ConfigResourceType.GROUP, name: this.#options.groupId };
    try {
      const keys = [...RETRY_POLICY_KEYS, CONFIG_OF.deadLetterTopic, CONFIG_OF.startAt];
      const configs = await describeConfigs(this.#cluster, group, { keys });
      this.#policy = retryPolicyOf(configs);
      return new Map(configs.map(({ name, value }) => [name, value]));
    } catch (failure) {
      if (!(failure instanceof KafkaError) || failure.error !== 'GROUP_AUTHORIZATION_FAILED') throw failure;
      this.#nextRefreshMs = Number.POSITIVE_INFINITY;
      return undefined;
    }
  }

  /**
   * Prepares a fetched message for the handler. A copy from the retry topic is presented as a redelivery of the
   * original message, and a hook is installed to intercept the message's release. If the message's final attempt ended
   * without being acknowledged, the message is rejected and an empty list is returned.
   */
  admit(fetched: Delivery): Delivery[] {
    // If the refresh fails, the last known settings stay in effect until the next one.
    if (this.#cluster.ports.clock.monotonic() >= this.#nextRefreshMs) this.#refresh().catch(() => {});
    const { message, deliveries } = fromRetry(fetched.message);
    const { lock } = fetched;
    const delivery = { message, lock, deliveryCount: deliveries + fetched.deliveryCount };
    const isManaged = (): boolean => this.#usesTopic || deliveries > 0;
    if (isManaged() && fetched.deliveryCount > 1 && delivery.deliveryCount > this.#policy.attempts) {
      // Ignore a failure to reject the message: it will be redelivered, and the worker will reject it again.
      lock.settle('reject', { error: 'the last attempt ended without an outcome' }).catch(() => {});
      return [];
    }
    lock.beforeRelease = (delayMs) =>
      isManaged() || delayMs !== undefined ? this.#release(delivery, delayMs) : undefined;
    return [delivery];
  }

  async #release({ message, deliveryCount }: Delivery, wantedMs: number | undefined): Promise<Outcome | Retry> {
    const { attempts, firstMs, maxMs } = this.#policy;
    if (deliveryCount >= attempts) return 'reject';
    const delayMs = wantedMs ?? (firstMs === 0 ? 0 : exponentialBackoff(firstMs, maxMs, deliveryCount - 1));
    try {
      if (messageBytes(message) > LARGE_JOB_BYTES) throw new KafkaError('MESSAGE_TOO_LARGE', 'the job exceeds 16 MiB');
      if (!this.#hasTopic) await this.#preparing.run(() => this.#prepareTopic());
      const copy = toRecord({ ...toRetry(message, deliveryCount), delayMs }, this.#cluster.ports.clock.now());
      return { batch: buildBatch([copy]), onRefused: this.#refused };
    } catch (cause) {
      this.#refused(cause);
      return 'release';
    }
  }

  readonly #refused = (cause: unknown): void => {
    this.#hasTopic = false;
    const { groupId, onTrouble } = this.#options;
    const { error, message: why } = toKafkaError(cause);
    const effect = 'the broker will redeliver the message instead, subject to its own limits';
    onTrouble(
      new KafkaError(error, `cannot write a retry to ${retryTopicOf(groupId)}, so ${effect}: ${why}`, { cause }),
    );
  };

  async #prepareTopic(): Promise<void> {
    if (this.#hasTopic) return;
    const { groupId, onTopic } = this.#options;
    if (!(await mayReadRetryTopic(this.#cluster, groupId))) {
      throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', this.#missingAcl);
    }
    await ensureRetryTopic(this.#cluster, groupId, this.#options.topics());
    this.#hasTopic = true;
    onTopic();
  }
}
