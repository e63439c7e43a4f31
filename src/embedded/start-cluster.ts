import type { EmbeddedCluster } from './cluster/embedded-cluster.ts';
import type { StartClusterOptions } from './cluster/launch-cluster.ts';
import { provideAsyncDispose } from './lifetime.ts';

/**
 * Starts a cluster in this process, in memory, to which any Kafka client can connect. Resolves when all brokers know each
 * other and the `topics` exist. Its code is loaded with the first cluster.
 * @example await using cluster = await startCluster({ brokers: 3, topics: { orders: 1 } });
 */
export async function startCluster(options: StartClusterOptions = {}): Promise<EmbeddedCluster> {
  provideAsyncDispose();
  const { launchCluster } = await import('./cluster/launch-cluster.ts');
  return launchCluster(options);
}
