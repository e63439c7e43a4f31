/** ListOffsets (KIP-79, KIP-207, KIP-734 max timestamp, KIP-405 and KIP-1005 tiered offsets). */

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
import { SCHEDULED_COUNT_TIMESTAMP } from '../../../protocol/scheduling.ts';
import {
  LIST_OFFSETS,
  type listOffsetsRequest,
  type listOffsetsResponse,
} from '../../../protocol/schema/02-list-offsets.ts';
import type { Decoded, Encodable } from '../../../protocol/schema/table.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { noRoomError, WAITING_BYTES } from '../log/appends/prepare.ts';
import type { Isolation } from '../log/log.ts';
import type { Searcher } from '../log/time-searches.ts';
import type { Partition } from '../replication/partition.ts';
import { checkTopicAccess } from './access/access.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import { poolClientOf } from './request-context.ts';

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

const NOT_FOUND = { offset: -1, timestamp: -1n, leaderEpoch: -1 };
const ANSWERED = new KafkaError('REQUEST_TIMED_OUT', 'the request has been answered');

export const listOffsets = handler({
  api: LIST_OFFSETS,
  access: 'byHandler',
  pieces: [{ entries: ['topics', 'partitions'], responses: ['topics', 'partitions'] }],

  async handle(request, context, broker) {
    const isolation = isolationOf(request);
    const duplicates = duplicatePartitions(request.topics);
    let ended: AbortController | undefined;
    let searcher: Searcher | undefined;
    // Most requests need no search.
    const searcherOf = (): Searcher => {
      if (searcher !== undefined) return searcher;
      ended = new AbortController();
      const discarded = context.discardSignal();
      if (discarded.aborted) ended.abort(discarded.reason);
      discarded.addEventListener('abort', () => ended?.abort(discarded.reason));
      searcher = broker.timeSearches.searcher({ client: poolClientOf(context), signal: ended.signal });
      return searcher;
    };
    const inTime = <T>({ log }: Partition, found: Promise<T>): Promise<T> => {
      if (log.config.tiering === null) return found;
      const timeoutMs = request.timeoutMs > 0 ? request.timeoutMs : broker.config.remoteListOffsetsRequestTimeoutMs;
      return new Promise((resolve, reject) => {
        const onTimeout = (): void =>
          reject(new KafkaError('REQUEST_TIMED_OUT', 'remote storage did not respond in time'));
        const timer = broker.clock.after(timeoutMs, onTimeout);
        found.then(resolve, reject).then(() => timer.cancel());
      });
    };
    const topics = await Promise.all(
      request.topics.map(async ({ name, partitions }) => ({
        name,
        partitions: await Promise.all(
          onePerPartition(partitions).map(
            async ({ partitionIndex, currentLeaderEpoch, timestamp }): Promise<PartitionResponse> => {
              try {
                if (duplicates.has(partitionName({ topic: name, partition: partitionIndex }))) {
                  const where = partitionName({ topic: name, partition: partitionIndex });
                  throw new KafkaError('INVALID_REQUEST', `the request contains ${where} twice`);
                }
                checkTopicAccess(broker, context, AclOperation.DESCRIBE, name);
                const partition = broker.replicas.get({ topic: name, partition: partitionIndex });
                partition.checkLeader(currentLeaderEpoch);
                if (Number(timestamp) === SCHEDULED_COUNT_TIMESTAMP) {
                  return { partitionIndex, offset: await countScheduled(partition, poolClientOf(context), broker) };
                }
                if (
                  context.apiVersion < (FIRST_VERSION.get(Number(timestamp)) ?? 0) ||
                  timestamp < EARLIEST_PENDING_UPLOAD_TIMESTAMP
                ) {
                  throw new KafkaError(
                    'UNSUPPORTED_VERSION',
                    `timestamp ${timestamp} needs a newer ListOffsets version`,
                  );
                }
                const { leaderEpoch, ...found } = await inTime(
                  partition,
                  lookUp(partition, timestamp, isolation, searcherOf),
                );
                return {
                  partitionIndex,
                  ...found,
                  ...(context.apiVersion < FIRST_VERSION_WITH_EPOCH ? {} : { leaderEpoch }),
                };
              } catch (thrown) {
                ended?.signal.throwIfAborted();
                const { error, errorCode } = toKafkaError(thrown);
                const isUnknown = error === 'OFFSET_NOT_AVAILABLE' && context.apiVersion < FIRST_NOT_AVAILABLE_VERSION;
                return {
                  partitionIndex,
                  errorCode: isUnknown ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode,
                  ...NOT_FOUND,
                };
              }
            },
          ),
        ),
      })),
    );
    // Searches that have timed out may still be waiting.
    ended?.abort(ANSWERED);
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

/** A count is a request to the scheduler, so it is charged like a batch that waits for it. */
async function countScheduled(partition: Partition, client: string, broker: BrokerContext): Promise<number> {
  if (!broker.waitingCounts.tryTake(client, WAITING_BYTES)) throw noRoomError();
  try {
    return await broker.schedulerClient.count(partition, client);
  } finally {
    broker.waitingCounts.release(client, WAITING_BYTES);
  }
}

/** As in Kafka, a partition that is listed more than once in the request gets a single error response. */
function onePerPartition<P extends { readonly partitionIndex: number }>(partitions: readonly P[]): P[] {
  return [...new Map(partitions.map((partition) => [partition.partitionIndex, partition])).values()];
}

function duplicatePartitions(
  topics: readonly { readonly name: string; readonly partitions: readonly { readonly partitionIndex: number }[] }[],
): ReadonlySet<string> {
  const seen = new Set<string>();
  const duplicated = new Set<string>();
  for (const { name, partitions } of topics) {
    for (const { partitionIndex } of partitions) {
      const key = partitionName({ topic: name, partition: partitionIndex });
      if (seen.has(key)) duplicated.add(key);
      seen.add(key);
    }
  }
  return duplicated;
}

/** Returns the isolation level for the request. Followers can see everything up to the log end offset. */
function isolationOf({ replicaId, isolationLevel }: Decoded<typeof listOffsetsRequest>): Isolation {
  if (replicaId !== CONSUMER_REPLICA_ID) return 'logEnd';
  return isolationLevel === IsolationLevel.READ_COMMITTED ? 'lastStable' : 'highWatermark';
}

async function lookUp(
  partition: Partition,
  timestamp: bigint,
  isolation: Isolation,
  searcherOf: () => Searcher,
): Promise<typeof NOT_FOUND> {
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
    default: {
      const found =
        timestamp === BigInt(MAX_TIMESTAMP)
          ? await log.offsetOfMaxTimestamp(searcherOf())
          : await log.offsetForTimestamp(timestamp, searcherOf());
      if (found === null || found.offset >= partition.endOffset(isolation)) {
        if (isolation !== 'logEnd') partition.leader.checkEpochCommitted();
        return NOT_FOUND;
      }
      return { offset: found.offset, timestamp: BigInt(found.timestamp), leaderEpoch: found.leaderEpoch ?? -1 };
    }
  }
}
