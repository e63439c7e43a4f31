/** Keeps retention and compaction from deleting a job earlier because it moved to a retry or dead-letter topic. */
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, yieldInBroker } from '../cluster.ts';
import { describeConfigs } from '../resources/configs.ts';
import { createTopic } from '../resources/topics.ts';

const KAFKA_DEFAULTS = [
  { name: 'retention.ms', value: '604800000', configSource: ConfigSource.DEFAULT_CONFIG, synonyms: [] },
  { name: 'retention.bytes', value: '-1', configSource: ConfigSource.DEFAULT_CONFIG, synonyms: [] },
];
const MESSAGE_BYTES = 'max.message.bytes';
const LIMITS = [...KAFKA_DEFAULTS.map(({ name }) => name), MESSAGE_BYTES];
/** An allowance for the headers that a dead letter adds to a job. */
const HEADROOM_BYTES = 64 * 1024;
/** The default of `http.consume.max.record.bytes`. HTTP and the console could not read past a larger dead letter. */
const MAX_INHERITED_MESSAGE_BYTES = 4 * 1024 ** 2;

/**
 * Returns the configs for a new topic that receives jobs from `sources`: no compaction, and the sources' highest
 * retention and size limits where these exceed the broker's defaults. Ignores missing sources, and assumes Kafka's
 * defaults for those whose configs the user may not describe.
 */
export async function jobRetention(
  cluster: Cluster,
  name: string,
  sources: readonly string[],
): Promise<Record<string, string>> {
  const configs: Record<string, string> = { 'cleanup.policy': 'delete' };
  const limits = [];
  for (const source of sources) limits.push(...(await limitsOf(cluster, source)));
  if (!limits.some(({ configSource }) => configSource === ConfigSource.TOPIC_CONFIG)) return configs;
  // The response omits the defaults unless the user has DescribeConfigs on the new topic, so the limits that the
  // sources inherit from the broker are compared too.
  const defaults = await createTopic(cluster, { name }, { validateOnly: true });
  for (const { name: key, value, configSource, synonyms } of limits) {
    const current = configs[key] ?? defaults.configs?.find((config) => config.name === key)?.value;
    if (key !== MESSAGE_BYTES) {
      if (value !== null && limitOf(value) > limitOf(current ?? '0')) configs[key] = value;
    } else if (configSource === ConfigSource.TOPIC_CONFIG) {
      const bytes = Math.min(Number(value) + HEADROOM_BYTES, MAX_INHERITED_MESSAGE_BYTES);
      // The synonyms show the broker's limit even if the new topic's defaults are hidden.
      const floor = current ?? synonyms.find(({ source }) => source !== ConfigSource.TOPIC_CONFIG)?.value;
      if (floor && bytes > Number(floor)) configs[key] = String(bytes);
    }
  }
  return configs;
}

async function limitsOf(cluster: Cluster, name: string) {
  await yieldInBroker(cluster);
  try {
    return await describeConfigs(cluster, { type: ConfigResourceType.TOPIC, name }, { keys: LIMITS });
  } catch (failure) {
    if (failure instanceof KafkaError && failure.error === 'TOPIC_AUTHORIZATION_FAILED') return KAFKA_DEFAULTS;
    const ignored = ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION'];
    if (failure instanceof KafkaError && ignored.includes(failure.error)) return [];
    throw failure;
  }
}

/** A negative retention limit means unlimited. */
function limitOf(value: string): number {
  return Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value);
}
