import { Button, Switch, Tabs } from '@mantine/core';
import { useRef, useState } from 'react';
import type { ApplicationFinding } from '../api/diagnostics.ts';
import { type Message, withHeadersInOrder } from '../api/messages.ts';
import type { Confirmation } from '../api/plans.ts';
import { readPlainSchemas, setPlainSchema } from '../api/schemas.ts';
import { deleteTopic, describeTopic, emptyTopic, offsetsIn, pathOf, type TopicDetails } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { go, href, place } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { Configs } from '../configs/configs.tsx';
import { ApplicationFindings, useFindings } from '../findings/application-findings.tsx';
import { count, counted } from '../format/numbers.ts';
import { OpenButton } from '../parts/danger.tsx';
import { Failure } from '../parts/failure.tsx';
import { LastHour } from '../parts/last-hour.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { TopicMark } from '../parts/topic-mark.tsx';
import { QueueTopicWarning } from '../queues/topic-warning.tsx';
import { TopicSchemas } from '../schemas/topic-schemas.tsx';
import { Messages } from './messages.tsx';
import { Partitions } from './partitions.tsx';
import { Readers } from './readers.tsx';
import { SendMessage } from './send-message.tsx';

const REFRESH_MS = 2000;

interface TopicPageProps {
  readonly name: string;
  readonly tab: string | undefined;
}

export function TopicPage({ name, tab = 'messages' }: TopicPageProps) {
  const {
    data: topic,
    failure,
    reload,
  } = useLoaded(`topic ${name}`, (signal) => describeTopic(name, signal), REFRESH_MS);
  /** The message being composed: a new message, or an existing one to resend. */
  const [draft, setDraft] = useState<Message | 'new'>();
  const [sent, setSent] = useState(0);
  const [asked, setAsked] = useState<'empty' | 'delete'>();
  const findings = useFindings({ topic: name });
  const hasExisted = useRef(false);
  hasExisted.current ||= topic !== undefined;
  const isGone = topic === undefined && failure !== undefined;
  const openTab = (next: string | null): void => {
    // The query holds the message search, which must survive a visit to another tab.
    const query = { ...Object.fromEntries(place().query), filter: null };
    go(['topics', name, ...(next === 'messages' ? [] : [String(next)])], query);
  };
  const sendAgain = (message: Message): void => {
    withHeadersInOrder(message).then(setDraft, (cause: Error) => notify(cause.message));
  };
  const refresh = (): void => {
    setSent((before) => before + 1);
    reload();
  };
  // Refresh after a failure too, because some partitions may have been emptied.
  const empty = (confirmation: Confirmation) =>
    emptyTopic(name, confirmation).finally(() => 'plan' in confirmation && refresh());
  const hasOpenTransaction = topic?.partitions.some(({ lastStable, latest }) => lastStable !== latest);
  const title = (
    <PageTitle title={name}>
      <a className="parent" href={href(['topics'])}>
        Topics
      </a>{' '}
      {name}
    </PageTitle>
  );
  if (isGone && !hasExisted.current) {
    return (
      <>
        <div className="page-head">{title}</div>
        <Failure failure={failure} retry={reload} />
      </>
    );
  }
  return (
    <>
      <div className="page-head">
        {title}
        <TopicMark topic={topic} />
        <span className="facts">{topic !== undefined && factsOf(topic, findings)}</span>
        {canWrite && !isGone && topic?.internal !== true && (
          <div className="actions">
            <OpenButton isDangerous onClick={() => setAsked('empty')}>
              Empty
            </OpenButton>
            <OpenButton isDangerous onClick={() => setAsked('delete')}>
              Delete
            </OpenButton>
            <Button onClick={() => setDraft('new')}>Send record</Button>
          </div>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      <ApplicationFindings findings={findings} />
      {/* The tabs of a deleted topic stay mounted, so that an open dialog keeps its input and can report the deletion. */}
      <Tabs value={tab} onChange={openTab} keepMounted={false} {...(isGone && { display: 'none' })}>
        <Tabs.List>
          <Tabs.Tab value="messages">Records</Tabs.Tab>
          <Tabs.Tab value="traffic">Traffic</Tabs.Tab>
          <Tabs.Tab value="groups">Groups</Tabs.Tab>
          <Tabs.Tab value="partitions">Partitions</Tabs.Tab>
          <Tabs.Tab value="schemas">Schemas</Tabs.Tab>
          <Tabs.Tab value="configs">Configs</Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="messages">
          <Messages topic={name} details={topic} sent={sent} onSendAgain={sendAgain} />
        </Tabs.Panel>
        <Tabs.Panel value="traffic">
          <LastHour of="topic" name={name} />
        </Tabs.Panel>
        <Tabs.Panel value="groups">
          <Readers topic={name} />
        </Tabs.Panel>
        <Tabs.Panel value="partitions">
          {topic !== undefined && <Partitions key={topic.topicId} topic={topic} onChanged={reload} />}
        </Tabs.Panel>
        <Tabs.Panel value="schemas">
          {topic !== undefined && <TopicSchemas topic={name} topicId={topic.topicId} />}
        </Tabs.Panel>
        <Tabs.Panel value="configs">
          {topic !== undefined && <Configs key={topic.topicId} owner={pathOf(name)} name={name} />}
        </Tabs.Panel>
      </Tabs>
      {draft !== undefined && (
        <SendMessage
          topic={name}
          original={draft === 'new' ? undefined : draft}
          onClose={() => setDraft(undefined)}
          onSent={refresh}
        />
      )}
      {asked === 'empty' && (
        <PlanDialog
          title={`Empty ${name}?`}
          verb="Delete all records"
          isDangerous
          send={empty}
          details={() => <QueueTopicWarning topic={name} />}
          onApplied={() => notify(hasOpenTransaction ? `Emptied ${name} up to an open transaction` : `Emptied ${name}`)}
          onClose={() => setAsked(undefined)}
        />
      )}
      {asked === 'delete' && <DeleteTopic name={name} onClose={() => setAsked(undefined)} />}
    </>
  );
}

/** A plain schema without a topic ID would also apply to a new topic with this name. */
function DeleteTopic({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
  const { data: saved = {} } = useLoaded(`plain schemas of ${name}`, (signal) => readPlainSchemas(name, signal));
  const [removesSchemas, setRemovesSchemas] = useState(true);
  const scopes = Object.keys(saved).filter((scope) => saved[scope]!.topicId === undefined);
  const finish = async (): Promise<void> => {
    await Promise.all(scopes.map((scope) => removesSchemas && setPlainSchema(scope, null))).catch((cause: Error) =>
      notify(`The plain schema was not removed: ${cause.message}`),
    );
    notify(`Deleted ${name}`);
    go(['topics']);
  };
  return (
    <PlanDialog
      title={`Delete ${name}?`}
      verb="Delete topic"
      isDangerous
      send={(confirmation) => deleteTopic(name, confirmation)}
      details={() => <QueueTopicWarning topic={name} />}
      onApplied={() => void finish()}
      onClose={onClose}
    >
      {scopes.length > 0 && (
        <Switch
          label="Also remove its plain schema, which would apply to a new topic with this name"
          checked={removesSchemas}
          onChange={(event) => setRemovesSchemas(event.currentTarget.checked)}
        />
      )}
    </PlanDialog>
  );
}

function factsOf(topic: TopicDetails, findings: readonly ApplicationFinding[]): string {
  // The list shows what a read_committed consumer would receive.
  const hidden = topic.partitions.reduce((sum, { partition, latest }) => {
    const offset = findings.find((each) => each.code === 'open-transaction' && each.partition === partition)?.offset;
    return sum + (latest === null ? 0 : Math.max(0, latest - (offset ?? latest)));
  }, 0);
  const offsets = allOffsets(topic);
  const ofThem = hidden === 0 ? '' : `, ${count(hidden)} of them hidden by an open transaction`;
  return `${topic.offline > 0 ? 'At least ' : ''}${counted(offsets, offsets === 0 ? 'record' : 'offset')} in ${counted(topic.partitions.length, 'partition')}${ofThem}`;
}

function allOffsets({ partitions }: TopicDetails): number {
  return partitions.reduce((sum, partition) => sum + (offsetsIn(partition) ?? 0), 0);
}
