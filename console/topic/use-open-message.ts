/**
 * Keeps track of which message is open in the details panel. The message ID is stored in the URL, for example as
 * `message=1:5`.
 */
import { useEffect, useRef, useState } from 'react';
import { idOf, type Message, readMessage } from '../api/messages.ts';
import { adjust, enter, leave, place, usePlace } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';

/**
 * Opens a message in the details panel. A history entry is added only if the panel was closed, so that one press of the
 * back button always closes it.
 */
export function openMessage(message: Message): void {
  const change = { message: idOf(message) };
  if (place().query.has('message')) adjust(change);
  else enter(change);
}

export function closeMessage(): void {
  leave({ message: null });
}

/**
 * @param listed the messages that are already loaded; the message is requested from the broker only if it is not among
 * them
 */
export function useOpenMessage(topic: string, listed: readonly Message[]): Message | undefined {
  const id = usePlace().query.get('message');
  const [read, setRead] = useState<Message>();
  // Keep the message open after a live tail drops it from the list.
  const last = useRef<Message>(undefined);
  const isIt = (message: Message | undefined): boolean => message !== undefined && idOf(message) === id;
  last.current = [last.current, read].find(isIt) ?? listed.find(isIt);
  const isMissing = id !== null && last.current === undefined;
  useEffect(() => {
    if (!isMissing) return;
    const controller = new AbortController();
    const open = async (): Promise<void> => {
      const message = await readMessage(topic, id, controller.signal);
      if (message !== undefined) return setRead(message);
      notify(`Message ${id} not found`);
      closeMessage();
    };
    // Ignore the error, because the message list already reports read failures.
    open().catch(() => undefined);
    return () => controller.abort();
  }, [topic, id, isMissing]);
  return last.current;
}
