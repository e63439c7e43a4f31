import { ActionIcon, Button, NativeSelect, Textarea, TextInput } from '@mantine/core';
import { type ChangeEvent, useRef, useState } from 'react';
import {
  type Data,
  type Header,
  headersOf,
  type Message,
  originalPartitionOf,
  originalTopicOf,
  PARTITIONERS,
  previewProduce,
  produce,
} from '../api/messages.ts';
import { ApiError } from '../api/request.ts';
import { listSubjects } from '../api/schemas.ts';
import { describeTopic, listTopicNames } from '../api/topics.ts';
import { closeIcon, plusIcon } from '../app/icons.tsx';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { isJsonDocument } from '../format/json-text.ts';
import { hasLineBreak, withLineBreaksOf, withLineFeeds } from '../format/line-breaks.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { AUTO, type Content, DataInput } from './data-input.tsx';
import { useResend } from './use-resend.ts';

interface SendMessageProps {
  readonly topic: string;
  /** The message to prefill the form with. */
  readonly original: Message | undefined;
  readonly onClose: () => void;
  readonly onSent: () => void;
}

const NO_SCHEMAS = { keySchema: undefined, valueSchema: undefined };

/** A header being edited. Its ID stays stable when other rows are removed. */
interface Row extends Header {
  readonly id: number;
}

/** Prefills a key or value. JSON text that does not fit the topic's schema was probably meant to be encoded with it. */
function contentOf(original: Message | undefined, part: 'key' | 'value'): Content {
  if (original === undefined) return part === 'key' ? { data: null } : { data: '', schema: AUTO };
  const data = original[part];
  const used = original[`${part}Schema`];
  if (used === undefined) {
    const isStrayJson = original.decodeError !== undefined && typeof data === 'string' && isJsonDocument(data);
    return { data, schema: isStrayJson ? AUTO : undefined };
  }

  const { subject, version, message, plain, framing = 'none' } = used;
  return { data, schema: { subject, version, message, framing: plain ? framing : undefined } };
}

/** Asks what the broker would write. It cannot choose a schema for a user who may not read the registry. */
async function previewOf(...[topic, message, partitioner]: Parameters<typeof previewProduce>) {
  try {
    return { ...(await previewProduce(topic, message, partitioner)), isDenied: false };
  } catch (failure) {
    if (!(failure instanceof ApiError && failure.status === 403)) throw failure;
    return { ...(await previewProduce(topic, { ...message, ...NO_SCHEMAS }, partitioner)), isDenied: true };
  }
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
  const [key, setKey] = useState(contentOf(original, 'key'));
  const [value, setValue] = useState(contentOf(original, 'value'));
  const [chosen, setTarget] = useState<string>();
  const { data: topics = [] } = useLoaded('topic names', listTopicNames);
  const origin = original && originalTopicOf(original);
  const target = chosen ?? [...topics].find((name) => name === origin) ?? topic;
  const { data: details } = useLoaded(`target ${target}`, (signal) => describeTopic(target, signal));
  const resend = useResend(original, details?.topicId);
  const [chosenPartition, setPartition] = useState<string>();
  // A correction must follow the original in its partition, whichever partitioner has placed that.
  const kept = key.data === original?.key ? original : undefined;
  const originalPartition = target === topic ? kept?.partition : kept && originalPartitionOf(kept, target);
  const suggested = details?.partitions.find((each) => each.partition === originalPartition)?.partition;
  const partition = chosenPartition ?? String(suggested ?? PARTITIONERS[0].value);
  const partitioner = PARTITIONERS.find((each) => each.value === partition)?.value;
  const [headers, setHeaders] = useState<readonly Row[]>(() =>
    original === undefined ? [] : ownHeaders(original).map((header, id) => ({ ...header, id })),
  );

  const choices = {
    key: key.data,
    keySchema: key.schema,
    valueSchema: value.schema,
    ...(partitioner === undefined && { partition: Number(partition) }),
  };
  const loaded = useLoaded(JSON.stringify([target, choices, partitioner]), () =>
    previewOf(target, choices, partitioner),
  );
  // Keep the last preview while the next one loads, or the form would jump with each character of the key.
  const lastPreview = useRef(loaded.data);
  if (loaded.data ?? loaded.failure) lastPreview.current = loaded.data;
  const preview = lastPreview.current;

  const send = async (): Promise<void> => {
    const message = {
      ...choices,
      ...(preview?.isDenied && NO_SCHEMAS),
      value: value.data,
      headers: headers.map(({ key: name, value: content }) => ({ key: name, value: content })),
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
    <DraftModal onClose={onClose} size="lg" title={original === undefined ? 'Send a record' : 'Send again'}>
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
        <DataInput
          label="Key"
          none="No key"
          content={key}
          used={preview && (preview.keySchema ?? null)}
          subjects={subjects}
          onChange={setKey}
        />
        <DataInput
          label="Value"
          none="Null (tombstone)"
          isLong
          content={value}
          used={preview && (preview.valueSchema ?? null)}
          subjects={subjects}
          onChange={setValue}
          hasFocus
        />
        {loaded.failure !== undefined && <p className="note">{loaded.failure.message.replace(/^the/, 'The')}</p>}
        {preview?.isDenied && <p className="note">You may not read the schemas, so text is sent as it is.</p>}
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
        {preview?.partition !== undefined && (
          <p className="muted">The record will go to partition {preview.partition}.</p>
        )}
        {resend.wasSent && (
          <p className="note">This browser has already sent this record to {target}. Another copy is a duplicate.</p>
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
