/**
 * A broker keeps its metric history only in memory, so the console saves a copy that it can still show after the broker
 * dies or restarts.
 */
import type { Histories, History } from '../api/cluster.ts';
import { type Figure, HOUR_S } from './timeline.ts';

/**
 * Merges two sets of histories: returns `now` plus the samples that appear only in `before` and are at most an hour
 * old.
 * @param brokers the IDs of all brokers in the cluster, including down brokers, which are missing from `now`
 */
export function withKept(before: Histories, now: Histories, brokers: readonly number[]): Histories {
  const oldest = Math.max(...now.flatMap(({ history }) => history?.seconds.slice(-1) ?? [])) - HOUR_S;
  const ids = [...new Set([...now.map(({ id }) => id), ...brokers])].sort((a, b) => a - b);
  return ids.map((id) => {
    const [kept = null, fresh = null] = [before, now].map((all) => all.find((each) => each.id === id)?.history);
    if (kept === null) return { id, history: fresh };
    const isMissing = (_: unknown, at: number): boolean =>
      kept.seconds[at]! >= oldest && kept.seconds[at]! < (fresh?.seconds[0] ?? Infinity);
    if (!kept.seconds.some(isMissing)) return { id, history: fresh };
    const { intervalMs, ...columns } = kept;
    const joined = (Object.keys(columns) as (Figure | 'seconds')[]).map((name) => [
      name,
      [...kept[name].filter(isMissing), ...(fresh?.[name] ?? [])],
    ]);
    return { id, history: { intervalMs, ...Object.fromEntries(joined) } as History };
  });
}
