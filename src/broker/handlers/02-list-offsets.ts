/** ListOffsets (KIP-79, KIP-207, KIP-734 max timestamp, KIP-405 and KIP-1005 tiered offsets). */

import { setMaxListeners } from 'node:events';
import { AclOperation } from '../../../protocol/acls.ts';
import {
  CONSUMER_REPLICA_ID,
  EARLIEST_LOCAL_TIMESTAMP,
  EARLIEST_PENDING_UPLOAD_TIMESTAMP,
  EARLIEST_TIMESTAMP,
  IsolationLevel,
  LATEST_TIERED_TIMESTAMP,
  LATEST_TIMESTAMP,
  MAX_TIMESTAMP,
} from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import {
  LIST_OFFSETS,
  type listOffsetsRequest,
  type listOffsetsResponse,
} from '../../../protocol/schema/02-list-offsets.ts';
import type { Decoded, Encodable } from '../../../protocol/schema/table.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { Requester } from '../../common/platform/workers/executor.ts';
import type { Isolation } from '../log/log.ts';
import type { Partition } from '../replication/partition.ts';
import { checkTopicAccess, mayDoToCluster } from './access/access.ts';
import { isProvenBroker } from './access/broker-identity.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import { poolClientOf, type RequestContext } from './request-context.ts';

const FIRST_VERSION_WITH_EPOCH = 4;
const FIRST_NOT_AVAILABLE_VERSION = 5;
/** The first API version that supports each special timestamp. */
const FIRST_VERSION: ReadonlyMap<number, number> = new Map([
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL_TIMESTAMP, 8],
  [LATEST_TIERED_TIMESTAMP, 9],
  [EARLIEST_PENDING_UPLOAD_TIMESTAMP, 11],
]);

type PartitionResponse = NonNullable<
  NonNullable<Encodable<typeof listOffsetsResponse>['topics']>[number]['partitions']
>[number];

type PartitionRequest = Decoded<typeof listOffsetsRequest>['topics'][number]['partitions'][number];
type OffsetResult = typeof NOT_FOUND;

interface Search {
  readonly partition: Partition;
  readonly timestamp: bigint;
  /** Whether some of the partition's records are only in remote storage. */
  readonly isTiered: boolean;
  /** Receives the result. */
  readonly response: PartitionResponse;
}

/** How many searches of one request run at a time. Those of tiered partitions mostly wait for the network. */
const MAX_SEARCHES = { local: 4, tiered: 16 };
const NOT_FOUND = { offset: -1, timestamp: -1n, leaderEpoch: -1 };

export const listOffsets = handler({
  api: LIST_OFFSETS,
  access: 'byHandler',
  pieces: [{ entries: ['topics', 'partitions'], responses: ['topics', 'partitions'] }],

  async handle(request, context, broker) {
    const isolation = isolationOf(request);
    const counts = countPartitions(request.topics);

    const searches: Search[] = [];
    const begin = (topic: string, { partitionIndex, currentLeaderEpoch, timestamp }: PartitionRequest) => {
      const response: PartitionResponse = { partitionIndex };
      try {
        if (counts.get(topic)!.get(partitionIndex)! > 1) {
          const where = partitionName({ topic, partition: partitionIndex });
          throw new KafkaError('INVALID_REQUEST', `the request contains ${where} twice`);
        }

        checkAccess(request.replicaId, topic, context, broker);
        const partition = broker.replicas.get({ topic, partition: partitionIndex });
        partition.checkLeader(currentLeaderEpoch);
        if (
          context.apiVersion < (FIRST_VERSION.get(Number(timestamp)) ?? 0) ||
          timestamp < EARLIEST_PENDING_UPLOAD_TIMESTAMP
        ) {
          throw new KafkaError('UNSUPPORTED_VERSION', `timestamp ${timestamp} needs a newer ListOffsets version`);
        }

        const found = lookUp(partition, timestamp, isolation);
        if (found !== undefined) {
          setFound(response, found, context);
        } else {
          searches.push({
            partition,
            timestamp,
            isTiered: partition.log.logStartOffset < partition.log.localStartOffset,
            response,
          });
        }
      } catch (thrown) {
        setError(response, thrown, context);
      }
      return response;
    };

    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: onePerPartition(partitions).map((entry) => begin(name, entry)),
    }));

    if (searches.length > 0) {
      // Each search keeps a batch in memory, so a connection runs one such request at a time, as in Kafka.
      context.holdNextRequest();
      await searchAll(searches, request, context, broker);
    }
    return { topics };
  },

  failed(request, error) {
    return {
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          errorCode: error.errorCode,
          ...NOT_FOUND,
        })),
      })),
    };
  },
});

/** A replica sees offsets that are not committed yet, so only brokers may ask as one. */
function checkAccess(replicaId: number, topic: string, context: RequestContext, broker: BrokerContext): void {
  if (replicaId === CONSUMER_REPLICA_ID) {
    // A coordinator needs the high watermark for the lag of its groups, and brokers need no ACLs for topics.
    if (!isProvenBroker(broker, context, null)) checkTopicAccess(broker, context, AclOperation.DESCRIBE, topic);
  } else if (!mayDoToCluster(broker, context, AclOperation.CLUSTER_ACTION)) {
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', 'listing offsets as a replica needs CLUSTER_ACTION');
  }
}

function setFound(
  response: PartitionResponse,
  { leaderEpoch, ...found }: OffsetResult,
  { apiVersion }: RequestContext,
): void {
  Object.assign(response, found, apiVersion < FIRST_VERSION_WITH_EPOCH ? {} : { leaderEpoch });
}

function setError(response: PartitionResponse, thrown: unknown, { apiVersion }: RequestContext): void {
  const { error, errorCode } = toKafkaError(thrown);
  const isUnknown = error === 'OFFSET_NOT_AVAILABLE' && apiVersion < FIRST_NOT_AVAILABLE_VERSION;
  Object.assign(response, { errorCode: isUnknown ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode }, NOT_FOUND);
}

/** Runs a few searches at a time. Tiered partitions are searched separately, so that slow storage delays no others. */
async function searchAll(
  searches: readonly Search[],
  request: Decoded<typeof listOffsetsRequest>,
  context: RequestContext,
  broker: BrokerContext,
): Promise<void> {
  const client = poolClientOf(context);
  const discarded = context.discardSignal();

  // Only the searches of tiered partitions have a deadline.
  const late = new AbortController();
  setMaxListeners(0, late.signal);
  discarded.addEventListener('abort', () => late.abort(discarded.reason));
  const timeoutMs = request.timeoutMs > 0 ? request.timeoutMs : broker.config.remoteListOffsetsRequestTimeoutMs;
  const onTimeout = (): void =>
    late.abort(new KafkaError('REQUEST_TIMED_OUT', 'remote storage did not respond in time'));
  const timer = searches.some(({ isTiered }) => isTiered) ? broker.clock.after(timeoutMs, onTimeout) : undefined;

  const slices = broker.timeBudget.slices().begin();
  const run = async (search: Search): Promise<void> => {
    // A series of searches that need no I/O would otherwise never yield.
    if (slices.isOver) await slices.pause();
    discarded.throwIfAborted();

    const signal = search.isTiered ? late.signal : discarded;
    try {
      signal.throwIfAborted();
      const found = find(search, isolationOf(request), { client, signal });
      setFound(search.response, await (search.isTiered ? unlessAborted(found, signal) : found), context);
    } catch (thrown) {
      discarded.throwIfAborted();
      setError(search.response, thrown, context);
    }
  };

  try {
    const local = searches.filter(({ isTiered }) => !isTiered);
    const tiered = searches.filter(({ isTiered }) => isTiered);
    await Promise.all([inParallel(local, MAX_SEARCHES.local, run), inParallel(tiered, MAX_SEARCHES.tiered, run)]);
  } finally {
    timer?.cancel();
  }
}

/** As in Kafka, a partition that is listed more than once in the request gets a single error response. */
function onePerPartition<P extends { readonly partitionIndex: number }>(partitions: readonly P[]): P[] {
  return [...new Map(partitions.map((partition) => [partition.partitionIndex, partition])).values()];
}

/** How often each partition is listed, by topic. A key per partition would copy the topic name each time. */
function countPartitions(topics: Decoded<typeof listOffsetsRequest>['topics']): Map<string, Map<number, number>> {
  const byTopic = new Map<string, Map<number, number>>();
  for (const { name, partitions } of topics) {
    const counts = getOrInsert(byTopic, name, () => new Map<number, number>());
    for (const { partitionIndex } of partitions) counts.set(partitionIndex, (counts.get(partitionIndex) ?? 0) + 1);
  }
  return byTopic;
}

/** Returns the isolation level for the request. Followers can see everything up to the log end offset. */
function isolationOf({ replicaId, isolationLevel }: Decoded<typeof listOffsetsRequest>): Isolation {
  if (replicaId !== CONSUMER_REPLICA_ID) return 'logEnd';
  return isolationLevel === IsolationLevel.READ_COMMITTED ? 'lastStable' : 'highWatermark';
}

/** Returns `undefined` if the timestamp needs a search. */
function lookUp(partition: Partition, timestamp: bigint, isolation: Isolation): OffsetResult | undefined {
  const { log } = partition;
  const at = (offset: number) => ({ offset, timestamp: -1n, leaderEpoch: log.epochForOffset(offset) ?? -1 });
  const highestTiered = (): number => log.tiered.remote?.highestOffset ?? -1;
  switch (Number(timestamp)) {
    case LATEST_TIMESTAMP:
      if (isolation !== 'logEnd') partition.leader.checkEpochCommitted();
      return { offset: partition.endOffset(isolation), timestamp: -1n, leaderEpoch: partition.leaderEpoch };
    case EARLIEST_TIMESTAMP:
      return at(log.logStartOffset);
    case EARLIEST_LOCAL_TIMESTAMP:
      return at(log.localStartOffset);
    case LATEST_TIERED_TIMESTAMP:
      return at(highestTiered());
    case EARLIEST_PENDING_UPLOAD_TIMESTAMP: {
      // The remote segment metadata may not be loaded yet.
      const isUnknown = highestTiered() < 0 && log.logStartOffset < log.localStartOffset;
      if (log.config.tiering === null || isUnknown) return NOT_FOUND;
      return at(Math.max(highestTiered() + 1, log.logStartOffset));
    }
    default:
      return undefined;
  }
}

async function find(
  { partition, timestamp }: Search,
  isolation: Isolation,
  requester: Requester,
): Promise<OffsetResult> {
  const { log } = partition;
  const found =
    timestamp === BigInt(MAX_TIMESTAMP)
      ? await log.offsetOfMaxTimestamp(requester)
      : await log.offsetForTimestamp(timestamp, requester);
  if (found === null || found.offset >= partition.endOffset(isolation)) {
    if (isolation !== 'logEnd') partition.leader.checkEpochCommitted();
    return NOT_FOUND;
  }
  return { offset: found.offset, timestamp: BigInt(found.timestamp), leaderEpoch: found.leaderEpoch ?? -1 };
}
