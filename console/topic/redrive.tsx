/** The dialog that counts all messages of a view, and then sends copies of them to a topic. */
import { Button, Modal, NativeSelect, Switch } from '@mantine/core';
import { useEffect, useId, useRef, useState } from 'react';
import { getOrInsert, groupBy } from '../../src/common/collections/get-or-insert.ts';
import { someOf } from '../../src/common/collections/wording.ts';
import { type Message, messageOrigins, originalTopicOf, PARTITIONERS, type Placement } from '../api/messages.ts';
import { describeTopic, listTopicNames } from '../api/topics.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { count, counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { Form } from '../parts/form.tsx';
import { allMatches } from './all-matches.ts';
import { Copier, CopyError } from './copier.ts';
import type { View } from './message-list.ts';
import { openTransactionNote } from './open-transactions.ts';

const MAX_LISTED_IDS = 100;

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

  const { data: details, failure: targetFailure } = useLoaded(`redrive target ${target}`, async (signal) =>
    target === '' ? undefined : describeTopic(target, signal),
  );
  const placements = placementsFor(matches, target, details?.partitions.length ?? 0);
  const [chosenPlacement, setPlacement] = useState<string>();
  const available = placements.filter(({ disabled }) => !disabled);
  const placement = (available.find(({ value }) => value === chosenPlacement) ?? available[0]!).value;

  const [skipsRejected, setSkipsRejected] = useState(false);
  /** The final report, if messages were left out. Unlike a notice, it stays until the user closes it. */
  const [summary, setSummary] = useState<string>();
  const [copier] = useState(new Copier());
  const { sent, skipped } = copier;
  const sending = useRef<AbortController>(undefined);
  useEffect(() => () => sending.current?.abort(new Error('You left the page.')), []);

  const showProgress = (): void => setStatus(`Sent ${count(sent.size)} of ${counted(total, 'message')}.`);
  const finish = (): void => {
    const report = `Sent ${counted(sent.size, 'message')} to ${target}`;
    if (sent.size < total) {
      setSummary(`${report}. ${omissionsOf(copier, total)}`);
    } else {
      notify(report);
      onClose();
    }
  };
  const send = async (): Promise<void> => {
    sending.current = new AbortController();
    const { signal } = sending.current;
    const warn = (event: Event): void => event.preventDefault();
    addEventListener('beforeunload', warn);

    try {
      for await (const { messages } of matches!.read('raw', signal)) {
        await copier.copy(messages, { target, placement, skipsRejected, signal }).finally(showProgress);
      }
      finish();
    } catch (cause) {
      const position =
        cause instanceof CopyError
          ? `, at partition ${cause.stoppedAt.partition}, offset ${cause.stoppedAt.offset}`
          : '';
      const report = `The redrive stopped after ${count(sent.size)} of ${counted(total, 'message')}${position}.`;
      // The dialog is gone if the user has navigated away.
      if (signal.aborted) notify(report);
      throw new Error(`${report} ${cause instanceof Error ? cause.message : cause}`, { cause });
    } finally {
      sending.current = undefined;
      removeEventListener('beforeunload', warn);
    }
  };
  const cancel = (): void => (sending.current ? sending.current.abort(new Error('You cancelled it.')) : onClose());

  if (summary !== undefined) {
    return (
      <Modal opened onClose={onClose} title="Send to a topic">
        <div className="form">
          <p role="alert">{summary}</p>
          <div className="actions">
            <Button onClick={onClose}>Done</Button>
          </div>
        </div>
      </Modal>
    );
  }

  const action = `Send ${sent.size > 0 ? 'the remaining ' : ''}${counted(Math.max(0, total - sent.size - skipped.size), 'message')}`;
  return (
    <Modal opened onClose={cancel} title="Send to a topic">
      <Form
        action={matches === undefined ? 'Send' : action}
        isDisabled={total === 0 || details === undefined}
        onSubmit={send}
        onClose={cancel}
      >
        <p role="status">{status}</p>
        {matches?.endNote !== undefined && <p>{matches.endNote}</p>}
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
        <NativeSelect
          label="Partition"
          description="Match the topic’s producers, so that each key stays in one partition."
          value={placement}
          disabled={sent.size > 0}
          onChange={(event) => setPlacement(event.currentTarget.value)}
          data={placements}
        />
        <Switch
          label="Skip rejected messages"
          checked={skipsRejected}
          onChange={(event) => setSkipsRejected(event.currentTarget.checked)}
        />
        {targetFailure !== undefined && <Failure failure={targetFailure} />}
        {failure !== undefined && <Failure failure={failure} />}
      </Form>
    </Modal>
  );
}

async function countMatches(topic: string, view: View, signal: AbortSignal, report: (status: string) => void) {
  const { read, partitions } = await allMatches(topic, view);
  const origins = new Set<string>();
  const returning = new Map<string, Returning>();
  let highestPartition = 0;
  let total = 0;
  for await (const { messages, percent } of read('raw', signal)) {
    total += messages.length;
    for (const origin of messages.map(originalTopicOf)) if (origin !== undefined) origins.add(origin);
    for (const message of messages) {
      highestPartition = Math.max(highestPartition, message.partition);
      countOrigins(message, returning);
    }
    report(`Counting: ${counted(total, 'message')}, ${percent}%`);
  }
  report(
    `${counted(total, 'message')} will be copied with the same keys, values and headers, and also stay in ${topic}.`,
  );

  // Headers that name the source topic are left over from an earlier redrive.
  returning.delete(topic);
  const endNote = openTransactionNote('The redrive', partitions);
  return { read, total, origins: [...origins], returning, highestPartition, endNote };
}

/** The messages whose headers name a partition of one topic. */
interface Returning {
  messages: number;
  highestPartition: number;
}

function countOrigins(message: Message, byTopic: Map<string, Returning>): void {
  for (const [topic, [first]] of groupBy(messageOrigins(message), (origin) => origin.topic)) {
    if (first?.partition !== undefined) {
      const returning = getOrInsert(byTopic, topic, () => ({ messages: 0, highestPartition: 0 }));
      returning.messages += 1;
      returning.highestPartition = Math.max(returning.highestPartition, first.partition);
    }
  }
}

type CountedMatches = Awaited<ReturnType<typeof countMatches>>;

interface PlacementOption {
  readonly value: Placement;
  readonly label: string;
  readonly disabled?: boolean;
}

/** Lists the placements, best first. Those that need more partitions than the target has are disabled. */
function placementsFor(matches: CountedMatches | undefined, target: string, numPartitions: number): PlacementOption[] {
  const { total = 0, highestPartition = 0 } = matches ?? {};
  const options: PlacementOption[] = [
    ...PARTITIONERS,
    { value: 'same', label: 'The same partition number', disabled: highestPartition >= numPartitions },
  ];

  const returning = matches?.returning.get(target);
  if (returning !== undefined) {
    const others = total - returning.messages;
    const label =
      others === 0
        ? 'The original partition, from the header'
        : `From the header; ${count(others)} without one as the Java client`;
    options.unshift({ value: 'original', label, disabled: returning.highestPartition >= numPartitions });
  }
  return options;
}

function omissionsOf({ sent, skipped }: Copier, total: number): string {
  const sentences: string[] = [];
  if (skipped.size > 0) {
    sentences.push(
      `Skipped ${counted(skipped.size, 'rejected message')} (partition:offset): ${someOf(skipped, MAX_LISTED_IDS)}.`,
    );
  }

  const deleted = total - sent.size - skipped.size;
  if (deleted > 0) {
    sentences.push(`${counted(deleted, 'message')} had been deleted in the meantime.`);
  }
  return sentences.join(' ');
}
