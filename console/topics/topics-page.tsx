import { Button, Switch } from '@mantine/core';
import { useState } from 'react';
import { listTopics, type Topic } from '../api/topics.ts';
import { plusIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { adjust, href, usePlace } from '../app/navigation.ts';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { FindingsMark } from '../findings/application-findings.tsx';
import { bytes, count, counted } from '../format/numbers.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { Rate } from '../parts/rate.tsx';
import { TopicMark } from '../parts/topic-mark.tsx';
import { CreateTopic } from './create-topic.tsx';
import { FirstMessage } from './first-message.tsx';

const REFRESH_MS = 3000;

export function TopicsPage() {
  const { data: topics, failure, reload } = useLoaded('topics', listTopics, REFRESH_MS, { isCached: true });
  const { query } = usePlace();
  const [isCreating, setIsCreating] = useState(false);
  const matches = useFilter();
  const showsInternal = query.has('internal');
  const visible = topics?.filter(({ internal }) => showsInternal || !internal) ?? [];
  const shown = visible.filter(({ name }) => matches(name));
  const isNew = topics?.every(({ internal }) => internal) === true && !showsInternal;

  return (
    <>
      <div className="page-head">
        <PageTitle title="Topics" />
        <span className="facts">{topics !== undefined && !isNew && counted(visible.length, 'topic')}</span>
        {canWrite && (
          <Button leftSection={plusIcon} onClick={() => setIsCreating(true)}>
            New topic
          </Button>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {isNew && <FirstMessage />}
      {topics !== undefined && !isNew && (
        <>
          <div className="bar">
            <Filter label="Filter topics" />
            <Switch
              label="Internal topics"
              checked={showsInternal}
              onChange={(event) => adjust({ internal: event.currentTarget.checked ? 1 : null })}
            />
          </div>
          <DataTable
            label="Topics"
            columns={columns}
            rows={shown}
            keyOf={({ name }) => name}
            empty="No matching topics."
          />
          <p className="muted footnote">
            Each record has an offset. So does each transaction marker, and each record that compaction has removed.
          </p>
        </>
      )}
      {isCreating && <CreateTopic onClose={() => setIsCreating(false)} />}
    </>
  );
}

const columns: Column<Topic>[] = [
  {
    title: 'Name',
    isWide: true,
    by: ({ name }) => name,
    cell: (topic) => (
      <>
        <a className="row-link" href={href(['topics', topic.name])}>
          {topic.name}
        </a>
        <TopicMark topic={topic} />
        <FindingsMark topic={topic.name} />
      </>
    ),
  },
  {
    title: 'Partitions',
    isNumber: true,
    isMinor: true,
    by: ({ partitions }) => partitions,
    cell: ({ partitions }) => count(partitions),
  },
  {
    title: 'Offsets',
    isNumber: true,
    by: ({ offsets }) => offsets,
    cell: ({ offsets }) => (offsets === null ? '–' : count(offsets)),
  },
  {
    title: 'Size',
    isNumber: true,
    isMinor: true,
    by: ({ bytes: size }) => size,
    cell: ({ bytes: size }) => (size === null ? '–' : bytes(size)),
  },
  {
    title: 'Records/s',
    isNumber: true,
    isMinor: true,
    by: ({ messagesPerSecond }) => messagesPerSecond,
    cell: ({ messagesPerSecond }) => <Rate perSecond={messagesPerSecond} />,
  },
];
