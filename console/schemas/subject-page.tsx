/** A subject's versions, the differences between them, and its compatibility level. */
import { Button, NativeSelect } from '@mantine/core';
import { useState } from 'react';
import { type Confirmation, withOwnPlan } from '../api/plans.ts';
import { listVersions, readCompatibility, readSchema, type SchemaVersion, setCompatibility } from '../api/schemas.ts';
import { listTopicNames } from '../api/topics.ts';
import { canWrite } from '../app/mode.ts';
import { adjust, href, usePlace } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';
import { formatName, LEVELS, topicOf } from '../format/schemas.ts';
import { CopyButton } from '../parts/copy-button.tsx';
import { Failure } from '../parts/failure.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { RegisterSchema } from './register-schema.tsx';
import { SchemaDiff, SchemaText } from './schema-text.tsx';

const REFRESH_MS = 5000;

async function describeSubject(name: string, signal: AbortSignal) {
  const [versions, latest, level] = await Promise.all([
    listVersions(name, signal),
    readSchema(name, undefined, signal),
    readCompatibility(name, signal),
  ]);
  return { versions, latest, level };
}

export function SubjectPage({ name }: { readonly name: string }) {
  const { data, failure, reload } = useLoaded(`subject ${name}`, (signal) => describeSubject(name, signal), REFRESH_MS);
  const { data: topics } = useLoaded('topic names', listTopicNames);
  const [dialog, setDialog] = useState<'register' | 'level'>();
  const close = (): void => {
    setDialog(undefined);
    reload();
  };
  const topic = topicOf(name) ?? '';
  return (
    <>
      <div className="page-head">
        <PageTitle title={name}>
          <a className="parent" href={href(['schemas'])}>
            Schemas
          </a>{' '}
          <VisibleText text={name} />
        </PageTitle>
        <span className="facts">
          {data !== undefined && `${formatName(data.latest.schemaType)}, ${counted(data.versions.length, 'version')}`}
        </span>
        {topics?.has(topic) && (
          <a className="wraps" href={href(['topics', topic])}>
            Topic {topic}
          </a>
        )}
        {canWrite && data !== undefined && (
          <div className="actions">
            <Button variant="default" onClick={() => setDialog('level')}>
              Change compatibility
            </Button>
            <Button onClick={() => setDialog('register')}>New version</Button>
          </div>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {data !== undefined && (
        <>
          <p className="compatibility">
            Compatibility <span className={`badge ${data.level === 'NONE' ? 'warning' : 'good'}`}>{data.level}</span>{' '}
            <span className="muted">{LEVELS[data.level]}</span>
          </p>
          <Versions subject={name} versions={data.versions} />
          {dialog === 'register' && <RegisterSchema latest={data.latest} onClose={close} />}
          {dialog === 'level' && <ChangeLevel subject={name} current={data.level} onClose={close} />}
        </>
      )}
    </>
  );
}

/**
 * Shows the schema version selected by the URL's `version` parameter. If the URL also has a `compare` parameter, shows
 * a diff against that version instead.
 */
function Versions({ subject, versions }: { readonly subject: string; readonly versions: readonly number[] }) {
  const { query } = usePlace();
  const version = Number(query.get('version')) || versions.at(-1)!;
  const other = Number(query.get('compare')) || undefined;
  const { data, failure, reload } = useLoaded(`versions ${version} ${other} ${subject}`, (signal) =>
    Promise.all([readSchema(subject, version, signal), other ? readSchema(subject, other, signal) : undefined]),
  );
  const [shown, base] = data ?? [];
  // Include the selected versions even if the registry does not list them, because a message can link to a soft-deleted
  // version.
  const all = [...new Set([...versions, version, other ?? version])].sort((a, b) => b - a);
  const option = (each: number) => ({
    value: String(each),
    label: `Version ${each}${each === versions.at(-1) ? ' (latest)' : ''}`,
  });
  return (
    <>
      <div className="bar">
        <NativeSelect
          aria-label="Version"
          value={version}
          data={all.map(option)}
          onChange={({ currentTarget: { value } }) =>
            adjust({ version: value, compare: Number(value) === other ? undefined : other })
          }
        />
        {all.length > 1 && (
          <NativeSelect
            aria-label="Compare with"
            value={other ?? ''}
            data={[
              { value: '', label: other === undefined ? 'Compare with…' : 'Full schema' },
              ...all.flatMap((each) => (each === version ? [] : { value: `${each}`, label: `Changes from ${each}` })),
            ]}
            onChange={({ currentTarget }) => adjust({ version, compare: currentTarget.value })}
          />
        )}
        {shown !== undefined && (
          <span className="with-copy muted at-end">
            Schema ID {shown.id} <CopyButton text={shown.schema} what="schema" />
          </span>
        )}
      </div>
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {shown !== undefined && (
        <>
          {base === undefined ? (
            <SchemaText schema={shown.schema} />
          ) : (
            <SchemaDiff before={base.schema} after={shown.schema} />
          )}
          {base !== undefined && <References of={base} />}
          <References of={shown} />
        </>
      )}
    </>
  );
}

function References({ of: { version: own, references = [] } }: { readonly of: SchemaVersion }) {
  if (references.length === 0) return null;
  return (
    <section className="part wraps">
      <h2>References of version {own}</h2>
      {references.map(({ name, subject, version }) => (
        <div key={name} className="reference">
          <code>{name}</code>
          <a href={href(['schemas', subject], { version: version > 0 ? version : undefined })}>
            {subject}, version {version}
          </a>
        </div>
      ))}
    </section>
  );
}

interface ChangeLevelProps {
  readonly subject: string;
  readonly current: string;
  readonly onClose: () => void;
}

function ChangeLevel({ subject, current, onClose }: ChangeLevelProps) {
  const [level, setLevel] = useState(current);
  const send = async (confirmation: Confirmation) => {
    const step = `${await readCompatibility(subject)} → ${level}`;
    const plan = level === 'NONE' ? { steps: [step], losses: [LEVELS[level]!] } : { steps: [step, LEVELS[level]!] };
    return withOwnPlan(confirmation, plan, () => setCompatibility(subject, level));
  };
  return (
    <PlanDialog
      title={`Compatibility of ${subject}`}
      verb="Save"
      input={level}
      hint={level === current ? LEVELS[level] : undefined}
      send={send}
      onApplied={() => notify(`Changed the compatibility to ${level}`)}
      onClose={onClose}
    >
      <NativeSelect
        label="Level"
        data-autofocus
        value={level}
        data={Object.keys(LEVELS)}
        onChange={(event) => setLevel(event.currentTarget.value)}
      />
    </PlanDialog>
  );
}
