/**
 * A consumer connection that always has one Fetch in flight. The request is built once and its offsets are patched.
 * Only the batch headers of each response are read.
 */
import { connect, type Socket } from 'node:net';
import { crc32c } from '@node-rs/crc32';
import { codec, messageNamed, Writer } from 'samsa-kafka/protocol';
import { offsetMark, positionOfMark } from './offset-marks.ts';

const FETCH_VERSION = 17;
const FLEXIBLE_HEADER = 2;
/**
 * The default values of the consumer settings `max.partition.fetch.bytes`, `fetch.max.bytes` and `fetch.max.wait.ms`.
 */
const PARTITION_BYTES = 1024 * 1024;
const RESPONSE_BYTES = 50 * 1024 * 1024;
const WAIT_MS = 500;
/** Extra bytes per partition beyond PARTITION_BYTES, for an oversized first batch and protocol overhead. */
const SLACK_BYTES = 2 * 1024 * 1024;
/**
 * The position of the topics in a Fetch response, which starts with the size, the correlation ID, an empty tag section,
 * the throttle time, the error code and the session ID.
 */
const ERROR_CODE = 4 + 4 + 1 + 4;
const TOPICS = ERROR_CODE + 2 + 4;
/** Field positions within a batch. */
const LENGTH = 8;
const CRC = 17;
const LAST_OFFSET_DELTA = 23;
const CRC_FROM = 21;
const BATCH_HEADER_BYTES = 61;

/** The bytes from `start` to `end` are valid only during the call. */
export type OnBatch = (
  partition: number,
  baseOffset: number,
  nextOffset: number,
  buffer: Buffer,
  start: number,
  end: number,
) => void;

interface FetchOptions {
  readonly topicId: string;
  /** The partitions to read, from offset 0. */
  readonly partitions: number[];
  readonly onBatch: OnBatch;
  /** Receives each response's latency, up to its last byte. */
  readonly onResponse?: (ms: number) => void;
}

export class FetchConnection {
  messages = 0;
  bytes = 0;
  requests = 0;
  #socket!: Socket;
  #frame: Buffer;
  /** For each partition, the next offset to fetch and the byte position of that offset in the encoded request. */
  #partitions = new Map<number, { next: number; position: number }>();
  #read: Buffer;
  #readBytes = 0;
  #at = 0;
  #sentAt = 0;
  #onBatch: OnBatch;
  #onResponse: (ms: number) => void;
  #stopping = false;
  #resolveStopped = (): void => {};

  constructor({ topicId, partitions, onBatch, onResponse = () => {} }: FetchOptions) {
    this.#onBatch = onBatch;
    this.#onResponse = onResponse;
    this.#read = Buffer.allocUnsafeSlow(partitions.length * PARTITION_BYTES + SLACK_BYTES);
    this.#frame = fetchFrame(topicId, partitions);
    partitions.forEach((index, place) => {
      this.#partitions.set(index, { next: 0, position: positionOfMark(this.#frame, place) });
    });
  }

  connect(address: string): Promise<void> {
    const [host, port] = address.split(':');
    return new Promise((resolve, reject) => {
      const onread = {
        buffer: () => this.#read.subarray(this.#readBytes),
        callback: (bytes: number) => this.#take(bytes),
      };
      this.#socket = connect({ host, port: Number(port), noDelay: true, onread }, resolve);
      this.#socket.on('error', reject).on('close', () => {
        if (!this.#stopping) throw new Error('the broker closed a connection');
      });
    });
  }

  /** Sets the next fetch offset of every partition to `offset`. */
  seek(offset: number): void {
    for (const partition of this.#partitions.values()) partition.next = offset;
  }

  /** The lowest fetch offset among the connection's partitions. */
  get position() {
    return Math.min(...[...this.#partitions.values()].map(({ next }) => next));
  }

  fetch() {
    for (const { next, position } of this.#partitions.values()) this.#frame.writeBigInt64BE(BigInt(next), position);
    this.#sentAt = performance.now();
    this.#socket.write(this.#frame);
  }

  /** Resolves when the in-flight response has arrived. */
  async stop() {
    this.#stopping = true;
    await new Promise<void>((resolve) => {
      this.#resolveStopped = resolve;
    });
    await new Promise<void>((resolve) => this.#socket.end(resolve));
  }

  close() {
    this.#stopping = true;
    this.#resolveStopped = () => {};
    this.#socket.destroy();
  }

  reset() {
    this.messages = 0;
    this.bytes = 0;
    this.requests = 0;
  }

  #take(bytes: number): boolean {
    this.#readBytes += bytes;
    if (this.#readBytes < 4 || this.#readBytes < 4 + this.#read.readInt32BE(0)) return true;
    this.#readBytes = 0;
    const ms = performance.now() - this.#sentAt;
    this.#response();
    this.requests++;
    this.#onResponse(ms);
    if (this.#stopping) this.#resolveStopped();
    else this.fetch();
    return true;
  }

  #response() {
    const errorCode = this.#read.readInt16BE(ERROR_CODE);
    if (errorCode !== 0) throw new Error(`a Fetch request failed with error ${errorCode}`);
    this.#at = TOPICS;
    for (let topics = this.#uvarint() - 1; topics > 0; topics--) {
      this.#at += 16;
      for (let partitions = this.#uvarint() - 1; partitions > 0; partitions--) this.#partition();
      this.#tags();
    }
  }

  #partition() {
    const index = this.#read.readInt32BE(this.#at);
    const errorCode = this.#read.readInt16BE(this.#at + 4);
    if (errorCode !== 0) throw new Error(`a Fetch of partition ${index} failed with error ${errorCode}`);
    this.#at += 4 + 2 + 8 + 8 + 8;
    if (this.#uvarint() > 1) throw new Error('aborted transactions in a read_uncommitted response');
    this.#at += 4;
    const size = this.#uvarint() - 1;
    if (size > 0) this.#batches(index, this.#at, this.#at + size);
    this.#at += Math.max(size, 0);
    this.#tags();
  }

  /** Counts complete batches; the last one may be truncated. */
  #batches(index: number, start: number, end: number): void {
    const read = this.#read;
    const partition = this.#partitions.get(index)!;
    let at = start;
    while (end - at >= BATCH_HEADER_BYTES) {
      const next = at + 12 + read.readInt32BE(at + LENGTH);
      if (next > end) break;
      const baseOffset = read.readUInt32BE(at) * 2 ** 32 + read.readUInt32BE(at + 4);
      const nextOffset = baseOffset + read.readInt32BE(at + LAST_OFFSET_DELTA) + 1;
      // A broker that reads from a file returns the whole batch that contains the requested offset, so the base offset
      // may be lower than that offset.
      if (baseOffset > partition.next) throw new Error(`offset ${partition.next} was skipped for ${baseOffset}`);
      this.messages += nextOffset - partition.next;
      this.bytes += next - at;
      partition.next = nextOffset;
      this.#onBatch(index, baseOffset, nextOffset, read, at, next);
      at = next;
    }
  }

  #uvarint() {
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.#read[this.#at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
  }

  #tags() {
    for (let tags = this.#uvarint(); tags > 0; tags--) {
      this.#uvarint();
      this.#at += this.#uvarint();
    }
  }
}

/** Throws unless both the stored and the computed checksum of the batch at `[start, end)` equal `crc`. */
export function verifyBatch(buffer: Buffer, start: number, end: number, crc: number): void {
  const stored = buffer.readUInt32BE(start + CRC);
  const computed = crc32c(buffer.subarray(start + CRC_FROM, end));
  if (stored !== crc || computed !== crc) throw new Error(`batch CRC mismatch: computed ${computed}, sent ${crc}`);
}

/** The checksum in a batch's header. */
export function checksumOf(batch: Buffer): number {
  return batch.readUInt32BE(CRC);
}

function fetchFrame(topicId: string, partitions: number[]): Buffer {
  const writer = new Writer(1024);
  codec(messageNamed('RequestHeader')!, FLEXIBLE_HEADER).encode(
    { requestApiKey: 1, requestApiVersion: FETCH_VERSION, correlationId: 0, clientId: 'bench' },
    writer,
  );
  const wanted = partitions.map((partition, place) => ({
    partition,
    fetchOffset: offsetMark(place),
    partitionMaxBytes: PARTITION_BYTES,
  }));
  codec(messageNamed('FetchRequest')!, FETCH_VERSION).encode(
    {
      maxWaitMs: WAIT_MS,
      minBytes: 1,
      maxBytes: RESPONSE_BYTES,
      isolationLevel: 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topicId, partitions: wanted }],
      forgottenTopicsData: [],
      rackId: '',
    },
    writer,
  );
  const size = Buffer.alloc(4);
  size.writeInt32BE(writer.size);
  return Buffer.concat([size, ...writer.buffers()]);
}
