/**
 * Sets up the replica fetchers, which this broker's follower replicas use to fetch from their leaders over the
 * inter-broker listener.
 */
import {
  EARLIEST_LOCAL_TIMESTAMP,
  EARLIEST_PENDING_UPLOAD_TIMESTAMP,
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
  SOFTWARE_NAME,
} from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import type { BrokerLifecycle } from '../metadata/broker-lifecycle.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { BrokerPorts } from '../ports.ts';
import { Fetchers } from '../replication/fetching/fetchers.ts';
import { LeaderReachability } from '../replication/fetching/leader-reachability.ts';
import type { Partition } from '../replication/partition.ts';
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
  const offsetOf = async (leaderId: number, partition: Partition, leaderEpoch: number, timestamp: number) => {
    const { topic: name, partition: partitionIndex } = partition.topicPartition;
    const wanted = { partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp: BigInt(timestamp) };
    const request = { replicaId: nodeId, topics: [{ name, partitions: [wanted] }] };
    const { topics } = await brokerClient.send(leaderId, LIST_OFFSETS, request);
    const { errorCode, offset } = topics[0]!.partitions[0]!;
    if (errorCode === 0) return offset;
    throw new KafkaError(errorName(errorCode), `ListOffsets for ${partition.name} failed on the leader`);
  };
  const endOfEpoch = async (leaderId: number, of: Partition, currentLeaderEpoch: number, leaderEpoch: number) => {
    const { topic, partition } = of.topicPartition;
    const request = {
      replicaId: nodeId,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }],
    };
    const response = (await brokerClient.send(leaderId, OFFSET_FOR_LEADER_EPOCH, request)).topics[0]!.partitions[0]!;
    if (response.errorCode === 0) return response;
    throw new KafkaError(errorName(response.errorCode), `OffsetForLeaderEpoch for ${of.name} failed on the leader`);
  };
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
    limits: {
      maxWaitMs: config.replicaFetchWaitMaxMs,
      minBytes: config.replicaFetchMinBytes,
      maxBytes: config.replicaFetchResponseMaxBytes,
      partitionMaxBytes: config.replicaFetchMaxBytes,
      maxBackoffMs: config.replicaFetchBackoffMs,
    },
    connect: (leaderId, fetcher) => ({
      fetch: (request) =>
        reachability.track(leaderId, brokerClient.send(leaderId, FETCH, request, `fetcher ${fetcher}`)),
      leaderLog: async (partition, leaderEpoch) => {
        const [logStartOffset, logEndOffset] = await Promise.all(
          [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP].map((timestamp) =>
            offsetOf(leaderId, partition, leaderEpoch, timestamp),
          ),
        );
        return { logStartOffset: logStartOffset!, logEndOffset: logEndOffset! };
      },
      tieredLeader: async (partition, leaderEpoch) => {
        const offsetAt = (timestamp: number): Promise<number> => offsetOf(leaderId, partition, leaderEpoch, timestamp);
        // A replica with an empty log skips the records that are already in remote storage, and fetches only the rest
        // (KIP-1023).
        const { logStartOffset, logEndOffset } = partition.log;
        const skipsAll = view.current().followerFetchLastTieredOffsetEnable && logStartOffset === logEndOffset;
        return {
          logStartOffset: await offsetAt(EARLIEST_TIMESTAMP),
          firstOffset: Math.max(
            await offsetAt(EARLIEST_LOCAL_TIMESTAMP),
            skipsAll ? await offsetAt(EARLIEST_PENDING_UPLOAD_TIMESTAMP) : -1,
          ),
          endOfEpoch: (epoch) => endOfEpoch(leaderId, partition, leaderEpoch, epoch),
        };
      },
    }),
  });
}
