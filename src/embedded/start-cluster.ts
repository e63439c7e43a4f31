import type { EmbeddedCluster } from './cluster/embedded-cluster.ts';
import type { StartClusterOptions } from './cluster/launch-cluster.ts';
import { checkStartOptions } from './start-options.ts';

/**
 * Starts an in-process, in-memory cluster that any Kafka client can connect to. Resolves once all brokers have
 * discovered each other and the `topics` exist. The cluster code is loaded on first use. As with `startBroker`, a
 * blocking call that needs the cluster deadlocks.
 * @example await using cluster = await startCluster({ brokers: 3, topics: { orders: 1 } });
 */
export async function startCluster(options: StartClusterOptions = {}): Promise<EmbeddedCluster> {
  checkStartOptions('startCluster', options, ['brokers', 'losesWrites']);
  const { launchCluster } = await import('./cluster/launch-cluster.ts');
  return launchCluster(options);
}
