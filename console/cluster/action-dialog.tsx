/** Renders the fields of an action on the Operations tab, and the reassignments of its plan. */
import { Textarea, TextInput } from '@mantine/core';
import { type ChangeEvent, useState } from 'react';
import { partitionName } from '../../protocol/topic-partition.ts';
import { notify } from '../app/notices.tsx';
import { bytes } from '../format/numbers.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import type { Action, Values } from './actions.ts';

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
  const { title, verb, fields, isDangerous = false } = action;
  const [texts, setTexts] = useState<Values>(Object.fromEntries(fields.map(({ name, initial }) => [name, initial])));
  const values = Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, text?.trim() || undefined]));
  return (
    <PlanDialog
      title={title}
      verb={verb}
      size="lg"
      input={values}
      isPreviewManual
      asksForYes={isDangerous}
      send={(confirmation) => action.send(values, confirmation)}
      details={(preview) =>
        preview?.moves?.[0] !== undefined && (
          <details>
            <summary>Show reassignments</summary>
            <DataTable label="Planned reassignments" columns={moveColumns} rows={preview.moves} keyOf={partitionName} />
          </details>
        )
      }
      onApplied={() => notify(`${title}: accepted`)}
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
    </PlanDialog>
  );
}
