/** Fetch on controller listeners: serves the metadata log to other replicas (KIP-595). */
import { ErrorCode } from '../../../protocol/errors.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import { METADATA_TOPIC_ID } from '../raft/raft-log.ts';
import { handler } from './handler.ts';
import { metadataPartition, nodeEndpoints } from './shared/quorum-messages.ts';

/** The first Fetch version in which a replica sends its high watermark (KIP-1166). */
const HIGH_WATERMARK_VERSION = 18;
const NODE_ENDPOINTS_VERSION = 16;
const DIVERGING_EPOCH_VERSION = 12;
/** The first version that carries the replica ID in `replicaState`. */
const REPLICA_STATE_VERSION = 15;

export const fetchMetadata = handler({
  api: FETCH,
  listeners: ['controller'],
  access: { cluster: 'CLUSTER_ACTION' },

  async handle(request, { apiVersion, listenerName }, broker) {
    const requested = metadataPartition(request.topics);
    const replicaId = apiVersion < REPLICA_STATE_VERSION ? request.replicaId : request.replicaState.replicaId;
    const known = apiVersion < HIGH_WATERMARK_VERSION ? undefined : Number(requested.highWatermark);

    const response = await broker.quorum.fetch({
      clusterId: request.clusterId,
      replica: { id: replicaId, directoryId: requested.replicaDirectoryId },
      currentLeaderEpoch: requested.currentLeaderEpoch,
      fetchOffset: requested.fetchOffset,
      lastFetchedEpoch: requested.lastFetchedEpoch,
      maxWaitMs: request.maxWaitMs,
      maxBytes: Math.min(request.maxBytes, requested.partitionMaxBytes),
      highWatermark: known,
    });

    const { error, leaderId, leaderEpoch, divergingEpoch, snapshotId } = response;
    const replicaFields =
      apiVersion < DIVERGING_EPOCH_VERSION
        ? {}
        : {
            currentLeader: { leaderId, leaderEpoch },
            ...(divergingEpoch === undefined ? {} : { divergingEpoch }),
            ...(snapshotId === undefined ? {} : { snapshotId }),
          };
    const partition = {
      partitionIndex: 0,
      errorCode: ErrorCode[error],
      highWatermark: response.highWatermark,
      logStartOffset: response.logStartOffset,
      abortedTransactions: null,
      records: response.records,
      ...replicaFields,
    };

    return {
      errorCode: ErrorCode.NONE,
      responses: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_ID, partitions: [partition] }],
      ...(apiVersion < NODE_ENDPOINTS_VERSION ? {} : { nodeEndpoints: nodeEndpoints(response, listenerName) }),
    };
  },

  // As in Kafka, if the request version identifies topics by name, the authorization error is reported for every
  // partition.
  failed: ({ topics }, { error, errorCode }) => ({
    errorCode,
    responses: topics
      .filter(({ topic }) => topic !== '' && error === 'CLUSTER_AUTHORIZATION_FAILED')
      .map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition }) => ({ partitionIndex: partition, errorCode, highWatermark: -1 })),
      })),
  }),
});
