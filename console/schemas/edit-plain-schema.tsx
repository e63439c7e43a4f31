import { NativeSelect, Switch, TextInput } from '@mantine/core';
import { useState } from 'react';
import {
  deleteLaterVersion,
  listSubjects,
  type PlainSchema,
  readSchema,
  registerSchema,
  setPlainSchema,
} from '../api/schemas.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { inImportOrder } from '../format/schema-files.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { useDraft } from '../parts/use-draft.ts';

const FRAMINGS = [
  { value: '', label: 'As in the newest records' },
  { value: 'none', label: 'None' },
  { value: 'length-prefix', label: 'Protobuf with a length prefix' },
  { value: 'single-object', label: 'Avro’s single-object encoding' },
];

/** How the broker ends its message if the topic's records contradict the schema. */
const FORCE_ADVICE = /\. If the topic is changing its format, add force=true\.?$/;

interface EditPlainSchemaProps {
  readonly topic: string;
  readonly part: 'key' | 'value';
  readonly initial: PlainSchema;
  /** Whether the topic has a plain schema, which can then be removed. */
  readonly isSaved: boolean;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

/** Sets, changes or removes the schema of a topic's keys or values that have no schema ID. */
export function EditPlainSchema({ topic, part, initial, isSaved, onSaved, onClose }: EditPlainSchemaProps) {
  const scope = `${topic}-${part}`;
  const { data: listed = [] } = useLoaded('subjects', listSubjects);
  const subjects = [...new Set(listed.concat(initial.subject || []))];
  const [files, setFiles] = useState<readonly File[]>([]);
  /** Undefined until the records have contradicted a schema. */
  const [isNewFormat, setNewFormat] = useState<boolean>();
  const { draft, field } = useDraft({
    subject: initial.subject,
    version: String(initial.version ?? ''),
    message: initial.message ?? '',
    // A saved framing describes the records as they were, so `none` is looked up again.
    framing: initial.framing === 'none' ? ('' as const) : (initial.framing ?? ('' as const)),
  });
  const { subject, version, message, framing } = draft;
  const hasSchema = files.length > 0 || subject !== '';

  const save = async (): Promise<void> => {
    const followed = isSaved && initial.version === undefined ? initial.subject : undefined;
    const before =
      files.length > 0 && followed !== undefined
        ? await readSchema(followed, undefined).catch(() => undefined)
        : undefined;
    const schema =
      files.length > 0 ? await registerFiles(scope, files) : { subject, ...(version && { version: Number(version) }) };
    const choice = { ...schema, ...(message && { message }), ...(framing && { framing }) };
    await setPlainSchema(scope, hasSchema ? choice : null, isNewFormat).catch(async (failure: Error) => {
      // The topic follows the latest version of its file, which must not be the one that was refused.
      if (before?.subject === schema.subject) await deleteLaterVersion(before);
      if (!FORCE_ADVICE.test(failure.message)) throw failure;
      setNewFormat(false);
      throw new Error(failure.message.replace(/^the/, 'The').replace(FORCE_ADVICE, '.'));
    });
    notify(`${hasSchema ? 'Saved' : 'Removed'} the plain ${part} schema of ${topic}`);
    onSaved();
    onClose();
  };
  return (
    <DraftModal onClose={onClose} title={`Plain ${part} schema of ${topic}`}>
      <Form action="Save" isDisabled={!hasSchema && !isSaved} onSubmit={save} onClose={onClose}>
        <p>
          Save a plain schema if the topic’s {part}s have no schema ID. They are then shown as JSON, and new ones are
          written without an ID.
        </p>
        {/* A file input accepts dropped files by itself. */}
        <TextInput
          label="Schema files"
          description="Choose or drop a .proto file with its imports, or an .avsc file"
          type="file"
          multiple
          accept=".proto,.avsc"
          classNames={{ input: 'schema-files' }}
          onChange={({ currentTarget }) => setFiles([...(currentTarget.files ?? [])])}
        />
        {files.length === 0 && subjects.length > 0 && (
          <div className="fields pairs">
            <NativeSelect
              label="Subject"
              data={[{ value: '', label: isSaved ? 'No plain schema' : 'Or choose a subject' }, ...subjects]}
              {...field('subject')}
            />
            <TextInput label="Version" type="number" min={1} placeholder="Always the latest" {...field('version')} />
          </div>
        )}
        <TextInput label="Protobuf message type" placeholder="Needed if the schema has several" {...field('message')} />
        <NativeSelect label="Framing" data={FRAMINGS} {...field('framing')} />
        {isNewFormat !== undefined && (
          <Switch
            label="Save it anyway: the topic is changing its format"
            checked={isNewFormat}
            onChange={({ currentTarget }) => setNewFormat(currentTarget.checked)}
          />
        )}
      </Form>
    </DraftModal>
  );
}

/** Registers each file under a subject of the topic's own, as `samsa schema use` does. */
async function registerFiles(scope: string, files: readonly File[]): Promise<PlainSchema> {
  const chosen = await Promise.all(files.map(async (file) => ({ name: file.name, text: await file.text() })));
  const versions = new Map<string, { subject: string; version: number }>();
  for (const { name, text, schemaType, imports } of inImportOrder(chosen)) {
    const subject = `${scope}/${name}`;
    const references = imports.map((each) => ({ name: each, ...versions.get(each)! }));
    const { version } = await registerSchema(subject, { schemaType, schema: text, references }, true);
    versions.set(name, { subject, version });
  }

  // Follow later versions of the subject, unless the file has returned to an earlier one.
  const { subject, version } = [...versions.values()].at(-1)!;
  return (await readSchema(subject, undefined)).version === version ? { subject } : { subject, version };
}
