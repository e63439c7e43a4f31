/** Reads logs for share groups through the same `Fetch` as consumers, but without long polling. */
import { isPromise } from '../../common/async/sync-promise.ts';
import { abandoned } from '../log/aborted-list.ts';
import { Fetch, type FetchOptions, type FetchPorts, type FetchReads } from '../replication/fetch.ts';
import type { Partition } from '../replication/partition.ts';
import { type FetchPartition, failedRead, type PartitionRead } from '../replication/partition-read.ts';

export interface WantedRead {
  readonly partition: Partition;
  readonly fetchOffset: number;
  readonly maxBytes: number;
}

export interface LogRead {
  /**
   * One result per requested partition, in request order. The first partition that has records returns at least one
   * batch.
   */
  readonly reads: readonly PartitionRead[];
  /** Frees the memory that holds the records. Must be called exactly once. */
  release(): void;
}

/**
 * Reads from the requested partitions. The result is returned synchronously unless a file has to be read.
 * @param isConnected whether the client is still there. If not, reading stops, and all the partitions fail
 */
export function readLogs(
  wanted: readonly WantedRead[],
  { client, maxBytes, isolation }: Pick<FetchOptions, 'client' | 'maxBytes' | 'isolation'>,
  ports: FetchPorts,
  isConnected = (): boolean => true,
): LogRead | PromiseLike<LogRead> {
  const partitions = new Map<FetchPartition, Partition>();
  for (const { partition, fetchOffset, maxBytes } of wanted) {
    const { topicPartition, topicId } = partition;
    const request = {
      topic: topicPartition.topic,
      topicId,
      partition: topicPartition.partition,
      fetchOffset,
      maxBytes,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
    };
    partitions.set(request, partition);
  }

  const options = {
    client,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes,
    isolation,
    follower: undefined,
    throttle: undefined,
    readsAnyReplica: false,
    closestReplica: undefined,
    // Acquiring records requires parsing the offsets of their batches, so the batches must be read into memory.
    mayStayInFile: false,
    find: (request: FetchPartition) => partitions.get(request)!,
  };

  let release = (): void => {};
  const response = {
    whenResponseIsNext: isConnected,
    onDisconnect: () => () => {},
    onResponseSent: (callback: () => void): void => {
      release = callback;
    },
    waitEnded: () => {},
    hasRecords: false,
  };

  const reads = new Fetch([...partitions.keys()], options, response, ports).start();
  const resultOf = (found: FetchReads): LogRead => ({
    reads: found ?? wanted.map(({ partition }) => failedRead(abandoned(), partition)),
    release,
  });
  if (!isPromise(reads)) return resultOf(reads);
  return reads.then(resultOf, (error) => {
    release();
    throw error;
  });
}
