import { useState } from 'react';
import { readSchema } from '../api/schemas.ts';
import { href } from '../app/navigation.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { VisibleText } from '../parts/visible-text.tsx';
import { SchemaText } from '../schemas/schema-text.tsx';

interface SchemaProps {
  readonly subject: string;
  /** Default: the latest. */
  readonly version: number | undefined;
}

/** Shows a schema's subject and version, and its definition when expanded. */
export function Schema({ subject, version }: SchemaProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details className="schema" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Schema <VisibleText text={subject} />, version {version}
      </summary>
      {isOpen && <Definition subject={subject} version={version} />}
    </details>
  );
}

export function Definition({ subject, version }: SchemaProps) {
  const { data, failure } = useLoaded(`schema ${version} ${subject}`, (signal) => readSchema(subject, version, signal));
  if (data === undefined) return <p className="muted">{failure?.message ?? 'Loading…'}</p>;
  return (
    <>
      <SchemaText schema={data.schema} />
      <a href={href(['schemas', subject], { version })}>All versions</a>
    </>
  );
}
