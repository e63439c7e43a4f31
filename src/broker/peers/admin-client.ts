/**
 * Helpers for cluster-wide background tasks, which one broker performs by acting as an ordinary Kafka client (ADR
 * 0057).
 */

import { brokerClientId } from '../../../protocol/samsa/client-ids.ts';
import { Cluster } from '../../client/cluster.ts';
import { type ClientConfig, clientConfig } from '../../client/connection/client-config.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import { type Excerpt, excerptsBy, MAX_RECORD_BYTES } from '../../common/records/excerpt.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerPorts } from '../ports.ts';
import { linkTo } from './node-client.ts';

/** Opens a Kafka client that runs in the broker. It decompresses in worker threads, and shares the event loop. */
export function openClient(
  { clock, random, network, timeBudget, executor, config: broker }: BrokerPorts,
  config: ClientConfig,
  open?: ConstructorParameters<typeof Cluster>[2],
): Cluster {
  // The broker itself is the client, and its jobs end with the executor.
  const requester = { client: '', signal: new AbortController().signal };
  const excerpts = excerptsBy(executor, broker.samsaMaxDecompressedBatchBytes)(requester);
  const excerpt: Excerpt = (batch, limits) =>
    excerpts(batch, { ...limits, maxRecordBytes: limits.maxRecordBytes ?? MAX_RECORD_BYTES });
  return new Cluster(config, { clock, random, network, timeBudget, excerpt }, open);
}

/**
 * Opens a Kafka client that connects to this broker's own cluster, using the inter-broker listener and credentials.
 * @param serve if given, handles this broker's requests to itself without a socket. A single broker need not be able to
 * connect to its own advertised address, or have credentials for it
 */
export function openAdminClient(
  ports: BrokerPorts,
  { brokers }: MetadataImage,
  purpose: string,
  serve?: FrameHandler,
): Cluster {
  const { nodeId, interBrokerListenerName: listener } = ports.config;
  const clientId = brokerClientId(nodeId, purpose);
  const bootstrapServers = brokers.get(nodeId)!.endpoints.filter(({ name }) => name === listener);
  const settings = { ...clientConfig(new Map(), () => ''), clientId, bootstrapServers };

  const connect = ports.nodeConnections.to(listener, { clientId, requestTimeoutMs: settings.requestTimeoutMs });
  if (serve === undefined) return openClient(ports, settings, connect);
  return openClient(ports, settings, async (address) => {
    const isOwn = bootstrapServers.some(({ host, port }) => host === address.host && port === address.port);
    return isOwn ? linkTo({ id: nodeId, clientId, serve }, listener) : connect(address);
  });
}
