/**
 * Helpers for cluster-wide background tasks, which one broker performs by acting as an ordinary Kafka client (ADR
 * 0057).
 */

import { brokerClientId } from '../../../protocol/samsa/client-ids.ts';
import { Cluster } from '../../client/cluster.ts';
import { type ClientConfig, clientConfig } from '../../client/connection/client-config.ts';
import { type Excerpt, excerptsBy, MAX_RECORD_BYTES } from '../../common/records/excerpt.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerPorts } from '../ports.ts';

/** Opens a Kafka client that runs in the broker. It decompresses in worker threads, and shares the event loop. */
export function openClient(
  { clock, random, network, timeBudget, executor, config: broker }: BrokerPorts,
  config: ClientConfig,
  open?: ConstructorParameters<typeof Cluster>[2],
): Cluster {
  // The broker itself is the client, and its jobs end with the executor.
  const requester = { client: '', signal: new AbortController().signal };
  const excerpts = excerptsBy(executor, broker.samsaMaxDecompressedBatchBytes)(requester);
  const excerpt: Excerpt = (batch, limits) => excerpts(batch, { ...limits, maxRecordBytes: MAX_RECORD_BYTES });
  return new Cluster(config, { clock, random, network, timeBudget, excerpt }, open);
}

/** Opens a Kafka client that connects to this broker's own cluster, using the inter-broker listener and credentials. */
export function openAdminClient(ports: BrokerPorts, { brokers }: MetadataImage, purpose: string): Cluster {
  const { config, nodeConnections } = ports;
  const { nodeId, interBrokerListenerName: listener } = config;
  const settings = {
    ...clientConfig(new Map(), () => ''),
    clientId: brokerClientId(nodeId, purpose),
    bootstrapServers: brokers.get(nodeId)!.endpoints.filter(({ name }) => name === listener),
  };
  const { clientId, requestTimeoutMs } = settings;
  return openClient(ports, settings, nodeConnections.to(listener, { clientId, requestTimeoutMs }));
}
