/**
 * Generates test traffic between two threads over a shared ring buffer. A seed determines the batch sizes and the
 * messages, each of which has a sequence number and a checksum. When run in a worker thread, this module acts as the
 * blocking reader or writer.
 */
import { isMainThread, workerData } from 'node:worker_threads';
import { RingReader, RingWriter } from '../../../src/common/collections/shared-ring.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';

export interface Traffic {
  readonly memory: SharedArrayBuffer;
  readonly seed: number;
  readonly count: number;
}

interface Role extends Traffic {
  readonly role: 'writer' | 'reader';
}

/** The size of the message header (a sequence number and a checksum), which precedes the pseudorandom payload. */
const HEAD_BYTES = 8;

class Messages {
  readonly #random: Random;
  readonly #maxBytes: number;
  #number = 0;

  constructor(seed: number, maxBytes: number) {
    this.#random = seededRandom(seed);
    this.#maxBytes = maxBytes;
  }

  next(): Buffer {
    const room = this.#maxBytes - HEAD_BYTES + 1;
    // Most messages are small, so that several fit in the ring at once. An occasional message may be as large as the
    // maximum size.
    const length = this.#below(8) === 0 ? this.#below(room) : this.#below(Math.min(room, 24));
    const message = Buffer.alloc(HEAD_BYTES + length);
    for (let at = HEAD_BYTES; at < message.length; at++) message[at] = this.#below(256);
    message.writeUInt32LE(this.#number++);
    message.writeUInt32LE(checksum(message), 4);
    return message;
  }

  #below(bound: number): number {
    return Math.floor(this.#random.float() * bound);
  }
}

/** Computes the FNV-1a hash of the whole message except its checksum field. */
function checksum(message: Buffer): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < message.length; at++) {
    if (at < 4 || at >= HEAD_BYTES) hash = Math.imul(hash ^ message[at]!, 0x01000193);
  }
  return hash >>> 0;
}

/** Writes the messages in batches. Whenever the ring is full, yields the number of bytes that it needs. */
export function* writing(writer: RingWriter, { seed, count }: Traffic): Generator<number, void, boolean> {
  const messages = new Messages(seed, writer.maxMessageBytes);
  const random = seededRandom(seed + 1);
  let left = 1;
  for (let sent = 0; sent < count; sent++) {
    const message = messages.next();
    let room = writer.reserve(message.length);
    while (room === undefined) {
      writer.publish();
      if (!(yield message.length)) throw new Error('the reader went away');
      room = writer.reserve(message.length);
    }
    room.set(message);
    writer.commit();
    if (--left > 0) continue;
    writer.publish();
    left = 1 + Math.floor(random.float() * 5);
  }
  writer.publish();
  writer.close();
}

/** Reads and verifies all messages. Yields whenever the ring is empty. Returns the message count. */
export function* reading(reader: RingReader, { seed }: Traffic): Generator<void, number, boolean> {
  const messages = new Messages(seed, reader.maxMessageBytes);
  const random = seededRandom(seed + 2);
  let seen = 0;
  for (;;) {
    for (const message of random.float() < 0.5 ? reader.drain() : [reader.next()]) {
      if (message === undefined) continue;
      const expected = messages.next();
      if (message.readUInt32LE() !== seen) throw new Error(`message ${message.readUInt32LE()} came for ${seen}`);
      if (checksum(message) !== message.readUInt32LE(4)) throw new Error(`message ${seen} is torn`);
      if (!expected.equals(message)) throw new Error(`message ${seen} is not what was sent`);
      seen++;
    }
    reader.release();
    if (reader.length === 0 && !(yield)) return seen;
  }
}

if (!isMainThread) {
  const traffic: Role = workerData;
  if (traffic.role === 'writer') {
    const writer = new RingWriter(traffic.memory);
    const steps = writing(writer, traffic);
    for (let step = steps.next(); step.done !== true;) step = steps.next(writer.roomForSync(step.value));
  } else {
    const reader = new RingReader(traffic.memory);
    const steps = reading(reader, traffic);
    let step = steps.next();
    while (step.done !== true) step = steps.next(reader.someSync());
    if (step.value !== traffic.count) throw new Error(`${step.value} messages of ${traffic.count} came`);
  }
}
