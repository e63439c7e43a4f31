/**
 * Streams a topic's new messages. No matter how fast they arrive, they are delivered to the caller in batches, only a
 * few times per second.
 */
import { sleep } from '../../src/common/async/sleep.ts';
import { type Message, type Oversized, type Page, readMessages } from '../api/messages.ts';
import { withQuery } from '../api/request.ts';
import { browserClock, retrying } from '../api/retry.ts';
import { pathOf } from '../api/topics.ts';
import { formatOffsets, type Offsets, parseOffsets } from '../format/offsets.ts';

const FLUSH_MS = 200;
/** How often a search looks for new messages once it has reached the end of the topic. */
const POLL_MS = 500;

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
  readonly onOversized: (skipped: Oversized) => void;
  readonly onFailure: (sentence: string) => void;
}

/** Starts tailing a topic, and returns a function that stops it. */
export function followTopic({ topic, from, max, onArrived, onOversized, onFailure }: LiveTailOptions): () => void {
  const query = { offset: formatOffsets(from), partition: [...from.keys()].join(','), decode: true, oversized: 'skip' };
  const source = new EventSource(withQuery(`${pathOf(topic)}/stream`, query));
  // Events are kept unparsed until they are displayed, because most messages on a busy topic are never shown.
  let waiting: Pick<MessageEvent, 'data' | 'lastEventId'>[] = [];
  let skippedTo: Offsets | undefined;
  const timer = setInterval(() => {
    if (waiting.length === 0) return;
    const messages = waiting.map(({ data }) => JSON.parse(data) as Message).reverse();
    onArrived({ messages, skippedTo });
    waiting = [];
    skippedTo = undefined;
  }, FLUSH_MS);
  source.onmessage = (event) => {
    waiting.push(event);
    if (waiting.length < 2 * max) return;
    const skipped = waiting.splice(0, waiting.length - max);
    skippedTo = parseOffsets(skipped.at(-1)!.lastEventId);
  };
  source.addEventListener('oversized', (event) => onOversized(JSON.parse((event as MessageEvent).data) as Oversized));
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

interface LiveSearchOptions extends Omit<LiveTailOptions, 'onArrived' | 'onOversized'> {
  readonly search: string;
  /** Receives each page of the search, with its oldest match first. */
  readonly onPage: (page: Page) => void;
}

/**
 * Starts searching a topic's new messages, and returns a function that stops it. It polls, because the event stream
 * cannot search.
 */
export function followSearch({ topic, from, max, search, onPage, onFailure }: LiveSearchOptions): () => void {
  const controller = new AbortController();
  const { signal } = controller;
  const partitions = [...from.keys()].join(',');

  const poll = async (): Promise<void> => {
    let next: Page['next'] = { offset: formatOffsets(from) };
    for (;;) {
      const request = { ...next, partitions, search, max, oversized: 'skip' } as const;
      const page: Page = await retrying(() => readMessages(topic, request, signal), { signal });
      signal.throwIfAborted();
      if (page.searched !== 0 || page.oversized !== undefined) onPage(page);
      next = page.next;
      await sleep(browserClock, page.more ? FLUSH_MS : POLL_MS, signal);
    }
  };
  poll().catch((failure: Error) => {
    if (!signal.aborted) onFailure(failure.message);
  });
  return () => controller.abort();
}
