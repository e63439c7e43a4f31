import { Button, VisuallyHidden } from '@mantine/core';
import { memo } from 'react';
import { idOf, type Message } from '../api/messages.ts';
import { upIcon } from '../app/icons.tsx';
import { asShown } from '../format/binary.ts';
import { fieldsOf } from '../format/json-text.ts';
import { count, counted } from '../format/numbers.ts';
import { clockTime, dayOf, kindOfDay } from '../format/times.ts';
import { useColumns } from './columns.tsx';
import { DataPreview } from './data-preview.tsx';

/** Whether most of the listed keys are binary, and whether most of the listed values are. */
export interface Binary {
  readonly keys: boolean;
  readonly values: boolean;
}

interface MessageTableProps {
  readonly messages: readonly Message[];
  readonly search: string;
  readonly binary: Binary;
  readonly selected: Message | undefined;
  readonly onSelect: (message: Message) => void;
  /** The number of messages written since the list was loaded. */
  readonly fresh: number;
  readonly onRefresh: () => void;
}

export function MessageTable({ messages, search, binary, selected, onSelect, fresh, onRefresh }: MessageTableProps) {
  const columns = useColumns();
  const todayMs = new Date().setHours(0, 0, 0, 0);
  const selectedId = selected === undefined ? undefined : idOf(selected);
  return (
    <>
      {fresh > 0 && (
        <Button className="fresh" size="compact-sm" leftSection={upIcon} onClick={onRefresh}>
          {counted(fresh, 'new offset')}
        </Button>
      )}
      <table className="table message-table" aria-label="Records">
        <thead>
          <tr>
            <th className="time">Time</th>
            <th className="number partition">Partition</th>
            <th className="number offset">Offset</th>
            <th className="key">Key</th>
            {(columns.length === 0 ? ['Value'] : columns).map((path) => (
              <th key={path} title={path}>
                {path}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {messages.map((message) => (
            <Row
              key={idOf(message)}
              message={message}
              search={search}
              binary={binary}
              columns={columns}
              todayMs={todayMs}
              isSelected={idOf(message) === selectedId}
              onSelect={onSelect}
            />
          ))}
        </tbody>
      </table>
    </>
  );
}

interface RowProps {
  readonly message: Message;
  readonly search: string;
  readonly binary: Binary;
  readonly columns: readonly string[];
  readonly todayMs: number;
  readonly isSelected: boolean;
  readonly onSelect: (message: Message) => void;
}

/** A table row. It is memoized because a live tail re-renders the table several times per second. */
const Row = memo(function Row({ message, search, binary, columns, todayMs, isSelected, onSelect }: RowProps) {
  const { timestamp, partition, offset, key, value } = message;
  const fields = columns.length > 0 && typeof value === 'string' ? fieldsOf(value) : undefined;
  const [time, fraction] = clockTime(timestamp).split(/(?=\.)/);
  return (
    <tr className={isSelected ? 'selected' : undefined}>
      <td className="time">
        <span className={`muted keeps ${kindOfDay(timestamp, todayMs)}`}>{dayOf(timestamp)}</span>{' '}
        <span className="keeps">
          {time}
          <span className="fraction">{fraction}</span>
        </span>
      </td>
      <td className="number partition">{partition}</td>
      <td className="number offset">
        <button type="button" className="row-link" aria-expanded={isSelected} onClick={() => onSelect(message)}>
          <VisuallyHidden>Offset </VisuallyHidden>
          {count(offset)}
        </button>
      </td>
      <td className="key">
        <DataPreview data={asShown(key, binary.keys)} search={search} />
      </td>
      {fields?.size ? (
        columns.map((path) => (
          <td key={path} className="value">
            {fields.has(path) && <DataPreview data={fields.get(path)!} search={search} />}
          </td>
        ))
      ) : (
        <td className="value" colSpan={columns.length || 1}>
          <DataPreview data={asShown(value, binary.values)} search={search} />
        </td>
      )}
    </tr>
  );
});
