/**
 * An index of scheduled messages by ID and, within each target partition, by due time. To save memory, it stores no
 * payloads and creates no object per message: each message occupies one slot in a set of typed arrays, about 53 bytes
 * in total.
 */
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { Heap } from '../../common/collections/heap.ts';

export interface IndexEntry {
  /** The position of the message's record in the scheduler's log. */
  readonly offset: number;
  readonly dueMs: number;
  readonly target: number;
  /** The number of the `Account` that the message is charged to, and the bytes charged. */
  readonly account: number;
  readonly bytes: number;
}

const PAGE_BITS = 10;
const PAGE_MASK = 2 ** PAGE_BITS - 1;
const NONE = -1;
const MIN_BUCKETS = 63;
/** The fraction of a heap that may be deleted slots. One lookup may have to remove all of them, one by one. */
const MAX_DELETED_PART = 1 / 16;

/**
 * The state of a message. It is STORED until its transaction commits, and then QUEUED for delivery. A DELETED message
 * is removed from its heap lazily.
 */
const State = { STORED: 0, QUEUED: 1, DELETED: 2 } as const;

/** An array that grows one page at a time, so that it never has to copy its contents or double its allocation. */
class Column {
  readonly #pages: (Float64Array | Int32Array | Uint8Array)[] = [];
  readonly #Page: Float64ArrayConstructor | Int32ArrayConstructor | Uint8ArrayConstructor;

  constructor(Page: Float64ArrayConstructor | Int32ArrayConstructor | Uint8ArrayConstructor) {
    this.#Page = Page;
  }

  get(slot: number): number {
    return this.#pages[slot >> PAGE_BITS]![slot & PAGE_MASK]!;
  }

  set(slot: number, value: number): void {
    this.#pages[slot >> PAGE_BITS] ??= new this.#Page(PAGE_MASK + 1);
    this.#pages[slot >> PAGE_BITS]![slot & PAGE_MASK] = value;
  }

  /** Frees all pages but the first. */
  shrink(): void {
    this.#pages.splice(1);
  }
}

interface DueQueue {
  readonly slots: Heap<number>;
  deleted: number;
}

export class MessageIndex {
  readonly #ids = new Column(Float64Array);
  readonly #offsets = new Column(Float64Array);
  readonly #dueMs = new Column(Float64Array);
  readonly #targets = new Column(Int32Array);
  readonly #accounts = new Column(Int32Array);
  readonly #bytes = new Column(Int32Array);
  readonly #states = new Column(Uint8Array);
  /** The next slot in the same hash bucket, or in the free list. */
  readonly #next = new Column(Int32Array);
  readonly #queues = new Map<number, DueQueue>();
  /**
   * The first slot of each hash bucket. The table grows one bucket at a time (linear hashing), because rehashing a
   * million messages at once would block the event loop for half a second.
   */
  readonly #buckets = new Column(Int32Array);
  #bucketCount = MIN_BUCKETS;
  /** The number of buckets when the current round of splits began. */
  #roundSize = MIN_BUCKETS;
  #firstFree = NONE;
  #slotCount = 0;
  #size = 0;

  constructor() {
    this.#clear();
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
    if (this.#size++ === this.#bucketCount) this.#split();
    const slot = this.#firstFree === NONE ? this.#slotCount++ : this.#firstFree;
    if (slot === this.#firstFree) this.#firstFree = this.#next.get(slot);
    this.#ids.set(slot, id);
    this.#offsets.set(slot, offset);
    this.#dueMs.set(slot, dueMs);
    this.#targets.set(slot, target);
    this.#accounts.set(slot, account);
    this.#bytes.set(slot, bytes);
    this.#states.set(slot, State.STORED);
    this.#link(slot);
  }

  enqueue(id: number): void {
    const slot = this.#find(id);
    if (slot === NONE || this.#states.get(slot) === State.QUEUED) return;
    this.#states.set(slot, State.QUEUED);
    const create = (): DueQueue => ({ slots: new Heap(this.#isBefore), deleted: 0 });
    getOrInsert(this.#queues, this.#targets.get(slot), create).slots.add(slot);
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
    if (--this.#size === 0) this.#clear();
    else if (this.#states.get(slot) === State.STORED) this.#free(slot);
    else this.#dequeue(slot);
  }

  /** Returns the time at which the target's next message is due, or Infinity if it has no queued messages. */
  nextDueMs(target: number): number {
    const slot = this.#first(this.#queues.get(target));
    return slot === undefined ? Number.POSITIVE_INFINITY : this.#dueMs.get(slot);
  }

  /**
   * Returns the IDs of up to `max` messages for the target that are due at `nowMs`, sorted by due time and then by offset.
   */
  due(target: number, nowMs: number, max: number): number[] {
    const queue = this.#queues.get(target);
    const found: number[] = [];
    for (let slot = this.#first(queue); slot !== undefined && found.length < max; slot = this.#first(queue)) {
      if (this.#dueMs.get(slot) > nowMs) break;
      found.push(queue!.slots.removeFirst()!);
    }
    for (const slot of found) queue!.slots.add(slot);
    return found.map((slot) => this.#ids.get(slot));
  }

  readonly #isBefore = (one: number, other: number): boolean =>
    (this.#dueMs.get(one) - this.#dueMs.get(other) || this.#offsets.get(one) - this.#offsets.get(other)) < 0;

  #first(queue: DueQueue | undefined): number | undefined {
    while (queue?.slots.first !== undefined && this.#states.get(queue.slots.first) === State.DELETED) {
      this.#free(queue.slots.removeFirst()!);
      queue.deleted--;
    }
    return queue?.slots.first;
  }

  /**
   * Marks a slot as deleted. A heap cannot remove an arbitrary entry, so deleted slots stay in the heap until they
   * reach its top or exceed `MAX_DELETED_PART`.
   */
  #dequeue(slot: number): void {
    const target = this.#targets.get(slot);
    const queue = this.#queues.get(target)!;
    this.#states.set(slot, State.DELETED);
    queue.deleted++;
    this.#first(queue);
    if (queue.deleted > MAX_DELETED_PART * queue.slots.size) {
      queue.deleted = 0;
      queue.slots.filter((each) => {
        if (this.#states.get(each) !== State.DELETED) return true;
        this.#free(each);
        return false;
      });
    }
    if (queue.slots.size === 0) this.#queues.delete(target);
  }

  #free(slot: number): void {
    this.#next.set(slot, this.#firstFree);
    this.#firstFree = slot;
  }

  #clear(): void {
    for (const column of [
      this.#ids,
      this.#offsets,
      this.#dueMs,
      this.#targets,
      this.#accounts,
      this.#bytes,
      this.#states,
      this.#next,
      this.#buckets,
    ]) {
      column.shrink();
    }
    this.#queues.clear();
    for (let bucket = 0; bucket < MIN_BUCKETS; bucket++) this.#buckets.set(bucket, NONE);
    this.#bucketCount = MIN_BUCKETS;
    this.#roundSize = MIN_BUCKETS;
    this.#firstFree = NONE;
    this.#slotCount = 0;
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
    let slot = this.#buckets.get(bucket);
    this.#buckets.set(bucket, NONE);
    this.#buckets.set(this.#bucketCount++, NONE);
    if (this.#bucketCount === 2 * this.#roundSize) this.#roundSize *= 2;
    while (slot !== NONE) {
      const next = this.#next.get(slot);
      this.#link(slot);
      slot = next;
    }
  }
}
