import { NativeSelect, TextInput } from '@mantine/core';
import { useMemo, useState } from 'react';
import { RETRY_TOPIC_PREFIX } from '../../protocol/samsa/scheduling.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import { type ResetOffset, resetOffsets } from '../api/groups.ts';
import { countPartitions } from '../api/topics.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { count, counted } from '../format/numbers.ts';
import { localInput, timeZoneOf } from '../format/times.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Failure } from '../parts/failure.tsx';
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
  /** The topics that the group reads, from `useSeenTopics`. */
  readonly topics: readonly string[];
  readonly note?: string | undefined;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

/**
 * The topics that a group has been seen to read since its page was opened. The members must stop before a reset, and
 * the broker then knows only the topics in which they have committed.
 */
export function useSeenTopics(group: string, current: readonly string[]): string[] {
  const seen = useMemo(() => ({ group, topics: new Set<string>() }), [group]);
  for (const topic of current) seen.topics.add(topic);
  return [...seen.topics].sort();
}

/** Rewinding a queue's retry topic would run each job once more for each of its failed attempts. */
function isOffered(topic: string): boolean {
  return !topic.startsWith('_') && !topic.startsWith(RETRY_TOPIC_PREFIX);
}

/** A dialog for resetting a group's offsets. It previews the new offsets while the user chooses where to reset to. */
export function ResetOffsets({ group, members, topics: seen, note, onClose, onDone }: ResetOffsetsProps) {
  const [target, setTarget] = useState<Target | ''>('');
  const [value, setValue] = useState('');
  const [chosen, setTopic] = useState<string>();
  const [partition, setPartition] = useState('');

  const { data: partitionCounts, failure, reload } = useLoaded('partition counts', countPartitions);
  // A consumer can subscribe to a topic that does not exist.
  const topics = seen.filter((name) => partitionCounts?.has(name) ?? true);
  const others = [...(partitionCounts?.keys() ?? [])].filter((name) => !topics.includes(name) && isOffered(name));
  const topic = chosen ?? (topics.length === 1 ? topics[0]! : '');
  const partitions = Array.from({ length: partitionCounts?.get(topic) ?? 0 }, (_, at) => String(at));

  const reset = {
    to: target === '' ? '' : toOf(target, value),
    ...(topic === '' ? { topics } : { topic }),
    ...(partition === '' ? {} : { partition: Number(partition) }),
  };
  const hint = hintOf(target, reset.to, topic !== '' || topics.length > 0);
  return (
    <PlanDialog<{ readonly offsets: readonly ResetOffset[] }>
      title={`Reset offsets of ${group}`}
      verb={(preview) => (preview === undefined ? 'Reset' : `Reset ${counted(preview.offsets.length, 'offset')}`)}
      size="lg"
      // Members commit until they leave, which changes the plan.
      input={[reset, members]}
      hint={hint}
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
            { value: 'earliest', label: 'The first record' },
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
        <NativeSelect
          label="Topic"
          value={topic}
          onChange={(event) => {
            setTopic(event.currentTarget.value);
            setPartition('');
          }}
          data={[
            { value: '', label: topics.length > 0 ? 'All topics in the group' : 'Choose…' },
            ...topics,
            ...(others.length > 0 ? [{ group: 'Other topics', items: others }] : []),
          ]}
        />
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
      {failure !== undefined && <Failure failure={failure} retry={reload} />}
      {hint !== undefined && members > 0 && (
        <p className="note">The group has {counted(members, 'member')}. Stop them first.</p>
      )}
    </PlanDialog>
  );
}

function hintOf(target: Target | '', to: string, hasTopic: boolean): string | undefined {
  if (target === '') return 'Choose where the group resumes. Nothing changes until you confirm.';
  if (to === '') return target === 'time' ? 'Enter a time.' : 'Enter a whole number, 0 or more.';
  return hasTopic ? undefined : 'The group has not committed an offset. Choose the topic that it reads.';
}

/** Converts the chosen reset option to the API's `to` parameter, which is empty if the value is invalid. */
function toOf(target: Target, value: string): string {
  if (target === 'time') {
    const time = new Date(value);
    return Number.isNaN(time.getTime()) ? '' : time.toISOString();
  }
  if (target === 'earliest' || target === 'latest') return target;
  if (!/^\d+$/.test(value)) return '';
  return target === 'last' ? `-${value}` : value;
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
