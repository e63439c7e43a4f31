/** Remembers in the browser which messages were redriven, so that a later redrive does not repeat them (ADR 0261). */
import { idOf, type Message, type Placement } from '../api/messages.ts';

const PREFIX = 'samsa-redrive ';
/** Older records are dropped, because a browser stores only a few megabytes per site. */
const KEPT_MS = 30 * 86_400_000;

interface Store {
  readonly length: number;
  key(index: number): string | null;
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

interface Stored {
  savedMs: number;
  /** The sent messages. Both offsets are inclusive. */
  readonly ranges: [partition: number, first: number, last: number][];
  /** How many other messages may have been sent. */
  unconfirmed: number;
  /** How the last redrive chose partitions. Its remainder must do the same, or keys would be split. */
  placement?: Placement | undefined;
}

/** What has been sent from one topic to another. Topic IDs identify them, because a recreated topic reuses its offsets. */
export class RedriveHistory {
  /** The IDs of the messages that earlier redrives have sent. */
  readonly sent = new Set<string>();
  /** How many more they may have sent. */
  readonly unconfirmed: number;
  readonly placement: Placement | undefined;
  readonly #store: Store | undefined;
  /** Identifies the pair of topics. */
  readonly key: string;
  /** The stored text that this object has last read or written. */
  #seen: string | null | undefined;
  readonly #added = new Set<string>();

  /** @param store undefined if the user has blocked site data */
  constructor(store: Store | undefined, sourceId: string, targetId: string) {
    this.#store = store;
    this.key = `${PREFIX}${sourceId} ${targetId}`;
    if (store !== undefined) dropExpired(store);
    this.#seen = store?.getItem(this.key);
    const stored = this.#read();

    this.unconfirmed = stored.unconfirmed;
    this.placement = stored.placement;
    for (const [partition, first, last] of stored.ranges) {
      for (let offset = first; offset <= last; offset++) this.sent.add(idOf({ partition, offset }));
    }
  }

  /** Whether another tab or dialog has saved something that `sent` and `unconfirmed` do not reflect. */
  get isOutdated(): boolean {
    return this.#store?.getItem(this.key) !== this.#seen;
  }

  /**
   * Adds sent messages to the stored record.
   * @param unconfirmed how many messages are being sent, or have an unknown outcome. Default: unchanged
   */
  save(sent: readonly Pick<Message, 'partition' | 'offset'>[], unconfirmed?: number, placement?: Placement): void {
    const { isOutdated } = this;
    const stored = this.#read();
    const { ranges } = stored;
    for (const { partition, offset } of sent) {
      const id = idOf({ partition, offset });
      if (this.sent.has(id) || this.#added.has(id)) continue;
      this.#added.add(id);

      const last = ranges.at(-1);
      if (last?.[0] === partition && last[2] === offset - 1) last[2] = offset;
      else ranges.push([partition, offset, offset]);
    }

    const text = JSON.stringify({
      savedMs: Date.now(),
      ranges,
      unconfirmed: unconfirmed ?? stored.unconfirmed,
      placement: placement ?? stored.placement,
    });
    try {
      this.#store?.setItem(this.key, text);
      if (!isOutdated) this.#seen = this.#store?.getItem(this.key);
    } catch {
      // The storage is full. The last record that fitted still makes the next redrive warn, and this one must go on.
    }
  }

  #read(): Stored {
    return read(this.#store, this.key) ?? { savedMs: 0, ranges: [], unconfirmed: 0 };
  }
}

export function siteStorage(): Store | undefined {
  try {
    return localStorage;
  } catch {
    // Browsers throw if the user has blocked site data.
    return undefined;
  }
}

function read(store: Store | undefined, key: string): Stored | undefined {
  const text = store?.getItem(key);
  return text ? JSON.parse(text) : undefined;
}

function dropExpired(store: Store): void {
  const keys = Array.from({ length: store.length }, (_, index) => store.key(index) ?? '');
  for (const key of keys.filter((each) => each.startsWith(PREFIX))) {
    if ((read(store, key)?.savedMs ?? 0) < Date.now() - KEPT_MS) store.removeItem(key);
  }
}
