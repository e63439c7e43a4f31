/**
 * Sends values and bytes from one thread to another, in order, through a `SharedRing`. Values are copied as structured
 * clones, whereas bytes are read in place. Methods that may block are generators that yield `Wait` objects. Inside a
 * job, call them with `yield*`; on the event loop, pass them to `settled`.
 */

import { deserialize, serialize } from 'node:v8';
import { copyBytes } from '../../../protocol/wire/copy.ts';
import type { Wait } from '../platform/workers/executor.ts';
import { RingReader, RingWriter } from './shared-ring.ts';

/** Thrown when the other side has closed the channel. */
export class ChannelClosed extends Error {
  override readonly name = 'ChannelClosed';
  readonly code = 'CHANNEL_CLOSED';
}

/** The message types. The first byte of each message holds its type. */
const BYTES = 0;
const VALUE = 1;
/** The message type for a fragment of a serialized value. The rest of the value follows in later messages. */
const VALUE_PART = 2;

export type ChannelMessage<Value> = { readonly bytes: Buffer } | { readonly value: Value };

/** The sending end of a channel between two threads. A `ChannelReader` on the same memory receives its messages. */
export class ChannelWriter<Value> {
  /** The maximum message size in bytes. */
  readonly maxBytes: number;
  readonly #ring: RingWriter;

  constructor(memory: SharedArrayBuffer) {
    this.#ring = new RingWriter(memory);
    this.maxBytes = this.#ring.maxMessageBytes - 1;
  }

  /**
   * Reserves a buffer of the given size. The caller fills it and then calls `commit`. Throws `ChannelClosed` if the
   * channel is closed.
   */
  *room(bytes: number): Generator<Wait, Buffer> {
    return (yield* this.#room(bytes, BYTES)).subarray(1);
  }

  /** Sends the buffer that was reserved with `room`, truncated to the given length. */
  commit(bytes: number): void {
    this.#ring.commit(bytes + 1);
    this.#ring.publish();
  }

  /** Sends a cloneable value of any size. Throws `ChannelClosed` if the channel is closed. */
  *value(value: Value): Generator<Wait, void> {
    const data = serialize(value);
    let at = 0;
    do {
      const size = Math.min(data.length - at, this.maxBytes);
      const isLast = at + size === data.length;
      const room = yield* this.#room(size, isLast ? VALUE : VALUE_PART);
      copyBytes(data, room, 1, at, at + size);
      this.commit(size);
      at += size;
    } while (at < data.length);
  }

  /** Sends `parts` in order, in as few messages as possible. Throws `ChannelClosed` if the channel is closed. */
  *bytes(parts: readonly Buffer[]): Generator<Wait, void> {
    let left = 0;
    for (const { length } of parts) left += length;
    let part = 0;
    let from = 0;
    while (left > 0) {
      const room = yield* this.room(Math.min(left, this.maxBytes));
      for (let at = 0; at < room.length;) {
        const copied = copyBytes(parts[part]!, room, at, from);
        at += copied;
        from += copied;
        if (from < parts[part]!.length) continue;
        part++;
        from = 0;
      }
      this.commit(room.length);
      left -= room.length;
    }
  }

  /** Closes the channel: the reader receives the remaining messages, then `ChannelClosed`. */
  close(): void {
    this.#ring.close();
  }

  *#room(bytes: number, kind: number): Generator<Wait, Buffer> {
    for (;;) {
      if (this.#ring.isClosed) throw new ChannelClosed('the reader has closed the channel');
      const room = this.#ring.reserve(bytes + 1);
      if (room !== undefined) {
        room[0] = kind;
        return room;
      }
      yield { promise: () => this.#ring.roomFor(bytes + 1), block: () => this.#ring.roomForSync(bytes + 1) };
    }
  }
}

/** The receiving end of a channel between two threads. It reads what a `ChannelWriter` on the same memory sends. */
export class ChannelReader<Value> {
  readonly #ring: RingReader;
  readonly #some: Wait;

  constructor(memory: SharedArrayBuffer) {
    this.#ring = new RingReader(memory);
    this.#some = { promise: () => this.#ring.some(), block: () => this.#ring.someSync() };
  }

  /**
   * Returns the next message, whose bytes stay valid until `release`. Throws `ChannelClosed` at the end of the stream.
   */
  *take(): Generator<Wait, ChannelMessage<Value>> {
    const parts: Buffer[] = [];
    for (;;) {
      const message = this.#ring.next();
      if (message === undefined) {
        if (this.#ring.isEnded) throw new ChannelClosed('the writer has closed the channel');
        yield this.#some;
        continue;
      }
      const kind = message[0];
      const content = message.subarray(1);
      if (kind === BYTES) return { bytes: content };
      // Even a whole value is copied, because `deserialize` returns typed arrays as views of its input.
      parts.push(Buffer.from(content));
      this.#ring.release();
      if (kind === VALUE) return { value: deserialize(Buffer.concat(parts)) };
    }
  }

  /** Lets the writer reuse the memory of all messages read so far. */
  release(): void {
    this.#ring.release();
  }

  /** Closes the channel: further writes throw `ChannelClosed`. */
  close(): void {
    this.#ring.close();
  }
}

/** Runs the `steps` generator to completion on the event loop, awaiting each `Wait` that it yields. */
export async function settled<T>(steps: Generator<Wait | undefined, T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await step.value?.promise();
  }
}
