import { Button, Modal } from '@mantine/core';
import { useState } from 'react';
import { idOf } from '../api/messages.ts';
import { type DeadLetter, type Queue, readDeadLetters, sendBack, setDeadLetterTopic } from '../api/queues.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { clockTime, dayOf, isoTime, kindOfDay } from '../format/times.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Form } from '../parts/form.tsx';
import { DataPreview } from '../topic/data-preview.tsx';
import { TopicName } from '../topics/topic-name.tsx';
import { MessageLink } from './cells.tsx';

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
      {topic === null ? <NoTopic queue={queue} onChange={onChange} /> : <Letters name={queue.queue} topic={topic} />}
    </section>
  );
}

function NoTopic({ queue: { queue: name, attempts }, onChange }: DeadLettersProps) {
  const [topic, setTopic] = useState<string>();
  const close = (): void => setTopic(undefined);
  if (attempts === null) return <p className="muted">You are not authorized to view the settings of this queue.</p>;
  const save = async (chosen: string): Promise<void> => {
    await setDeadLetterTopic(name, chosen);
    close();
    onChange();
  };
  return (
    <div className="hint">
      <p>A message that is rejected, or fails {attempts} times, is discarded.</p>
      {canWrite && (
        <Button variant="default" onClick={() => setTopic(`dlq.${name.replace(/[^\w.-]/g, '-')}`)}>
          Keep dead letters
        </Button>
      )}
      {topic !== undefined && (
        <Modal opened onClose={close} title="Keep dead letters">
          <Form action="Save" onSubmit={() => save(topic)} onClose={close}>
            <TopicName label="Dead-letter topic" name={topic} onChange={setTopic} />
          </Form>
        </Modal>
      )}
    </div>
  );
}

function Letters({ name, topic }: { readonly name: string; readonly topic: string }) {
  const load = (signal: AbortSignal) => readDeadLetters(name, topic, signal);
  const { data, failure, reload } = useLoaded(`dead letters ${topic} ${name}`, load, REFRESH_MS);
  const letters = data?.letters;
  const [chosen, setChosen] = useState<DeadLetter>();
  const close = (): void => setChosen(undefined);
  const send = async (letter: DeadLetter): Promise<void> => {
    const written = await sendBack(name, letter);
    sessionStorage.setItem(markOf(letter), '');
    notify(`Sent back to ${written.topic} as ${idOf(written)}`);
    close();
  };
  const action: Column<DeadLetter> = {
    title: 'Action',
    isNumber: true,
    cell: (letter) =>
      sessionStorage.getItem(markOf(letter)) === null ? (
        <Button variant="default" size="compact-sm" onClick={() => setChosen(letter)}>
          Send back
        </Button>
      ) : (
        <span className="badge good">sent back</span>
      ),
  };
  return (
    <>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {letters?.length === 0 && data?.hasMore === false && <p className="muted">None.</p>}
      {letters !== undefined && letters.length > 0 && (
        <DataTable
          label="Dead letters"
          columns={canWrite ? [...columns, action] : columns}
          rows={letters}
          keyOf={idOf}
        />
      )}
      {data?.hasMore === true && <p className="muted">Older messages of {topic} are not shown.</p>}
      {chosen !== undefined && (
        <Modal opened onClose={close} title="Send this message back?">
          <Form action="Send back" onSubmit={() => send(chosen)} onClose={close}>
            <p>
              It is written to {chosen.from.topic} again, so other groups on that topic also receive it twice. The dead
              letter stays in {topic}.
            </p>
          </Form>
        </Modal>
      )}
    </>
  );
}

/**
 * The session storage key that marks a dead letter as sent back. The log is immutable, so the mark exists only in this
 * tab.
 */
function markOf(letter: DeadLetter): string {
  return `sent back ${letter.topic} ${idOf(letter)} ${letter.timestamp}`;
}

function reasonOf({ reason, deliveryCount }: DeadLetter): string {
  if (/rejected/.test(reason)) return 'rejected';
  return /delivery count/.test(reason) ? `failed ${deliveryCount === 1 ? 'once' : `${deliveryCount} times`}` : reason;
}

const columns: Column<DeadLetter>[] = [
  {
    title: 'Dead-lettered',
    isMinor: true,
    cell: ({ timestamp }) => (
      <time className="one-line" dateTime={isoTime(timestamp)} title={isoTime(timestamp)}>
        {kindOfDay(timestamp, Date.now()) !== 'today' && `${dayOf(timestamp)} `}
        {clockTime(timestamp).slice(0, 8)}
      </time>
    ),
  },
  { title: 'Message', isMinor: true, cell: ({ from }) => <MessageLink {...from} /> },
  {
    title: 'Value',
    isWide: true,
    cell: ({ value }) => (
      <code className="value">
        <DataPreview data={value} search="" />
      </code>
    ),
  },
  { title: 'Reason', cell: reasonOf },
];
