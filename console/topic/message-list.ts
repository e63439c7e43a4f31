/** The model behind the message list: pagination, search and live tail. */
import { headersOf, type Message, type Position, readMessages } from '../api/messages.ts';
import { describeTopic, type Partition } from '../api/topics.ts';
import { firstOffset, formatOffsets, type Offsets, parseOffsets } from '../format/offsets.ts';
import { followTopic, type NewMessages } from './live-tail.ts';
import { openTransactionNote } from './open-transactions.ts';

const PAGE = 50;
/** The maximum number and total size of the messages that the list keeps during a live tail. */
const MAX_LIVE_MESSAGES = 500;
const MAX_LIVE_CHARACTERS = 20_000_000;

export interface View {
  readonly order: 'newest' | 'oldest';
  readonly partition: number | undefined;
  /** The start offset in `partition`. */
  readonly offset: number | undefined;
  /** The time range as ISO dates: `since` is inclusive, `until` exclusive. */
  readonly since: string | undefined;
  readonly until: string | undefined;
  readonly search: string;
}

export interface ListState {
  readonly messages: readonly Message[];
  readonly isLoading: boolean;
  readonly isLive: boolean;
  /** Whether there are messages beyond those shown. */
  readonly more: boolean;
  /** The number of messages that the search has scanned. */
  readonly searched: number;
  /** How many of them could not be decoded. */
  readonly undecoded: number;
  readonly failure: Error | undefined;
  /** The end offsets at the time the list was loaded. */
  readonly end: Offsets | undefined;
  /** The partitions that were left out because they had no leader. */
  readonly skipped: readonly number[];
  /** Why the list ends before the end offsets, if it does. */
  readonly endNote: string | undefined;
}

const EMPTY: ListState = {
  messages: [],
  isLoading: true,
  isLive: false,
  more: false,
  searched: 0,
  undecoded: 0,
  failure: undefined,
  end: undefined,
  skipped: [],
  endNote: undefined,
};

export class MessageList {
  readonly #topic: string;
  readonly #view: View;
  readonly #listeners = new Set<() => void>();
  #state = EMPTY;
  #next: Position = {};
  #reading = new AbortController();
  #unfollow: (() => void) | undefined;

  constructor(topic: string, view: View) {
    this.#topic = topic;
    this.#view = view;
  }

  readonly state = (): ListState => this.#state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Loads or reloads the first page. The current messages stay visible until it arrives. */
  async open(): Promise<void> {
    this.close();
    this.#reading = new AbortController();
    const { signal } = this.#reading;
    const { partition, order } = this.#view;
    this.#set({ isLoading: true, isLive: false, searched: 0, undecoded: 0, failure: undefined });
    try {
      const { partitions } = await describeTopic(this.#topic, signal);
      const shown = partitions.filter((each) => partition === undefined || each.partition === partition);
      const end = new Map(shown.flatMap(({ partition: of, latest }) => (latest === null ? [] : [[of, latest]])));
      const skipped = shown.flatMap(({ partition: of, latest }) => (latest === null ? [of] : []));
      if (skipped.length > 0 && end.size === 0) {
        if (!signal.aborted) this.#set({ ...EMPTY, isLoading: false, skipped });
        return;
      }
      this.#next = { order, partition, ...this.#start(end, shown[0]) };
      await this.#read(signal, { ...EMPTY, end, skipped, endNote: openTransactionNote('This list', shown) });
    } catch (failure) {
      this.#fail(failure, signal);
    }
  }

  /** Loads the next page. */
  async more(): Promise<void> {
    this.#reading = new AbortController();
    const { signal } = this.#reading;
    this.#set({ isLoading: true, failure: undefined });
    try {
      await this.#read(signal);
    } catch (failure) {
      this.#fail(failure, signal);
    }
  }

  /** Stops the search, but keeps the matches found so far. */
  pause(): void {
    this.#reading.abort();
    this.#set({ isLoading: false, more: true });
  }

  /** Starts the live tail. */
  async follow(): Promise<void> {
    const opened = this.open();
    const { signal } = this.#reading;
    await opened;
    const { end, failure } = this.#state;
    if (signal.aborted || end === undefined || failure !== undefined) return;
    this.#set({ isLive: true });
    this.#unfollow = followTopic({
      topic: this.#topic,
      from: end,
      max: MAX_LIVE_MESSAGES,
      onArrived: (arrived) => this.#add(arrived),
      onFailure: (sentence) => this.#set({ isLive: false, failure: new Error(sentence) }),
    });
  }

  unfollow(): void {
    this.#unfollow?.();
    this.#unfollow = undefined;
    this.#set({ isLive: false });
  }

  close(): void {
    this.#reading.abort();
    this.#unfollow?.();
    this.#unfollow = undefined;
  }

  #start(end: Offsets, shown: Partition | undefined): Pick<Position, 'offset' | 'since'> {
    const { order, partition, offset, since } = this.#view;
    if (since !== undefined) return { since };
    if (offset !== undefined) return { offset: shown === undefined ? offset : firstOffset(offset, shown) };
    if (order === 'oldest') return { offset: 'earliest' };
    return { offset: partition === undefined ? formatOffsets(end) : end.get(partition)! };
  }

  /**
   * Reads the next page. A search keeps reading until the page is full, and shows matches as they are found.
   * @param start if set, the state that replaces the displayed one when the first response arrives
   */
  async #read(signal: AbortSignal, start?: ListState): Promise<void> {
    const { search, order, until } = this.#view;
    const { end, skipped } = start ?? this.#state;
    const partitions = skipped.length > 0 && end !== undefined ? { partitions: [...end.keys()].join() } : {};
    let found = 0;
    let replacement = start;
    for (let isLoading = true; isLoading; ) {
      const request = { ...this.#next, ...partitions, until, max: PAGE - found, search };
      const page = await readMessages(this.#topic, request, signal);
      if (signal.aborted) return;
      this.#next = { order, ...page.next };
      // Read the current state again, because the live tail may have added messages while the page was loading.
      const before = replacement ?? this.#state;
      replacement = undefined;
      found += page.messages.length;
      isLoading = page.more && (search === '' ? found === 0 : found < PAGE);
      this.#set({
        ...before,
        messages: [...before.messages, ...page.messages],
        searched: before.searched + (page.searched ?? 0),
        undecoded: before.undecoded + (page.undecoded ?? 0),
        more: page.more,
        isLoading,
      });
    }
  }

  #add({ messages: arrived, skippedTo }: NewMessages): void {
    if (skippedTo !== undefined) this.#resumeBefore(skippedTo);
    const all = skippedTo === undefined ? [...arrived, ...this.#state.messages] : arrived;
    let characters = 0;
    const tooMany = all.findIndex((message, at) => {
      characters += sizeOf(message);
      return at > 0 && (at >= MAX_LIVE_MESSAGES || characters > MAX_LIVE_CHARACTERS);
    });
    const messages = tooMany < 0 ? all : all.slice(0, tooMany);
    if (tooMany >= 0) {
      const left = all.slice(tooMany).reverse();
      this.#resumeBefore(new Map(left.map(({ partition, offset }) => [partition, offset + 1])));
    }
    const end = new Map(this.#state.end);
    for (const { partition, offset } of arrived.toReversed()) end.set(partition, offset + 1);
    this.#set({ messages, end, more: this.#state.more || tooMany >= 0 || skippedTo !== undefined });
  }

  /** Moves the pagination cursor, so that messages dropped from the list can be loaded again. */
  #resumeBefore(offsets: Offsets): void {
    const { partition, offset } = this.#next;
    const below = partition === undefined ? parseOffsets(String(offset)) : new Map([[partition, Number(offset)]]);
    for (const [of, end] of offsets) below.set(of, end);
    this.#next = { ...this.#next, offset: partition === undefined ? formatOffsets(below) : below.get(partition)! };
  }

  #fail(failure: unknown, signal: AbortSignal): void {
    if (!signal.aborted) this.#set({ isLoading: false, failure: failure as Error });
  }

  #set(changes: Partial<ListState>): void {
    this.#state = { ...this.#state, ...changes };
    for (const listener of this.#listeners) listener();
  }
}

function sizeOf(message: Message): number {
  const data = [message.key, message.value, ...headersOf(message).map(({ value }) => value)];
  return data.reduce((sum, each) => sum + (typeof each === 'string' ? each.length : (each?.base64.length ?? 0)), 0);
}
