import { useState } from 'react';
import { readSchema } from '../api/schemas.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { indented, isJsonDocument } from '../format/json-text.ts';
import { VisibleText } from '../parts/visible-text.tsx';

const FORMATS: Readonly<Record<string, string>> = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

export function formatName(type = 'AVRO'): string {
  return FORMATS[type] ?? type;
}

interface SchemaProps {
  readonly subject: string;
  /** Defaults to the latest version. */
  readonly version?: number | undefined;
}

/** Shows a schema's subject and version, and its definition when expanded. */
export function Schema({ subject, version }: SchemaProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details className="schema" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Schema <VisibleText text={subject} />, {version === undefined ? 'latest version' : `version ${version}`}
      </summary>
      {isOpen && <SchemaText subject={subject} version={version} />}
    </details>
  );
}

function SchemaText({ subject, version }: SchemaProps) {
  const { data, failure } = useLoaded(`schema ${version} ${subject}`, (signal) => readSchema(subject, version, signal));
  if (data === undefined) return <p className="muted">{failure?.message ?? 'Loading…'}</p>;
  const { schema } = data;
  const tokens = isJsonDocument(schema) ? indented(schema) : [{ text: schema }];
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it can be scrolled with the keyboard
    <pre tabIndex={0}>
      <VisibleText text={tokens.map(({ text }) => text).join('')} />
    </pre>
  );
}
