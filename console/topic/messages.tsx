/** A topic's Messages tab: the toolbar, the list and the details panel. */
import { Button } from '@mantine/core';
import { type ReactNode, useEffect, useLayoutEffect, useMemo, useSyncExternalStore } from 'react';
import { someOf } from '../../src/common/text/wording.ts';
import { plainSchemaHint } from '../../src/services/records/search/plain-schema-hint.ts';
import { idOf, type Message, type Oversized } from '../api/messages.ts';
import type { TopicDetails } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { areBinary } from '../format/binary.ts';
import { Failure } from '../parts/failure.tsx';
import { undecodedNote } from './all-matches.ts';
import { Download } from './download.tsx';
import { ListEnd } from './list-end.tsx';
import { MessageDetails } from './message-details.tsx';
import { type ListState, MessageList } from './message-list.ts';
import { type Binary, MessageTable } from './message-table.tsx';
import { Toolbar } from './toolbar.tsx';
import { closeMessage, openMessage, useOpenMessage } from './use-open-message.ts';
import { useChoice, useView } from './use-view.ts';

interface MessagesProps {
  readonly topic: string;
  /** The topic details, which the parent page keeps up to date. */
  readonly details: TopicDetails | undefined;
  /** Incremented whenever this page sends or deletes messages, to trigger a reload. */
  readonly sent: number;
  readonly onSendAgain: (message: Message) => void;
}

export function Messages({ topic, details, sent, onSendAgain }: MessagesProps) {
  const [choice, choose] = useChoice();
  const view = useView(choice);
  const list = useMemo(() => new MessageList(topic, view), [topic, view]);
  const state = useSyncExternalStore(list.subscribe, list.state);
  const showsNewest = view.order === 'newest' && (view.since ?? view.until) === undefined;
  const wantsLive = showsNewest && choice.live !== '';
  const load = (): void => void (wantsLive ? list.follow() : list.open());
  // biome-ignore lint/correctness/useExhaustiveDependencies: reload to show a message sent from this page
  useLayoutEffect(load, [list, sent]);
  useLayoutEffect(() => () => list.close(), [list]);
  useEffect(() => void (details && list.keepUpWith(details)), [list, details]);

  const { messages, failure } = state;
  const selected = useOpenMessage(topic, state.topicId, messages, state.start);
  const [keys, values] = useMemo(
    () => [areBinary(messages.map(({ key }) => key)), areBinary(messages.map(({ value }) => value))],
    [messages],
  );
  const binary = useMemo(() => ({ keys, values }), [keys, values]);
  const fresh = showsNewest && view.search === '' && !state.isLive ? countSince(state.end, details) : 0;
  const setLive = (isLive: boolean): void => {
    const newest = isLive && !showsNewest ? ({ from: 'newest', offset: '', time: '', until: '' } as const) : {};
    choose({ ...newest, live: isLive ? 'true' : '' });
    if (!isLive) list.unfollow();
    else if (showsNewest) void list.follow();
  };
  const at = selected === undefined ? -1 : messages.findIndex((message) => idOf(message) === idOf(selected));
  const [previous, next] = at < 0 ? [] : [messages[at - 1], messages[at + 1]];
  return (
    <>
      <Toolbar
        choice={choice}
        choose={choose}
        partitions={details?.partitions ?? []}
        messages={messages}
        isLive={state.isLive}
        onLive={setLive}
      >
        <Download
          key={topic}
          topic={topic}
          view={view}
          isEmpty={messages.length === 0 && !state.isLoading && !state.more}
        />
      </Toolbar>
      {state.endNote !== undefined && !state.isLive && <Warning>{state.endNote}</Warning>}
      {state.hints.map((hint) => (
        <Warning key={hint}>{hint === plainSchemaHint(topic) ? <BinaryHint topic={topic} /> : hint}</Warning>
      ))}
      <Undecoded topic={topic} state={state} binary={binary} />
      <TooLarge topic={topic} messages={state.oversized} />
      <Skipped partitions={state.skipped} details={details} onReload={load} />
      <div className={selected === undefined ? 'messages' : 'messages with-details'}>
        <div className="message-list">
          <MessageTable
            messages={messages}
            search={view.search}
            binary={binary}
            selected={selected}
            onSelect={openMessage}
            fresh={fresh}
            onRefresh={() => list.open()}
          />
          {failure !== undefined && <Failure failure={failure} retry={load} />}
          <ListEnd state={state} view={view} topic={details} onMore={() => list.more()} onPause={() => list.pause()} />
        </div>
        {selected !== undefined && (
          <MessageDetails
            message={selected}
            binary={binary}
            onPrevious={previous && (() => openMessage(previous))}
            onNext={next && (() => openMessage(next))}
            onSendAgain={() => onSendAgain(selected)}
            onClose={closeMessage}
          />
        )}
      </div>
    </>
  );
}

function Warning({ children }: { readonly children: ReactNode }) {
  return (
    <p className="alarm warning list-note" role="status">
      {children}
    </p>
  );
}

/** Replaces the broker's hint, which names a command. */
function BinaryHint({ topic }: { readonly topic: string }) {
  return (
    <>
      Binary values without a schema ID were searched only as bytes. If they are Protobuf or Avro,{' '}
      <a href={href(['topics', topic, 'schemas'])}>set their schema</a>.
    </>
  );
}

interface UndecodedProps {
  readonly topic: string;
  readonly state: ListState;
  readonly binary: Binary;
}

/** Says why messages are not decoded, and leads to the place where their schema is set. */
function Undecoded({ topic, state, binary }: UndecodedProps) {
  // The live tail has no pages, so it reports only with each message.
  const listed = state.messages.filter(({ decodeError }) => decodeError !== undefined);
  const first = state.firstUndecoded ?? (listed[0] && { ...listed[0], detail: listed[0].decodeError! });
  const schemas = href(['topics', topic, 'schemas']);
  if (first !== undefined) {
    return (
      <Warning>
        {undecodedNote(Math.max(state.undecoded, listed.length), first)} <a href={schemas}>Check the schemas</a>
      </Warning>
    );
  }
  if (!canWrite || state.hints.includes(plainSchemaHint(topic)) || !(binary.values || binary.keys)) return null;
  return (
    <p className="muted list-note">
      If the binary {binary.values ? 'values' : 'keys'} are Protobuf or Avro, <a href={schemas}>set their schema</a> to
      read them.
    </p>
  );
}

function TooLarge({ topic, messages }: { readonly topic: string; readonly messages: readonly Oversized[] }) {
  const [first] = messages;
  if (first === undefined) return null;
  return (
    <Warning>
      Too large to list or search (partition:offset): {someOf(messages.map(idOf))}. To read such a record, run{' '}
      <code>{`samsa consume ${topic} -p ${first.partition} -o ${first.offset} -c 1`}</code>.
    </Warning>
  );
}

interface SkippedProps {
  readonly partitions: readonly number[];
  readonly details: TopicDetails | undefined;
  readonly onReload: () => void;
}

/** Warns that the list is incomplete, and offers to reload it once a missing partition has a leader again. */
function Skipped({ partitions, details, onReload }: SkippedProps) {
  if (partitions.length === 0) return null;
  const isBack = details?.partitions.some((each) => each.latest !== null && partitions.includes(each.partition));
  const which =
    partitions.length === 1
      ? `partition ${partitions[0]}, which has`
      : `partitions ${partitions.join(', ')}, which have`;
  return (
    <div className="alarm warning skipped-partitions" role="status">
      <p>
        {isBack
          ? 'A partition that is missing from this list has a leader again.'
          : `This list leaves out ${which} no leader.`}
      </p>
      {isBack && (
        <Button variant="default" size="compact-sm" onClick={onReload}>
          Reload
        </Button>
      )}
    </div>
  );
}

/** The number of messages written since the list was loaded. */
function countSince(end: ReadonlyMap<number, number> | undefined, details: TopicDetails | undefined): number {
  if (end === undefined || details === undefined) return 0;
  return details.partitions.reduce((sum, { partition, lastStable }) => {
    const seen = end.get(partition);
    return seen === undefined || lastStable === null ? sum : sum + Math.max(0, lastStable - seen);
  }, 0);
}
