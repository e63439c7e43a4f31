/** Controls that select which messages to show. */
import { ActionIcon, Button, NativeSelect, TextInput } from '@mantine/core';
import { type ReactNode, useEffect, useState } from 'react';
import type { Message } from '../api/messages.ts';
import type { Partition } from '../api/topics.ts';
import { helpIcon, searchIcon } from '../app/icons.tsx';
import { openOnlyMatch } from '../app/keyboard.ts';
import { count } from '../format/numbers.ts';
import { localInput } from '../format/times.ts';
import { ColumnPicker } from './columns.tsx';
import { SearchHelp } from './search-help.tsx';
import { type Choice, type From, isoOf } from './use-view.ts';

const HOUR_MS = 3_600_000;

interface ToolbarProps {
  readonly choice: Choice;
  readonly choose: (change: Partial<Choice>) => void;
  readonly partitions: readonly Partition[];
  readonly messages: readonly Message[];
  readonly isLive: boolean;
  readonly onLive: (isLive: boolean) => void;
  /** The actions on the selected messages. */
  readonly children: ReactNode;
}

export function Toolbar({ choice, choose, partitions, messages, isLive, onLive, children }: ToolbarProps) {
  const { from, partition, offset, time, until, search } = choice;
  const [showsHelp, setShowsHelp] = useState(false);
  const [showsColumns, setShowsColumns] = useState(false);
  const begin = (next: From): void =>
    choose({
      from: next,
      // An offset is meaningful only within a partition, so select partition 0 if none is selected.
      partition: next === 'offset' && partition === '' ? '0' : partition,
      offset: '',
      time: next === 'time' ? (isoOf(localInput(Date.now() - HOUR_MS)) ?? '') : '',
      until: '',
      live: '',
    });
  // The URL may name a partition that does not exist or has not been loaded yet.
  const numbers = new Set([...partitions.map((each) => `${each.partition}`), partition].filter((each) => each !== ''));
  const first = partitions.find((each) => `${each.partition}` === partition)?.earliest ?? 0;
  return (
    <div className="bar toolbar">
      <NativeSelect
        aria-label="Order"
        value={from}
        onChange={(event) => begin(event.currentTarget.value as From)}
        data={[
          { value: 'newest', label: 'Newest first' },
          { value: 'oldest', label: 'Oldest first' },
          { value: 'offset', label: 'From an offset' },
          { value: 'time', label: 'Time range' },
        ]}
      />
      {from === 'offset' && (
        <DeferredInput
          label="Offset"
          type="number"
          hint={count(first)}
          value={offset}
          onChange={(next) => choose({ offset: next })}
        />
      )}
      {from === 'time' && (
        <div className="range">
          <TimeInput label="From" time={time} onChange={(next) => choose({ time: next })} />
          <span className="muted">to</span>
          <TimeInput label="Until" time={until} onChange={(next) => choose({ until: next })} />
        </div>
      )}
      <NativeSelect
        aria-label="Partition"
        value={partition}
        onChange={(event) => choose({ partition: event.currentTarget.value })}
        data={[
          ...(from === 'offset' ? [] : [{ value: '', label: 'All partitions' }]),
          ...Array.from(numbers, (value) => ({ value, label: `Partition ${value}` })),
        ]}
      />
      <DeferredInput
        label="Search in keys, values and headers"
        type="search"
        hint="Search: words, field:value, /regex/"
        value={search}
        onChange={(next) => choose({ search: next })}
      />
      <ActionIcon
        size="lg"
        aria-label="How to search"
        aria-expanded={showsHelp}
        onClick={() => setShowsHelp(!showsHelp)}
      >
        {helpIcon}
      </ActionIcon>
      <Button variant="default" aria-expanded={showsColumns} onClick={() => setShowsColumns(!showsColumns)}>
        Columns
      </Button>
      <Button
        className="live"
        variant="default"
        aria-pressed={isLive}
        leftSection={<span className="dot" />}
        onClick={() => onLive(!isLive)}
      >
        Live
      </Button>
      {children}
      {showsHelp && <SearchHelp />}
      {showsColumns && <ColumnPicker messages={messages} />}
    </div>
  );
}

interface TimeInputProps {
  readonly label: string;
  /** The time as an ISO date string, or an empty string if no time is set. */
  readonly time: string;
  readonly onChange: (time: string) => void;
}

/** An input for a date and time, displayed in the browser's time zone. */
function TimeInput({ label, time, onChange }: TimeInputProps) {
  const value = isoOf(time) === undefined ? '' : localInput(Date.parse(time));
  return (
    <DeferredInput label={label} type="datetime-local" value={value} onChange={(next) => onChange(isoOf(next) ?? '')} />
  );
}

interface DeferredInputProps {
  readonly label: string;
  readonly type: 'search' | 'number' | 'datetime-local';
  /** A hint that is shown while the field is empty. */
  readonly hint?: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

/**
 * An input that applies its value only on Enter or when it loses focus, because each change triggers a request to the
 * broker.
 */
function DeferredInput({ label, type, hint, value, onChange }: DeferredInputProps) {
  const [draft, setDraft] = useState(value);
  const [isWrong, setIsWrong] = useState(false);
  useEffect(() => setDraft(value), [value]);
  const apply = (input: HTMLInputElement): void => {
    const isValid = input.checkValidity();
    setIsWrong(!isValid);
    if (isValid && input.value !== value) onChange(input.value);
  };
  const isSearch = type === 'search';
  return (
    <TextInput
      className={isSearch ? 'grows' : undefined}
      type={type}
      min={0}
      max={type === 'number' ? Number.MAX_SAFE_INTEGER : undefined}
      error={isWrong}
      aria-label={label}
      placeholder={hint}
      leftSection={isSearch ? searchIcon : undefined}
      value={draft}
      onChange={(event) => {
        const input = event.currentTarget;
        setDraft(input.value);
        setIsWrong(false);
        // Apply the value immediately when the user empties the search field with its clear button.
        if (isSearch && input.value === '') apply(input);
      }}
      onBlur={(event) => apply(event.currentTarget)}
      onKeyDown={(event) => {
        if (event.key !== 'Enter') return;
        if (isSearch && value !== '' && event.currentTarget.value === value) openOnlyMatch();
        apply(event.currentTarget);
        // Show the browser's validation message.
        event.currentTarget.reportValidity();
      }}
    />
  );
}
