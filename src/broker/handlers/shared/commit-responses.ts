import { type ErrorName, toKafkaError } from '../../../../protocol/errors.ts';
import type { CommitRequest } from '../../coordinator/group/requests.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { respondForPartitions } from './known-partitions.ts';

interface PartitionToCommit {
  readonly partitionIndex: number;
  readonly committedOffset: number;
  readonly committedLeaderEpoch: number;
  readonly committedMetadata: string | null;
}

/**
 * Commits the offsets of a request and returns an error or NONE for each partition. An error of the whole group becomes
 * the error of each partition.
 * @param byId whether topics are named by id
 * @param commit resolves with the results in the same order
 * @param errorFor the error that the client's version knows
 */
export function respondToCommits(
  topics: readonly {
    readonly name: string;
    readonly topicId: string;
    readonly partitions: readonly PartitionToCommit[];
  }[],
  byId: boolean,
  context: RequestContext,
  broker: BrokerContext,
  commit: (offsets: CommitRequest['offsets']) => Promise<readonly ErrorName[]>,
  errorFor: (apiVersion: number, error: ErrorName) => ErrorName,
) {
  return respondForPartitions(topics, byId, context, broker, async (known) => {
    if (known.length === 0) return [];
    try {
      return await commit(
        known.map(({ topic, topicId, asked }) => ({
          topic,
          topicId,
          partition: asked.partitionIndex,
          offset: asked.committedOffset,
          leaderEpoch: asked.committedLeaderEpoch,
          metadata: asked.committedMetadata ?? '',
        })),
      );
    } catch (failure) {
      const error = errorFor(context.apiVersion, toKafkaError(failure).error);
      if (error === 'UNKNOWN_SERVER_ERROR') throw failure;
      return known.map(() => error);
    }
  });
}
