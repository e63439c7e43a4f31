import { useMemo } from 'react';
import { brokerHistories } from '../api/cluster.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { bytes, milliseconds, rate, shortCount } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { colourOf, Plot, type PlotLook } from './plot.tsx';
import { type Figure, timelineOf } from './timeline.ts';

const REFRESH_MS = 10_000;

const perSecond = (value: number): string => `${value >= 10_000 ? shortCount(value) : rate(value)}/s`;
const bytesPerSecond = (value: number): string => `${bytes(value)}/s`;

const PLOTS: readonly (PlotLook & { readonly figure: Figure })[] = [
  { figure: 'messagesIn', title: 'Messages in', format: perSecond, summary: 'sum' },
  { figure: 'bytesIn', title: 'Bytes in', format: bytesPerSecond, summary: 'sum', isBytes: true },
  { figure: 'bytesOut', title: 'Bytes out', format: bytesPerSecond, summary: 'sum', isBytes: true },
  { figure: 'produceMs', title: 'Produce time, p99', format: milliseconds, summary: 'highest' },
  { figure: 'fetchMs', title: 'Fetch time, p99', format: milliseconds, summary: 'highest' },
  { figure: 'residentBytes', title: 'Memory', format: bytes, summary: 'sum', isBytes: true },
];

/** Charts of the last hour, with one line per broker. */
export function Activity() {
  const { data: brokers, failure } = useLoaded('histories', brokerHistories, REFRESH_MS);
  const { ids, plots } = useMemo(() => {
    const known = brokers?.flatMap(({ id, history }) => (history === null ? [] : [{ id, history }])) ?? [];
    const { seconds, columns } = timelineOf(known.map(({ history }) => history));
    return {
      ids: known.map(({ id }) => id),
      plots: PLOTS.map((look) => ({ look, seconds, columns: columns(look.figure) })),
    };
  }, [brokers]);
  if (failure !== undefined) return <Failure failure={failure} />;
  if (brokers === undefined) return null;
  const silent = brokers.filter(({ history }) => history === null).map(({ id }) => id);
  return (
    <section className="part">
      <div className="legend">
        <h2>The last hour</h2>
        {brokers.length > 1 &&
          ids.map((id) => (
            <span key={id} className={`series ${colourOf(id)}`}>
              broker {id}
            </span>
          ))}
        {silent.length > 0 && (
          <span className="muted">
            No metrics from broker {silent.join(', ')}: history requires Samsa with HTTP enabled.
          </span>
        )}
      </div>
      <div className="plots">
        {plots.map(({ look, ...data }) => (
          <Plot key={`${look.figure} ${ids}`} look={look} brokers={ids} {...data} />
        ))}
      </div>
    </section>
  );
}
