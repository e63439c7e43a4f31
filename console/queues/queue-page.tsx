import { describeQueue, type Queue } from '../api/queues.ts';
import type { UnhealthyTopics } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { ApplicationFindings, useFindings } from '../findings/application-findings.tsx';
import { counted } from '../format/numbers.ts';
import { duration } from '../format/times.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { LastHour } from '../parts/last-hour.tsx';
import { TopicMark, useUnhealthyTopics } from '../parts/topic-mark.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { Count, estimate, MessageLink } from './cells.tsx';
import { DeadLetters } from './dead-letters.tsx';
import { QueueActions } from './queue-actions.tsx';

const REFRESH_MS = 2000;

export function QueuePage({ name }: { readonly name: string }) {
  const {
    data: queue,
    failure,
    reload,
  } = useLoaded(`queue ${name}`, (signal) => describeQueue(name, signal), REFRESH_MS);
  const unhealthy = useUnhealthyTopics();
  return (
    <>
      <div className="page-head">
        <PageTitle title={name}>
          <a className="parent" href={href(['queues'])}>
            Queues
          </a>{' '}
          <VisibleText text={name} />
        </PageTitle>
        <span className="facts">{queue !== undefined && factsOf(queue)}</span>
        {canWrite && queue !== undefined && <QueueActions queue={queue} onChange={reload} />}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      <ApplicationFindings findings={useFindings({ group: name })} />
      {queue !== undefined && (
        <>
          {queue.deadLetterProblem !== null && (
            <p className="alarm problem" role="status">
              <strong>Failed jobs are kept, but their dead letters cannot be written:</strong>{' '}
              <VisibleText text={queue.deadLetterProblem} />
            </p>
          )}
          {queue.deleted !== undefined && (
            <p className="alarm problem" role="status">
              <strong>Retention has deleted {counted(queue.deleted, 'unfinished record')}.</strong> Raise or remove the
              retention limits of the queue's topics.
            </p>
          )}
          <Figures queue={queue} />
          <MissingCounts queue={queue} unhealthy={unhealthy} />
          {queue.deliveredOften.length > 0 && (
            <section className="part">
              <div className="part-head">
                <h2>Retrying</h2>
                <span className="muted">
                  {(queue.retrying ?? 0) > queue.deliveredOften.length
                    ? `${queue.deliveredOften.length} of them, most attempts first`
                    : 'most attempts first'}
                </span>
              </div>
              <DataTable
                label="Retrying"
                columns={oftenColumns(queue)}
                rows={queue.deliveredOften}
                keyOf={({ topic, partition, offset }) => `${topic} ${partition} ${offset}`}
              />
            </section>
          )}
          <DeadLetters queue={queue} onChange={reload} />
          {queue.partitions.length > 0 && (
            <section className="part">
              <h2>The last hour</h2>
              <LastHour of="group" name={name} />
            </section>
          )}
          <div className="side-by-side">
            <section className="part">
              <h2>Workers</h2>
              {queue.workers.length === 0 ? (
                <p className="muted">None.</p>
              ) : (
                <DataTable
                  label="Workers"
                  columns={workerColumns}
                  rows={queue.workers}
                  keyOf={({ member }) => member}
                />
              )}
            </section>
            <section className="part">
              <h2>Partitions</h2>
              <DataTable
                label="Partitions"
                columns={partitionColumns(unhealthy)}
                rows={queue.partitions}
                keyOf={({ topic, partition }) => `${topic} ${partition}`}
                empty="The queue has not consumed from a topic yet."
              />
            </section>
          </div>
        </>
      )}
    </>
  );
}

function factsOf({ workers, attempts, lockMs }: Queue): string {
  const facts = [counted(workers.length, 'worker')];
  if (attempts !== null) facts.push(`${attempts} attempts`);
  if (lockMs !== null) facts.push(`${duration(lockMs)} lock duration`);
  return facts.join(', ');
}

function Figures({ queue }: { readonly queue: Queue }) {
  const { waiting, inFlight, retrying, delayed, deadLetters, deadLetterTopic, workers, approximate } = queue;
  const isStalled = workers.length === 0 && (waiting ?? 0) > 0;
  const figures = [
    {
      title: 'Waiting',
      value: waiting,
      approximate,
      caption: isStalled ? 'but no worker is running' : 'for a worker',
      tone: isStalled && 'warning',
    },
    { title: 'In flight', value: inFlight, caption: 'being processed' },
    { title: 'Retrying', value: retrying, approximate, caption: 'after a failed attempt', tone: 'warning' },
    { title: 'Delayed', value: delayed, caption: 'not due yet, including retries' },
    {
      title: 'Dead letters',
      value: deadLetters,
      approximate,
      caption: deadLetterTopic === null ? 'not kept' : 'rejected or failed',
      tone: 'danger',
    },
  ];
  return (
    <dl className="figures">
      {figures.map(({ title, value, caption, tone, approximate: isApproximate }) => (
        <div key={title} className={value && tone ? `figure is-${tone}` : 'figure'}>
          <dt>{title}</dt>
          <dd className="figure-value">{value === null ? '–' : estimate(value, isApproximate)}</dd>
          <dd className="muted">{caption}</dd>
        </div>
      ))}
    </dl>
  );
}

interface MissingCountsProps {
  readonly queue: Queue;
  readonly unhealthy: UnhealthyTopics | undefined;
}

/** Explains the dashes among the figures. */
function MissingCounts({ queue, unhealthy }: MissingCountsProps) {
  const { waiting, inFlight, retrying, deadLetters, deadLetterTopic, partitions } = queue;
  if (![waiting, inFlight, retrying, deadLetterTopic === null ? 0 : deadLetters].includes(null)) return null;

  const topics = new Set([...partitions.map(({ topic }) => topic), deadLetterTopic ?? '']);
  const offline = [...topics].filter((topic) => unhealthy?.get(topic)?.offline);
  const reason =
    offline.length > 0
      ? `partitions of ${offline.join(', ')} have no leader`
      : 'a topic is missing, a broker did not respond, or you are not authorized to read them';
  return <p className="note">Some counts are unknown, because {reason}.</p>;
}

type Often = Queue['deliveredOften'][number];

function oftenColumns({ attempts }: Queue): Column<Often>[] {
  return [
    { title: 'Record', cell: (message) => <MessageLink {...message} /> },
    {
      title: 'Attempts',
      cell: ({ deliveryCount }) => (
        <span className="one-line">
          {deliveryCount} {attempts !== null && <span className="muted">of {attempts}</span>}
        </span>
      ),
    },
    { title: 'State', isWide: true, cell: nowOf },
  ];
}

function nowOf({ state, dueMs }: Often): string {
  if (state === 'delayed') return `next attempt in ${duration((dueMs ?? 0) + 999)}`;
  return state === 'inFlight' ? 'being processed' : 'waiting for a worker';
}

const workerColumns: Column<Queue['workers'][number]>[] = [
  {
    title: 'Client',
    isWide: true,
    by: ({ clientId }) => clientId,
    cell: ({ clientId }) => <VisibleText text={clientId} />,
  },
  { title: 'Host', by: ({ host }) => host, cell: ({ host }) => host.replace(/^\//, '') },
  {
    title: 'In flight',
    isNumber: true,
    by: ({ inFlight }) => inFlight,
    cell: ({ inFlight }) => <Count of={inFlight} />,
  },
];

const partitionColumns = (unhealthy: UnhealthyTopics | undefined): Column<Queue['partitions'][number]>[] => [
  {
    title: 'Topic',
    isWide: true,
    by: ({ topic }) => topic,
    cell: ({ topic }) => (
      <>
        <a href={href(['topics', topic])}>{topic}</a>
        <TopicMark topic={unhealthy?.get(topic)} />
      </>
    ),
  },
  { title: 'Partition', isNumber: true, by: ({ partition }) => partition, cell: ({ partition }) => partition },
  { title: 'Offset', isNumber: true, isMinor: true, cell: ({ offset }) => <Count of={offset} /> },
  { title: 'Waiting', isNumber: true, by: ({ waiting }) => waiting, cell: ({ waiting }) => <Count of={waiting} /> },
  {
    title: 'In flight',
    isNumber: true,
    by: ({ inFlight }) => inFlight,
    cell: ({ inFlight }) => <Count of={inFlight} />,
  },
];
