import { listMirrors, type MirrorTopic } from '../api/cluster.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { count } from '../format/numbers.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';

const EVERY_MS = 5000;

/** Shows the topics of each mirror. Renders nothing if the cluster has no mirrors. */
export function Mirrors() {
  const { data = [] } = useLoaded('mirrors', listMirrors, EVERY_MS);
  return data.map(({ name, source, state, topics, waitingFor, problems, notes }) => (
    <section key={name} className="part">
      <h2>Mirror {name}</h2>
      <p className="muted">
        {source === null ? 'State' : `From ${source}`}: {state}
        {waitingFor !== null && `, waiting for ${waitingFor}`}. Its topics are read-only until it is promoted.
      </p>
      {[...new Set([...problems, ...topics.flatMap(({ missed }) => missed ?? []), ...notes])].map((text) => (
        <p key={text} className="note">
          {text}
        </p>
      ))}
      <DataTable label={`Topics of mirror ${name}`} columns={columns} rows={topics} keyOf={({ topic }) => topic} />
    </section>
  ));
}

const columns: Column<MirrorTopic>[] = [
  { title: 'Topic', by: ({ topic }) => topic, cell: ({ topic }) => topic },
  { title: 'State', isWide: true, cell: ({ state, problem }) => (problem === null ? state : `${state}: ${problem}`) },
  { title: 'Partitions', isNumber: true, isMinor: true, cell: ({ partitions }) => count(partitions) },
  { title: 'Lag', isNumber: true, by: ({ lag }) => lag, cell: ({ lag }) => (lag === null ? '–' : count(lag)) },
];
