import { useMemo } from 'react';
import { brokerHistories, type Cluster, type Histories } from '../api/cluster.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { bytes, bytesPerSecond, milliseconds, perSecond } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { withKept } from './kept-histories.ts';
import { colourOf, Plot, type PlotLook } from './plot.tsx';
import { type Figure, timelineOf } from './timeline.ts';

const REFRESH_MS = 10_000;

const PLOTS: readonly (PlotLook & { readonly figure: Figure })[] = [
  { figure: 'messagesIn', title: 'Records in', format: perSecond, summary: 'sum' },
  { figure: 'bytesIn', title: 'Bytes in', format: bytesPerSecond, summary: 'sum', isBytes: true },
  { figure: 'bytesOut', title: 'Bytes out', format: bytesPerSecond, summary: 'sum', isBytes: true },
  { figure: 'produceMs', title: 'Produce time, p99', format: milliseconds, summary: 'highest' },
  { figure: 'fetchMs', title: 'Fetch time, p99', format: milliseconds, summary: 'highest' },
  { figure: 'residentBytes', title: 'Memory', format: bytes, summary: 'sum', isBytes: true },
];

/**
 * Loads the brokers' metric histories, and merges in the samples that this browser tab received earlier. Those are kept
 * in session storage, so that they survive a page reload.
 */
async function loadHistories({ clusterId, nodes }: Cluster, signal: AbortSignal): Promise<Histories> {
  const fresh = await brokerHistories(signal);
  const key = `histories ${clusterId}`;
  const brokers = nodes.flatMap(({ id, roles }) => (roles.includes('broker') ? [id] : []));
  let all = fresh;
  try {
    all = withKept(JSON.parse(sessionStorage.getItem(key) ?? '[]'), fresh, brokers);
    sessionStorage.setItem(key, JSON.stringify(all));
  } catch {
    // Ignore the error if session storage is disabled or full, because the data from the running brokers can still be
    // shown.
  }
  return all;
}

/** Charts of the last hour, with one line per broker. */
export function Activity({ cluster }: { readonly cluster: Cluster }) {
  const { data: brokers, failure } = useLoaded('histories', (signal) => loadHistories(cluster, signal), REFRESH_MS);
  const { ids, plots } = useMemo(() => {
    const known = brokers?.flatMap(({ id, history }) => (history === null ? [] : [{ id, history }])) ?? [];
    const { seconds, columns } = timelineOf(known.map(({ history }) => history));
    return {
      ids: known.map(({ id }) => id),
      plots: PLOTS.map((look) => ({ look, seconds, columns: columns(look.figure) })),
    };
  }, [brokers]);
  if (brokers === undefined) return failure === undefined ? null : <Failure failure={failure} />;
  const isDown = (id: number): boolean => cluster.nodes.some((node) => node.id === id && node.state !== 'up');
  const silent = brokers.filter(({ id, history }) => history === null && !isDown(id)).map(({ id }) => id);
  return (
    <section className="part">
      <div className="legend">
        <h2>The last hour</h2>
        {brokers.length > 1 &&
          ids.map((id) => (
            <span key={id} className={`series ${colourOf(id)}`}>
              broker {id}
              {isDown(id) && ' (down)'}
            </span>
          ))}
        {silent.length > 0 && (
          <span className="muted">
            No metrics from broker {silent.join(', ')}: history requires Samsa with HTTP enabled.
          </span>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} />}
      <div className="plots">
        {plots.map(({ look, ...data }) => (
          <Plot key={`${look.figure} ${ids}`} look={look} lines={ids} {...data} />
        ))}
      </div>
    </section>
  );
}
