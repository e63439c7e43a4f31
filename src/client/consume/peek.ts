import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { type FetchedPartition, Fetcher, type FetchOptions, type Position } from './fetch.ts';

/**
 * Fetches committed records once, for a detail that a description can do without. Resolves with undefined if they cannot
 * be read now, or not by this user.
 */
export async function peek(
  cluster: Cluster,
  position: Position,
  limits: Required<Pick<FetchOptions, 'maxMessages' | 'maxBytes'>>,
): Promise<FetchedPartition | undefined> {
  try {
    const [fetched] = await new Fetcher(cluster).fetch({
      partitions: [position],
      isolation: 'read_committed',
      ...limits,
    });
    return fetched?.error === null ? fetched : undefined;
  } catch (failure) {
    if (failure instanceof KafkaError || isTransientFailure(failure)) return undefined;
    throw failure;
  }
}
