import { ActionIcon, Button, NativeSelect, Textarea, TextInput } from '@mantine/core';
import { type ChangeEvent, useState } from 'react';
import {
  type Data,
  type Header,
  headersOf,
  type Message,
  originalPartitionOf,
  originalTopicOf,
  PARTITIONERS,
  produce,
} from '../api/messages.ts';
import { listSubjects, readPlainSchema } from '../api/schemas.ts';
import { describeTopic, listTopicNames } from '../api/topics.ts';
import { closeIcon, plusIcon } from '../app/icons.tsx';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { hasLineBreak, withLineBreaksOf, withLineFeeds } from '../format/line-breaks.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { type Content, DataInput } from './data-input.tsx';
import { useResend } from './use-resend.ts';

interface SendMessageProps {
  readonly topic: string;
  /** The message to prefill the form with. */
  readonly original: Message | undefined;
  readonly onClose: () => void;
  readonly onSent: () => void;
}

/** A header being edited. Its ID stays stable when other rows are removed. */
interface Row extends Header {
  readonly id: number;
}

function contentOf(data: Data, used: Message['valueSchema']): Content {
  if (used === undefined) return { data };
  const { subject, version, message = '', plain = false } = used;
  return { data, schema: { subject, version, message, plain } };
}

/**
 * Returns the headers to include when a message is resent. Schema ID headers are left out, because the broker embeds
 * the schema ID in the serialized key or value.
 */
function ownHeaders(message: Message): Header[] {
  const { keySchema, valueSchema } = message;
  const ofSchemas = [keySchema && '__key_schema_id', valueSchema && '__value_schema_id'];
  return headersOf(message).filter(({ key }) => !ofSchemas.includes(key));
}

export function SendMessage({ topic, original, onClose, onSent }: SendMessageProps) {
  const { data: subjects = [] } = useLoaded('subjects', listSubjects);
  const [key, setKey] = useState(contentOf(original?.key ?? null, original?.keySchema));
  const [edited, setValue] = useState(original && contentOf(original.value, original.valueSchema));
  // Preselect the topic's plain schema, or else the subject `<topic>-value`, which serializers use by default.
  const { data: plain } = useLoaded(`plain schema of ${topic}`, (signal) => readPlainSchema(`${topic}-value`, signal));
  const subject = subjects.find((each) => each === `${topic}-value`);
  const value = edited ?? { data: '', schema: plain ?? (subject === undefined ? undefined : { subject }) };
  const [chosen, setTarget] = useState<string>();
  const { data: topics = [] } = useLoaded('topic names', listTopicNames);
  const origin = original && originalTopicOf(original);
  const target = chosen ?? [...topics].find((name) => name === origin) ?? topic;
  const { data: details } = useLoaded(`target ${target}`, (signal) => describeTopic(target, signal));
  const resend = useResend(original, details?.topicId);
  const [chosenPartition, setPartition] = useState<string>();
  const isRedrive = original !== undefined && target !== topic && key.data === original.key;
  const originalPartition = isRedrive ? originalPartitionOf(original, target) : undefined;
  const suggested = details?.partitions.find((each) => each.partition === originalPartition)?.partition;
  const partition = chosenPartition ?? String(suggested ?? PARTITIONERS[0].value);
  const partitioner = PARTITIONERS.find((each) => each.value === partition)?.value;
  const [headers, setHeaders] = useState<readonly Row[]>(() =>
    original === undefined ? [] : ownHeaders(original).map((header, id) => ({ ...header, id })),
  );
  const send = async (): Promise<void> => {
    const message = {
      key: key.data,
      keySchema: key.schema,
      value: value.data,
      valueSchema: value.schema,
      headers: headers.map(({ key: name, value: content }) => ({ key: name, value: content })),
      ...(partitioner === undefined && { partition: Number(partition) }),
    };
    const written = await resend.recorded(() => produce(target, message, partitioner));
    notify(`Sent to ${target === topic ? '' : `${target}, `}partition ${written.partition}, offset ${written.offset}`);
    if (written.mayBeDuplicate) notify('It may have been written twice: the broker had no record of the first attempt');
    onSent();
    onClose();
  };
  const edit = (id: number, change: Partial<Header>): void =>
    setHeaders(headers.map((header) => (header.id === id ? { ...header, ...change } : header)));
  return (
    <DraftModal onClose={onClose} size="lg" title={original === undefined ? 'Send a message' : 'Send again'}>
      <Form action="Send" isDisabled={!resend.isReady} onSubmit={send} onClose={onClose}>
        {original !== undefined && (
          <NativeSelect
            label="Topic"
            value={target}
            onChange={(event) => {
              setTarget(event.currentTarget.value);
              setPartition(undefined);
            }}
            data={[...new Set([topic, ...topics])].sort()}
          />
        )}
        <DataInput label="Key" none="No key" content={key} subjects={subjects} onChange={setKey} />
        <DataInput
          label="Value"
          none="Null (tombstone)"
          isLong
          content={value}
          subjects={subjects}
          onChange={setValue}
          hasFocus
        />
        <fieldset className="headers">
          <legend>Headers</legend>
          {headers.map(({ id, key: name, value: content }) => (
            <div key={id} className="header-row">
              <TextInput
                aria-label="Header name"
                placeholder="Name"
                value={name}
                onChange={(event) => edit(id, { key: event.currentTarget.value })}
              />
              <HeaderValue content={content} onChange={(next) => edit(id, { value: next })} />
              <ActionIcon
                size="lg"
                aria-label={`Remove header ${name}`}
                onClick={() => setHeaders(headers.filter((header) => header.id !== id))}
              >
                {closeIcon}
              </ActionIcon>
            </div>
          ))}
          <Button
            variant="subtle"
            color="gray"
            leftSection={plusIcon}
            onClick={() => setHeaders([...headers, { id: (headers.at(-1)?.id ?? 0) + 1, key: '', value: '' }])}
          >
            Add header
          </Button>
        </fieldset>
        <NativeSelect
          label="Partition"
          value={partition}
          onChange={(event) => setPartition(event.currentTarget.value)}
          data={[
            ...PARTITIONERS,
            ...Array.from({ length: details?.partitions.length ?? 0 }, (_, index) => String(index)),
          ]}
        />
        {resend.wasSent && (
          <p className="note">This browser has already sent this message to {target}. Another copy is a duplicate.</p>
        )}
      </Form>
    </DraftModal>
  );
}

interface HeaderValueProps {
  readonly content: Data;
  readonly onChange: (text: string) => void;
}

function HeaderValue({ content, onChange }: HeaderValueProps) {
  // A single-line input would remove the line breaks of a stack trace.
  const [isMultiline] = useState(hasLineBreak(content));
  const text = typeof content === 'string' ? content : (content?.base64 ?? '');
  const input = {
    className: 'grows',
    'aria-label': 'Header value',
    placeholder: 'Value',
    // Binary header values cannot be edited, only resent unchanged.
    disabled: typeof content === 'object' && content !== null,
    value: withLineFeeds(text),
    onChange: (event: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) =>
      onChange(withLineBreaksOf(text, event.currentTarget.value)),
  };
  return isMultiline ? <Textarea {...input} rows={4} resize="vertical" /> : <TextInput {...input} />;
}
