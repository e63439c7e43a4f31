import type { Cluster } from '../../client/cluster.ts';
import { ignoring } from '../../client/errors.ts';
import { describeBroker } from '../../client/samsa/reports.ts';
import { SCHEMAS_TOPIC, SystemTopics } from '../../common/config/system-topics.ts';

export interface ForceFlag {
  /** Allows changes that can destroy a system topic. */
  readonly force?: boolean;
}

export async function systemTopicsOf(cluster: Cluster): Promise<SystemTopics> {
  return new SystemTopics(await schemasTopicOf(cluster), 'If you are sure, add --force');
}

/** The topics that a change must not damage, or undefined with `--force`. */
export async function protectedTopics(cluster: Cluster, { force }: ForceFlag): Promise<SystemTopics | undefined> {
  return force === true ? undefined : systemTopicsOf(cluster);
}

export async function schemasTopicOf(cluster: Cluster): Promise<string> {
  return (await brokerSetting(cluster, 'schema.registry.topic')) ?? SCHEMAS_TOPIC;
}

/**
 * Queries a broker for the value of a Samsa setting. Returns undefined if the setting has no value or the user is not
 * authorized to read it.
 */
export function brokerSetting(cluster: Cluster, key: string): Promise<string | undefined> {
  return cluster.retrying(async () => {
    const { brokers } = await cluster.metadata([]);
    // Prefer a bootstrap broker, because any other broker in the metadata may be down without having been fenced yet.
    const isBootstrap = ({ host, port }: (typeof brokers)[number]): boolean =>
      cluster.config.bootstrapServers.some((each) => each.host === host && each.port === port);
    const broker = brokers.find(isBootstrap) ?? brokers[0];
    if (broker === undefined) return undefined;
    const configs = await describeBroker(cluster, broker.nodeId, [key]).catch(ignoring('CLUSTER_AUTHORIZATION_FAILED'));
    return configs?.find(({ name }) => name === key)?.value ?? undefined;
  });
}
