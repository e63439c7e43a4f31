import { KafkaError } from '../../../protocol/errors.ts';
import { didYouMean } from '../text/closest-name.ts';
import { type TopicKey, topicKeys } from './catalogue/topic.ts';
import { mirrorTopicCatalogue } from './mirror-keys.ts';

/**
 * Set while `min.insync.replicas` is lowered for a change of the replication factor. It holds the value that applies
 * afterwards: a number, or `default` for no override. Any other write of `min.insync.replicas` removes it (ADR 0063).
 */
export const PENDING_MIN_ISR = 'samsa.pending.min.insync.replicas';

/**
 * The broker config that derives the default `min.insync.replicas` from the replica count. A cluster stores a cluster-wide
 * `min.insync.replicas` even if nobody has chosen one (KIP-966), so choosing 1 also sets this config to false.
 */
export const SAFE_MIN_ISR = 'samsa.safe.min.insync.replicas';

/** The topic configs in which Samsa stores state. DescribeConfigs lists them only for topics on which they are set. */
export const stateTopicCatalogue: readonly (readonly [name: string, key: TopicKey])[] = [
  ...mirrorTopicCatalogue,
  [PENDING_MIN_ISR, { type: 'STRING', default: null, internal: true }],
];

const catalogue: ReadonlyMap<string, TopicKey> = new Map<string, TopicKey>([
  ...Object.entries(topicKeys),
  ...stateTopicCatalogue,
]);

const MS_PER_UNIT: readonly (readonly [suffix: string, ms: number])[] = [
  ['.hours', 3_600_000],
  ['.minutes', 60_000],
];

/**
 * Matches the topic configs that depend on the source cluster's brokers and storage, and so must not be copied to
 * another cluster.
 */
const CLUSTER_SPECIFIC =
  /^(?:min\.insync\.replicas$|preallocate$|unclean\.leader\.|(?:leader|follower)\.replication\.|remote\.|internal\.|local\.retention\.)/;

export function findTopicKey(name: string): TopicKey | undefined {
  return catalogue.get(name);
}

/** Whether a topic config has the same meaning in another cluster, and can therefore be copied there. */
export function isPortableConfig(name: string): boolean {
  return Object.hasOwn(topicKeys, name) && !CLUSTER_SPECIFIC.test(name);
}

/** Describes a broker key that provides the default of a topic key. Returns undefined for other broker keys. */
export function describeTopicDefault(brokerKey: string): string | undefined {
  for (const [name, { brokerKeys, description }] of catalogue) {
    if (description === undefined || !brokerKeys?.some((each) => each === brokerKey)) continue;
    return `${description} Applies to topics that do not override ${name}.`;
  }
  return undefined;
}

/**
 * Rejects unknown topic config names, as `validateTopicConfigs` does, but appends a "Did you mean …?" suggestion to
 * Kafka's error message.
 */
export function rejectUnknownTopicConfigs(configs: object = {}): void {
  const unknown = Object.keys(configs).find((name) => !catalogue.has(name));
  if (unknown === undefined) return;
  throw new KafkaError(
    'INVALID_CONFIG',
    `Topics have no config '${unknown}'.${didYouMean(unknown, [...catalogue.keys()])}`,
  );
}

/** Converts a value in hours or minutes to milliseconds. Negative values mean no limit. */
export function inMilliseconds(name: string, text: string): string {
  const unit = MS_PER_UNIT.find(([suffix]) => name.endsWith(suffix));
  if (unit === undefined) return text;
  return text.startsWith('-') ? '-1' : String(Number(text) * unit[1]);
}
