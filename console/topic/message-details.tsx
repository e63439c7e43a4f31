import { ActionIcon, Button } from '@mantine/core';
import { useEffect, useMemo, useRef } from 'react';
import type { Message } from '../api/messages.ts';
import { closeIcon, downIcon, upIcon } from '../app/icons.tsx';
import { canWrite } from '../app/mode.ts';
import { asShown } from '../format/binary.ts';
import { count } from '../format/numbers.ts';
import { clockTime, dayOf, isoTime } from '../format/times.ts';
import { DataContent } from './data-content.tsx';
import { MessageHeaders } from './message-headers.tsx';
import type { Binary } from './message-table.tsx';

interface MessageDetailsProps {
  readonly message: Message;
  readonly binary: Binary;
  readonly onPrevious: (() => void) | undefined;
  readonly onNext: (() => void) | undefined;
  readonly onSendAgain: () => void;
  readonly onClose: () => void;
}

/** The details panel for a message. It appears beside the message list, or on top of it in a narrow window. */
export function MessageDetails({ message, binary, onPrevious, onNext, onSendAgain, onClose }: MessageDetailsProps) {
  const { partition, offset, timestamp } = message;
  const [key, value] = useMemo(
    () => [asShown(message.key, binary.keys), asShown(message.value, binary.values)],
    [message, binary],
  );
  const closeButton = useRef<HTMLButtonElement>(null);
  // In a narrow window, the panel covers the message list, so keep the keyboard focus in the panel until it is closed.
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    const button = closeButton.current!;
    if (getComputedStyle(button.closest('aside')!).position !== 'fixed') return;
    button.focus();
    return () => opener?.focus();
  }, []);
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key === 'Escape' && document.querySelector('[role=dialog]') === null) onClose();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [onClose]);
  return (
    <aside className="details" aria-label={`Record ${partition}:${offset}`}>
      <header>
        <h2>Offset {count(offset)}</h2>
        {canWrite && (
          <Button variant="default" size="compact-sm" onClick={onSendAgain}>
            Send again
          </Button>
        )}
        <ActionIcon aria-label="Previous record" disabled={onPrevious === undefined} onClick={onPrevious}>
          {upIcon}
        </ActionIcon>
        <ActionIcon aria-label="Next record" disabled={onNext === undefined} onClick={onNext}>
          {downIcon}
        </ActionIcon>
        <ActionIcon ref={closeButton} aria-label="Close the record" onClick={onClose}>
          {closeIcon}
        </ActionIcon>
      </header>
      <p className="muted">
        Partition {partition} · {dayOf(timestamp)} {clockTime(timestamp)} · <code>{isoTime(timestamp)}</code>
      </p>
      {message.decodeError !== undefined && <p className="alarm warning">Not decoded: {message.decodeError}</p>}
      <DataContent key={`key ${offset}`} label="Key" data={key} schema={message.keySchema} />
      <MessageHeaders key={`headers ${partition}:${offset}`} message={message} />
      <DataContent key={`value ${offset}`} label="Value" data={value} schema={message.valueSchema} />
    </aside>
  );
}
