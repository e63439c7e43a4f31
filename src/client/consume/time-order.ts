/** Merges the partitions of a topic by timestamp, in either direction. */

import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import type { KafkaError } from '../../../protocol/errors.ts';
import type { Slices } from '../../common/async/time-budget.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { type ConsumedMessage, messageBytes } from '../messages.ts';
import type { FetchedPartition, Fetcher, FetchOptions, OversizedRecord } from './fetch.ts';
import { firstFetchBytes } from './fetch-size.ts';
import type { MessageReader, ReadLimits } from './message-reader.ts';
import type { Isolation } from './offsets.ts';

export interface TimeOrderOptions {
  readonly client: Pick<Fetcher, 'fetch'> & {
    listOffset(topic: string, partition: number, timestamp: number): Promise<number>;
  };
  readonly clock: Clock;
  readonly slices: Slices;
  readonly topic: string;
  readonly order: 'oldest' | 'newest';
  /** The offset range to read in each partition; `end` is exclusive. With `oldest`, each fetch updates it. */
  readonly ranges: ReadonlyMap<number, { readonly start: number; readonly end: number }>;
  readonly isolation: Isolation;
  /** Tracks the memory used by messages that stay buffered while messages from other partitions are returned. */
  readonly memory: { grow(bytes: number): boolean; shrink(bytes: number): void };
  /** See `PartitionReaderOptions`. A record may be reported by more than one page. */
  readonly onOversized?: ((record: OversizedRecord) => void) | undefined;
}

/** The unread part of a partition. */
interface Tail {
  readonly partition: number;
  /** The offsets from `start` to `end` (exclusive) have not been fetched. */
  start: number;
  end: number;
  /** The window size: how many offsets the next backward fetch covers. 0 before the first fetch. */
  span: number;
  /** The messages that have been fetched but not yet returned. The last one is returned first. */
  messages: ConsumedMessage[];
}

/**
 * The time limit for a read. After this long, a read that has advanced in any partition stops fetching, even if it has
 * no messages to return. That can happen because aborted transactions may span gigabytes.
 */
const MAX_READ_MS = 5000;
/** The minimum fetch size per partition. Most batches are smaller; larger batches are fetched one at a time. */
const MIN_PARTITION_BYTES = 65_536;
/**
 * If a fetch result has more headers than this, the fetch may have been truncated. The value is half the limit on the
 * number of records and headers in an in-process fetch (ADR 0125).
 */
const MANY_HEADERS = 10_000;

/**
 * Returns a message only once it knows the next message of every partition. Fetches can only read forward, so for
 * `newest` it fetches a window of offsets at the end of each partition and then moves the window backwards. The window
 * grows to cross the large gaps in a compacted topic, and shrinks when it covers too many bytes.
 */
export class TimeOrder implements MessageReader {
  readonly #options: TimeOrderOptions;
  readonly #isForward: boolean;
  readonly #tails: ReadonlyMap<number, Tail>;
  leftOut = 0;
  /** Bytes currently reserved in `memory`. */
  #heldBytes = 0;

  constructor(options: TimeOrderOptions) {
    this.#isForward = options.order === 'oldest';
    this.#options = options;
    const ranges = [...options.ranges].sort(([a], [b]) => a - b);
    this.#tails = new Map(
      ranges.map(([partition, { start, end }]) => [partition, { partition, start, end, span: 0, messages: [] }]),
    );
  }

  /** With `newest`, these are the exclusive end offsets for the next read. */
  get offsets(): ReadonlyMap<number, number> {
    const offsetOf = ({ start, end, messages }: Tail): number =>
      this.#isForward ? (messages.at(-1)?.offset ?? start) : (messages.at(-1)?.offset ?? end - 1) + 1;
    return new Map([...this.#tails].map(([partition, tail]) => [partition, offsetOf(tail)]));
  }

  async hasMore(): Promise<boolean> {
    return [...this.#tails.values()].some(({ start, end, messages }) => messages.length > 0 || end > start);
  }

  unread(messages: readonly ConsumedMessage[]): void {
    for (const { partition, offset } of messages.toReversed()) {
      const bound = this.#isForward ? { start: offset } : { end: offset + 1 };
      Object.assign(this.#tails.get(partition)!, bound, { messages: [] });
    }
  }

  /**
   * Returns the next messages, merged by timestamp but preserving the order within each partition. Returns early if
   * there is not enough memory or time to fetch the next message from every partition.
   */
  async read(limits: ReadLimits): Promise<ConsumedMessage[]> {
    try {
      return await this.#read(limits);
    } finally {
      this.#hold(0);
    }
  }

  async #read(limits: ReadLimits): Promise<ConsumedMessage[]> {
    const { clock, slices } = this.#options;
    const waitEndMs = clock.monotonic() + limits.maxWaitMs;
    const endMs = waitEndMs + MAX_READ_MS;
    const startOffsets = this.offsets;
    // Ignore the deadline until the read has advanced in at least one partition. Otherwise the client's next request
    // would repeat the same fetches.
    const hasAdvanced = (): boolean =>
      [...this.offsets].some(([partition, offset]) => offset !== startOffsets.get(partition));
    const hasTime = (): boolean => clock.monotonic() < endMs || !hasAdvanced();

    const taken: ConsumedMessage[] = [];
    let bytes = 0;
    /** Whether the next message of each partition is known. */
    let isComplete = false;
    let hasMemory = true;

    while (bytes < limits.maxBytes) {
      if (slices.isOver) await slices.pause();

      if (!isComplete) {
        const unknown = [...this.#tails.values()].filter(isUnknown);
        isComplete = unknown.length === 0;
        if (!isComplete && limits.isOver?.() && hasAdvanced()) break;
        if (!isComplete && hasMemory && hasTime()) {
          const rest = { ...limits, maxMessages: limits.maxMessages - taken.length, maxWaitMs: 0 };
          await (this.#isForward ? this.#fetchForward(unknown, rest) : this.#fetchBackward(unknown, limits));
          hasMemory = this.#hold(this.#waitingBytes());
          continue;
        }
        if (!isComplete && taken.length > 0) break;
      }

      const next = this.#next();
      if (next === undefined && taken.length === 0 && this.#isForward && clock.monotonic() < waitEndMs) {
        const maxWaitMs = Math.ceil(waitEndMs - clock.monotonic());
        await this.#fetchForward([...this.#tails.values()], { ...limits, maxWaitMs });
        isComplete = false;
        continue;
      }
      if (next === undefined || taken.length === limits.maxMessages) break;
      const message = next.messages.pop()!;
      taken.push(message);
      bytes += messageBytes(message);
      isComplete &&= next.messages.length > 0;
    }

    return taken;
  }

  /** Returns the partition whose next buffered message comes first. */
  #next(): Tail | undefined {
    let next: Tail | undefined;
    let nextRank = Number.POSITIVE_INFINITY;
    for (const tail of this.#tails.values()) {
      const timestamp = tail.messages.at(-1)?.timestamp;
      if (timestamp === undefined) continue;
      const rank = this.#isForward ? timestamp : -timestamp;
      if (rank < nextRank) {
        next = tail;
        nextRank = rank;
      }
    }
    return next;
  }

  /** Also reports the oversized records. `isNothingThere` is true if no partition has anything to read. */
  async #fetch(options: Omit<FetchOptions, 'isolation'>) {
    const { client, isolation, onOversized } = this.#options;
    const fetched = await client.fetch({ ...options, isolation, skipsOversized: onOversized !== undefined });
    for (const { oversized, partition } of fetched) {
      const isInRange = this.#isForward || (oversized?.offset ?? 0) < this.#tails.get(partition)!.end;
      if (oversized !== undefined && isInRange) onOversized?.(oversized);
    }
    // A fetch always returns at least one batch if there is one, so if no offset advanced, there is nothing to read.
    const isNothingThere = fetched.every(
      ({ fetchOffset, nextOffset, error }) => error === null && nextOffset === fetchOffset,
    );
    return { fetched, isNothingThere };
  }

  async #fetchForward(tails: readonly Tail[], limits: ReadLimits): Promise<void> {
    const { maxBytes, maxWaitMs, signal, wants } = limits;
    const { topic } = this.#options;
    // Fetch one message more than needed, to find out whether any messages remain.
    const maxMessages = Math.ceil(limits.maxMessages / tails.length) + 1;
    const maxPartitionBytes = firstFetchBytes(maxMessages, Math.ceil(maxBytes / tails.length));
    const partitions = tails.map(({ partition, start }) => ({ topic, partition, offset: start }));
    const request = { partitions, maxMessages, maxBytes, maxPartitionBytes, maxWaitMs, signal, wants };
    const { fetched, isNothingThere } = await this.#fetch(request);

    for (const { partition, error, messages, leftOut, nextOffset, endOffset } of fetched) {
      if (error !== null) throw error;
      const end = isNothingThere ? nextOffset : endOffset;
      Object.assign(this.#tails.get(partition)!, { start: nextOffset, end, messages: messages.toReversed() });
      this.leftOut += leftOut;
    }
  }

  async #fetchBackward(tails: readonly Tail[], { maxMessages: wanted, maxBytes, signal, wants }: ReadLimits) {
    const { topic } = this.#options;
    const maxPartitionBytes = Math.max(MIN_PARTITION_BYTES, Math.ceil(maxBytes / tails.length));
    // Fetch one message more than needed, to find out whether any messages remain.
    const maxMessages = wanted + 1;
    for (const tail of tails) tail.span ||= Math.ceil(wanted / this.#tails.size) + 1;

    const { fetched, isNothingThere } = await this.#fetch({
      partitions: tails.map(({ partition, start, end, span }) => ({
        topic,
        partition,
        offset: Math.max(start, end - span),
      })),
      maxMessages,
      maxBytes,
      maxPartitionBytes,
      signal,
      wants,
    });

    const limits = { maxMessages, maxBytes: maxPartitionBytes };
    for (const each of fetched) {
      const tail = this.#tails.get(each.partition)!;
      if (each.error !== null) await this.#findStart(tail, each.fetchOffset, each.error);
      else if (each.nextOffset >= tail.end || isNothingThere) this.leftOut += takeMessages(tail, each, limits);
      else narrowSpan(tail, each, limits);
    }
  }

  /**
   * Handles an out-of-range fetch by looking up the partition's start offset again, because retention may have removed
   * the oldest messages since the read began.
   */
  async #findStart(tail: Tail, fetchOffset: number, error: KafkaError): Promise<void> {
    if (error.error !== 'OFFSET_OUT_OF_RANGE') throw error;
    const { client, topic } = this.#options;
    tail.start = await client.listOffset(topic, tail.partition, EARLIEST_TIMESTAMP);
    if (tail.start <= fetchOffset) throw error;
  }

  /** The size of the messages that were fetched but not yet returned. */
  #waitingBytes(): number {
    let bytes = 0;
    for (const { messages } of this.#tails.values()) for (const message of messages) bytes += messageBytes(message);
    return bytes;
  }

  /** Resizes the memory reservation to `bytes`. Returns false if that much is not available. */
  #hold(bytes: number): boolean {
    const { memory } = this.#options;
    const more = bytes - this.#heldBytes;
    if (more > 0 && !memory.grow(more)) return false;
    if (more < 0) memory.shrink(-more);
    this.#heldBytes = bytes;
    return true;
  }
}

/** Whether the partition has unread messages but none of them are buffered, so that its next message is not known. */
function isUnknown({ start, end, messages }: Tail): boolean {
  return messages.length === 0 && end > start;
}

type FetchLimits = Pick<ReadLimits, 'maxMessages' | 'maxBytes'>;

/**
 * Handles a fetch that reached the end of the unread range. Returns the number of messages filtered out, which may be
 * an overcount if the fetch read beyond that range.
 */
function takeMessages(tail: Tail, fetched: FetchedPartition, limits: FetchLimits): number {
  const { messages, leftOut, fetchOffset, skippedFrom = fetchOffset } = fetched;
  const count = Math.min(leftOut, tail.end - fetchOffset);
  tail.messages = messages.filter(({ offset }) => offset < tail.end);
  tail.end = Math.min(fetchOffset, Math.max(tail.start, skippedFrom));
  const isGap = tail.messages.length + count < tail.span / 2;
  tail.span = isGap ? tail.span * 2 : fittingMessages(fetched, limits);
  return count + fetchOffset - tail.end;
}

/**
 * Handles a fetch that stopped before the end of the unread range. If the fetch hit a size or count limit, the window
 * is shrunk to stay within that limit. Otherwise the fetch stopped at an offset gap or a large batch, and the next
 * fetch starts there.
 */
function narrowSpan(tail: Tail, fetched: FetchedPartition, limits: FetchLimits): void {
  const { messages, leftOut, bytes, fetchOffset, nextOffset } = fetched;
  // Nothing was fetched from this partition, because other partitions used up the fetch's size limit.
  if (nextOffset === fetchOffset) return;
  const rest = tail.end - nextOffset;
  const isFull = bytes > limits.maxBytes / 2 || messages.length + leftOut >= limits.maxMessages;
  if (isFull) tail.span = Math.min(rest, fittingMessages(fetched, limits));
  else tail.span = hasManyHeaders(messages) ? Math.min(rest, messages.length) : rest;
}

/**
 * Whether the messages have so many headers that the fetch may have been truncated before reaching its byte or message
 * limit.
 */
function hasManyHeaders(messages: readonly ConsumedMessage[]): boolean {
  return messages.reduce((sum, { headers }) => sum + headers.length, 0) >= MANY_HEADERS;
}

/**
 * Estimates how many messages fit in a fetch, based on their average size. Uses half the byte limit, because a fetch
 * returns only whole batches.
 */
function fittingMessages(
  { messages, leftOut, bytes, fetchOffset, nextOffset }: FetchedPartition,
  { maxMessages, maxBytes }: FetchLimits,
): number {
  // Aborted messages are not included in the message count, so if that count is zero, use the number of offsets
  // instead.
  const averageBytes = bytes / (messages.length + leftOut || nextOffset - fetchOffset);
  return Math.max(1, Math.min(maxMessages, Math.floor(maxBytes / 2 / averageBytes)));
}
