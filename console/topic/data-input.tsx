import { NativeSelect, Textarea, TextInput } from '@mantine/core';
import { useId, useState } from 'react';
import type { Data, SchemaChoice, UsedSchema } from '../api/messages.ts';
import { readSchema } from '../api/schemas.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { hasLineBreak, withLineBreaksOf, withLineFeeds } from '../format/line-breaks.ts';
import { encodingOf } from '../format/schemas.ts';
import { Schema } from './schema.tsx';

/** If `schema` is set, the broker serializes `data` with it. */
export interface Content {
  readonly data: Data;
  readonly schema?: SchemaChoice | undefined;
}

/** Lets the broker choose the topic's schema, or none if the topic has none. */
export const AUTO: SchemaChoice = { auto: true };

interface DataInputProps {
  readonly label: string;
  /** The label of the option that sets the key or value to null. */
  readonly none: string;
  readonly content: Content;
  /** The schema with which the broker would write the content. Null if there is none, and undefined if unknown. */
  readonly used: UsedSchema | null | undefined;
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
  used,
  subjects,
  isLong = false,
  hasFocus = false,
  onChange,
}: DataInputProps) {
  const id = useId();
  const { data, schema } = content;
  const plainKind = data === null ? 'none' : typeof data === 'string' ? 'text' : 'base64';
  const kind = schema === undefined ? plainKind : schema.auto ? 'auto' : SUBJECT + schema.subject;
  const text = data === null ? '' : typeof data === 'string' ? data : data.base64;
  // A single-line input would remove the line breaks of a key.
  const [isMultiline] = useState(isLong || hasLineBreak(data));
  const input = {
    id,
    classNames: { input: 'mono' },
    value: withLineFeeds(text),
    placeholder: used ? 'JSON' : undefined,
    'data-autofocus': hasFocus || undefined,
    onChange: (event: { readonly currentTarget: { readonly value: string } }) => {
      const value = withLineBreaksOf(text, event.currentTarget.value);
      onChange({ schema: data === null ? AUTO : schema, data: kind === 'base64' ? { base64: value } : value });
    },
  };
  const items = [...new Set(subjects.concat(schema?.subject ?? []))].map((subject) => ({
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
            else if (next === 'auto') onChange({ data: text, schema: AUTO });
            else onChange({ data: next === 'none' ? null : next === 'text' ? text : { base64: text } });
          }}
          data={[
            { value: 'auto', label: 'In the topic’s format' },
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
      {schema && (
        <SchemaInput label={label} schema={schema} used={used} onChange={(next) => onChange({ data, schema: next })} />
      )}
    </div>
  );
}

interface SchemaInputProps extends Pick<DataInputProps, 'label' | 'used'> {
  readonly schema: SchemaChoice;
  readonly onChange: (schema: SchemaChoice) => void;
}

function SchemaInput({ label, schema, used, onChange }: SchemaInputProps) {
  const { subject = used?.subject, version, message = '', framing, plain } = schema;
  // There is no preview until the message type is valid, so the format cannot come from it.
  const { data } = useLoaded(`schema ${version} ${subject}`, async (signal) =>
    subject === undefined ? undefined : readSchema(subject, version, signal),
  );
  return (
    <>
      {used !== undefined && (
        <p className="muted">
          The {label.toLowerCase()} will be written as {used === null ? 'text, without a schema' : encodingOf(used)}.
        </p>
      )}
      {used && <Schema subject={used.subject} version={used.version} />}
      {data?.schemaType === 'PROTOBUF' && (
        <TextInput
          label={`Protobuf message type for the ${label.toLowerCase()}`}
          placeholder={used?.message ?? 'First message type in the schema'}
          value={message}
          onChange={(event) => onChange({ subject, version, framing, plain, message: event.currentTarget.value })}
        />
      )}
      {schema.subject !== undefined && framing === undefined && (
        <NativeSelect
          label={`Schema ID of the ${label.toLowerCase()}`}
          value={String(plain ?? '')}
          onChange={({ currentTarget: { value } }) =>
            onChange({ ...schema, plain: value === '' ? undefined : value === 'true' })
          }
          data={[
            { value: '', label: 'As the topic has it' },
            { value: 'false', label: 'With an ID' },
            { value: 'true', label: 'Without an ID' },
          ]}
        />
      )}
    </>
  );
}
