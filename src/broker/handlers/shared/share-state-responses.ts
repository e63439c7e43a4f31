/**
 * Logic shared by the five share coordinator APIs. Each request covers several partitions of one group, and each
 * partition succeeds or fails independently.
 */
import { type KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { SharePartitionKey } from '../../coordinator/share/persister.ts';

interface StateRequest<P extends { readonly partition: number }> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: string; readonly partitions: readonly P[] }[];
}

/** The handler properties common to the share coordinator APIs. */
export const SHARE_STATE_API = {
  access: { cluster: 'CLUSTER_ACTION' },
  pieces: [{ entries: ['topics', 'partitions'], responses: ['results', 'partitions'] }],
  failed: ({ topics }: StateRequest<{ readonly partition: number }>, { errorCode, message }: KafkaError) => ({
    results: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partition }) => ({ partition, errorCode, errorMessage: message })),
    })),
  }),
} as const;

/** Handles all partitions concurrently. As in Kafka, an empty group ID or partition list yields an empty response. */
export async function respondWithShareStates<P extends { readonly partition: number }, T>(
  { groupId, topics }: StateRequest<P>,
  handle: (key: SharePartitionKey, requested: P) => Promise<T>,
) {
  if (groupId === '' || topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
  const response = async (topicId: string, requested: P) => {
    const { partition } = requested;
    try {
      return Object.assign({ partition }, await handle({ groupId, topicId, partition }, requested));
    } catch (failure) {
      const { errorCode, message } = toKafkaError(failure);
      return { partition, errorCode, errorMessage: message };
    }
  };
  const results = topics.map(async ({ topicId, partitions }) => ({
    topicId,
    partitions: await Promise.all(partitions.map((requested) => response(topicId, requested))),
  }));
  return { results: await Promise.all(results) };
}
