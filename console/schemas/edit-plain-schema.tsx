import { NativeSelect, TextInput } from '@mantine/core';
import { listSubjects, type PlainSchema, setPlainSchema } from '../api/schemas.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { useDraft } from '../parts/use-draft.ts';

const FRAMINGS = [
  { value: '', label: 'As in the newest messages' },
  { value: 'none', label: 'None' },
  { value: 'length-prefix', label: 'Protobuf with a length prefix' },
  { value: 'single-object', label: 'Avro’s single-object encoding' },
];

interface EditPlainSchemaProps {
  readonly topic: string;
  readonly part: 'key' | 'value';
  readonly initial: PlainSchema;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

/** Sets, changes or removes the schema of a topic's keys or values that have no schema ID. */
export function EditPlainSchema({ topic, part, initial, onSaved, onClose }: EditPlainSchemaProps) {
  const { data: subjects = [] } = useLoaded('subjects', listSubjects);
  const { draft, field } = useDraft({
    subject: initial.subject,
    version: String(initial.version ?? ''),
    message: initial.message ?? '',
    framing: initial.framing ?? ('' as const),
  });
  const { subject, version, message, framing } = draft;
  const save = async (): Promise<void> => {
    const choice = {
      subject,
      ...(version && { version: Number(version) }),
      ...(message && { message }),
      ...(framing && { framing }),
    };
    await setPlainSchema(`${topic}-${part}`, subject === '' ? null : choice);
    notify(`${subject === '' ? 'Removed' : 'Saved'} the plain ${part} schema of ${topic}`);
    onSaved();
    onClose();
  };
  return (
    <DraftModal onClose={onClose} title={`Plain ${part} schema of ${topic}`}>
      <Form action="Save" onSubmit={save} onClose={onClose}>
        <p>
          Save a plain schema if the topic’s {part}s have no schema ID. They are then shown as JSON, and new ones are
          written without an ID.
        </p>
        <NativeSelect
          label="Subject"
          data={[{ value: '', label: 'No plain schema' }, ...new Set(subjects.concat(initial.subject || []))]}
          {...field('subject')}
        />
        <TextInput label="Version" type="number" min={1} placeholder="Always the latest" {...field('version')} />
        <TextInput label="Protobuf message type" placeholder="Needed if the schema has several" {...field('message')} />
        <NativeSelect label="Framing" data={FRAMINGS} {...field('framing')} />
      </Form>
    </DraftModal>
  );
}
