/** A two-step dialog in which the user first checks a schema's compatibility and then registers it. */

import { NativeSelect, Textarea, TextInput } from '@mantine/core';
import { reasonsOf } from '../../src/services/schema-registry/reasons.ts';
import { checkSchema, type NewSchema, readPlainSchema, registerSchema, type SchemaVersion } from '../api/schemas.ts';
import { go } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import { FORMATS, formatReferences, parseReferences, schemaText, topicOf } from '../format/schemas.ts';
import { DraftModal } from '../parts/draft-modal.tsx';
import { Form } from '../parts/form.tsx';
import { useDraft } from '../parts/use-draft.ts';
import { usePreview } from '../parts/use-preview.ts';
import { SchemaDiff } from './schema-text.tsx';

interface RegisterSchemaProps {
  /** The name to suggest when a new subject is being created. */
  readonly subject?: string;
  /** The existing version that the form is prefilled with. If this is set, the user cannot change the subject. */
  readonly latest?: SchemaVersion;
  /** Resolves with true to stay on the page. Otherwise the subject's page opens. */
  readonly onRegistered?: (subject: string) => Promise<boolean>;
  readonly onClose: () => void;
}

/** Warns if the subject belongs to a topic whose plain schema does not follow it. */
async function warnIfUnused(subject: string, version: number): Promise<void> {
  // The files of a topic have subjects such as `orders-value/order.proto`.
  const [scope = ''] = subject.split('/');
  const topic = topicOf(scope);
  const plain = topic === undefined ? null : await readPlainSchema(scope);
  if (plain === null || (plain.subject === subject && (plain.version ?? version) === version)) return;
  notify(
    `${topic} still uses ${plain.version === undefined ? '' : `version ${plain.version} of `}${plain.subject}. Change that on its Schemas tab`,
  );
}

export function RegisterSchema({ subject = '', latest, onRegistered, onClose }: RegisterSchemaProps) {
  const { draft, field } = useDraft({
    subject: latest?.subject ?? subject,
    schemaType: latest?.schemaType ?? 'AVRO',
    schema: schemaText(latest?.schema ?? ''),
    references: formatReferences(latest?.references),
  });
  const name = latest?.subject ?? draft.subject.trim();
  const schemaOf = (): NewSchema => ({
    schemaType: draft.schemaType,
    schema: draft.schema,
    references: parseReferences(draft.references),
  });
  const { plan: reasons, run: check } = usePreview(draft, async () => reasonsOf(await checkSchema(name, schemaOf())));
  const isAccepted = reasons?.length === 0;
  const register = async (): Promise<void> => {
    const { id, version } = await registerSchema(name, schemaOf());
    notify(`The schema is version ${version} of ${name}, with ID ${id}`);
    await warnIfUnused(name, version);
    const stays = await onRegistered?.(name);
    onClose();
    if (!stays) go(['schemas', name], { version });
  };
  const required = { required: true, withAsterisk: false, 'data-autofocus': true };
  const title = latest === undefined ? 'New schema' : `New version of ${latest.subject}`;
  return (
    <DraftModal onClose={onClose} title={title} size="lg">
      <Form
        firstStep={{ action: 'Check', run: check }}
        action="Register"
        isDisabled={!isAccepted}
        onSubmit={register}
        onClose={onClose}
      >
        <div className="fields pairs">
          {latest === undefined && (
            <TextInput label="Subject" placeholder="orders-value" {...required} {...field('subject')} />
          )}
          <NativeSelect
            label="Format"
            data={Object.entries(FORMATS).map(([value, label]) => ({ value, label }))}
            {...field('schemaType')}
          />
        </div>
        <Textarea
          label="Schema"
          rows={12}
          resize="vertical"
          classNames={{ input: 'mono' }}
          {...required}
          {...field('schema')}
        />
        <details className="schema" open={(latest?.references?.length ?? 0) > 0}>
          <summary>References to other schemas</summary>
          <Textarea
            aria-label="References, one per line"
            placeholder="name=subject@version"
            classNames={{ input: 'mono' }}
            {...field('references')}
          />
        </details>
        <div className="outcome" role="status">
          {reasons === undefined && <p className="muted">Checking makes no changes.</p>}
          {isAccepted && <p className="verdict">The schema is valid and meets the subject’s compatibility level.</p>}
          {reasons !== undefined && !isAccepted && (
            <>
              <p className="verdict problem">The schema cannot be registered.</p>
              {[...new Set(reasons)].map((reason) => (
                <p key={reason}>{reason}</p>
              ))}
            </>
          )}
        </div>
        {reasons !== undefined && latest !== undefined && (
          <details className="schema" open={!isAccepted}>
            <summary>Changes from version {latest.version}</summary>
            <SchemaDiff before={latest.schema} after={draft.schema} />
          </details>
        )}
      </Form>
    </DraftModal>
  );
}
