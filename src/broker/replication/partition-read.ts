import { ErrorCode, type KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import type { FetchData } from '../log/log.ts';
import type { FirstRead, PartitionSnapshot } from './fetch-wait.ts';
import type { DivergingEpoch } from './follower.ts';
import type { Partition } from './partition.ts';

/** A partition in a fetch request. `topic` is undefined if the topic ID is unknown. */
export interface FetchPartition {
  topic: string | undefined;
  readonly topicId: string;
  readonly partition: number;
  readonly fetchOffset: number;
  readonly maxBytes: number;
  readonly currentLeaderEpoch: number;
  readonly lastFetchedEpoch: number;
  readonly logStartOffset: number;
  /**
   * The result of the previous read, cached if the reader had reached the end of the partition. It stays valid until
   * the partition changes.
   */
  quiet?: PartitionRead | undefined;
}

/** The fields of a partition's fetch result that a fetch session needs. */
export interface FetchPartitionOutcome {
  readonly errorCode: number;
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly recordsBytes: number;
  /**
   * Whether the response must include the partition in order to report a diverging epoch or a preferred read replica.
   */
  readonly mustRespond: boolean;
}

export interface PartitionRead extends FetchPartitionOutcome, FirstRead {
  /** Undefined if the partition is not on this broker or the reader may not read it. */
  readonly partition: Partition | undefined;
  readonly error: KafkaError | undefined;
  readonly lastStableOffset: number;
  /** The point where the reader's log diverges from the leader's (KIP-595). The reader must truncate there. */
  readonly divergingEpoch: DivergingEpoch | undefined;
  /** The broker from which the consumer should fetch instead (KIP-392). */
  readonly preferredReadReplica: number | undefined;
  /** The records, which stay valid until the response is sent. */
  readonly data: ReadRecords;
  /**
   * The number of bytes that count toward the fetch's `minBytes`. This is the number of bytes read, or a larger number
   * if a size limit cut the read short.
   */
  readonly availableBytes: number;
}

export type ReadRecords = Pick<FetchData, 'records' | 'region' | 'abortedTransactions'>;

export const NO_RECORDS: ReadRecords = { records: [], abortedTransactions: null };

export function readOf(
  standing: PartitionSnapshot,
  data: ReadRecords,
  recordsBytes: number,
  availableBytes: number,
  divergingEpoch?: PartitionRead['divergingEpoch'],
  preferredReadReplica?: number,
): PartitionRead {
  const { highWatermark, lastStableOffset, logStartOffset } = standing.partition.log;
  return {
    partition: standing.partition,
    standing,
    error: undefined,
    errorCode: ErrorCode.NONE,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    data,
    recordsBytes,
    availableBytes,
    divergingEpoch,
    preferredReadReplica,
    mustRespond: divergingEpoch !== undefined || preferredReadReplica !== undefined,
  };
}

/** Builds the fetch result for a partition whose read failed or was not allowed. */
export function failedRead(thrown: unknown, partition: Partition | undefined): PartitionRead {
  const error = toKafkaError(thrown);
  if (partition !== undefined) partition.traffic.failedFetches++;
  return {
    partition,
    standing: undefined,
    error,
    errorCode: error.errorCode,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    data: NO_RECORDS,
    recordsBytes: 0,
    availableBytes: 0,
    divergingEpoch: undefined,
    preferredReadReplica: undefined,
    mustRespond: true,
  };
}
