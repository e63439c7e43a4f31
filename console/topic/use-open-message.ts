/**
 * Keeps track of which message is open in the details panel. The message ID is stored in the URL, for example as
 * `message=1:5`.
 */
import { useEffect, useRef, useState } from 'react';
import { idOf, type Message, readMessage } from '../api/messages.ts';
import { adjust, enter, leave, place, usePlace } from '../app/navigation.ts';
import { notify } from '../app/notices.tsx';
import type { Offsets } from '../format/offsets.ts';

/** A message with the ID of its topic, because a re-created topic has other messages at the same offsets. */
interface Kept {
  readonly topicId: string | undefined;
  readonly message: Message;
}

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
 * @param topicId the ID of the topic that `listed` belongs to, or undefined until the list has loaded
 * @param listed the messages that are already loaded; the message is requested from the broker only if it is not among
 * them
 * @param start the log start offsets. A message below them has been deleted, and is closed
 */
export function useOpenMessage(
  topic: string,
  topicId: string | undefined,
  listed: readonly Message[],
  start: Offsets,
): Message | undefined {
  const id = usePlace().query.get('message');
  const [read, setRead] = useState<Kept>();
  // Keep the message open after a live tail drops it from the list.
  const last = useRef<Kept>(undefined);
  const isIt = (kept: Kept | undefined): boolean =>
    kept !== undefined &&
    kept.topicId === topicId &&
    idOf(kept.message) === id &&
    kept.message.offset >= (start.get(kept.message.partition) ?? 0);
  const inList = listed.find((message) => idOf(message) === id);
  last.current = inList === undefined ? [last.current, read].find(isIt) : { topicId, message: inList };
  const isMissing = id !== null && topicId !== undefined && last.current === undefined;
  useEffect(() => {
    if (!isMissing) return;
    const controller = new AbortController();
    const open = async (): Promise<void> => {
      const message = await readMessage(topic, id, controller.signal);
      if (message !== undefined) return setRead({ topicId, message });
      notify(`Record ${id} not found`);
      closeMessage();
    };
    // Ignore the error, because the message list already reports read failures.
    open().catch(() => undefined);
    return () => controller.abort();
  }, [topic, topicId, id, isMissing]);
  return last.current?.message;
}
