import { Button } from '@mantine/core';
import { useState } from 'react';
import { type DeadLetter, type Queue, readDeadLetters, resolveDeadLetters, setDeadLetterTopic } from '../api/queues.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { count, counted } from '../format/numbers.ts';
import { clockTime, dayOf, isoTime, kindOfDay } from '../format/times.ts';
import { Danger, OpenButton } from '../parts/danger.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { DataPreview } from '../topic/data-preview.tsx';
import { TopicName } from '../topics/topic-name.tsx';
import { estimate, MessageLink } from './cells.tsx';

const REFRESH_MS = 3000;

interface DeadLettersProps {
  readonly queue: Queue;
  readonly onChange: () => void;
}

export function DeadLetters({ queue, onChange }: DeadLettersProps) {
  const { deadLetterTopic: topic } = queue;
  return (
    <section className="part">
      <div className="part-head">
        <h2>Dead letters</h2>
        {topic !== null && (
          <span className="muted">
            in <a href={href(['topics', topic])}>{topic}</a>
          </span>
        )}
      </div>
      {topic === null ? (
        <NoTopic queue={queue} onChange={onChange} />
      ) : (
        <Letters
          name={queue.queue}
          total={queue.deadLetters}
          isApproximate={queue.approximate === true}
          onChange={onChange}
        />
      )}
    </section>
  );
}

function NoTopic({ queue: { queue: name, attempts }, onChange }: DeadLettersProps) {
  const [topic, setTopic] = useState<string>();
  const close = (): void => setTopic(undefined);
  if (attempts === null) return <p className="muted">You are not authorized to view the settings of this queue.</p>;
  return (
    <div className="hint">
      <p>A record that is rejected, or fails {attempts} times, is discarded.</p>
      {canWrite && (
        <Button variant="default" onClick={() => setTopic(`dlq.${name.replace(/[^\w.-]/g, '-')}`)}>
          Keep dead letters
        </Button>
      )}
      {topic !== undefined && (
        <PlanDialog
          title="Keep dead letters"
          verb="Save"
          input={topic}
          send={(confirmation) => setDeadLetterTopic(name, topic, confirmation)}
          onApplied={onChange}
          onClose={close}
        >
          <TopicName label="Dead-letter topic" name={topic} onChange={setTopic} />
        </PlanDialog>
      )}
    </div>
  );
}

interface LettersProps {
  readonly name: string;
  readonly total: number | null;
  readonly isApproximate: boolean;
  readonly onChange: () => void;
}

/** A page after the first: its cursor, and the number of dead letters before it. */
interface LaterPage {
  readonly after: string;
  readonly before: number;
}

function Letters({ name, total, isApproximate, onChange }: LettersProps) {
  const [pages, setPages] = useState<readonly LaterPage[]>([]);
  const { after, before = 0 } = pages.at(-1) ?? {};
  const load = (signal: AbortSignal) => readDeadLetters(name, after, signal);
  const { data, failure, reload } = useLoaded(`dead letters ${after} ${name}`, load, REFRESH_MS);
  const [ticked, setChecked] = useState<readonly string[]>([]);
  const [asked, setAsked] = useState<{ action: 'retry' | 'discard'; ids: readonly string[] | undefined }>();
  const [warning, setWarning] = useState<string>();
  const letters = data?.deadLetters ?? [];
  // Someone else may have retried or discarded a ticked dead letter.
  const checked = ticked.filter((id) => letters.some((each) => each.id === id));
  const next = data?.next ?? undefined;
  const close = (): void => setAsked(undefined);
  const turnTo = (visited: readonly LaterPage[]): void => {
    setChecked([]);
    setPages(visited);
  };
  const isEmpty = data !== undefined && letters.length === 0 && next === undefined;
  // The last page becomes empty once its dead letters have been retried or discarded.
  if (isEmpty && pages.length > 0) turnTo(pages.slice(0, -1));
  const position = rangeOf(before, letters.length, next === undefined, total, isApproximate);
  const onResolved = (resolved: { count: number; warning?: string } | undefined): void => {
    setWarning(resolved?.warning);
    notify(`${counted(resolved?.count ?? 0, 'dead letter')} ${asked?.action === 'retry' ? 'retried' : 'discarded'}`);
    // After all of them, the earlier pages are gone too.
    turnTo(asked?.ids === undefined ? [] : pages);
    reload();
    onChange();
  };
  const selection: Column<DeadLetter> = {
    title: 'Select',
    cell: ({ id }) => (
      <input
        type="checkbox"
        className="letter-check"
        aria-label={`Select dead letter ${id}`}
        checked={checked.includes(id)}
        onChange={({ target }) => setChecked(target.checked ? [...checked, id] : checked.filter((each) => each !== id))}
      />
    ),
  };
  const ids = checked.length > 0 ? checked : undefined;
  return (
    <>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {warning !== undefined && <Danger>Warning: {warning}.</Danger>}
      {isEmpty && <p className="muted">None.</p>}
      {letters.length > 0 && (
        <DataTable
          label="Dead letters"
          columns={canWrite ? [selection, ...columns] : columns}
          rows={letters}
          keyOf={({ id }) => id}
        />
      )}
      <div className="hint letter-actions">
        {canWrite &&
          letters.length > 0 &&
          (['retry', 'discard'] as const).map((action) => (
            <OpenButton key={action} isDangerous={action === 'discard'} onClick={() => setAsked({ action, ids })}>
              {TITLES[action]} {ids === undefined ? 'all' : 'selected'}
            </OpenButton>
          ))}
        {letters.length > 0 && (after ?? next) !== undefined && <span className="muted">{position}</span>}
        {after !== undefined && (
          <Button variant="default" onClick={() => turnTo(pages.slice(0, -1))}>
            Previous page
          </Button>
        )}
        {next !== undefined && (
          <Button
            variant="default"
            onClick={() => turnTo([...pages, { after: next, before: before + letters.length }])}
          >
            Next page
          </Button>
        )}
      </div>
      {asked !== undefined && (
        <PlanDialog
          title={`${TITLES[asked.action]} ${asked.ids === undefined ? 'all dead letters' : counted(asked.ids.length, 'dead letter')}?`}
          verb={TITLES[asked.action]}
          isDangerous={asked.action === 'discard'}
          send={(confirmation) => resolveDeadLetters(name, asked.action, asked.ids, confirmation)}
          onApplied={onResolved}
          onClose={close}
        />
      )}
    </>
  );
}

/** @param before how many dead letters preceded this page when it was opened. Some may have been resolved since */
function rangeOf(before: number, shown: number, isLast: boolean, total: number | null, isApproximate: boolean): string {
  if (total === null) return `${count(before + 1)} to ${count(before + shown)}`;
  const others = Math.max(0, total - shown);
  const start = isLast && !isApproximate ? others : Math.min(before, others);
  return `${count(start + 1)} to ${count(start + shown)} of ${estimate(others + shown, isApproximate)}`;
}

const TITLES = { retry: 'Retry', discard: 'Discard' };

const columns: Column<DeadLetter>[] = [
  {
    title: 'Dead-lettered',
    isMinor: true,
    cell: ({ deadLetteredAt: timestamp }) => (
      <time className="one-line" dateTime={isoTime(timestamp)} title={isoTime(timestamp)}>
        {kindOfDay(timestamp, Date.now()) !== 'today' && `${dayOf(timestamp)} `}
        {clockTime(timestamp).slice(0, 8)}
      </time>
    ),
  },
  {
    title: 'Record',
    isMinor: true,
    cell: ({ topic, partition, offset }) => <MessageLink topic={topic} partition={partition} offset={offset} />,
  },
  {
    title: 'Value',
    isWide: true,
    cell: ({ value }) => (
      <code className="value">
        <DataPreview data={value} search="" />
      </code>
    ),
  },
  { title: 'Attempts', isNumber: true, isMinor: true, cell: ({ deliveryCount }) => deliveryCount },
  { title: 'Error', cell: ({ error }) => <span className="handler-error">{error ?? 'none reported'}</span> },
];
