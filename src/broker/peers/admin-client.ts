/**
 * Helpers for cluster-wide background tasks, which one broker performs by acting as an ordinary Kafka client (ADR
 * 0062).
 */
import { clientConfig } from '../../client/client-config.ts';
import { Cluster } from '../../client/cluster.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerPorts } from '../ports.ts';

/** Opens a Kafka client that connects to this broker's own cluster, using the inter-broker listener and credentials. */
export function openAdminClient(ports: BrokerPorts, { brokers }: MetadataImage, purpose: string): Cluster {
  const { config, nodeConnections, clock, random, network } = ports;
  const { nodeId, interBrokerListenerName: listener } = config;
  const settings = {
    ...clientConfig(new Map(), () => ''),
    clientId: `broker-${nodeId}-${purpose}`,
    bootstrapServers: brokers.get(nodeId)!.endpoints.filter(({ name }) => name === listener),
  };
  const { clientId, requestTimeoutMs } = settings;
  return new Cluster(
    settings,
    { clock, random, network },
    nodeConnections.to(listener, { clientId, requestTimeoutMs }),
  );
}

/**
 * Returns the broker that runs cluster-wide background tasks. This is the active controller if that node is also a live
 * broker, and otherwise the live broker with the lowest ID. A controller-only node cannot run these tasks, because it
 * has no credentials for the inter-broker listener.
 */
export function adminBrokerOf({ brokers, controllerId }: MetadataImage): number {
  const live = [...brokers.values()].flatMap(({ id, fenced, inControlledShutdown }) =>
    fenced || inControlledShutdown ? [] : [id],
  );
  return live.includes(controllerId) ? controllerId : Math.min(...live);
}
