import type { broker, history } from '../../src/services/http/open-api/broker.ts';
import type { cluster, clusterHistory, mirrorList } from '../../src/services/http/open-api/cluster.ts';
import type { elected, election } from '../../src/services/http/open-api/operations.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import type { Confirmation, Planned } from './plans.ts';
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

type Elected = FromSchema<typeof elected>;

/** Rejects if an election was held but none succeeded. */
export async function electLeaders(
  wanted: Partial<FromSchema<typeof election>>,
  confirmation: Confirmation,
): Promise<Planned<Elected>> {
  const response = await post<Elected>('cluster/elections', { ...wanted, ...confirmation });
  const error = response.partitions[0]?.error;
  if (response.changed && electedCount(response) === 0 && error) throw new Error(error);
  return response;
}

export function electedCount(response: Planned<Elected>): number {
  return response?.partitions.filter(({ error }) => error === null).length ?? 0;
}
