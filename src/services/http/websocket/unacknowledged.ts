import type { ConsumedMessage } from '../../../client/messages.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import { messageBytes } from '../messages.ts';
import type { Delivery } from './wire.ts';

/** Messages that may be delivered without being acknowledged. */
const MAX_MESSAGES = 1000;
/** The size of their keys and values. A single message may be larger. */
const MAX_BYTES = 1024 * 1024;
/** The delay before a rejected message is delivered again. It doubles each time. */
const FIRST_DELAY_MS = 100;
const MAX_DELAY_MS = 10_000;

interface Entry extends Delivery {
  redelivery: number;
  /** When to deliver the message again; null while the client has it. */
  dueMs: number | null;
}

/**
 * Messages that were delivered but not acknowledged, and the position below which all are: another reader can continue
 * there without loss. Rejected messages become due again after a delay.
 */
export class Unacknowledged {
  readonly #entries = new Map<string, Entry>();
  readonly #refused = new Set<Entry>();
  #bytes = 0;

  /** How many more messages may be delivered. */
  get room(): number {
    return this.#bytes >= MAX_BYTES ? 0 : MAX_MESSAGES - this.#entries.size;
  }

  /** The message was sent to the client, for the first time or again. */
  deliver(message: ConsumedMessage): void {
    const id = idOf(message);
    const entry = this.#entries.get(id);
    if (entry === undefined) {
      this.#entries.set(id, { message, redelivery: 0, dueMs: null });
      this.#bytes += messageBytes(message);
    } else {
      entry.dueMs = null;
      this.#refused.delete(entry);
    }
  }

  /** Returns false if the client has no such message. */
  acknowledge(id: string): boolean {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.dueMs !== null) return false;
    this.#entries.delete(id);
    this.#bytes -= messageBytes(entry.message);
    return true;
  }

  /** Schedules the message for another delivery. Returns false if the client has no such message. */
  refuse(id: string, nowMs: number): boolean {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.dueMs !== null) return false;
    entry.dueMs = nowMs + exponentialBackoff(FIRST_DELAY_MS, MAX_DELAY_MS, entry.redelivery);
    entry.redelivery++;
    this.#refused.add(entry);
    return true;
  }

  /** Forgets the messages of partitions that another member reads from now on. */
  forget(partitions: ReadonlySet<number>): void {
    for (const [id, entry] of this.#entries) {
      if (!partitions.has(entry.message.partition)) continue;
      this.#entries.delete(id);
      this.#refused.delete(entry);
      this.#bytes -= messageBytes(entry.message);
    }
  }

  /** Up to `max` messages that are due for another delivery. */
  due(nowMs: number, max: number): Delivery[] {
    return [...this.#refused].filter(({ dueMs }) => dueMs! <= nowMs).slice(0, max);
  }

  /** When the next message is due; infinity if none is. */
  get nextDueMs(): number {
    return Math.min(...[...this.#refused].map(({ dueMs }) => dueMs!));
  }

  /** @param read the next offset of each partition that was read */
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
