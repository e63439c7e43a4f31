/** Fetch (KIP-74 limits, KIP-98 isolation, KIP-227 sessions, KIP-320 epochs, KIP-516 topic IDs, KIP-595 divergence). */

import { AclOperation, topicForbidden } from '../../../protocol/acls.ts';
import { CONSUMER_REPLICA_ID, INVALID_SESSION_ID, IsolationLevel } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { SOFTWARE_NAME } from '../../../protocol/samsa/client-ids.ts';
import { FETCH, type fetchRequest, type fetchResponse } from '../../../protocol/schema/01-fetch.ts';
import type { Decoded, Encodable } from '../../../protocol/schema/table.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { ABORTED_WIRE_BYTES, abortedCount } from '../log/fetch-data.ts';
import type { Isolation } from '../log/log.ts';
import { closestReplica } from '../replication/closest-replica.ts';
import { Fetch, type FetchReads } from '../replication/fetch.ts';
import { FOLLOWERS } from '../replication/fetch-memory.ts';
import { type FetchContext, MAX_FETCH_PARTITIONS } from '../replication/fetch-session.ts';
import type { Partition } from '../replication/partition.ts';
import { type FetchPartition, failedRead, type PartitionRead } from '../replication/partition-read.ts';
import { checkTopicAccess, mayActAsNode } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import { poolClientOf, type RequestContext } from './request-context.ts';
import { consumerWaitMs } from './shared/consumer-wait.ts';
import { leaderHint, nodeEndpointsOf } from './shared/leader-hint.ts';

const FIRST_ZSTD_VERSION = 10;
const FIRST_RACK_VERSION = 11;
const FIRST_TOPIC_ID_VERSION = 13;
const FIRST_LEADER_HINT_VERSION = 16;
const PARTITION_BYTES = 60;
const EMPTY = Buffer.alloc(0);

type Request = Decoded<typeof fetchRequest>;
type HandlerResponse = Encodable<typeof fetchResponse>;
type PartitionResponse = NonNullable<NonNullable<HandlerResponse['responses']>[number]['partitions']>[number];

export const fetch = handler({
  api: FETCH,
  listeners: ['broker'],
  access: 'byHandler',
  pieces: [
    {
      entries: ['topics', 'partitions'],
      responses: ['responses', 'partitions'],
      // A fetch request of this size receives an immediate response and does not use a fetch session.
      fromElements: MAX_FETCH_PARTITIONS,
      prepare: (request, share) => ({
        ...request,
        sessionId: 0,
        sessionEpoch: -1,
        forgottenTopicsData: [],
        maxWaitMs: 0,
        maxBytes: Math.ceil(request.maxBytes * share),
      }),
    },
  ],

  handle(request, context, broker) {
    const client = clientOf(request, context, broker);
    const session = broker.fetchSessions.context(sessionRequest(request, client, context, broker));
    if (session.errorCode !== ErrorCode.NONE) return { errorCode: session.errorCode };
    const isNext = session.sessionId === INVALID_SESSION_ID || context.whenResponseIsNext();
    if (!(isNext instanceof Promise)) return isNext ? startFetch(request, client, session, context, broker) : null;
    // An incremental fetch copies its session, which can be large, so a pipelined one first waits for earlier responses.
    return isNext.then(async (isHere): Promise<HandlerResponse | null> => {
      if (!isHere) return null;
      const errorCode = session.recheck();
      return errorCode === ErrorCode.NONE ? startFetch(request, client, session, context, broker) : { errorCode };
    });
  },

  failed({ topics }, { errorCode }, { apiVersion }) {
    if (apiVersion >= FIRST_TOPIC_ID_VERSION) return { errorCode };
    // As in Kafka, older versions repeat the error in each partition. kafkajs ignores the top-level error code.
    const responses = topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode,
        highWatermark: -1,
        records: EMPTY,
      })),
    }));
    return { errorCode, responses };
  },
});

/**
 * The client that owns the fetch's session and memory. A replica ID is only a claim, so this is `FOLLOWERS` only if the
 * sender has ClusterAction.
 */
function clientOf(request: Request, context: RequestContext, broker: BrokerContext): string {
  return replicaIdOf(request) >= 0 && mayActAsNode(broker, context) ? FOLLOWERS : poolClientOf(context);
}

function startFetch(
  request: Request,
  client: string,
  session: FetchContext,
  context: RequestContext,
  broker: BrokerContext,
) {
  const { config } = broker;
  const replicaId = replicaIdOf(request);
  const isFollower = client === FOLLOWERS;
  const quota = isFollower ? null : context.quota;
  const maxBytes = Math.min(request.maxBytes, config.fetchMaxBytes, quota?.maxFetchBytes ?? config.fetchMaxBytes);

  const options = {
    client,
    maxWaitMs: isFollower ? request.maxWaitMs : (context.session.fetchWaitMs ?? consumerWaitMs(request, config)),
    minBytes: quota === null ? request.minBytes : Math.min(request.minBytes, maxBytes),
    maxBytes,
    isolation: isolationOf(request),
    follower: isFollower
      ? {
          brokerId: replicaId,
          brokerEpoch: request.replicaState.replicaEpoch,
          isSamsa: context.session.softwareName === SOFTWARE_NAME,
        }
      : undefined,
    throttle: isFollower ? broker.replicas.throttles.leader : undefined,
    readsAnyReplica: replicaId < 0 && context.apiVersion >= FIRST_RACK_VERSION,
    closestReplica: closestReplicaTo(request, context, broker),
    // Older Fetch versions do not support zstd, so records must be read into memory to check their codec.
    mayStayInFile: context.acceptsFileRegions && context.apiVersion >= FIRST_ZSTD_VERSION,
    find: (wanted: FetchPartition) => partitionOf(wanted, replicaId, context, broker),
  };

  const reads = new Fetch(session.partitions, options, context, broker).start();
  const response = (found: FetchReads): HandlerResponse | null => {
    if (found === null) return null;
    const isThrottled = quota !== null && !quota.mayFetch(bytesOf(found));
    return isThrottled ? { sessionId: session.sessionId } : responseOf(found, request, session, context, broker);
  };

  if (!(reads instanceof Fetch)) return response(reads);
  session.waits(() => reads.endWait());
  return reads.then(response);
}

/**
 * Estimates the response size in bytes: the size of the records and aborted transactions, plus an overhead for each
 * partition that returns records.
 */
function bytesOf(reads: readonly PartitionRead[]): number {
  let bytes = 0;
  for (const { recordsBytes, data } of reads) {
    if (recordsBytes > 0) bytes += recordsBytes + PARTITION_BYTES;
    bytes += abortedCount(data) * ABORTED_WIRE_BYTES;
  }
  return bytes;
}

/**
 * Returns the function that selects the replica closest to the consumer, or undefined if the consumer must fetch from
 * the leader. Fetch versions before 11 carry no rack ID.
 */
function closestReplicaTo({ rackId: rack }: Request, { clientListener }: RequestContext, broker: BrokerContext) {
  if (rack === '' || !broker.config.replicaSelectorClass) return undefined;
  return (partition: Partition, fetchOffset: number) =>
    closestReplica(partition, fetchOffset, { rack, listenerName: clientListener }, broker.image().brokers);
}

/** The ID of the fetching broker; negative for consumers. */
function replicaIdOf({ replicaId, replicaState }: Request): number {
  return replicaState.replicaId !== CONSUMER_REPLICA_ID ? replicaState.replicaId : replicaId;
}

function isolationOf(request: Request): Isolation {
  if (replicaIdOf(request) !== CONSUMER_REPLICA_ID) return 'logEnd';
  return request.isolationLevel === IsolationLevel.READ_COMMITTED ? 'lastStable' : 'highWatermark';
}

function sessionRequest(request: Request, owner: string, context: RequestContext, broker: BrokerContext) {
  const usesTopicIds = context.apiVersion >= FIRST_TOPIC_ID_VERSION;
  const nameOf = (topic: string, topicId: string): string | undefined =>
    usesTopicIds ? broker.image().topicsById.get(topicId)?.name : topic;

  const partitions: FetchPartition[] = [];
  for (const { topic, topicId, partitions: wanted } of request.topics) {
    const name = nameOf(topic, topicId);
    for (const each of wanted) {
      const { partition, fetchOffset, currentLeaderEpoch, lastFetchedEpoch, logStartOffset } = each;
      partitions.push({
        topic: name,
        topicId,
        partition,
        fetchOffset,
        maxBytes: each.partitionMaxBytes,
        currentLeaderEpoch,
        lastFetchedEpoch,
        logStartOffset,
      });
    }
  }

  return {
    sessionId: request.sessionId,
    sessionEpoch: request.sessionEpoch,
    usesTopicIds,
    owner,
    partitions,
    forgotten: request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((partition) => ({ topic: nameOf(topic, topicId), topicId, partition })),
    ),
  };
}

function partitionOf(
  wanted: FetchPartition,
  replicaId: number,
  context: RequestContext,
  broker: BrokerContext,
): Partition {
  const isBrokerListener = broker.listenerType === 'broker';
  // Only brokers may fetch as replicas. Such fetches do not require any topic permissions.
  if (isBrokerListener && replicaId >= 0 && !mayActAsNode(broker, context)) {
    throw topicForbidden(wanted.topic ?? wanted.topicId);
  }
  if (wanted.topic === undefined) {
    wanted.topic = broker.image().topicsById.get(wanted.topicId)?.name;
    if (wanted.topic === undefined) {
      throw new KafkaError('UNKNOWN_TOPIC_ID', `there is no topic with ID ${wanted.topicId}`);
    }
  }
  if (isBrokerListener && replicaId < 0) checkTopicAccess(broker, context, AclOperation.READ, wanted.topic);
  const partition = broker.replicas.get({ topic: wanted.topic, partition: wanted.partition });
  if (wanted.topicId !== ZERO_UUID && partition.topicId !== wanted.topicId) {
    throw new KafkaError(
      'UNKNOWN_TOPIC_ID',
      `${wanted.topic} was deleted and recreated; ${wanted.topicId} is its old ID`,
    );
  }
  return partition;
}

function responseOf(
  found: readonly PartitionRead[],
  request: Request,
  session: FetchContext,
  context: RequestContext,
  broker: BrokerContext,
): HandlerResponse {
  const reads = context.apiVersion < FIRST_ZSTD_VERSION ? found.map(withoutZstd) : found;
  const { errorCode, sessionId, send } = session.settle(reads);

  const responses: { topic: string; topicId: string; partitions: PartitionResponse[] }[] = [];
  const hints: PartitionResponse[] = [];
  const noneAborted = isolationOf(request) === 'lastStable' ? [] : null;
  session.partitions.forEach((wanted, i) => {
    const read = reads[i]!;
    if (read.recordsBytes > 0) {
      const { traffic } = read.partition!;
      if (replicaIdOf(request) >= 0) {
        const { leader: throttle } = broker.replicas.throttles;
        if (throttle.concerns(read.partition!)) throttle.record(read.recordsBytes);
        traffic.replicationBytesOut += read.recordsBytes;
      } else {
        traffic.fetches++;
        traffic.bytesOut += read.recordsBytes;
        broker.replicas.totalTraffic.bytesOut += read.recordsBytes;
      }
    }

    if (!send[i]) return;
    const { topicId, partition } = wanted;
    const response =
      read.error === undefined
        ? recordsResponse(partition, read, noneAborted)
        : errorResponse(wanted, read.error, read.partition, context, broker);
    if (response.currentLeader !== undefined) hints.push(response);

    const last = responses.at(-1);
    const topic = wanted.topic ?? '';
    if (last !== undefined && last.topic === topic && last.topicId === topicId) last.partitions.push(response);
    else responses.push({ topic, topicId, partitions: [response] });
  });

  const nodeEndpoints = hints.length > 0 ? nodeEndpointsOf(hints, context, broker) : [];
  return { errorCode, sessionId, responses, nodeEndpoints };
}

function recordsResponse(partitionIndex: number, read: PartitionRead, noneAborted: never[] | null): PartitionResponse {
  const { highWatermark, lastStableOffset, logStartOffset, divergingEpoch, preferredReadReplica } = read;
  const { records, region, abortedTransactions } = read.data;
  const response: PartitionResponse = {
    partitionIndex,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    abortedTransactions: abortedTransactions ?? noneAborted,
    records: region === undefined ? records : [region],
  };
  if (preferredReadReplica !== undefined) return { ...response, preferredReadReplica };
  return divergingEpoch === undefined ? response : { ...response, divergingEpoch };
}

function errorResponse(
  wanted: FetchPartition,
  error: KafkaError,
  partition: Partition | undefined,
  { apiVersion }: RequestContext,
  broker: BrokerContext,
): PartitionResponse {
  if (error.error === 'UNKNOWN_SERVER_ERROR') {
    broker.logger.error({ err: error.cause ?? error, ...wanted }, 'fetch failed');
  }
  return {
    partitionIndex: wanted.partition,
    errorCode: error.errorCode,
    highWatermark: -1,
    abortedTransactions: partition === undefined ? [] : null,
    records: EMPTY,
    ...(apiVersion < FIRST_LEADER_HINT_VERSION ? {} : leaderHint(error, wanted, broker)),
  };
}

/** Replaces zstd records with an error, for clients that predate KIP-110. */
function withoutZstd(read: PartitionRead): PartitionRead {
  if (!hasZstdBatch(read.data.records)) return read;
  const error = new KafkaError('UNSUPPORTED_COMPRESSION_TYPE', 'zstd needs Fetch version 10 or later');
  return failedRead(error, read.partition);
}

function hasZstdBatch(records: readonly Buffer[]): boolean {
  for (const part of records) for (const batch of batches(part)) if (batch.compression === 'zstd') return true;
  return false;
}
