import { Button } from '@mantine/core';
import { useState } from 'react';
import { listLatest } from '../api/schemas.ts';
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
