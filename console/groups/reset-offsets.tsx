import { NativeSelect, TextInput } from '@mantine/core';
import { useState } from 'react';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import { type ResetOffset, resetOffsets } from '../api/groups.ts';
import { notify } from '../app/notices.tsx';
import { count, counted } from '../format/numbers.ts';
import { localInput, timeZoneOf } from '../format/times.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';

type Target = 'earliest' | 'latest' | 'time' | 'last' | 'offset';

/** The input field shown next to each reset option that needs a value. */
const FIELDS: Readonly<Record<'time' | 'last' | 'offset', { readonly type: string; readonly first: () => string }>> = {
  time: { type: 'datetime-local', first: () => localInput(Date.now() - 3_600_000) },
  last: { type: 'number', first: () => '100' },
  offset: { type: 'number', first: () => '0' },
};

interface ResetOffsetsProps {
  readonly group: string;
  /** The number of members, which must be zero for a reset. */
  readonly members: number;
  /** The partitions that the user can choose from. */
  readonly offsets: readonly TopicPartition[];
  readonly note?: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

/** A dialog for resetting a group's offsets. It previews the new offsets while the user chooses where to reset to. */
export function ResetOffsets({ group, members, offsets, note, onClose, onDone }: ResetOffsetsProps) {
  const [target, setTarget] = useState<Target | ''>('');
  const [value, setValue] = useState('');
  const topics = [...new Set(offsets.map((each) => each.topic))];
  const [topic, setTopic] = useState(topics.length === 1 ? topics[0]! : '');
  const [partition, setPartition] = useState('');
  const partitions = offsets.filter((each) => each.topic === topic).map((each) => String(each.partition));
  const reset = {
    to: target === '' ? '' : toOf(target, value),
    ...(topic === '' ? {} : { topic }),
    ...(partition === '' ? {} : { partition: Number(partition) }),
  };
  return (
    <PlanDialog<{ readonly offsets: readonly ResetOffset[] }>
      title={`Reset offsets of ${group}`}
      verb={(preview) => (preview === undefined ? 'Reset' : `Reset ${counted(preview.offsets.length, 'offset')}`)}
      size="lg"
      input={reset}
      hint={reset.to === '' ? 'Choose where the group resumes. Nothing changes until you confirm.' : undefined}
      isDangerous
      isDisabled={members > 0}
      send={(confirmation) => resetOffsets(group, reset, confirmation)}
      details={(preview) => (
        <div className="preview">
          <DataTable label="Preview" columns={columns} rows={preview?.offsets ?? []} keyOf={partitionName} />
        </div>
      )}
      onApplied={(response) => {
        notify(`Reset ${counted(response?.offsets.length ?? 0, 'offset')}`);
        onDone();
      }}
      onClose={onClose}
    >
      <div className="bar">
        <NativeSelect
          label="To"
          data-autofocus
          value={target}
          onChange={(event) => {
            const next = event.currentTarget.value as Target;
            setTarget(next);
            setValue(next === 'earliest' || next === 'latest' ? '' : FIELDS[next].first());
          }}
          data={[
            // No option is selected by default, so that pressing Enter cannot accidentally rewind the group's
            // offsets.
            { value: '', label: 'Choose…', disabled: true },
            { value: 'earliest', label: 'The first message' },
            { value: 'latest', label: 'The end' },
            { value: 'time', label: 'A time' },
            { value: 'last', label: 'The last N offsets' },
            { value: 'offset', label: 'An offset' },
          ]}
        />
        {target !== '' && target !== 'earliest' && target !== 'latest' && (
          <TextInput
            label={{ time: 'Time', last: 'Offsets per partition', offset: 'Offset' }[target]}
            description={target === 'time' && timeZoneOf(value)}
            type={FIELDS[target].type}
            min={0}
            required
            withAsterisk={false}
            value={value}
            onChange={(event) => setValue(event.currentTarget.value)}
          />
        )}
        {topics.length > 1 && (
          <NativeSelect
            label="Topic"
            value={topic}
            onChange={(event) => {
              setTopic(event.currentTarget.value);
              setPartition('');
            }}
            data={[{ value: '', label: 'All topics in the group' }, ...topics]}
          />
        )}
        {topic !== '' && (
          <NativeSelect
            label="Partition"
            value={partition}
            onChange={(event) => setPartition(event.currentTarget.value)}
            data={[{ value: '', label: 'All partitions' }, ...partitions]}
          />
        )}
      </div>
      {note !== undefined && <p className="muted">{note}</p>}
      {members > 0 && <p className="note">The group has {counted(members, 'member')}. Stop them first.</p>}
    </PlanDialog>
  );
}

/** Converts the chosen reset option to the API's `to` parameter. */
function toOf(target: Target, value: string): string {
  if (target === 'time') {
    const time = new Date(value);
    return Number.isNaN(time.getTime()) ? '' : time.toISOString();
  }
  return { earliest: target, latest: target, last: `-${value}`, offset: value }[target];
}

const columns: Column<ResetOffset>[] = [
  { title: 'Topic', isWide: true, cell: ({ topic }) => topic },
  { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
  { title: 'Current', isNumber: true, cell: ({ from }) => (from === null ? '–' : count(from)) },
  {
    title: 'New',
    isNumber: true,
    cell: ({ from, to }) => (from === to ? <span className="muted">{count(to)}</span> : <strong>{count(to)}</strong>),
  },
];
