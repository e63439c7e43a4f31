/** Keeps a topic's limits from losing a job because it moved to a retry or dead-letter topic. */

import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { JOB_HEADROOM_BYTES, LARGE_JOB_BYTES } from '../../../protocol/samsa/queues.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { type Cluster, yieldInBroker } from '../cluster.ts';
import { ignoring } from '../errors.ts';
import { alterConfigs, type DescribedConfig, describeConfigs } from '../resources/configs.ts';
import { DEFAULT_RETENTION_MS } from '../resources/retention.ts';
import { createTopic } from '../resources/topics.ts';

type Limit = Pick<DescribedConfig, 'name' | 'value' | 'configSource' | 'synonyms'>;

const RETENTION_MS = 'retention.ms';
const MESSAGE_BYTES = 'max.message.bytes';
const CLEANUP_POLICY = 'cleanup.policy';
const KAFKA_DEFAULTS: readonly Limit[] = Object.entries({
  [RETENTION_MS]: String(DEFAULT_RETENTION_MS),
  'retention.bytes': '-1',
  [MESSAGE_BYTES]: '1048588',
}).map(([name, value]) => ({ name, value, configSource: ConfigSource.DEFAULT_CONFIG, synonyms: [] }));
const LIMITS = KAFKA_DEFAULTS.map(({ name }) => name);
const MAX_INT32 = 2 ** 31 - 1;

/** The configs that `fitExistingTopic` needs. */
export const FIT_KEYS = [CLEANUP_POLICY, MESSAGE_BYTES];

/**
 * Returns the configs for a new topic that receives jobs from `sources`: no compaction, room for their largest job, and
 * on Apache Kafka their highest retention where that exceeds the broker's default. Ignores missing sources, and assumes
 * Kafka's defaults for those whose configs the user may not describe.
 */
export async function jobRetention(
  cluster: Cluster,
  name: string,
  sources: readonly string[],
): Promise<Record<string, string>> {
  const limits = await limitsOfAll(cluster, sources);
  const configs: Record<string, string> = {
    [CLEANUP_POLICY]: 'delete',
    [MESSAGE_BYTES]: String(await neededBytes(cluster, limits)),
  };

  const retentions = limits.filter((limit) => limit.name !== MESSAGE_BYTES);
  if (!retentions.some(({ configSource }) => configSource === ConfigSource.TOPIC_CONFIG)) return configs;

  // The response omits the defaults unless the user has DescribeConfigs on the new topic, so the limits that the
  // sources inherit from the broker are compared too.
  const defaults = await createTopic(cluster, { name }, { validateOnly: true });
  // Samsa's default retention spares unfinished jobs, whereas a stored limit would delete them (ADR 0335).
  const storesLimits = !(await isSamsa(cluster));
  for (const { name: key, value } of retentions) {
    if (value === null || (Number(value) >= 0 && !storesLimits)) continue;
    const current = configs[key] ?? defaults.configs?.find((config) => config.name === key)?.value;
    if (limitOf(value) > limitOf(current ?? '0')) configs[key] = value;
  }
  return configs;
}

/**
 * Checks a retry or dead-letter topic that somebody else may have created, and raises its size limit. A limit of its own
 * is raised only if a source has one of its own whose jobs would not fit.
 * @param configs the topic's values for `FIT_KEYS`
 * @param role what the topic is, for an error message
 */
export async function fitExistingTopic(
  cluster: Cluster,
  { name, role }: { readonly name: string; readonly role: string },
  configs: readonly DescribedConfig[],
  sources: readonly string[],
): Promise<void> {
  const [policy, limit] = FIT_KEYS.map((key) => configs.find((config) => config.name === key));
  if (policy?.value?.includes('compact')) {
    const fix = 'set its cleanup.policy to delete';
    throw new KafkaError('INVALID_CONFIG', `${role} ${name} is compacted, which would drop jobs: ${fix}`);
  }
  if (limit === undefined) return;

  const limits = await limitsOfAll(cluster, sources);
  const isLarger = ({ name, value, configSource }: Limit): boolean =>
    name === MESSAGE_BYTES &&
    configSource === ConfigSource.TOPIC_CONFIG &&
    Number(value) + JOB_HEADROOM_BYTES > Number(limit.value);
  if (limit.configSource === ConfigSource.TOPIC_CONFIG && !limits.some(isLarger)) return;

  const bytes = await neededBytes(cluster, limits);
  if (bytes <= Number(limit.value)) return;
  const change = { name: MESSAGE_BYTES, value: String(bytes) };
  // Without the permission, a job that does not fit stays where it is, and the error names this limit.
  await alterConfigs(cluster, { type: ConfigResourceType.TOPIC, name }, [change]).catch(
    ignoring('TOPIC_AUTHORIZATION_FAILED'),
  );
}

/** Services that host Apache Kafka cap the limit, so there it only follows that of the sources. */
async function neededBytes(cluster: Cluster, limits: readonly Limit[]): Promise<number> {
  const sizes = [...KAFKA_DEFAULTS, ...limits]
    .filter(({ name }) => name === MESSAGE_BYTES)
    .flatMap((limit) => [limit, ...limit.synonyms].map(({ value }) => Number(value)));
  const largest = Math.max((await isSamsa(cluster)) ? LARGE_JOB_BYTES : 0, ...sizes);
  return Math.min(largest + JOB_HEADROOM_BYTES, MAX_INT32);
}

async function isSamsa(cluster: Cluster): Promise<boolean> {
  return (await cluster.any()).versionOf(DESCRIBE_DELAYED_MESSAGES[0]) !== undefined;
}

async function limitsOfAll(cluster: Cluster, names: readonly string[]): Promise<Limit[]> {
  const limits: Limit[] = [];
  for (const name of names) limits.push(...((await limitsOf(cluster, name)) ?? []));
  return limits;
}

async function limitsOf(cluster: Cluster, name: string): Promise<readonly Limit[] | undefined> {
  await yieldInBroker(cluster);
  return describeConfigs(cluster, { type: ConfigResourceType.TOPIC, name }, { keys: LIMITS })
    .catch(ignoring('TOPIC_AUTHORIZATION_FAILED'))
    .then((limits) => limits ?? KAFKA_DEFAULTS, ignoring('UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION'));
}

/** A negative retention limit means unlimited. */
function limitOf(value: string): number {
  return Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value);
}
