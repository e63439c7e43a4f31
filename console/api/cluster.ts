import type { broker, history } from '../../src/services/http/open-api/broker.ts';
import type { cluster, clusterHistory, mirrorList } from '../../src/services/http/open-api/cluster.ts';
import type { elected, election } from '../../src/services/http/open-api/operations.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { get, post } from './request.ts';

export type Cluster = FromSchema<typeof cluster>;
export type ClusterNode = Cluster['nodes'][number];
export type LogDir = ClusterNode['logDirs'][number];
/** The broker that serves this page. */
export type Broker = FromSchema<typeof broker>;
export type Listener = Broker['listeners'][number];
/** The history of a broker's metrics, as parallel arrays with one entry per sampling interval. */
export type History = FromSchema<typeof history>;
export type Histories = FromSchema<typeof clusterHistory>['brokers'];

export function describeCluster(signal?: AbortSignal): Promise<Cluster> {
  return get('cluster', { signal });
}

type Mirror = FromSchema<typeof mirrorList>['mirrors'][number];
export type MirrorTopic = Mirror['topics'][number];

export async function listMirrors(signal?: AbortSignal): Promise<readonly Mirror[]> {
  return (await get<FromSchema<typeof mirrorList>>('cluster/mirrors', { signal })).mirrors;
}

export function describeBroker(signal?: AbortSignal): Promise<Broker> {
  return get('broker', { signal });
}

export async function brokerHistories(signal?: AbortSignal): Promise<Histories> {
  return (await get<FromSchema<typeof clusterHistory>>('cluster/history', { signal })).brokers;
}

/** Resolves with the number of leaders elected. Rejects if an election was needed but none succeeded. */
export async function electLeaders(wanted: Partial<FromSchema<typeof election>>): Promise<number> {
  const { partitions } = await post<FromSchema<typeof elected>>('cluster/elections', wanted);
  const { length } = partitions.filter(({ error }) => error === null);
  if (length === 0 && partitions[0]?.error) throw new Error(partitions[0].error);
  return length;
}
