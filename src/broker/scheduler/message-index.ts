import { getOrInsert } from '../../common/collections/get-or-insert.ts';

export interface IndexEntry {
  /** The position of the message's record in the scheduler's log. */
  readonly offset: number;
  readonly dueMs: number;
  readonly target: number;
  /** The number of the `UsageAccount` that the message is charged to, and the bytes charged. */
  readonly account: number;
  readonly bytes: number;
}

const PAGE_BITS = 10;
const PAGE_MASK = 2 ** PAGE_BITS - 1;
const NONE = -1;
const MIN_BUCKETS = 63;

/** An array that grows and shrinks one page at a time, so that it never has to copy its contents. */
export class Column {
  readonly #pages: (Float64Array | Int32Array)[] = [];
  readonly #Page: Float64ArrayConstructor | Int32ArrayConstructor;

  constructor(Page: Float64ArrayConstructor | Int32ArrayConstructor) {
    this.#Page = Page;
  }

  get(slot: number): number {
    return this.#pages[slot >> PAGE_BITS]![slot & PAGE_MASK]!;
  }

  set(slot: number, value: number): void {
    this.#pages[slot >> PAGE_BITS] ??= new this.#Page(PAGE_MASK + 1);
    this.#pages[slot >> PAGE_BITS]![slot & PAGE_MASK] = value;
  }

  /** Frees the pages after the first `length` values, except for a spare one that prevents repeated allocations. */
  shrink(length: number): void {
    while (this.#pages.length > (length >> PAGE_BITS) + 2) this.#pages.pop();
  }
}

/** A binary min-heap of slots. Unlike `Heap`, it records their positions, so that any slot can be removed or replaced. */
class DueQueue {
  readonly #slots: number[] = [];
  readonly #positions: Column;
  readonly #isBefore: (one: number, other: number) => boolean;

  constructor(positions: Column, isBefore: (one: number, other: number) => boolean) {
    this.#positions = positions;
    this.#isBefore = isBefore;
  }

  get first(): number | undefined {
    return this.#slots[0];
  }

  add(slot: number): void {
    this.#sift(slot, this.#slots.length);
  }

  remove(slot: number): void {
    const last = this.#slots.at(-1)!;
    // In optimized code, `pop` never frees the array's unused capacity.
    this.#slots.length--;
    if (last !== slot) this.#sift(last, this.#positions.get(slot));
  }

  /** Stores `slot` at a position, without checking the order. */
  place(slot: number, position: number): void {
    this.#slots[position] = slot;
    this.#positions.set(slot, position);
  }

  /** Inserts `slot` at a vacant position, and moves it up or down until the heap is in order. */
  #sift(slot: number, vacant: number): void {
    const slots = this.#slots;
    let at = vacant;
    for (let above = (at - 1) >> 1; at > 0 && this.#isBefore(slot, slots[above]!); above = (at - 1) >> 1) {
      this.place(slots[above]!, at);
      at = above;
    }
    for (let below = 2 * at + 1; at >= vacant && below < slots.length; below = 2 * at + 1) {
      if (below + 1 < slots.length && this.#isBefore(slots[below + 1]!, slots[below]!)) below++;
      if (!this.#isBefore(slots[below]!, slot)) break;
      this.place(slots[below]!, at);
      at = below;
    }
    this.place(slot, at);
  }
}

/**
 * An index of scheduled messages by ID and, within each target partition, by due time. To save memory, it stores no
 * payloads and creates no object per message: each message occupies one slot in a set of typed arrays, about 56 bytes
 * in total. The slots have no gaps, so the arrays shrink as messages are deleted. A deletion moves another message to
 * the freed slot, so slot numbers must not leave this file.
 */
export class MessageIndex {
  readonly #ids = new Column(Float64Array);
  readonly #offsets = new Column(Float64Array);
  readonly #dueMs = new Column(Float64Array);
  readonly #targets = new Column(Int32Array);
  readonly #accounts = new Column(Int32Array);
  readonly #bytes = new Column(Int32Array);
  /** The position in the target's `DueQueue`, or NONE until the message's transaction commits. */
  readonly #positions = new Column(Int32Array);
  /** The next slot in the same hash bucket. */
  readonly #next = new Column(Int32Array);
  readonly #columns = [
    this.#ids,
    this.#offsets,
    this.#dueMs,
    this.#targets,
    this.#accounts,
    this.#bytes,
    this.#positions,
    this.#next,
  ];
  readonly #queues = new Map<number, DueQueue>();
  /**
   * The first slot of each hash bucket. The table grows and shrinks one bucket at a time (linear hashing), because
   * rehashing a million messages at once would block the event loop for half a second.
   */
  readonly #buckets = new Column(Int32Array);
  #bucketCount = MIN_BUCKETS;
  /** The number of buckets when the current round of splits began. */
  #roundSize = MIN_BUCKETS;
  #size = 0;

  constructor() {
    for (let bucket = 0; bucket < MIN_BUCKETS; bucket++) this.#buckets.set(bucket, NONE);
  }

  get size(): number {
    return this.#size;
  }

  get(id: number): IndexEntry | undefined {
    const slot = this.#find(id);
    if (slot === NONE) return undefined;
    return {
      offset: this.#offsets.get(slot),
      dueMs: this.#dueMs.get(slot),
      target: this.#targets.get(slot),
      account: this.#accounts.get(slot),
      bytes: this.#bytes.get(slot),
    };
  }

  /** Adds a message that cannot become due until `enqueue` is called. */
  add(id: number, { offset, dueMs, target, account, bytes }: IndexEntry): void {
    const slot = this.#size++;
    if (slot === this.#bucketCount) this.#split();
    this.#ids.set(slot, id);
    this.#offsets.set(slot, offset);
    this.#dueMs.set(slot, dueMs);
    this.#targets.set(slot, target);
    this.#accounts.set(slot, account);
    this.#bytes.set(slot, bytes);
    this.#positions.set(slot, NONE);
    this.#link(slot);
  }

  enqueue(id: number): void {
    const slot = this.#find(id);
    if (slot === NONE || this.#positions.get(slot) !== NONE) return;
    getOrInsert(this.#queues, this.#targets.get(slot), () => new DueQueue(this.#positions, this.#isBefore)).add(slot);
  }

  /** Changes the due time of a queued message. */
  postpone(id: number, dueMs: number): void {
    const entry = this.get(id);
    if (entry === undefined) return;
    this.delete(id);
    this.add(id, { ...entry, dueMs });
    this.enqueue(id);
  }

  delete(id: number): void {
    const slot = this.#find(id);
    if (slot === NONE) return;
    this.#unlink(slot);
    const queue = this.#queueOf(slot);
    queue?.remove(slot);
    if (queue !== undefined && queue.first === undefined) this.#queues.delete(this.#targets.get(slot));
    const last = --this.#size;
    if (slot !== last) this.#move(last, slot);
    for (const column of this.#columns) column.shrink(this.#size);
    while (this.#bucketCount > Math.max(MIN_BUCKETS, 2 * this.#size)) this.#merge();
  }

  /** Returns the time at which the target's next message is due, or Infinity if it has no queued messages. */
  nextDueMs(target: number): number {
    const slot = this.#queues.get(target)?.first;
    return slot === undefined ? Number.POSITIVE_INFINITY : this.#dueMs.get(slot);
  }

  /**
   * Returns the IDs of up to `max` messages for the target that are due at `nowMs`, sorted by due time and then by offset.
   */
  due(target: number, nowMs: number, max: number): number[] {
    const queue = this.#queues.get(target);
    const found: number[] = [];
    for (let slot = queue?.first; slot !== undefined && found.length < max; slot = queue!.first) {
      if (this.#dueMs.get(slot) > nowMs) break;
      queue!.remove(slot);
      found.push(slot);
    }
    for (const slot of found) queue!.add(slot);
    return found.map((slot) => this.#ids.get(slot));
  }

  readonly #isBefore = (one: number, other: number): boolean =>
    (this.#dueMs.get(one) - this.#dueMs.get(other) || this.#offsets.get(one) - this.#offsets.get(other)) < 0;

  #queueOf(slot: number): DueQueue | undefined {
    return this.#positions.get(slot) === NONE ? undefined : this.#queues.get(this.#targets.get(slot));
  }

  #move(from: number, to: number): void {
    this.#unlink(from);
    for (const column of this.#columns) column.set(to, column.get(from));
    this.#link(to);
    this.#queueOf(to)?.place(to, this.#positions.get(to));
  }

  /** Message IDs are random or consecutive, so they need no hash function. */
  #bucketOf(id: number): number {
    const bucket = Math.abs(id) % (2 * this.#roundSize);
    return bucket < this.#bucketCount ? bucket : bucket - this.#roundSize;
  }

  #find(id: number): number {
    let slot = this.#buckets.get(this.#bucketOf(id));
    while (slot !== NONE && this.#ids.get(slot) !== id) slot = this.#next.get(slot);
    return slot;
  }

  #link(slot: number): void {
    const bucket = this.#bucketOf(this.#ids.get(slot));
    this.#next.set(slot, this.#buckets.get(bucket));
    this.#buckets.set(bucket, slot);
  }

  #unlink(slot: number): void {
    const bucket = this.#bucketOf(this.#ids.get(slot));
    let before = this.#buckets.get(bucket);
    if (before === slot) {
      this.#buckets.set(bucket, this.#next.get(slot));
      return;
    }
    while (this.#next.get(before) !== slot) before = this.#next.get(before);
    this.#next.set(before, this.#next.get(slot));
  }

  #split(): void {
    const bucket = this.#bucketCount - this.#roundSize;
    const first = this.#buckets.get(bucket);
    this.#buckets.set(bucket, NONE);
    this.#buckets.set(this.#bucketCount++, NONE);
    if (this.#bucketCount === 2 * this.#roundSize) this.#roundSize *= 2;
    this.#relink(first);
  }

  /** Undoes the last split. */
  #merge(): void {
    if (this.#bucketCount === this.#roundSize) this.#roundSize /= 2;
    this.#relink(this.#buckets.get(--this.#bucketCount));
    this.#buckets.shrink(this.#bucketCount);
  }

  /** Moves a chain of slots to the buckets in which they now belong. */
  #relink(first: number): void {
    for (let slot = first; slot !== NONE;) {
      const next = this.#next.get(slot);
      this.#link(slot);
      slot = next;
    }
  }
}
