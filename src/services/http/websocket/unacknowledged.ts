import { type ConsumedMessage, messageBytes } from '../../../client/messages.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import type { Delivery } from './frames.ts';

/** The maximum number of unacknowledged messages. */
const MAX_MESSAGES = 1000;
/** The maximum total size of unacknowledged messages. A single message may exceed it. */
const MAX_BYTES = 1024 * 1024;
/** The initial redelivery delay for a rejected message. It doubles with each rejection. */
const FIRST_DELAY_MS = 100;
const MAX_DELAY_MS = 10_000;

interface Entry extends Delivery {
  redelivery: number;
  readonly reservedBytes: number;
  /** The time at which the message is due for redelivery, or null while it is awaiting an acknowledgement. */
  dueMs: number | null;
}

/**
 * Tracks messages that were delivered but not yet acknowledged, and the offsets from which another reader could resume
 * without missing a message. Rejected messages are redelivered after a delay.
 */
export class UnacknowledgedMessages {
  readonly #entries = new Map<string, Entry>();
  readonly #refused = new Set<Entry>();
  readonly #release: (reservedBytes: number) => void;
  #bytes = 0;

  /** @param release called for each message that is no longer kept */
  constructor(release: (reservedBytes: number) => void) {
    this.#release = release;
  }

  /** How many more messages may be delivered. */
  get capacity(): number {
    return this.#bytes >= MAX_BYTES ? 0 : MAX_MESSAGES - this.#entries.size;
  }

  deliver(message: ConsumedMessage, reservedBytes: number): void {
    const id = idOf(message);
    const entry = this.#entries.get(id);
    if (entry === undefined) {
      this.#entries.set(id, { message, redelivery: 0, reservedBytes, dueMs: null });
      this.#bytes += messageBytes(message);
    } else {
      entry.dueMs = null;
      this.#refused.delete(entry);
    }
  }

  /** Marks a message as acknowledged. Returns false if the message is not in flight. */
  acknowledge(id: string): boolean {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.dueMs !== null) return false;
    this.#delete(id, entry);
    return true;
  }

  #delete(id: string, entry: Entry): void {
    this.#entries.delete(id);
    this.#refused.delete(entry);
    this.#bytes -= messageBytes(entry.message);
    this.#release(entry.reservedBytes);
  }

  /** Schedules the message for redelivery. Returns false if it is not in flight. */
  refuse(id: string, nowMs: number): boolean {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.dueMs !== null) return false;
    entry.dueMs = nowMs + exponentialBackoff(FIRST_DELAY_MS, MAX_DELAY_MS, entry.redelivery);
    entry.redelivery++;
    this.#refused.add(entry);
    return true;
  }

  /** Drops the messages of revoked partitions. */
  forget(partitions: ReadonlySet<number>): void {
    for (const [id, entry] of this.#entries) if (partitions.has(entry.message.partition)) this.#delete(id, entry);
  }

  /** Up to `max` messages that are due for redelivery. */
  due(nowMs: number, max: number): Delivery[] {
    return [...this.#refused].filter(({ dueMs }) => dueMs! <= nowMs).slice(0, max);
  }

  /** The time at which the next message is due for redelivery, or infinity if no redelivery is scheduled. */
  get nextDueMs(): number {
    return Math.min(...[...this.#refused].map(({ dueMs }) => dueMs!));
  }

  /**
   * Returns the first unacknowledged offset of each partition.
   * @param read the next offset to read in each partition
   */
  position(read: ReadonlyMap<number, number>): Map<number, number> {
    const position = new Map(read);
    for (const { partition, offset } of [...this.#entries.values()].map(({ message }) => message)) {
      if (offset < position.get(partition)!) position.set(partition, offset);
    }
    return position;
  }
}

function idOf({ partition, offset }: ConsumedMessage): string {
  return `${partition}:${offset}`;
}
