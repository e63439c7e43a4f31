import { Button } from '@mantine/core';
import { useState } from 'react';
import { listLatest, readPlainSchema, readSchema } from '../api/schemas.ts';
import { canWrite } from '../app/mode.ts';
import { href } from '../app/navigation.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { formatName } from '../format/schemas.ts';
import { Failure } from '../parts/failure.tsx';
import { RegisterSchema } from './register-schema.tsx';
import { SchemaText } from './schema-text.tsx';

/** A topic's Schemas tab: the latest schemas of its values and keys. */
export function TopicSchemas({ topic }: { readonly topic: string }) {
  const { data, failure, reload } = useLoaded(`schemas of ${topic}`, (signal) => listLatest(signal, `${topic}-`));
  const [registering, setRegistering] = useState<string>();
  if (failure !== undefined) return <Failure failure={failure} retry={reload} />;
  if (data === undefined) return null;
  return (
    <div className="topic-schemas">
      {Object.entries({ Value: `${topic}-value`, Key: `${topic}-key` }).map(([title, subject]) => {
        const latest = data.find((each) => each.subject === subject);
        return (
          <section key={title}>
            <div className="bar wraps">
              <h2>{title}</h2>
              {latest !== undefined && <a href={href(['schemas', subject])}>{subject}</a>}
              <span className="muted">
                {latest === undefined
                  ? `No schema is registered as ${subject}.`
                  : `${formatName(latest.schemaType)}, version ${latest.version}`}
              </span>
            </div>
            {latest !== undefined && <SchemaText schema={latest.schema} />}
            <PlainSchema scope={subject} />
            {latest === undefined && canWrite && (
              <Button variant="default" onClick={() => setRegistering(subject)}>
                Register a {title.toLowerCase()} schema
              </Button>
            )}
          </section>
        );
      })}
      {registering !== undefined && <RegisterSchema subject={registering} onClose={() => setRegistering(undefined)} />}
    </div>
  );
}

/** The schema that `samsa schema use` has saved for data without a schema ID, if any. */
function PlainSchema({ scope }: { readonly scope: string }) {
  const { data } = useLoaded(`plain schema text of ${scope}`, async (signal) => {
    const plain = await readPlainSchema(scope, signal);
    return plain && { ...(await readSchema(plain.subject, plain.version, signal)), message: plain.message };
  });
  if (!data) return null;
  const { subject, version, message, schema } = data;
  return (
    <>
      <div className="bar wraps">
        <a href={href(['schemas', subject], { version })}>{subject}</a>
        <span className="muted">
          Version {version}, used without a schema ID{message !== undefined && ` as ${message}`}
        </span>
      </div>
      <SchemaText schema={schema} />
    </>
  );
}
