import { type Group, listGroups } from '../api/groups.ts';
import type { QueueSummary } from '../api/queues.ts';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { nameColumn } from '../groups/group-columns.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { Count } from './cells.tsx';

const REFRESH_MS = 3000;

const FIRST_WORKER = `import { queue } from 'samsa-kafka/queue';

queue('emails').process(async (message) => {
  console.log(message.text());
});`;

export function QueuesPage() {
  const { data: groups, failure, reload } = useLoaded('groups', listGroups, REFRESH_MS, { isCached: true });
  const queues = groups?.filter(({ type }) => type === 'share');
  const matches = useFilter();
  return (
    <>
      <div className="page-head">
        <PageTitle title="Queues" />
        <span className="facts">{queues !== undefined && counted(queues.length, 'queue')}</span>
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {queues?.length === 0 && (
        <div className="first">
          <h2>There are no queues yet</h2>
          <p className="muted">
            A queue delivers each record in a topic to one worker. It appears here with its first job or worker.
          </p>
          <pre className="sample">{FIRST_WORKER}</pre>
          <p className="muted">Kafka's share consumers and curl can be workers, too.</p>
        </div>
      )}
      {queues !== undefined && queues.length > 0 && (
        <>
          <div className="bar">
            <Filter label="Filter queues" />
          </div>
          <DataTable
            label="Queues"
            columns={columns}
            rows={queues.filter(({ group }) => matches(group))}
            keyOf={({ group }) => group}
            empty="No matching queues."
          />
          {queues.some(({ queue }) => (queue?.waiting ?? null) === null) && (
            <p className="muted footnote">
              Dashes are counts that failed to load within three seconds. Open the queue to see why.
            </p>
          )}
        </>
      )}
    </>
  );
}

const columns: Column<Group>[] = [
  nameColumn('Name', 'queues'),
  {
    title: 'Workers',
    isNumber: true,
    isMinor: true,
    by: ({ members }) => members,
    cell: ({ members }) => <Count of={members} />,
  },
  countColumn('Waiting', 'waiting'),
  { ...countColumn('In flight', 'inFlight'), isMinor: true },
  { ...countColumn('Delayed', 'delayed'), isMinor: true },
  countColumn('Retrying', 'retrying'),
  countColumn('Dead letters', 'deadLetters'),
];

function countColumn(
  title: string,
  name: Exclude<keyof QueueSummary, 'deadLetterTopic' | 'approximate'>,
): Column<Group> {
  const by = ({ queue }: Group): number | null => queue?.[name] ?? null;
  const mayBeApproximate = name !== 'inFlight' && name !== 'delayed';
  return {
    title,
    isNumber: true,
    by,
    cell: (group) => <Count of={by(group)} isApproximate={mayBeApproximate && group.queue?.approximate === true} />,
  };
}
