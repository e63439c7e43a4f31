/** The plots of a group and of a topic. They are loaded on first use, together with the plotting library. */
import { useMemo } from 'react';
import { groupHistory } from '../api/groups.ts';
import { topicHistory } from '../api/topics.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { bytesPerSecond, count, perSecond, shortCount } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { Plot, type PlotLook } from './plot.tsx';

const REFRESH_MS = 10_000;

type Sample<Figure extends string> = { readonly timeMs: number } & Readonly<Record<Figure, number | null>>;
type Look<Figure extends string> = PlotLook & { readonly figures: readonly Figure[] };

const lagCount = (value: number): string => (value >= 100_000 ? shortCount(value) : count(value));

const OF_GROUP: readonly Look<'lag' | 'inPerSecond' | 'outPerSecond'>[] = [
  { title: 'Lag', figures: ['lag'], format: lagCount, summary: 'sum', isWhole: true },
  { title: 'Offsets', figures: ['inPerSecond', 'outPerSecond'], format: perSecond, summary: ['in', 'out'] },
];

const OF_TOPIC: readonly Look<'messagesIn' | 'bytesIn' | 'bytesOut'>[] = [
  { title: 'Records in', figures: ['messagesIn'], format: perSecond, summary: 'sum' },
  { title: 'Bytes', figures: ['bytesIn', 'bytesOut'], format: bytesPerSecond, summary: ['in', 'out'], isBytes: true },
];

export default function HistoryPlots({ of, name }: { readonly of: 'group' | 'topic'; readonly name: string }) {
  return of === 'group' ? (
    <Plots subject={`group ${name}`} looks={OF_GROUP} load={(signal) => groupHistory(name, signal)} />
  ) : (
    <Plots subject={`topic ${name}`} looks={OF_TOPIC} load={(signal) => topicHistory(name, signal)} />
  );
}

interface PlotsProps<Figure extends string> {
  readonly subject: string;
  readonly looks: readonly Look<Figure>[];
  readonly load: (signal: AbortSignal) => Promise<readonly Sample<Figure>[]>;
}

function Plots<Figure extends string>({ subject, looks, load }: PlotsProps<Figure>) {
  const { data: samples, failure } = useLoaded(`history of ${subject}`, load, REFRESH_MS);
  const plots = useMemo(() => {
    const all = samples ?? [];
    const seconds = all.map(({ timeMs }) => timeMs / 1000);
    return looks.map((look) => ({
      look,
      seconds,
      lines: look.figures.map((_, at) => at + 1),
      columns: look.figures.map((figure) => all.map((sample): number | null => sample[figure])),
    }));
  }, [samples, looks]);
  return (
    <>
      {failure !== undefined && <Failure failure={failure} />}
      <div className="plots">
        {plots.map((plot) => (
          <Plot key={plot.look.title} {...plot} />
        ))}
      </div>
    </>
  );
}
