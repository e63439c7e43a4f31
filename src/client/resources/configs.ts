/** Reads and changes configurations of topics, brokers and other resources. */
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_CONFIGS, type describeConfigsResponse } from '../../../protocol/schema/32-describe-configs.ts';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../protocol/schema/44-incremental-alter-configs.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { throwIfFailed } from '../errors.ts';

export interface ConfigResource {
  readonly type: number;
  /** The resource name. For a broker resource, an empty name refers to the cluster-wide default. */
  readonly name: string;
}

export interface ConfigChange {
  readonly name: string;
  readonly value: string | null;
  /** Default: DELETE for a null value, and otherwise SET. */
  readonly configOperation?: number;
}

export type DescribedConfig = Decoded<typeof describeConfigsResponse>['results'][number]['configs'][number];

/**
 * Describes a resource's configs, including their synonyms. If `keys` is null, all keys are returned. If `nodeId` is
 * given, the request is sent to that broker.
 */
export async function describeConfigs(
  cluster: Cluster,
  resource: ConfigResource,
  {
    keys = null,
    documentation = false,
    signal,
    nodeId,
  }: { keys?: readonly string[] | null; documentation?: boolean; signal?: AbortSignal; nodeId?: number } = {},
): Promise<DescribedConfig[]> {
  const { type: resourceType, name: resourceName } = resource;
  const configurationKeys = keys === null ? null : [...keys];
  const request = {
    resources: [{ resourceType, resourceName, configurationKeys }],
    includeSynonyms: true,
    includeDocumentation: documentation,
  };
  const link = await (nodeId === undefined ? linkFor(cluster, resource) : cluster.broker(nodeId));
  const { results } = await link.send(DESCRIBE_CONFIGS, request, { signal });
  const [result] = results;
  if (result === undefined) {
    throw new KafkaError('UNKNOWN_SERVER_ERROR', `the broker did not return the configuration of ${resourceName}`);
  }
  throwIfFailed(result, `DescribeConfigs for ${resourceName}`);
  return result.configs;
}

/** Reads one config key for multiple topics. Omits topics whose configs the user is not authorized to describe. */
export async function topicConfigs(
  link: Pick<BrokerLink, 'send'>,
  topics: readonly string[],
  key: string,
): Promise<Map<string, string | null>> {
  const values = new Map<string, string | null>();
  if (topics.length === 0) return values;
  const resources = topics.map((resourceName) => ({
    resourceType: ConfigResourceType.TOPIC,
    resourceName,
    configurationKeys: [key],
  }));
  const { results } = await link.send(DESCRIBE_CONFIGS, { resources });
  for (const { resourceName, configs } of results) {
    const config = configs.find(({ name }) => name === key);
    if (config !== undefined) values.set(resourceName, config.value);
  }
  return values;
}

export async function alterConfigs(
  cluster: Cluster,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  { validateOnly = false } = {},
): Promise<void> {
  const { type: resourceType, name: resourceName } = resource;
  const configs = changes.map((change) => ({
    configOperation: change.value === null ? AlterConfigOp.DELETE : AlterConfigOp.SET,
    ...change,
  }));
  const resources = [{ resourceType, resourceName, configs }];
  const result = await (await linkFor(cluster, resource)).send(INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly });
  for (const response of result.responses) throwIfFailed(response, `IncrementalAlterConfigs for ${resourceName}`);
}

/**
 * Returns the connection to use for a config resource. A request about a specific broker or its loggers must go to that
 * broker; any broker can handle other requests.
 */
function linkFor(cluster: Cluster, { type, name }: ConfigResource): Promise<BrokerLink> {
  const isOfOneBroker =
    (type === ConfigResourceType.BROKER || type === ConfigResourceType.BROKER_LOGGER) && name !== '';
  return isOfOneBroker ? cluster.broker(Number(name)) : cluster.any();
}
