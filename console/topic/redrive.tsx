/** The dialog that counts all messages of a view, and then sends copies of them to a topic. */
import { Modal, NativeSelect } from '@mantine/core';
import { useEffect, useId, useRef, useState } from 'react';
import { idOf, type Message, originalTopicOf, produceCopies } from '../api/messages.ts';
import { listTopicNames } from '../api/topics.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { count, counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { Form } from '../parts/form.tsx';
import { allMatches } from './all-matches.ts';
import type { View } from './message-list.ts';

/** At up to three bytes per character, a request stays below the default `http.request.max.bytes`. */
const REQUEST_CHARACTERS = 1_000_000;

interface RedriveProps {
  readonly topic: string;
  readonly view: View;
  readonly onClose: () => void;
}

export function Redrive({ topic, view, onClose }: RedriveProps) {
  const [status, setStatus] = useState('Counting');
  // The key is unique, so that the cached matches of another search can never be sent.
  const { data: matches, failure } = useLoaded(useId(), (signal) => countMatches(topic, view, signal, setStatus));
  const { data: topics = [] } = useLoaded('topic names', listTopicNames);
  const { total = 0, origins = [] } = matches ?? {};
  const [chosen, setChosen] = useState<string>();
  const target = chosen ?? [...topics].find((name) => origins.length === 1 && name === origins[0]) ?? '';
  /** The IDs of the messages that were acknowledged, which another attempt skips. */
  const [sent] = useState(new Set<string>());
  const sending = useRef<AbortController>(undefined);
  useEffect(() => () => sending.current?.abort(new Error('You left the page.')), []);

  const sendBatch = async (batch: readonly Message[]): Promise<void> => {
    const results = await produceCopies(target, batch);
    for (const [at, { detail }] of results.entries()) if (detail === undefined) sent.add(idOf(batch[at]!));
    setStatus(`Sent ${count(sent.size)} of ${counted(total, 'message')}.`);
    const failed = results.find(({ detail }) => detail !== undefined);
    if (failed !== undefined) throw new Error(failed.detail);
  };
  const send = async (): Promise<void> => {
    sending.current = new AbortController();
    const { signal } = sending.current;
    const warn = (event: Event): void => event.preventDefault();
    addEventListener('beforeunload', warn);
    let batch: readonly Message[] = [];
    const unsent = (messages: readonly Message[]) => messages.filter((message) => !sent.has(idOf(message)));
    try {
      for await (const { messages } of matches!.read('raw', signal)) {
        for (batch of batchesOf(unsent(messages))) await sendBatch(batch);
      }
      notify(`Sent ${counted(sent.size, 'message')} to ${target}`);
      onClose();
    } catch (cause) {
      const report = `The redrive stopped after ${count(sent.size)} of ${counted(total, 'message')}${positionOf(batch, unsent(batch))}.`;
      // The dialog is gone if the user has navigated away.
      if (signal.aborted) notify(report);
      throw new Error(`${report} ${cause instanceof Error ? cause.message : cause}`, { cause });
    } finally {
      sending.current = undefined;
      removeEventListener('beforeunload', warn);
    }
  };
  const cancel = (): void => (sending.current ? sending.current.abort(new Error('You cancelled it.')) : onClose());
  const action = `Send ${sent.size > 0 ? 'the remaining ' : ''}${counted(Math.max(0, total - sent.size), 'message')}`;
  return (
    <Modal opened onClose={cancel} title="Send to a topic">
      <Form
        action={matches === undefined ? 'Send' : action}
        isDisabled={total === 0 || target === ''}
        onSubmit={send}
        onClose={cancel}
      >
        <p role="status">{status}</p>
        {origins.length > 1 && (
          <p>They came from {origins.length} topics. Search for a topic’s name to send only its messages.</p>
        )}
        <NativeSelect
          label="Topic"
          value={target}
          disabled={sent.size > 0}
          onChange={(event) => setChosen(event.currentTarget.value)}
          data={[
            { value: '', label: 'Choose a topic' },
            ...[...topics].filter((name) => !name.startsWith('__')).sort(),
          ]}
        />
        {failure !== undefined && <Failure failure={failure} />}
      </Form>
    </Modal>
  );
}

async function countMatches(topic: string, view: View, signal: AbortSignal, report: (status: string) => void) {
  const read = await allMatches(topic, view);
  const origins = new Set<string>();
  let total = 0;
  for await (const { messages, percent } of read('raw', signal)) {
    total += messages.length;
    for (const origin of messages.map(originalTopicOf)) if (origin !== undefined) origins.add(origin);
    report(`Counting: ${counted(total, 'message')}, ${percent}%`);
  }
  report(
    `${counted(total, 'message')} will be copied with the same keys, values and headers, and also stay in ${topic}.`,
  );
  return { read, total, origins: [...origins] };
}

function* batchesOf(messages: readonly Message[]): Generator<readonly Message[]> {
  if (messages.length > 1 && JSON.stringify(messages).length > REQUEST_CHARACTERS) {
    const middle = Math.ceil(messages.length / 2);
    yield* batchesOf(messages.slice(0, middle));
    yield* batchesOf(messages.slice(middle));
  } else if (messages.length > 0) yield messages;
}

/** Describes where in the source topic a redrive stopped, given its last batch and the unacknowledged part of it. */
function positionOf(batch: readonly Message[], unconfirmed: readonly Message[]): string {
  const [last, first] = [batch.at(-1), unconfirmed[0]];
  if (last === undefined) return '';
  const position = `, at partition ${last.partition}, offset ${first?.offset ?? last.offset + 1}`;
  return first === undefined ? position : `${position}. Up to ${count(unconfirmed.length)} more may have been written`;
}
