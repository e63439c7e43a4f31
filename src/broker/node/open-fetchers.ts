/**
 * Sets up the replica fetchers, which this broker's follower replicas use to fetch from their leaders over the
 * inter-broker listener.
 */

import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import type { BrokerLifecycle } from '../metadata/broker-lifecycle.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { leaderOffsets } from '../peers/leader-offsets.ts';
import type { BrokerPorts } from '../ports.ts';
import { Fetchers } from '../replication/fetching/fetchers.ts';
import { LeaderReachability } from '../replication/fetching/leader-reachability.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';

interface FetcherParts {
  readonly brokerClient: BrokerClient;
  readonly replicas: ReplicaManager;
  readonly life: Pick<BrokerLifecycle, 'epoch' | 'unreachableBrokers'>;
  readonly metadata: Pick<MetadataNode, 'image'>;
}

/** Starts the replica fetchers. The broker must already be registered. */
export function openFetchers(
  { config, view, livenessClock: clock, loggers, buffers }: BrokerPorts,
  { brokerClient, replicas, life, metadata }: FetcherParts,
): Fetchers {
  const { nodeId } = config;
  const reachability = new LeaderReachability({
    clock,
    timeoutMs: config.brokerSessionTimeoutMs,
    broker: (id) => metadata.image().brokers.get(id),
    probe: (id) =>
      brokerClient.send(id, API_VERSIONS, { clientSoftwareName: SOFTWARE_NAME, clientSoftwareVersion: '1' }),
  });
  life.unreachableBrokers = () => reachability.check();

  return new Fetchers({
    replicas,
    clock,
    localBrokerId: nodeId,
    brokerEpoch: () => life.epoch,
    logger: loggers.named('samsa.replication'),
    // Releases the buffer that holds the fetched records. All records in a response share that one buffer.
    release: (records) => buffers.release(records),
    fetchersPerLeader: () => view.current().numReplicaFetchers,
    limits: config,
    connect: (leaderId, fetcher) => ({
      fetch: (request) =>
        reachability.track(leaderId, brokerClient.send(leaderId, FETCH, request, `fetcher ${fetcher}`)),
      ...leaderOffsets(brokerClient, { nodeId, leaderId }, () => view.current().followerFetchLastTieredOffsetEnable),
    }),
  });
}
