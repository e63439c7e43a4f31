import { Button } from '@mantine/core';
import { useState } from 'react';
import { sampleOf } from '../api/messages.ts';
import { listLatest, type PlainSchema, readPlainSchemas, type SchemaVersion } from '../api/schemas.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { formatName } from '../format/schemas.ts';
import { Failure } from '../parts/failure.tsx';
import { Definition } from '../topic/schema.tsx';
import { EditPlainSchema } from './edit-plain-schema.tsx';
import { RegisterSchema } from './register-schema.tsx';
import { SchemaText } from './schema-text.tsx';

/** A topic's Schemas tab: the schemas of its values and keys. */
export function TopicSchemas({ topic, topicId }: Pick<PartSchemasProps, 'topic' | 'topicId'>) {
  const { data, failure, reload } = useLoaded(`schemas of ${topic}`, (signal) =>
    Promise.all([listLatest(signal, `${topic}-`), readPlainSchemas(topic, signal)]),
  );
  if (failure !== undefined) return <Failure failure={failure} retry={reload} />;
  if (data === undefined) return null;
  const [registered, saved] = data;
  return (
    <div className="topic-schemas">
      <PartSchemas
        topic={topic}
        topicId={topicId}
        part="value"
        registered={registered}
        saved={saved}
        onChange={reload}
      />
      <PartSchemas topic={topic} topicId={topicId} part="key" registered={registered} saved={saved} onChange={reload} />
    </div>
  );
}

interface PartSchemasProps {
  readonly topic: string;
  readonly topicId: string;
  readonly part: 'key' | 'value';
  readonly registered: readonly SchemaVersion[];
  readonly saved: Readonly<Record<string, PlainSchema>>;
  readonly onChange: () => void;
}

function PartSchemas({ topic, topicId, part, registered, saved, onChange }: PartSchemasProps) {
  const scope = `${topic}-${part}`;
  const latest = registered.find((each) => each.subject === scope);
  const stored = saved[scope];
  const plain = (stored?.topicId ?? topicId) === topicId ? stored : undefined;
  const [isRegistering, setRegistering] = useState(false);
  const [edited, setEdited] = useState<PlainSchema>();

  // Registering is not enough if the topic's producers write no ID. Its messages show whether they do.
  const offerAsPlain = async (subject: string): Promise<boolean> => {
    const lacksId = (await sampleOf(topic)).some((each) => each[part] && !each[`${part}Schema`] && !each.decodeError);
    if (!lacksId && !plain) return false;
    onChange();
    setEdited({ subject });
    return true;
  };

  return (
    <section>
      <div className="bar wraps">
        <h2>{part === 'key' ? 'Key' : 'Value'}</h2>
        {latest !== undefined && <a href={href(['schemas', scope])}>{scope}</a>}
        <span className="muted">
          {latest === undefined
            ? `No schema is registered as ${scope}.`
            : `${formatName(latest.schemaType)}, version ${latest.version}`}
        </span>
      </div>
      {latest !== undefined && plain?.subject !== scope && <SchemaText schema={latest.schema} />}
      {plain && <SavedSchema plain={plain} />}
      {stored && !plain && (
        <p className="muted wraps">{stored.subject} was saved for an earlier topic with this name, and is not used.</p>
      )}
      {canWrite && !stored && (
        <p className="muted">
          If the {part}s are Protobuf or Avro without a schema ID, set their .proto or .avsc file as the plain schema.
        </p>
      )}
      {canWrite && (
        <div className="bar wraps">
          {latest === undefined && (
            <Button variant="default" onClick={() => setRegistering(true)}>
              Register a {part} schema
            </Button>
          )}
          <Button variant="default" onClick={() => setEdited(stored ?? { subject: latest?.subject ?? '' })}>
            {plain === undefined ? 'Set a' : 'Change or remove the'} plain {part} schema
          </Button>
        </div>
      )}
      {isRegistering && (
        <RegisterSchema subject={scope} onRegistered={offerAsPlain} onClose={() => setRegistering(false)} />
      )}
      {edited !== undefined && (
        <EditPlainSchema
          topic={topic}
          part={part}
          initial={edited}
          isSaved={plain !== undefined}
          onSaved={onChange}
          onClose={() => setEdited(undefined)}
        />
      )}
    </section>
  );
}

function SavedSchema({ plain: { subject, version, message, framing } }: { readonly plain: PlainSchema }) {
  return (
    <>
      <p className="muted wraps">
        {version === undefined ? 'The latest version' : `Version ${version}`} of {subject}, used without a schema ID
        {message !== undefined && ` as ${message}`}
        {(framing ?? 'none') !== 'none' && `, with the framing ${framing}`}
      </p>
      <Definition subject={subject} version={version} />
    </>
  );
}
