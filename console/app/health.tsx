/** Cluster health, shared by all pages so that problems are visible everywhere. */
import { createContext, useContext, useState } from 'react';
import { type Cluster, describeCluster } from '../api/cluster.ts';
import { ApiError } from '../api/request.ts';
import { alarmOf } from '../format/alarm.ts';
import { href } from './navigation.ts';
import { type LoadState, useLoaded } from './use-loaded.ts';

const WATCHED_MS = 1000;
const IN_BACKGROUND_MS = 3000;
/**
 * If the cluster has more replicas than this, the page polls the cluster's health less often, because the cost of a
 * health request grows with the number of replicas.
 */
const FEW_REPLICAS = 5000;

export const HealthContext = createContext<LoadState<Cluster>>({
  data: undefined,
  failure: undefined,
  reload: () => {},
});

export function useHealth(): LoadState<Cluster> {
  return useContext(HealthContext);
}

/**
 * Polls the cluster's health for the layout that all pages share. Polling stops if the user is not authorized to
 * describe the cluster.
 */
export function useLoadedHealth(isWatched: boolean): LoadState<Cluster> {
  const [isForbidden, setIsForbidden] = useState(false);
  const [slowness, setSlowness] = useState(1);
  const everyMs = isForbidden ? undefined : slowness * (isWatched ? WATCHED_MS : IN_BACKGROUND_MS);
  const health = useLoaded('cluster', describeCluster, everyMs);
  if (!isForbidden && health.failure instanceof ApiError && health.failure.status === 403) setIsForbidden(true);
  const replicas = health.data?.nodes.reduce((sum, node) => sum + node.replicas, 0) ?? 0;
  if (replicas > slowness * FEW_REPLICAS) setSlowness(Math.ceil(replicas / FEW_REPLICAS));
  return health;
}

/**
 * A one-line banner for urgent problems. Warnings, which can persist for months, are shown only on the Cluster page.
 */
export function Alarm() {
  const { data: cluster, failure } = useHealth();
  const alarm = cluster === undefined || failure !== undefined ? undefined : alarmOf(cluster);
  if (alarm === undefined) return null;
  return (
    <p className={`alarm sentence ${alarm.isProblem ? 'problem' : 'warning'}`} role="status">
      {alarm.text}. <a href={href(['cluster'])}>What to do</a>
    </p>
  );
}
