/** For cluster-wide background work that one broker does as an ordinary client (ADR 0062). */
import { clientConfig } from '../../../client/client-config.ts';
import { Cluster } from '../../../client/cluster.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { BrokerPorts } from '../ports.ts';

/** A client of this broker's own cluster, which uses the inter-broker listener and credentials. */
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
 * The broker that runs cluster-wide background work: the active controller if that node is a live broker, or else the
 * live broker with the lowest ID. A controller-only node has no credentials for the inter-broker listener.
 */
export function adminBrokerOf({ brokers, controllerId }: MetadataImage): number {
  const live = [...brokers.values()].flatMap(({ id, fenced, inControlledShutdown }) =>
    fenced || inControlledShutdown ? [] : [id],
  );
  return live.includes(controllerId) ? controllerId : Math.min(...live);
}
