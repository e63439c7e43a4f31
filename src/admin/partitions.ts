/** Adds partitions, elects their leaders, and deletes their records. */
import { ElectionType } from '../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import { DELETE_RECORDS } from '../../protocol/schema/21-delete-records.ts';
import { CREATE_PARTITIONS } from '../../protocol/schema/37-create-partitions.ts';
import { ELECT_LEADERS } from '../../protocol/schema/43-elect-leaders.ts';
import { byTopic, partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../client/cluster.ts';
import { groupByLeader } from '../client/consume/offsets.ts';
import { errorOf, requestError, throwIfFailed } from '../client/errors.ts';
import { ConnectionError } from '../common/net/client-socket.ts';

const ELECTION_TYPES = { preferred: ElectionType.PREFERRED, unclean: ElectionType.UNCLEAN };
/** The special offset that tells DeleteRecords to delete everything up to the high watermark. */
const HIGH_WATERMARK = -1;

/**
 * Increases the number of partitions of a topic.
 * @param count the new total number of partitions
 */
export async function addPartitions(
  cluster: Cluster,
  name: string,
  count: number,
  { validateOnly = false } = {},
): Promise<void> {
  const topics = [{ name, count, assignments: null }];
  const body = { topics, timeoutMs: cluster.config.requestTimeoutMs, validateOnly };
  const { results } = await (await cluster.any()).send(CREATE_PARTITIONS, body);
  for (const result of results) throwIfFailed(result, `topic ${name}`);
}

/**
 * Triggers leader elections and returns a result for each partition that needed one. `preferred` elects the first
 * replica if it is in sync. `unclean` elects any live replica of a leaderless partition, which may lose acknowledged
 * messages.
 * @param partitions null for all partitions
 */
export async function electLeaders(
  cluster: Cluster,
  type: keyof typeof ELECTION_TYPES,
  partitions: readonly TopicPartition[] | null,
) {
  const topicPartitions = partitions && byTopic(partitions).map(([topic, indexes]) => ({ topic, partitions: indexes }));
  const body = { electionType: ELECTION_TYPES[type], topicPartitions, timeoutMs: cluster.config.requestTimeoutMs };
  const response = await (await cluster.any()).send(ELECT_LEADERS, body);
  throwIfFailed(response, 'the election');
  return response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult
      .filter(({ errorCode }) => errorCode !== ErrorCode.ELECTION_NOT_NEEDED)
      .map(({ partitionId: partition, ...result }) => ({
        topic,
        partition,
        error: errorOf(result, partitionName({ topic, partition })),
      })),
  );
}

/** The result of deleting one partition's records: its new log start offset, or why that is not known. */
export type RecordDeletion = TopicPartition &
  ({ readonly earliest: number } | { readonly failure: KafkaError | ConnectionError });

/**
 * Deletes the records before an offset (default: all records), and returns each partition's result. Deletes nothing and
 * rejects if any partition is leaderless. Never retries, since a retry would also delete records written in the meantime.
 * @param before the offset for the partitions that have none of their own
 */
export async function deleteRecordsOfEach(
  cluster: Cluster,
  partitions: readonly (TopicPartition & { readonly before?: number | undefined })[],
  before = HIGH_WATERMARK,
): Promise<RecordDeletion[]> {
  const { byLeader, leaderless } = await groupByLeader(cluster, partitions);
  for (const error of leaderless.values()) throw error;

  const offsets = new Map(partitions.map((each) => [partitionName(each), each.before]));
  const offsetOf = (topic: string, partition: number) => offsets.get(partitionName({ topic, partition })) ?? before;
  const responses = [...byLeader].map(async ([leader, led]): Promise<RecordDeletion[]> => {
    const topics = byTopic(led).map(([name, indexes]) => ({
      name,
      partitions: indexes.map((partitionIndex) => ({ partitionIndex, offset: offsetOf(name, partitionIndex) })),
    }));
    const body = { topics, timeoutMs: cluster.config.requestTimeoutMs };
    try {
      const response = await cluster.toLeader(leader, led, DELETE_RECORDS, body);
      return response.topics.flatMap(({ name: topic, partitions: results }) =>
        results.map(({ partitionIndex: partition, errorCode, lowWatermark: earliest }) => {
          const errorMessage = errorCode === ErrorCode.POLICY_VIOLATION ? compactedAdvice(topic) : null;
          const failure = errorOf(
            { errorCode, errorMessage },
            `DeleteRecords of ${partitionName({ topic, partition })}`,
          );
          return failure === null ? { topic, partition, earliest } : { topic, partition, failure };
        }),
      );
    } catch (failure) {
      if (!(failure instanceof KafkaError || failure instanceof ConnectionError)) throw failure;
      return led.map(({ topic, partition }) => ({ topic, partition, failure }));
    }
  });
  return (await Promise.all(responses)).flat();
}

export function compactedAdvice(topic: string): string {
  return `${topic} has cleanup.policy=compact, so its records cannot be deleted. Set its cleanup.policy to compact,delete first`;
}

/** A leader deletes first and then waits for its followers, so even a timeout or a change of leader may come too late. */
export function mayHaveDeleted(failure: unknown): boolean {
  return isTransientFailure(failure) || requestError(failure).error === 'UNKNOWN_SERVER_ERROR';
}

/** Like `deleteRecordsOfEach`, but rejects if any partition fails. Returns the new log start offsets. */
export async function deleteRecords(cluster: Cluster, partitions: readonly TopicPartition[], before = HIGH_WATERMARK) {
  return (await deleteRecordsOfEach(cluster, partitions, before)).map((result) => {
    if ('failure' in result) throw result.failure;
    return result;
  });
}
