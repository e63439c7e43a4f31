/** A two-step dialog. The user first fills in the fields and previews the change, and then confirms it. */
import { Modal, Textarea, TextInput } from '@mantine/core';
import { type ChangeEvent, useState } from 'react';
import { partitionName } from '../../protocol/topic-partition.ts';
import { notify } from '../app/notices.tsx';
import { bytes, count } from '../format/numbers.ts';
import { Danger, TypeYes } from '../parts/danger.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Form } from '../parts/form.tsx';
import { usePreview } from '../parts/use-preview.ts';
import type { Action, Preview, Values } from './actions.ts';

/** The maximum number of lines shown in a preview. Longer previews are truncated. */
const MAX_LINES = 50;

interface MoveRow {
  readonly topic: string;
  readonly partition: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly bytes: number | null;
}

export const moveColumns: Column<MoveRow>[] = [
  { title: 'Partition', isWide: true, cell: (move) => <strong className="wraps">{partitionName(move)}</strong> },
  { title: 'From', cell: ({ from }) => from.join(', ') },
  { title: 'To', cell: ({ to }) => to.join(', ') },
  { title: 'To copy', isNumber: true, isMinor: true, cell: (move) => (move.bytes === null ? '–' : bytes(move.bytes)) },
];

export function ActionDialog({ action, onClose }: { readonly action: Action; readonly onClose: () => void }) {
  const { title, verb, fields, danger } = action;
  const [texts, setTexts] = useState<Values>(Object.fromEntries(fields.map(({ name, initial }) => [name, initial])));
  const [response, setResponse] = useState('');
  const values = Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, text?.trim() || undefined]));
  const { plan: preview, run, checkUnchanged } = usePreview(values, () => action.preview(values));
  const isChange = preview !== undefined && preview.lines.length > 0;
  const asksForYes = isChange && danger !== undefined;
  const apply = async (): Promise<void> => {
    if (action.isEstimate !== true) await checkUnchanged(({ lines, scope = lines }) => scope);
    await action.confirm(values);
    notify(`${title}: accepted`);
    onClose();
  };
  return (
    <Modal opened onClose={onClose} title={title} size="lg">
      <Form
        firstStep={{ action: 'Preview', run }}
        action={verb}
        isDangerous={asksForYes}
        isDisabled={!isChange || (asksForYes && response !== 'yes')}
        onSubmit={apply}
        onClose={onClose}
      >
        {fields.map(({ name, label, placeholder, isRequired = false, kind }, at) => {
          const input = {
            label,
            placeholder,
            required: isRequired,
            'data-autofocus': at === 0 || undefined,
            value: texts[name] ?? '',
            onChange: ({ currentTarget }: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) =>
              setTexts({ ...texts, [name]: currentTarget.value }),
          };
          if (kind === 'lines') return <Textarea key={name} {...input} rows={3} classNames={{ input: 'mono' }} />;
          return <TextInput key={name} {...input} type={kind ?? 'text'} min={0} />;
        })}
        <div className="outcome" role="status">
          {preview === undefined && <p className="muted">Previewing makes no changes.</p>}
          {preview !== undefined && !isChange && <p>Nothing would change.</p>}
          <Sentences lines={preview?.lines} />
          {isChange && action.isEstimate && (
            <p className="muted">This is an estimate: the load is measured again at the start.</p>
          )}
          <Sentences lines={preview?.warnings} className="note" />
        </div>
        {danger !== undefined && <Danger>{danger}</Danger>}
        {asksForYes && <TypeYes value={response} onChange={setResponse} />}
        {preview?.moves?.[0] !== undefined && (
          <details>
            <summary>Show reassignments</summary>
            <DataTable label="Planned reassignments" columns={moveColumns} rows={preview.moves} keyOf={partitionName} />
          </details>
        )}
      </Form>
    </Modal>
  );
}

export function Sentences({
  lines = [],
  className,
}: {
  readonly lines: Preview['warnings'];
  readonly className?: string;
}) {
  const more = lines.length > MAX_LINES ? [`and ${count(lines.length - MAX_LINES)} more`] : [];
  return [...lines.slice(0, MAX_LINES), ...more].map((line) => (
    <p key={line} className={className}>
      {line}
    </p>
  ));
}
