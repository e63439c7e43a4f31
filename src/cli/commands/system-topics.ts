import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../client/cluster.ts';
import { describeConfigs } from '../../client/configs.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';

const SCHEMAS_KEY = 'schema.registry.topic';

export interface ForceFlag {
  /** Allows changes that can destroy a system topic. */
  readonly force?: boolean;
}

/**
 * Queries a broker for its schema registry topic. Falls back to the default, since Apache Kafka has no such setting and
 * the user may not be authorized to read it.
 */
export async function systemTopicsOf(cluster: Cluster): Promise<SystemTopics> {
  const schemasTopic = await cluster.retrying(async () => {
    const { brokers } = await cluster.metadata([]);
    // Prefer a bootstrap broker: any other may be down but not yet fenced.
    const isBootstrap = ({ host, port }: (typeof brokers)[number]): boolean =>
      cluster.config.bootstrapServers.some((each) => each.host === host && each.port === port);
    const broker = brokers.find(isBootstrap) ?? brokers[0];
    if (broker === undefined) return undefined;
    try {
      const resource = { type: ConfigResourceType.BROKER, name: String(broker.nodeId) };
      const configs = await describeConfigs(cluster, resource, { keys: [SCHEMAS_KEY] });
      return configs.find(({ name }) => name === SCHEMAS_KEY)?.value;
    } catch (failure) {
      if (failure instanceof KafkaError && failure.error === 'CLUSTER_AUTHORIZATION_FAILED') return undefined;
      throw failure;
    }
  });
  return new SystemTopics(schemasTopic ?? SCHEMAS_TOPIC, 'If you are sure, add --force');
}
