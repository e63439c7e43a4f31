/** Streams a topic's new messages, delivered in a few batches per second regardless of throughput. */
import type { Message } from '../api/messages.ts';
import { withQuery } from '../api/request.ts';
import { pathOf } from '../api/topics.ts';
import { formatOffsets, type Offsets, parseOffsets } from '../format/offsets.ts';

const FLUSH_MS = 200;

export interface Arrived {
  /** Newest first. */
  readonly messages: readonly Message[];
  /** Set if messages were dropped because too many arrived: the offsets just after the dropped messages. */
  readonly skippedTo: Offsets | undefined;
}

export interface LiveTailOptions {
  readonly topic: string;
  readonly from: Offsets;
  /** The number of newest messages to keep when a batch overflows. */
  readonly max: number;
  readonly onArrived: (arrived: Arrived) => void;
  readonly onFailure: (sentence: string) => void;
}

/** Returns a function that stops the live tail. */
export function followTopic({ topic, from, max, onArrived, onFailure }: LiveTailOptions): () => void {
  const query = { offset: formatOffsets(from), partition: [...from.keys()].join(','), decode: true };
  const source = new EventSource(withQuery(`${pathOf(topic)}/stream`, query));
  // Parsed lazily, because most messages on a busy topic are never shown.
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
  // An `error` event from the broker carries a problem document; the browser fires one without data when it reconnects.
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
