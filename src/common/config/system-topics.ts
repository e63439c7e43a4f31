/**
 * The topics in which brokers keep their own state. Kafka's protocol lets an administrator delete, empty or enlarge them, which cannot
 * be undone. The console, HTTP, the command line and the embedded API hide them and refuse such changes (ADR 0069).
 */
import { KafkaError } from '../../../protocol/errors.ts';

export const GROUP_METADATA_TOPIC = '__consumer_offsets';
export const TRANSACTION_STATE_TOPIC = '__transaction_state';
export const SHARE_GROUP_STATE_TOPIC = '__share_group_state';
export const REMOTE_METADATA_TOPIC = '__remote_log_metadata';
/** The default of `schema.registry.topic`, and of Confluent's registry and Karapace. */
export const SCHEMAS_TOPIC = '_schemas';

interface SystemTopic {
  readonly content: string;
  /** Any other value of these configs lets retention or compaction delete the content. */
  readonly requiredConfigs: Readonly<Record<string, string>>;
  /** Kafka's `Topic.isInternal`: flagged in Metadata responses, and closed to producers. */
  readonly isInternal?: true;
  /** `reset()` of a test broker removes all other topics. */
  readonly survivesReset?: true;
}

const COMPACTED = { 'cleanup.policy': 'compact' };
const RETAINED = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };

const SYSTEM_TOPICS: ReadonlyMap<string, SystemTopic> = new Map<string, SystemTopic>([
  [GROUP_METADATA_TOPIC, { content: 'consumer groups and offsets', requiredConfigs: COMPACTED, isInternal: true }],
  [TRANSACTION_STATE_TOPIC, { content: 'transactions', requiredConfigs: COMPACTED, isInternal: true }],
  [SHARE_GROUP_STATE_TOPIC, { content: 'the state of queues', requiredConfigs: RETAINED, isInternal: true }],
  // Without the index, nobody would delete the remote segments of the topics that a reset removes.
  [REMOTE_METADATA_TOPIC, { content: 'the index of tiered records', requiredConfigs: RETAINED, survivesReset: true }],
  [SCHEMAS_TOPIC, { content: 'the schemas that records refer to', requiredConfigs: COMPACTED }],
]);

export function isInternalTopic(name: string): boolean {
  return SYSTEM_TOPICS.get(name)?.isInternal === true;
}

export function survivesReset(name: string): boolean {
  return SYSTEM_TOPICS.get(name)?.survivesReset === true;
}

/** The system topics of one cluster. */
export class SystemTopics {
  readonly #schemasTopic: string;
  readonly #advice: string;

  /**
   * @param schemasTopic the cluster's `schema.registry.topic`
   * @param advice ends each refusal: how to make the change anyway
   */
  constructor(schemasTopic: string, advice = 'If you are sure, use `samsa topic` or `samsa config` with --force') {
    this.#schemasTopic = schemasTopic;
    this.#advice = advice;
  }

  has(name: string): boolean {
    return this.#find(name) !== undefined;
  }

  /** Throws INVALID_REQUEST for a system topic. */
  refuse(name: string, change: 'deleting it' | 'deleting its records' | 'adding partitions'): void {
    const topic = this.#find(name);
    if (topic !== undefined) throw this.#refusal(name, topic, change);
  }

  /** Throws INVALID_REQUEST for a change that could delete the content of a system topic. A null value resets a config. */
  refuseConfigs(name: string, changes: readonly { readonly name: string; readonly value: string | null }[]): void {
    const topic = this.#find(name);
    if (topic === undefined) return;
    for (const [key, required] of Object.entries(topic.requiredConfigs)) {
      for (const change of changes) {
        if (change.name !== key || change.value?.trim() === required) continue;
        throw this.#refusal(name, topic, `any other ${key} than ${required}`);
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
