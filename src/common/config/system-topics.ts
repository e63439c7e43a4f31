/**
 * The topics in which brokers keep their own state. Deleting them, truncating them or adding partitions cannot be
 * undone. The console, HTTP API, CLI and embedded API hide these topics and reject such changes. The broker itself
 * refuses to delete them, and applies the configs that they require (ADR 0069).
 */
import { KafkaError } from '../../../protocol/errors.ts';

export const GROUP_METADATA_TOPIC = '__consumer_offsets';
export const TRANSACTION_STATE_TOPIC = '__transaction_state';
export const SHARE_GROUP_STATE_TOPIC = '__share_group_state';
export const SCHEDULED_MESSAGES_TOPIC = '__scheduled_messages';
export const IDEMPOTENCY_KEYS_TOPIC = '__idempotency_keys';
export const REMOTE_METADATA_TOPIC = '__remote_log_metadata';
/** The default for `schema.registry.topic`, same as in Confluent Schema Registry and Karapace. */
export const SCHEMAS_TOPIC = '_schemas';

interface SystemTopic {
  readonly content: string;
  /**
   * The configs that must keep these values. With other values, retention or compaction would delete records that are
   * still needed.
   */
  readonly requiredConfigs: Readonly<Record<string, string>>;
  /**
   * Whether Kafka treats the topic as internal (`Topic.isInternal`). Internal topics are flagged in Metadata responses,
   * and producers cannot write to them.
   */
  readonly isInternal?: true;
  /** Whether a test broker's `reset()` keeps the topic. All other topics are deleted. */
  readonly survivesReset?: true;
}

const COMPACTED = { 'cleanup.policy': 'compact' };
export const RETAINED = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };

const SYSTEM_TOPICS: ReadonlyMap<string, SystemTopic> = new Map<string, SystemTopic>([
  [GROUP_METADATA_TOPIC, { content: 'consumer groups and offsets', requiredConfigs: COMPACTED, isInternal: true }],
  [TRANSACTION_STATE_TOPIC, { content: 'transactions', requiredConfigs: COMPACTED, isInternal: true }],
  [SHARE_GROUP_STATE_TOPIC, { content: 'the state of queues', requiredConfigs: RETAINED, isInternal: true }],
  [SCHEDULED_MESSAGES_TOPIC, { content: 'delayed messages and retries', requiredConfigs: COMPACTED, isInternal: true }],
  [
    IDEMPOTENCY_KEYS_TOPIC,
    {
      content: 'the idempotency keys of HTTP requests',
      requiredConfigs: { 'cleanup.policy': 'delete', 'retention.bytes': '-1' },
      isInternal: true,
    },
  ],
  // This topic must survive a reset. Without it, the remote segments of the topics that the reset deletes would never
  // be cleaned up.
  [REMOTE_METADATA_TOPIC, { content: 'the index of tiered records', requiredConfigs: RETAINED, survivesReset: true }],
  [SCHEMAS_TOPIC, { content: 'the schemas that records refer to', requiredConfigs: COMPACTED }],
]);

export function systemTopicNames(): Iterable<string> {
  return SYSTEM_TOPICS.keys();
}

export function isInternalTopic(name: string): boolean {
  return SYSTEM_TOPICS.get(name)?.isInternal === true;
}

/** Whether the topic holds state that brokers write and trust. The schema registry's topic is written by its clients. */
export function holdsBrokerState(name: string): boolean {
  return isInternalTopic(name) || name === REMOTE_METADATA_TOPIC;
}

export function survivesReset(name: string): boolean {
  return SYSTEM_TOPICS.get(name)?.survivesReset === true;
}

/** Identifies a cluster's system topics, including its configured schemas topic, and guards them against data loss. */
export class SystemTopics {
  readonly #schemasTopic: string;
  readonly #advice: string;

  /**
   * @param schemasTopic the value of the cluster's `schema.registry.topic` config
   * @param advice a sentence that explains how to force the change; it is appended to each error message
   */
  constructor(schemasTopic: string, advice = 'If you are sure, use `samsa topic` or `samsa config` with --force') {
    this.#schemasTopic = schemasTopic;
    this.#advice = advice;
  }

  has(name: string): boolean {
    return this.#find(name) !== undefined;
  }

  /** The configs that the topic must have to keep its contents. Empty for an ordinary topic. */
  requiredConfigs(name: string): Readonly<Record<string, string>> {
    return this.#find(name)?.requiredConfigs ?? {};
  }

  /**
   * Throws INVALID_REQUEST if `name` is a system topic. `change` describes the refused operation in the error message.
   */
  refuse(name: string, change: 'deleting it' | 'deleting its records' | 'adding partitions'): void {
    const refusal = this.refusal(name, change);
    if (refusal !== undefined) throw refusal;
  }

  /** The error that `refuse` throws, if any. */
  refusal(name: string, change: string): KafkaError | undefined {
    const topic = this.#find(name);
    return topic && this.#refusal(name, topic, change);
  }

  /** Throws INVALID_REQUEST for a change that could delete the content of a system topic. A null value resets a config. */
  rejectConfigChanges(
    name: string,
    changes: readonly { readonly name: string; readonly value: string | null }[],
  ): void {
    const topic = this.#find(name);
    if (topic === undefined) return;
    for (const [key, required] of Object.entries(topic.requiredConfigs)) {
      for (const change of changes) {
        if (change.name !== key || change.value?.trim() === required) continue;
        throw this.#refusal(name, topic, `any ${key} other than ${required}`);
      }
    }
  }

  #find(name: string): SystemTopic | undefined {
    return SYSTEM_TOPICS.get(name) ?? (name === this.#schemasTopic ? SYSTEM_TOPICS.get(SCHEMAS_TOPIC) : undefined);
  }

  #refusal(name: string, { content }: SystemTopic, change: string): KafkaError {
    return new KafkaError(
      'INVALID_REQUEST',
      `${name} is a system topic: ${change} would lose ${content}. ${this.#advice}`,
    );
  }
}
