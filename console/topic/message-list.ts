/** The model behind the message list: pagination, search and live tail. */
import { plainSchemaHint } from '../../src/services/records/search/plain-schema-hint.ts';
import {
  headersOf,
  idOf,
  type Message,
  type Oversized,
  type Page,
  type Position,
  readMessages,
} from '../api/messages.ts';
import { readPlainSchemas } from '../api/schemas.ts';
import { describeTopic, type Partition, type TopicDetails } from '../api/topics.ts';
import { firstOffset, formatOffsets, type Offsets, parseOffsets, withinTopic } from '../format/offsets.ts';
import { followSearch, followTopic, type NewMessages } from './live-tail.ts';
import { openTransactionNote } from './open-transactions.ts';

const PAGE = 50;
/** The maximum number and total size of the messages that the list keeps during a live tail. */
const MAX_LIVE_MESSAGES = 500;
const MAX_LIVE_CHARACTERS = 20_000_000;
/** The live tail does not wait longer for a registry that has no leader. */
const SCHEMAS_TIMEOUT_MS = 2000;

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
  /** The topic that `messages` belong to. A re-created topic has other messages at the same offsets. */
  readonly topicId: string | undefined;
  readonly messages: readonly Message[];
  readonly isLoading: boolean;
  readonly isLive: boolean;
  /** Whether there are messages beyond those shown. */
  readonly more: boolean;
  /** The number of messages that the search has scanned. */
  readonly searched: number;
  /** How many of them could not be decoded. */
  readonly undecoded: number;
  readonly firstUndecoded: Page['firstUndecoded'];
  /** Likely mistakes in the search. */
  readonly hints: readonly string[];
  /** The messages that were too large to list or search. */
  readonly oversized: readonly Oversized[];
  readonly failure: Error | undefined;
  /** The log start offsets, as last seen. The list has no earlier messages. */
  readonly start: Offsets;
  /** The last stable offsets at the time the list was loaded. Open transactions have their messages after them. */
  readonly end: Offsets | undefined;
  /** The partitions that were left out because they had no leader. */
  readonly skipped: readonly number[];
  /** Why the list ends before the end offsets, if it does. */
  readonly endNote: string | undefined;
}

const EMPTY: ListState = {
  topicId: undefined,
  messages: [],
  isLoading: true,
  isLive: false,
  more: false,
  searched: 0,
  undecoded: 0,
  firstUndecoded: undefined,
  hints: [],
  oversized: [],
  failure: undefined,
  start: new Map(),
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
  /** Unlike `isLive`, this stays true if the live tail fails, as it does when the topic is deleted. */
  #wantsLive = false;
  /** The topic as it was when the list was loaded. */
  #loaded: { readonly topicId: string; readonly partitions: number; readonly schemas: string } | undefined;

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
  open(): Promise<void> {
    return this.#open(false);
  }

  /** Reloads the list and starts the live tail. With a search, only new messages that match it are added. */
  follow(): Promise<void> {
    return this.#open(true);
  }

  /** Follows the topic's offsets and partitions. Reloads the list if the topic or its plain schemas are other ones. */
  async keepUpWith({ topicId, partitions }: TopicDetails): Promise<void> {
    if (this.#loaded === undefined) return;
    if (topicId !== this.#loaded.topicId) return this.#open(this.#wantsLive);
    this.#adopt(partitions);

    const hasOtherSchemas = this.#unfollow !== undefined && (await this.#plainSchemas()) !== this.#loaded.schemas;
    // The list may have been closed meanwhile.
    if (hasOtherSchemas && this.#unfollow !== undefined) await this.#open(true);
  }

  /** Applies a moved start, a moved end and added partitions to the messages, the cursor and the live tail. */
  #adopt(all: readonly Partition[]): void {
    const loaded = this.#loaded!;
    const { end: before, isLive, isLoading, messages } = this.#state;
    // A first page that is still loading will replace the state.
    if (before === undefined || (isLoading && this.#unfollow === undefined)) return;

    const shown = all.filter(({ partition }) => partition === (this.#view.partition ?? partition));
    const start = withinTopic(this.#state.start, shown, 0);
    const end = withinTopic(before, shown, loaded.partitions);
    // A list that begins at a time, or at `earliest`, has no offsets before its first page.
    if (/^\d/.test(String(this.#next.offset))) {
      this.#moveCursor(withinTopic(this.#offsetsOf(this.#next), shown, loaded.partitions));
    }
    this.#loaded = { ...loaded, partitions: Math.max(loaded.partitions, all.length) };

    const exists = ({ partition, offset }: Oversized | Message): boolean => offset >= (start.get(partition) ?? 0);
    this.#set({
      start,
      end,
      ...(!messages.every(exists) && { messages: messages.filter(exists) }),
      oversized: this.#state.oversized.filter(exists),
      ...(shown.every(({ earliest, latest }) => earliest !== null && earliest === latest) && { more: false }),
      ...(isLive && { endNote: openTransactionNote('This list', shown) }),
    });

    if (this.#unfollow === undefined || !isLive || formatOffsets(end) === formatOffsets(before)) return;
    this.#unfollow();
    this.#startTail(end);
  }

  async #plainSchemas(): Promise<string> {
    return JSON.stringify(await readPlainSchemas(this.#topic, AbortSignal.timeout(SCHEMAS_TIMEOUT_MS)));
  }

  async #open(isLive: boolean): Promise<void> {
    this.close();
    this.#wantsLive = isLive;
    this.#reading = new AbortController();
    const { signal } = this.#reading;
    const { partition, order } = this.#view;
    this.#set({ isLoading: true, isLive: false, searched: 0, undecoded: 0, hints: [], failure: undefined });
    try {
      const schemas = isLive ? await this.#plainSchemas() : '';
      const { topicId, partitions } = await describeTopic(this.#topic, signal);
      this.#loaded = { topicId, partitions: partitions.length, schemas };
      if (topicId !== this.#state.topicId) this.#set({ topicId, messages: [] });
      const shown = partitions.filter((each) => partition === undefined || each.partition === partition);
      const end = new Map(
        shown.flatMap(({ partition: of, lastStable }) => (lastStable === null ? [] : [[of, lastStable]])),
      );
      const skipped = shown.flatMap(({ partition: of, latest }) => (latest === null ? [of] : []));
      if (skipped.length > 0 && end.size === 0) {
        if (!signal.aborted) this.#set({ ...EMPTY, topicId, isLoading: false, skipped });
        return;
      }
      const start = withinTopic(new Map(), shown, 0);
      this.#next = { order, partition, ...this.#start(end, shown[0]) };
      await this.#read(signal, {
        ...EMPTY,
        topicId,
        isLive,
        start,
        end,
        skipped,
        endNote: openTransactionNote('This list', shown),
      });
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

  unfollow(): void {
    this.#unfollow?.();
    this.#unfollow = undefined;
    this.#wantsLive = false;
    this.#set({ isLive: false });
  }

  close(): void {
    this.#reading.abort();
    this.#unfollow?.();
    this.#unfollow = undefined;
  }

  #startTail(from: Offsets): void {
    const { search } = this.#view;
    const onFailure = (sentence: string): void => void this.#recover(new Error(sentence));
    const options = { topic: this.#topic, from, max: MAX_LIVE_MESSAGES, onFailure };
    if (search === '') {
      const onOversized = (skipped: Oversized): void => this.#set({ oversized: withOversized(this.#state, [skipped]) });
      this.#unfollow = followTopic({ ...options, onOversized, onArrived: (arrived) => this.#add(arrived) });
      return;
    }

    const onPage = (page: Page): void => {
      this.#set(progressAfter(this.#topic, this.#state, page));
      this.#add({ messages: page.messages.toReversed(), skippedTo: undefined });
      this.#set({ end: this.#offsetsOf(page.next) });
    };
    this.#unfollow = followSearch({ ...options, search, onPage });
  }

  /** A live tail fails if records are deleted before it has read them. It then continues after them. */
  async #recover(failure: Error): Promise<void> {
    const failed = this.#unfollow;
    const details = await describeTopic(this.#topic).catch(() => undefined);
    if (details !== undefined && details.topicId === this.#loaded?.topicId && failed === this.#unfollow) {
      this.#adopt(details.partitions);
    }
    // The tail may have been restarted or closed meanwhile.
    if (failed === this.#unfollow) this.#set({ isLive: false, failure });
  }

  #start(end: Offsets, shown: Partition | undefined): Pick<Position, 'offset' | 'since'> {
    const { order, partition, offset, since } = this.#view;
    if (since !== undefined) return { since };
    if (offset !== undefined) return { offset: shown === undefined ? offset : firstOffset(offset, shown) };
    if (order === 'oldest') return { offset: 'earliest' };
    return { offset: partition === undefined ? formatOffsets(end) : end.get(partition)! };
  }

  /**
   * Reads the next page. A search or a time range keeps reading until the page is full, and shows matches as they are found.
   * @param start if set, the state that replaces the displayed one when the first response arrives
   */
  async #read(signal: AbortSignal, start?: ListState): Promise<void> {
    const { search, order, until } = this.#view;
    const { end, skipped } = start ?? this.#state;
    const partitions = skipped.length > 0 && end !== undefined ? { partitions: [...end.keys()].join() } : {};
    let found = 0;
    let replacement = start;
    for (let isLoading = true; isLoading;) {
      const request = { ...this.#next, ...partitions, until, max: PAGE - found, search, oversized: 'skip' } as const;
      const page = await readMessages(this.#topic, request, signal);
      if (signal.aborted) return;
      this.#next = { order, ...page.next };
      // Read the current state again, because the live tail may have added messages while the page was loading.
      const before = replacement ?? this.#state;
      // Start the tail after the first response, because a search may take long to fill the page.
      if (replacement?.isLive && end !== undefined) this.#startTail(end);
      replacement = undefined;
      found += page.messages.length + (page.oversized?.length ?? 0);
      isLoading = page.more && (search === '' && until === undefined ? found === 0 : found < PAGE);
      this.#set({
        ...before,
        messages: [...before.messages, ...page.messages],
        ...progressAfter(this.#topic, before, page),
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
    // A page that is still loading would move the cursor past the dropped messages again.
    if (this.#state.isLoading) this.pause();

    const below = this.#offsetsOf(this.#next);
    let { searched } = this.#state;
    for (const [of, end] of offsets) {
      // These offsets will be searched again.
      searched -= end - (below.get(of) ?? end);
      below.set(of, end);
    }
    this.#set({ searched: Math.max(0, searched) });
    this.#moveCursor(below);
  }

  #offsetsOf({ partition, offset }: Position): Map<number, number> {
    return partition === undefined ? parseOffsets(String(offset)) : new Map([[partition, Number(offset)]]);
  }

  #moveCursor(offsets: Offsets): void {
    const { partition } = this.#next;
    this.#next = { ...this.#next, offset: partition === undefined ? formatOffsets(offsets) : offsets.get(partition)! };
  }

  #fail(failure: unknown, signal: AbortSignal): void {
    if (!signal.aborted) this.#set({ isLoading: false, failure: failure as Error });
  }

  #set(changes: Partial<ListState>): void {
    this.#state = { ...this.#state, ...changes };
    for (const listener of this.#listeners) listener();
  }
}

type Progress = Pick<ListState, 'searched' | 'undecoded' | 'firstUndecoded' | 'hints' | 'oversized'>;

function progressAfter(topic: string, before: Progress, page: Page): Progress {
  const { searched = 0, undecoded = 0, hints = [], oversized = [] } = page;
  // A hint describes one page, so it holds for the whole search only if every page that scanned messages has it.
  const common = searched === 0 ? before.hints : before.hints.filter((hint) => hints.includes(hint));
  // This one holds if any page has it.
  const aboutSchema = [...before.hints, ...hints].filter((hint) => hint === plainSchemaHint(topic));
  return {
    searched: before.searched + searched,
    undecoded: before.undecoded + undecoded,
    firstUndecoded: before.firstUndecoded ?? page.firstUndecoded,
    hints: [...new Set([...aboutSchema, ...(before.searched === 0 ? hints : common)])],
    oversized: withOversized(before, oversized),
  };
}

/** Two pages can report the same message. */
function withOversized({ oversized }: Progress, more: readonly Oversized[]): Oversized[] {
  return [...new Map([...oversized, ...more].map((each) => [idOf(each), each])).values()];
}

function sizeOf(message: Message): number {
  const data = [message.key, message.value, ...headersOf(message).map(({ value }) => value)];
  return data.reduce((sum, each) => sum + (typeof each === 'string' ? each.length : (each?.base64.length ?? 0)), 0);
}
