/** Looks up offsets by timestamp, and the start and end offsets of partitions. */
import {
  CONSUMER_REPLICA_ID,
  EARLIEST_PENDING_UPLOAD_TIMESTAMP,
  EARLIEST_TIMESTAMP,
  IsolationLevel,
  LATEST_TIMESTAMP,
} from '../../../protocol/constants.ts';
import { ErrorCode, type ErrorName, errorName, KafkaError } from '../../../protocol/errors.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { errorOf, noLeaderError } from '../errors.ts';

/**
 * The highest ListOffsets version for ordinary lookups. Later versions only add a timeout for remote storage and
 * `EARLIEST_PENDING_UPLOAD_TIMESTAMP`.
 */
const LIST_OFFSETS_VERSION = 9;

/** Capturing a stack trace is slow, so further leaderless partitions share one error of each kind. */
const MAX_OWN_ERRORS = 100;

/**
 * Whether to read messages of open and aborted transactions.
 * @example const isolation: Isolation = 'read_committed';
 */
export type Isolation = 'read_uncommitted' | 'read_committed';

/**
 * The offset of each partition's first record at or after `timestamp` (milliseconds), or −1 if there is none. Also
 * accepts `EARLIEST` and `LATEST`. Results are keyed by `topic-partition`.
 */
export async function listOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  timestamp: number,
  isolation?: Isolation,
): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  await cluster.retrying(async () => {
    const left = partitions.filter((each) => !found.has(partitionName(each)));
    const response = await listOffsetsOnce(cluster, left, timestamp, isolation);
    for (const [name, offset] of response.found) found.set(name, offset);
    if (response.failure !== undefined) throw response.failure;
  });
  return found;
}

/**
 * Like `listOffsets`, but without retries. If any lookups fail, `failure` is set to one of their errors; a
 * non-retriable error takes precedence.
 */
export async function listOffsetsOnce(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  timestamp: number,
  isolation: Isolation = 'read_uncommitted',
): Promise<{
  readonly found: ReadonlyMap<string, number>;
  /** The timestamps of the records at those offsets, or −1 if the lookup was not by time. */
  readonly timestamps: ReadonlyMap<string, number>;
  readonly failure: unknown;
}> {
  const { byLeader, leaderless } = await groupByLeader(cluster, partitions);
  const found = new Map<string, number>();
  const timestamps = new Map<string, number>();
  const failures: unknown[] = [...leaderless.values()];
  const errors = new Set<ErrorName>();

  const ask = async (leader: number, led: readonly TopicPartition[]): Promise<void> => {
    const body = {
      replicaId: CONSUMER_REPLICA_ID,
      isolationLevel: isolation === 'read_committed' ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED,
      topics: byTopic(led).map(([name, indexes]) => ({
        name,
        partitions: indexes.map((partitionIndex) => ({ partitionIndex, timestamp: BigInt(timestamp) })),
      })),
    };
    const options = timestamp === EARLIEST_PENDING_UPLOAD_TIMESTAMP ? {} : { maxVersion: LIST_OFFSETS_VERSION };
    const { topics } = await cluster.toLeader(leader, led, LIST_OFFSETS, body, options);

    for (const { name: topic, partitions: responses } of topics) {
      for (const { partitionIndex: partition, errorCode, offset, timestamp: timestampMs } of responses) {
        const name = partitionName({ topic, partition });
        if (errorCode === ErrorCode.NONE) {
          found.set(name, offset);
          timestamps.set(name, Number(timestampMs));
        } else {
          cluster.forgetLeader(topic, partition);
          // Create only one error of each kind, because capturing a stack trace is slow.
          if (errors.size < errors.add(errorName(errorCode)).size) {
            failures.push(errorOf({ errorCode }, `ListOffsets for ${name}`));
          }
        }
      }
    }
  };

  await Promise.all([...byLeader].map(([leader, led]) => ask(leader, led).catch((reason) => failures.push(reason))));
  return { found, timestamps, failure: worstOf(failures) };
}

/** One partition's offset at `timestamp`, without retries. */
export async function offsetOf(
  cluster: Cluster,
  place: TopicPartition,
  timestamp: number,
  isolation?: Isolation,
): Promise<number> {
  return (await offsetsOf(cluster, [place], timestamp, isolation))[0]!;
}

/** The offsets at `timestamp`, in the order of `partitions`, without retries. Rejects if any lookup fails. */
export async function offsetsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  timestamp: number,
  isolation?: Isolation,
): Promise<number[]> {
  const { found, failure } = await listOffsetsOnce(cluster, partitions, timestamp, isolation);
  if (failure !== undefined) throw failure;
  return partitions.map((each) => found.get(partitionName(each))!);
}

/** The start and end offset of each partition, without retries. */
export async function boundsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  isolation?: Isolation,
): Promise<(readonly [start: number, end: number])[]> {
  const starts = await offsetsOf(cluster, partitions, EARLIEST_TIMESTAMP, isolation);
  const ends = await offsetsOf(cluster, partitions, LATEST_TIMESTAMP, isolation);
  return starts.map((start, index) => [start, ends[index]!]);
}

/** Selects the error to report: the first non-retriable one, or the first one if all are retriable. */
export function worstOf(failures: readonly unknown[]): unknown {
  return failures.find((each) => !isTransientFailure(each)) ?? failures[0];
}

/**
 * Returns those of the given partitions that exist. If `isLed` is true, partitions without a leader are omitted too.
 */
export async function existing<T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly T[],
  { isLed = false } = {},
): Promise<T[]> {
  if (partitions.length === 0) return [];
  const { topics } = await cluster.metadata([...new Set(partitions.map(({ topic }) => topic))]);
  const found = new Set(
    topics.flatMap(({ name, partitions: all }) =>
      all
        .filter(({ leaderId }) => leaderId >= 0 || !isLed)
        .map(({ partitionIndex }) => partitionName({ topic: name ?? '', partition: partitionIndex })),
    ),
  );
  return partitions.filter((each) => found.has(partitionName(each)));
}

/**
 * Groups partitions by their leader. Partitions whose leader cannot be determined are returned in `leaderless`, each
 * with an error.
 */
export async function groupByLeader<T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly T[],
): Promise<{ readonly byLeader: ReadonlyMap<number, readonly T[]>; readonly leaderless: ReadonlyMap<T, KafkaError> }> {
  const leaders = await cluster.leadersOf(partitions);
  const byLeader = new Map<number, T[]>();
  const leaderless = new Map<T, KafkaError>();
  const shared = new Map<ErrorName, KafkaError>();
  for (const [at, each] of partitions.entries()) {
    const leader = leaders[at];
    if (leader !== undefined && leader >= 0) {
      getOrInsert(byLeader, leader, () => []).push(each);
      continue;
    }
    const error = leader === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'LEADER_NOT_AVAILABLE';
    if (leaderless.size < MAX_OWN_ERRORS) {
      leaderless.set(each, noLeaderError(each, leader));
    } else {
      const why = `more than ${MAX_OWN_ERRORS} partitions do not exist or have no leader`;
      leaderless.set(
        each,
        getOrInsert(shared, error, () => new KafkaError(error, why)),
      );
    }
  }
  return { byLeader, leaderless };
}
