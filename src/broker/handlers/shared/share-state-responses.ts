/** What the five APIs of the share coordinator have in common: each partition of one group succeeds or fails separately. */
import { type KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { SharePartitionKey } from '../../coordinator/share/persister.ts';

interface StateRequest<P extends { readonly partition: number }> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: string; readonly partitions: readonly P[] }[];
}

/** The facts that their handlers declare. */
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

/** Asks about all partitions at the same time. As in Kafka, a request with an empty part gets an empty answer. */
export async function respondWithShareStates<P extends { readonly partition: number }, T>(
  { groupId, topics }: StateRequest<P>,
  ask: (key: SharePartitionKey, asked: P) => Promise<T>,
) {
  if (groupId === '' || topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
  const response = async (topicId: string, asked: P) => {
    const { partition } = asked;
    try {
      return Object.assign({ partition }, await ask({ groupId, topicId, partition }, asked));
    } catch (failure) {
      const { errorCode, message } = toKafkaError(failure);
      return { partition, errorCode, errorMessage: message };
    }
  };
  const results = topics.map(async ({ topicId, partitions }) => ({
    topicId,
    partitions: await Promise.all(partitions.map((asked) => response(topicId, asked))),
  }));
  return { results: await Promise.all(results) };
}
