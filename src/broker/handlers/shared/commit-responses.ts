import { reliesOnBrokerValidation } from '../../../../protocol/client-software.ts';
import { type ErrorName, type KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { offsetCommitRequest } from '../../../../protocol/schema/08-offset-commit.ts';
import type { Decoded } from '../../../../protocol/schema/table.ts';
import type { CommitRequest } from '../../coordinator/group/requests.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { respondForPartitions } from './known-partitions.ts';

type TopicToCommit = Decoded<typeof offsetCommitRequest>['topics'][number];

/**
 * Commits a request's offsets and returns an error code (or NONE) for each partition. A group-level error is applied to
 * every partition.
 * @param byId whether topics are identified by ID
 * @param commit commits the given offsets, and resolves with one result per offset, in the same order
 * @param errorFor maps an error to one that the client's API version supports
 */
export function respondToCommits(
  topics: readonly TopicToCommit[],
  byId: boolean,
  context: RequestContext,
  broker: BrokerContext,
  commit: (offsets: CommitRequest['offsets']) => Promise<readonly ErrorName[]>,
  errorFor: (apiVersion: number, error: ErrorName) => ErrorName,
  isTransactional = false,
) {
  return respondForPartitions(topics, byId, context, broker, async (known) => {
    if (known.length === 0) return [];
    try {
      return await commit(
        known.map(({ topic, topicId, requested }) => ({
          topic,
          topicId,
          partition: requested.partitionIndex,
          offset: requested.committedOffset,
          leaderEpoch: requested.committedLeaderEpoch,
          validatesEpoch: reliesOnBrokerValidation(context.session, requested.committedLeaderEpoch, isTransactional),
          metadata: requested.committedMetadata ?? '',
        })),
      );
    } catch (failure) {
      const error = errorFor(context.apiVersion, toKafkaError(failure).error);
      if (error === 'UNKNOWN_SERVER_ERROR') throw failure;
      return known.map(() => error);
    }
  });
}

export function failedCommits(request: { readonly topics: readonly TopicToCommit[] }, { errorCode }: KafkaError) {
  const topics = request.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }));
  return { topics };
}
