import type { Cluster } from '../../client/cluster.ts';
import { ignoring } from '../../client/errors.ts';
import { describeBroker } from '../../client/samsa/reports.ts';
import { valuesOf } from './topics.ts';

/** The sum of a config over all brokers. It is infinite if the user may not read it. */
export async function totalLimit(cluster: Cluster, key: string): Promise<number> {
  return (await brokerLimits(cluster, key)).reduce((sum, limit) => sum + limit, 0);
}

/** The value of a config on each broker. It is infinite if the user may not read it. */
export async function brokerLimits(cluster: Cluster, key: string): Promise<number[]> {
  const limits: number[] = [];
  for (const { nodeId } of (await cluster.retrying(() => cluster.metadata([]))).brokers) {
    const configs = await cluster
      .retrying(() => describeBroker(cluster, nodeId, [key]))
      .catch(ignoring('CLUSTER_AUTHORIZATION_FAILED'));
    limits.push(Number(valuesOf(configs ?? [])[key] ?? Number.POSITIVE_INFINITY));
  }
  return limits;
}

/** Like `items.map(convert)`, but lets a broker that runs this serve its clients in between. */
export async function mapInSlices<T, U>(cluster: Cluster, items: Iterable<T>, convert: (item: T) => U): Promise<U[]> {
  const slices = cluster.ports.timeBudget?.slices().begin();
  const converted: U[] = [];
  for (const item of items) {
    if (slices?.isOver) await slices.pause();
    converted.push(convert(item));
  }
  return converted;
}
