/**
 * Streams a topic's new messages. No matter how fast they arrive, they are delivered to the caller in batches, only a
 * few times per second.
 */
import type { Message } from '../api/messages.ts';
import { withQuery } from '../api/request.ts';
import { pathOf } from '../api/topics.ts';
import { formatOffsets, type Offsets, parseOffsets } from '../format/offsets.ts';

const FLUSH_MS = 200;

export interface NewMessages {
  /** The messages that arrived, newest first. */
  readonly messages: readonly Message[];
  /**
   * If messages were dropped because too many arrived, these are the offsets just after the dropped messages. Otherwise
   * undefined.
   */
  readonly skippedTo: Offsets | undefined;
}

export interface LiveTailOptions {
  readonly topic: string;
  readonly from: Offsets;
  /** If more messages than this arrive between two updates, only the newest `max` are kept. */
  readonly max: number;
  readonly onArrived: (arrived: NewMessages) => void;
  readonly onFailure: (sentence: string) => void;
}

/** Starts tailing a topic, and returns a function that stops it. */
export function followTopic({ topic, from, max, onArrived, onFailure }: LiveTailOptions): () => void {
  const query = { offset: formatOffsets(from), partition: [...from.keys()].join(','), decode: true };
  const source = new EventSource(withQuery(`${pathOf(topic)}/stream`, query));
  // Events are kept unparsed until they are displayed, because most messages on a busy topic are never shown.
  let waiting: MessageEvent<string>[] = [];
  let skippedTo: Offsets | undefined;
  const timer = setInterval(() => {
    if (waiting.length === 0) return;
    const messages = waiting.map(({ data }) => JSON.parse(data) as Message).reverse();
    onArrived({ messages, skippedTo });
    waiting = [];
    skippedTo = undefined;
  }, FLUSH_MS);
  source.onmessage = (event: MessageEvent<string>) => {
    waiting.push(event);
    if (waiting.length < 2 * max) return;
    const skipped = waiting.splice(0, waiting.length - max);
    skippedTo = parseOffsets(skipped.at(-1)!.lastEventId);
  };
  // An `error` event sent by the broker carries a problem document (RFC 9457). The browser also fires `error`, without
  // any data, when it is about to reconnect.
  source.onerror = (event: Event & { readonly data?: string }) => {
    if (event.data !== undefined) onFailure((JSON.parse(event.data) as { detail: string }).detail);
    else if (source.readyState === EventSource.CLOSED) onFailure('The broker closed the live tail.');
    else return;
    stop();
  };
  const stop = (): void => {
    clearInterval(timer);
    source.close();
  };
  return stop;
}
