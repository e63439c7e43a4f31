import { useState } from 'react';
import { age } from '../../src/client/groups/outlook.ts';
import { totalLag } from '../../src/client/groups/total-lag.ts';
import { deleteGroup, describeGroup, type GroupDetails, type GroupOffset, type Member } from '../api/groups.ts';
import type { UnhealthyTopics } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { go, href } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { ApplicationFindings, useFindings } from '../findings/application-findings.tsx';
import { count, counted } from '../format/numbers.ts';
import { OpenButton } from '../parts/danger.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { LastHour } from '../parts/last-hour.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { TopicMark, useUnhealthyTopics } from '../parts/topic-mark.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { QueuePage } from '../queues/queue-page.tsx';
import { rateColumns } from './group-columns.tsx';
import { GroupNotes } from './group-notes.tsx';
import { GroupState } from './group-state.tsx';
import { LagTrend } from './lag.tsx';
import { LeftOverOffsets } from './left-over.tsx';
import { MembersTable } from './members-table.tsx';
import { ResetOffsets, useSeenTopics } from './reset-offsets.tsx';

const REFRESH_MS = 2000;
const UNKNOWN_TOPICS =
  'The group has no members, so only the topics in which it has committed are known. ' +
  'If its consumers read other topics, choose and reset each of them too.';

interface GroupPageProps {
  readonly name: string;
}

export function GroupPage({ name }: GroupPageProps) {
  const {
    data: group,
    failure,
    reload,
  } = useLoaded(`group ${name}`, (signal) => describeGroup(name, signal), REFRESH_MS);
  const [dialog, setDialog] = useState<'reset' | 'delete'>();
  const unhealthy = useUnhealthyTopics();
  const findings = useFindings({ group: name }, { withOrdinary: true });
  const subscribed = group?.members.flatMap((member) => member.topics) ?? [];
  const committed = [...(group?.offsets ?? []), ...(group?.leftOver ?? [])].map(({ topic }) => topic);
  const topics = useSeenTopics(name, [...subscribed, ...committed]);
  const hasSeenSubscription = useSeenTopics(name, subscribed).length > 0;
  const close = (): void => setDialog(undefined);
  // A queue's offsets say nothing of its retries, and resetting or deleting it has other effects.
  if (group?.type === 'share') return <QueuePage name={name} />;
  return (
    <>
      <div className="page-head">
        <PageTitle title={name}>
          <a className="parent" href={href(['groups'])}>
            Groups
          </a>{' '}
          <VisibleText text={name} />
        </PageTitle>
        {group !== undefined && <GroupState state={group.state} group={name} />}
        <span className="facts">{group !== undefined && factsOf(group)}</span>
        {canWrite && group !== undefined && (
          <div className="actions">
            <OpenButton isDangerous onClick={() => setDialog('delete')}>
              Delete
            </OpenButton>
            <OpenButton isDangerous onClick={() => setDialog('reset')}>
              Reset offsets
            </OpenButton>
          </div>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      <ApplicationFindings findings={findings} />
      {group?.offsets.length === 0 && <GroupNotes {...group} />}
      {group !== undefined && group.offsets.length > 0 && (
        <section className="lag-summary" aria-label="Consumer lag">
          <LagTrend {...group} />
          {group.worstPartition !== null && (
            <p className="wraps">
              At worst, <VisibleText text={group.worstPartition} />.
            </p>
          )}
          <GroupNotes {...group} />
          <LastHour of="group" name={name} />
        </section>
      )}
      {group !== undefined && (
        <DataTable
          label="Offsets"
          columns={columnsWith(group.members, unhealthy)}
          rows={group.offsets}
          keyOf={({ topic, partition }) => `${topic} ${partition}`}
          empty="This group has not committed an offset."
        />
      )}
      {group !== undefined && <LeftOverOffsets leftOver={group.leftOver} />}
      {group !== undefined && group.members.length > 0 && (
        <section className="part">
          <h2>Members</h2>
          <MembersTable members={group.members} />
        </section>
      )}
      {dialog === 'reset' && group !== undefined && (
        <ResetOffsets
          group={name}
          members={group.members.length}
          topics={topics}
          note={hasSeenSubscription || group.members.length > 0 ? undefined : UNKNOWN_TOPICS}
          onClose={close}
          onDone={reload}
        />
      )}
      {dialog === 'delete' && (
        <PlanDialog
          title={`Delete ${name}?`}
          verb="Delete group"
          isDangerous
          send={(confirmation) => deleteGroup(name, confirmation)}
          onApplied={() => {
            notify(`Deleted ${name}`);
            go(['groups']);
          }}
          onClose={close}
        />
      )}
    </>
  );
}

function factsOf({ type, assignor, members, offsets }: GroupDetails): string {
  const known = offsets.filter(({ lag }) => lag !== null);
  const behind = `${counted(Math.max(0, totalLag(known) ?? 0), 'offset')} behind`;
  const facts = [
    `${type} group`,
    counted(members.length, 'member'),
    known.length < offsets.length ? `at least ${behind}` : behind,
  ];
  const uncommitted = offsets.filter(({ offset, lag }) => offset === null && (lag ?? 0) > 0).length;
  if (uncommitted > 0) {
    facts.push(`${counted(uncommitted, 'partition')} without a committed offset`);
  }
  const ahead = offsets.filter(({ lag }) => (lag ?? 0) < 0).length;
  if (ahead > 0) facts.push(`committed beyond the end of ${counted(ahead, 'partition')}`);
  if (assignor !== '' && members.length > 0) facts.push(`${assignor} assignor`);
  return facts.join(', ');
}

function columnsWith(members: readonly Member[], unhealthy: UnhealthyTopics | undefined): Column<GroupOffset>[] {
  const byId = new Map(members.map((member) => [member.member, member]));
  const timeOf = (row: GroupOffset): number | null => row.timeLagMs || null;
  return [
    {
      title: 'Topic',
      by: ({ topic }) => topic,
      cell: ({ topic, latest }) => (
        <>
          <a className="wraps" href={href(['topics', topic])}>
            {topic}
          </a>
          <TopicMark topic={unhealthy?.get(topic)} isLed={latest !== null} />
        </>
      ),
    },
    { title: 'Partition', isNumber: true, by: ({ partition }) => partition, cell: ({ partition }) => partition },
    { title: 'Offset', isNumber: true, isMinor: true, cell: ({ offset }) => (offset === null ? '–' : count(offset)) },
    { title: 'Latest', isNumber: true, isMinor: true, cell: ({ latest }) => (latest === null ? '–' : count(latest)) },
    { title: 'Lag', isNumber: true, by: ({ lag }) => lag, cell: ({ lag }) => (lag === null ? '–' : count(lag)) },
    { title: 'Behind', isNumber: true, by: timeOf, cell: (row) => (timeOf(row) === null ? '–' : age(timeOf(row)!)) },
    ...rateColumns,
    {
      title: 'Read by',
      isWide: true,
      isMinor: true,
      cell: ({ member }) => {
        const reader = byId.get(member ?? '');
        if (reader === undefined) return <span className="muted">unassigned</span>;
        return (
          <>
            <VisibleText text={reader.clientId} /> <span className="muted">{reader.host.replace(/^\//, '')}</span>
          </>
        );
      },
    },
  ];
}
