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
const MIN_BUCKETS = 64;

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
   * The first slot of each hash bucket. Message IDs are random or consecutive, so taking them modulo the table size distributes
   * them evenly.
   */
  #buckets = new Int32Array(MIN_BUCKETS).fill(NONE);
  #firstFree = NONE;
  #slotCount = 0;
  #size = 0;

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
    if (this.#size++ === this.#buckets.length) this.#rehash();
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
   * Marks a slot as deleted. A heap cannot remove an arbitrary entry, so deleted slots stay in the heap until they make
   * up half of it.
   */
  #dequeue(slot: number): void {
    const target = this.#targets.get(slot);
    const queue = this.#queues.get(target)!;
    this.#states.set(slot, State.DELETED);
    if (2 * ++queue.deleted <= queue.slots.size) return;
    queue.deleted = 0;
    queue.slots.filter((each) => {
      if (this.#states.get(each) !== State.DELETED) return true;
      this.#free(each);
      return false;
    });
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
    ]) {
      column.shrink();
    }
    this.#queues.clear();
    this.#buckets = new Int32Array(MIN_BUCKETS).fill(NONE);
    this.#firstFree = NONE;
    this.#slotCount = 0;
  }

  /** The modulus is odd, so that evenly spaced IDs do not cluster in a few buckets. */
  #bucketOf(id: number): number {
    return id % (this.#buckets.length - 1);
  }

  #find(id: number): number {
    let slot = this.#buckets[this.#bucketOf(id)] ?? NONE;
    while (slot !== NONE && this.#ids.get(slot) !== id) slot = this.#next.get(slot);
    return slot;
  }

  #link(slot: number): void {
    const bucket = this.#bucketOf(this.#ids.get(slot));
    this.#next.set(slot, this.#buckets[bucket]!);
    this.#buckets[bucket] = slot;
  }

  #unlink(slot: number): void {
    const bucket = this.#bucketOf(this.#ids.get(slot));
    let before = this.#buckets[bucket]!;
    if (before === slot) {
      this.#buckets[bucket] = this.#next.get(slot);
      return;
    }
    while (this.#next.get(before) !== slot) before = this.#next.get(before);
    this.#next.set(before, this.#next.get(slot));
  }

  #rehash(): void {
    const old = this.#buckets;
    this.#buckets = new Int32Array(2 * old.length).fill(NONE);
    for (let slot of old) {
      while (slot !== NONE) {
        const next = this.#next.get(slot);
        this.#link(slot);
        slot = next;
      }
    }
  }
}
