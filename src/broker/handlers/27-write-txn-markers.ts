/**
 * WriteTxnMarkers (KIP-98, KIP-890): completes transactions on partitions that this broker leads. Sent by transaction
 * coordinators, and by administrators to abort a hanging transaction (KIP-664).
 */

import { AclOperation, clusterForbidden } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { WRITE_TXN_MARKERS, type writeTxnMarkersRequest } from '../../../protocol/schema/27-write-txn-markers.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { GROUP_METADATA_TOPIC, SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import type { TransactionRules } from '../log/log.ts';
import type { UncommittedAppend } from '../replication/leader.ts';
import type { Partition } from '../replication/partition.ts';
import { mayActAsNode, mayDoToCluster } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';

type Marker = Decoded<typeof writeTxnMarkersRequest>['markers'][number];

export const writeTxnMarkers = handler({
  api: WRITE_TXN_MARKERS,
  access: 'byHandler',
  // Split only very large requests, because splitting is slow: each piece waits for its markers to be committed before
  // the next one starts.
  pieces: [
    {
      entries: ['markers', 'topics', 'partitionIndexes'],
      responses: ['markers', 'topics', 'partitions'],
      fromElements: 10_000,
    },
  ],

  async handle({ markers }, context, broker) {
    const isAllowed = mayDoToCluster(broker, context, AclOperation.ALTER) || mayActAsNode(broker, context);
    if (!isAllowed) throw clusterForbidden();
    context.quota?.exempt();
    return { markers: await Promise.all(markers.map((marker) => writeAll(marker, broker))) };
  },

  failed: ({ markers }, { errorCode }) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
    })),
  }),
});

/** Writes a marker to all of its partitions concurrently. */
async function writeAll(marker: Marker, broker: BrokerContext) {
  const respond = async (topic: string, partitionIndex: number) => {
    const error = await write(marker, { topic, partition: partitionIndex }, broker).then(() => null, toKafkaError);
    return { partitionIndex, errorCode: error?.errorCode ?? ErrorCode.NONE };
  };
  const topics = marker.topics.map(async ({ name, partitionIndexes }) => ({
    name,
    partitions: await Promise.all(partitionIndexes.map((index) => respond(name, index))),
  }));
  return { producerId: marker.producerId, topics: await Promise.all(topics) };
}

/** Writes a marker to one partition, and resolves when the marker is committed. */
async function write(marker: Marker, { topic, partition }: TopicPartition, broker: BrokerContext): Promise<void> {
  const found = broker.replicas.find(topic, partition);
  if (found === undefined || found.log.isOffline) {
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `${partitionName({ topic, partition })} is not on this broker`);
  }
  const { producerId, producerEpoch, coordinatorEpoch, transactionResult: committed, transactionVersion } = marker;
  const end = { producerId, producerEpoch, coordinatorEpoch };
  if (topic === GROUP_METADATA_TOPIC) {
    await broker.groups.endTransaction({ ...end, partition, committed, transactionVersion });
    return;
  }
  if (topic === SCHEDULED_MESSAGES_TOPIC) {
    await broker.messageScheduler.endTransaction(partition, { ...end, committed, transactionVersion });
    return;
  }
  // Write no marker to a mirror partition. A transaction in this cluster cannot have written to it, and the marker
  // would take up an offset that belongs to a record from the source cluster.
  if (found.log.config.mirror !== null) {
    found.checkLeader(-1);
    return;
  }
  const batch = buildEndTxnMarker({ ...end, type: committed ? 'commit' : 'abort', timestamp: broker.clock.now() });
  await appendCommitted(found, batch, { transactionVersion }, broker);
}

/** This is the default value of Kafka's `request.timeout.ms`. In Samsa, this timeout is not configurable. */
const TIMEOUT_MS = 30_000;

/**
 * Appends a broker-generated batch as the leader. Resolves when all in-sync replicas have it.
 * @returns a promise that rejects with the same errors as a Produce request with acks=all
 */
function appendCommitted(
  partition: Partition,
  batch: Buffer,
  rules: TransactionRules,
  { parked }: Pick<BrokerContext, 'parked'>,
): Promise<void> {
  const { leader } = partition;
  leader.checkEnoughInSync();

  return new Promise((resolve, refused) => {
    const appended = ({ lastOffset }: { readonly lastOffset: number }): void => {
      let isOver = false;
      let stopWaiting = (): void => {};
      const end = (settle: () => void): void => {
        isOver = true;
        stopWaiting();
        settle();
      };

      const append: UncommittedAppend = {
        endOffset: lastOffset + 1,
        committed: () => end(resolve),
        refused: (error) => end(() => refused(error)),
      };
      leader.whenCommitted(append);
      if (isOver) return;

      stopWaiting = parked.park({
        operation: 'Produce',
        keys: [partition.name],
        timeoutMs: TIMEOUT_MS,
        isSatisfied: () => isOver,
        complete(isStopping) {
          leader.forget(append);
          const error = isStopping ? 'NOT_LEADER_OR_FOLLOWER' : 'REQUEST_TIMED_OUT';
          refused(
            new KafkaError(error, `the in-sync replicas of ${partition.name} did not replicate the batch in time`),
          );
        },
      });
    };

    partition.startAppend(batch, 'coordinator', { appended, refused }, rules);
  });
}
