import { NativeSelect, Textarea, TextInput } from '@mantine/core';
import { useId, useState } from 'react';
import type { Data, SchemaChoice } from '../api/messages.ts';
import { readSchema } from '../api/schemas.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { hasLineBreak, withLineBreaksOf, withLineFeeds } from '../format/line-breaks.ts';
import { Schema } from './schema.tsx';

/** If `schema` is set, `data` is JSON, which the broker serializes using that schema. */
export interface Content {
  readonly data: Data;
  readonly schema?: (SchemaChoice & { readonly subject: string }) | undefined;
}

interface DataInputProps {
  readonly label: string;
  /** The label of the option that sets the key or value to null. */
  readonly none: string;
  readonly content: Content;
  /** The schema registry's subjects. */
  readonly subjects: readonly string[];
  readonly isLong?: boolean;
  readonly hasFocus?: boolean;
  readonly onChange: (content: Content) => void;
}

const SUBJECT = 'subject ';

/** Input for a key or value: text, JSON to encode with a schema, base64 bytes, or null. */
export function DataInput({
  label,
  none,
  content,
  subjects,
  isLong = false,
  hasFocus = false,
  onChange,
}: DataInputProps) {
  const id = useId();
  const { data, schema } = content;
  const plainKind = data === null ? 'none' : typeof data === 'string' ? 'text' : 'base64';
  const kind = schema === undefined ? plainKind : SUBJECT + schema.subject;
  const text = data === null ? '' : typeof data === 'string' ? data : data.base64;
  // A single-line input would remove the line breaks of a key.
  const [isMultiline] = useState(isLong || hasLineBreak(data));
  const input = {
    id,
    classNames: { input: 'mono' },
    value: withLineFeeds(text),
    placeholder: schema && 'JSON',
    'data-autofocus': hasFocus || undefined,
    // If the value is null, typing in the field turns it into a text value.
    onChange: (event: { readonly currentTarget: { readonly value: string } }) => {
      const value = withLineBreaksOf(text, event.currentTarget.value);
      onChange({ schema, data: kind === 'base64' ? { base64: value } : value });
    },
  };
  const items = [...new Set([...subjects, ...(schema === undefined ? [] : [schema.subject])])].map((subject) => ({
    value: SUBJECT + subject,
    label: subject,
  }));
  return (
    <div>
      <div className="data-input">
        <label htmlFor={id}>{label}</label>
        <NativeSelect
          size="xs"
          variant="unstyled"
          aria-label={`${label} is`}
          value={kind}
          onChange={(event) => {
            const next = event.currentTarget.value;
            if (next.startsWith(SUBJECT)) onChange({ data: text, schema: { subject: next.slice(SUBJECT.length) } });
            else onChange({ data: next === 'none' ? null : next === 'text' ? text : { base64: text } });
          }}
          data={[
            { value: 'text', label: 'Text' },
            { value: 'base64', label: 'Base64' },
            { value: 'none', label: none },
            ...(items.length === 0 ? [] : [{ group: 'JSON, encoded with a schema', items }]),
          ]}
        />
        {isMultiline ? (
          <Textarea {...input} autosize={false} rows={isLong ? 8 : 2} resize="vertical" />
        ) : (
          <TextInput {...input} />
        )}
      </div>
      {schema && <SchemaInput label={label} schema={schema} onChange={(next) => onChange({ data, schema: next })} />}
    </div>
  );
}

interface SchemaInputProps {
  readonly label: string;
  readonly schema: NonNullable<Content['schema']>;
  readonly onChange: (schema: Content['schema']) => void;
}

function SchemaInput({ label, schema, onChange }: SchemaInputProps) {
  const { subject, version, message = '' } = schema;
  const { data } = useLoaded(`schema ${version} ${subject}`, (signal) => readSchema(subject, version, signal));
  return (
    <>
      <Schema subject={subject} version={version} />
      {data?.schemaType === 'PROTOBUF' && (
        <TextInput
          label={`Protobuf message type for the ${label.toLowerCase()}`}
          placeholder="First message type in the schema"
          value={message}
          onChange={(event) => onChange({ ...schema, message: event.currentTarget.value })}
        />
      )}
    </>
  );
}
