/** Lets a copy continue, with a warning, when the cluster refuses a request that the copy can do without. */
import { KafkaError } from '../../../protocol/errors.ts';
import { type Cluster, isTransientFailure } from '../../client/cluster.ts';

export type Warn = (warning: string) => void;

/**
 * Runs `work`, retrying transient failures. If the cluster refuses the request, reports a warning and returns
 * undefined.
 */
export function unlessRefused<T>(cluster: Cluster, effect: string, warn: Warn, work: () => Promise<T>) {
  return cluster.retrying(work).catch((failure: unknown) => {
    if (!(failure instanceof KafkaError) || isTransientFailure(failure)) throw failure;
    warn(`${effect}: ${failure.message}`);
    return undefined;
  });
}

export function optionalReader(cluster: Cluster, warn: Warn) {
  return <T>(what: string, read: () => Promise<T>) => unlessRefused(cluster, `${what} are not backed up`, warn, read);
}
