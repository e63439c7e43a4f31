import type { Change } from '../../src/admin/changes/change.ts';
import type { Cluster } from '../../src/client/cluster.ts';

/** Applies a change without a preview. */
export async function applied<Result>(cluster: Cluster, change: Promise<Change<object, Result>>): Promise<Result> {
  return (await change).apply(cluster, { signal: new AbortController().signal, onEvent() {} });
}
