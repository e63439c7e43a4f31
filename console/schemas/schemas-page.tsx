import { Button } from '@mantine/core';
import { useState } from 'react';
import { listLatest, type SchemaVersion } from '../api/schemas.ts';
import { listTopicNames } from '../api/topics.ts';
import { plusIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { formatName, topicOf } from '../format/schemas.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
import { Filter, useFilter } from '../parts/filter.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { RegisterSchema } from './register-schema.tsx';

/** The refresh interval is long, because each response includes the full text of every schema. */
const REFRESH_MS = 15_000;

export function SchemasPage() {
  const { data: schemas, failure, reload } = useLoaded('schemas', listLatest, REFRESH_MS, { isCached: true });
  const { data: topics } = useLoaded('topic names', listTopicNames);
  const [isRegistering, setIsRegistering] = useState(false);
  const matches = useFilter();
  return (
    <>
      <div className="page-head">
        <PageTitle title="Schemas" />
        <span className="facts">{schemas !== undefined && counted(schemas.length, 'subject')}</span>
        {canWrite && schemas !== undefined && (
          <Button leftSection={plusIcon} onClick={() => setIsRegistering(true)}>
            New schema
          </Button>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {schemas?.length === 0 && (
        <p className="empty">No schemas yet. A subject appears here when you or a producer registers a schema.</p>
      )}
      {schemas !== undefined && schemas.length > 0 && (
        <>
          <div className="bar">
            <Filter label="Filter subjects" />
          </div>
          <DataTable
            label="Subjects"
            columns={columnsWith(topics)}
            rows={schemas.filter(({ subject }) => matches(subject))}
            keyOf={({ subject }) => subject}
            empty="No matching subjects."
          />
        </>
      )}
      {isRegistering && <RegisterSchema onClose={() => setIsRegistering(false)} />}
    </>
  );
}

function columnsWith(topics: ReadonlySet<string> | undefined): Column<SchemaVersion>[] {
  return [
    {
      title: 'Subject',
      isWide: true,
      by: ({ subject }) => subject,
      cell: ({ subject }) => (
        <a className="row-link" href={href(['schemas', subject])}>
          <VisibleText text={subject} />
        </a>
      ),
    },
    {
      title: 'Topic',
      isMinor: true,
      cell: ({ subject }) => {
        const topic = topicOf(subject) ?? '';
        if (!topics?.has(topic)) return <span className="muted">–</span>;
        return (
          <a className="in-row wraps" href={href(['topics', topic])}>
            {topic}
          </a>
        );
      },
    },
    { title: 'Format', by: (each) => formatName(each.schemaType), cell: (each) => formatName(each.schemaType) },
    { title: 'Version', isNumber: true, by: ({ version }) => version, cell: ({ version }) => version },
    { title: 'ID', isNumber: true, isMinor: true, by: ({ id }) => id, cell: ({ id }) => id },
  ];
}
