/**
 * Charges the messages that the HTTP server holds to the client that they are for (ADR 0125). A record of 200 compressed
 * bytes can take 4 MB once it is read, and six times as much as JSON, for as long as the client does not read it.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { copyBytes } from '../../../../protocol/wire/copy.ts';
import type { MessageReader, ReadLimits } from '../../../client/consume/message-reader.ts';
import { type ConsumedMessage, keptBytes, messageBytes } from '../../../client/messages.ts';
import { sleep } from '../../../common/async/sleep.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Reservation } from '../server/admission.ts';

/** The minimum size of the pool, so that a low `http.max.in.flight.bytes` does not stall streams. */
const MIN_POOL_BYTES = 64 * 1024 ** 2;
/** Each stream or consumer has this much outside the pool, so that stalled streams cannot hold up small messages. */
const OWN_BYTES = 32 * 1024;
/** How often a stream checks whether the memory that it waits for is free. */
const POLL_MS = 250;
/** A character of a string takes up to two bytes, and six more as JSON. */
const CHARACTER_BYTES = 8;

type Memory = Pick<Reservation, 'grow' | 'shrink'>;

/** Thrown if the memory for messages cannot be reserved within `http.max.in.flight.bytes`. */
export class NoMemory extends KafkaError {
  constructor(advice = '') {
    super('BROKER_NOT_AVAILABLE', `http.max.in.flight.bytes has been reached${advice}`);
  }
}

/**
 * The memory of a message together with its JSON, in which a control character takes six bytes. That includes the
 * properties in `before`, which are sent with it. A writer can forge those and the topic.
 */
export function sentBytes(message: ConsumedMessage & { readonly before?: object }): number {
  let characters = message.topic.length;
  if (message.before !== undefined) for (const each of Object.values(message.before)) characters += `${each}`.length;
  let controls = controlsIn(message.key) + controlsIn(message.value);
  for (const { key, value } of message.headers) controls += key.length + controlsIn(value);
  return keptBytes(message) + messageBytes(message) + 5 * controls + CHARACTER_BYTES * characters;
}

function controlsIn(bytes: Buffer | null): number {
  if (bytes === null) return 0;
  let count = 0;
  for (let at = 0, { length } = bytes; at < length; at++) if (bytes[at]! < 0x20) count++;
  return count;
}

/** Replaces a message's buffers with copies, because they keep all the records of their fetch in memory. */
export function detach(message: ConsumedMessage): void {
  let size = (message.key?.length ?? 0) + (message.value?.length ?? 0);
  for (const { value } of message.headers) size += value?.length ?? 0;
  const copy = Buffer.allocUnsafeSlow(size);
  let end = 0;
  const own = (bytes: Buffer | null): Buffer | null => {
    const start = end;
    if (bytes !== null) end += copyBytes(bytes, copy, start);
    return bytes && copy.subarray(start, end);
  };
  const headers = message.headers.map(({ key, value }) => ({ key, value: own(value) }));
  Object.assign(message, { key: own(message.key), value: own(message.value), headers });
}

/** Reserves memory for as many messages from the start of the list as fit, and returns the bytes reserved for each. */
export function reserve(messages: readonly ConsumedMessage[], memory: Memory, bytesOf = sentBytes): number[] {
  const reserved = charge(messages, memory, bytesOf);
  messages.slice(0, reserved.length).forEach(detach);
  return reserved;
}

/** Like `reserve`, for messages that are released together. */
export function reserveTogether(messages: readonly ConsumedMessage[], memory: Memory): number[] {
  const reserved = charge(messages, memory, sentBytes);
  detachTogether(messages.slice(0, reserved.length));
  return reserved;
}

/** Detaches messages that are released together, unless the buffers that they share hold little else. */
export function detachTogether(messages: readonly ConsumedMessage[]): void {
  if (sharedBytes(messages) > messages.reduce((sum, each) => sum + keptBytes(each), 0)) messages.forEach(detach);
}

function charge(messages: readonly ConsumedMessage[], memory: Memory, bytesOf: typeof sentBytes): number[] {
  const reserved: number[] = [];
  for (const message of messages) {
    const bytes = bytesOf(message);
    if (!memory.grow(bytes)) break;
    reserved.push(bytes);
  }
  return reserved;
}

/** The size of the buffers that the messages keep in memory. */
function sharedBytes(messages: readonly ConsumedMessage[]): number {
  const buffers = new Set<ArrayBufferLike | undefined>();
  for (const { key, value, headers } of messages) {
    buffers.add(key?.buffer).add(value?.buffer);
    for (const header of headers) buffers.add(header.value?.buffer);
  }
  return [...buffers].reduce((sum, buffer) => sum + (buffer?.byteLength ?? 0), 0);
}

/** The pool for messages that outlive requests. It is separate, so that stalled streams do not block requests. */
export function messagePool(maxInFlightBytes: number): FairPool {
  return new FairPool(Math.max(maxInFlightBytes, MIN_POOL_BYTES));
}

/** The messages that one stream, WebSocket or consumer holds. Its owner must close it. */
export class MessageMemory implements Memory {
  readonly #pool: FairPool;
  readonly #client: string;
  readonly #clock: Clock;
  #heldBytes = 0;
  /** The size of the last request that was refused. */
  #neededBytes = 0;
  #isClosed = false;

  constructor(pool: FairPool, client: string, clock: Clock) {
    this.#pool = pool;
    this.#client = client;
    this.#clock = clock;
  }

  /** Whether the message that was last refused would fit now, so that it is worth reading again. */
  get hasRoom(): boolean {
    return this.#fits(this.#neededBytes);
  }

  grow(bytes: number): boolean {
    const fits = this.#fits(bytes);
    this.#neededBytes = fits ? 0 : bytes;
    if (fits) this.#change(bytes);
    return fits;
  }

  shrink(bytes: number): void {
    if (!this.#isClosed) this.#change(-bytes);
  }

  /** Releases everything that has been reserved. */
  clear(): void {
    this.#change(-this.#heldBytes);
  }

  close(): void {
    this.clear();
    this.#isClosed = true;
  }

  /** Waits up to `maxWaitMs` for `hasRoom`, and resolves with its value. Rejects if the signal is aborted. */
  async untilRoom(maxWaitMs: number, signal: AbortSignal | undefined): Promise<boolean> {
    for (let waitedMs = 0; !this.hasRoom && waitedMs < maxWaitMs; waitedMs += POLL_MS) {
      await sleep(this.#clock, POLL_MS, signal);
    }
    return this.hasRoom;
  }

  /**
   * Reads the next messages of a stream that fit, and reserves `bytes` for each. The others are read again later.
   * @param keepsEach whether a message may be kept for longer than the others, such as until it is acknowledged
   */
  async read(
    reader: MessageReader,
    limits: ReadLimits,
    keepsEach = false,
  ): Promise<{ messages: ConsumedMessage[]; bytes: number[] }> {
    const mayRead = this.hasRoom || (await this.untilRoom(limits.maxWaitMs, limits.signal));
    const messages = await (mayRead ? reader.read(limits) : Promise.resolve([])).catch(async (failure: unknown) => {
      if (!(failure instanceof NoMemory)) throw failure;
      await sleep(this.#clock, POLL_MS, limits.signal);
      return [];
    });
    const bytes = keepsEach ? reserve(messages, this) : reserveTogether(messages, this);
    if (bytes.length < messages.length) reader.unread(messages.splice(bytes.length));
    return { messages, bytes };
  }

  /**
   * An empty pool has room for anything, because an oversized message could otherwise never be sent. A client that holds
   * nothing may overfill the pool, so that a few stalled clients cannot stop all others.
   */
  #fits(bytes: number): boolean {
    const { used, capacity } = this.#pool;
    const room = this.#pool.heldBy(this.#client) === 0 ? 2 * capacity - used : this.#pool.available(this.#client);
    return !this.#isClosed && (used === 0 || this.#pooled(bytes) <= Math.max(0, room));
  }

  #change(bytes: number): void {
    this.#pool.take(this.#client, this.#pooled(bytes));
    this.#heldBytes += bytes;
  }

  /** The part of a change by `bytes` that affects the pool. */
  #pooled(bytes: number): number {
    return Math.max(OWN_BYTES, this.#heldBytes + bytes) - Math.max(OWN_BYTES, this.#heldBytes);
  }
}
