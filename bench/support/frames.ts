/** Produce requests are encoded once and replayed, so sending them costs only system calls. */
import { type BatchOptions, buildBatch, codec, messageNamed, type NewRecord, Writer } from 'samsa-kafka/protocol';

/** The version that the Kafka 4.3 Java client sends. It identifies topics by ID. */
const PRODUCE_VERSION = 13;
const FLEXIBLE_HEADER = 2;
const TIMEOUT_MS = 30_000;
/** Per-record overhead: length, attributes, timestamp and offset delta, key and value length, header count. */
const RECORD_OVERHEAD_BYTES = 7;
const BATCH_HEADER_BYTES = 61;

export type Compression = NonNullable<BatchOptions['compression']>;

export interface BatchShape {
  /** The size of each value. */
  readonly recordBytes: number;
  /** Default: as many as fit in `batchBytes` before compression. */
  readonly records?: number;
  readonly batchBytes?: number;
  readonly compression?: Compression;
  /** Random values are incompressible, and lz4 compresses similar ones to just over a quarter. */
  readonly values?: 'random' | 'similar';
}

/** A batch that a real client has built. It is in Base64, because load generators receive their options as JSON. */
export interface CapturedBatch {
  readonly batchBase64: string;
  readonly records: number;
}

/** Builds a batch of keyless records. */
export function batchOf({
  recordBytes,
  records,
  batchBytes = 0,
  compression = 'none',
  values: kind = 'random',
}: BatchShape) {
  const timestamp = Date.now();
  const value = { random: randomValue, similar: similarValue }[kind];
  const made: NewRecord[] = [];
  const build = (count: number, type: Compression) => {
    while (made.length < count) made.push({ key: null, value: value(recordBytes, made.length), timestamp });
    return buildBatch(made.slice(0, count), { compression: type });
  };
  let count =
    records ?? Math.max(1, Math.floor((batchBytes - BATCH_HEADER_BYTES) / (recordBytes + RECORD_OVERHEAD_BYTES)));
  while (records === undefined && count > 1) {
    const excess = build(count, 'none').length - batchBytes;
    if (excess <= 0) break;
    // A record is always smaller than twice its estimated size, so this step never removes more records than necessary.
    count -= Math.ceil(excess / (2 * (recordBytes + RECORD_OVERHEAD_BYTES)));
  }
  return { batch: build(count, compression), records: count };
}

/** Generates a value that is incompressible but deterministic, using xorshift32 seeded with the record number. */
function randomValue(size: number, number: number): Buffer {
  const bytes = Buffer.allocUnsafe(size);
  let state = (number + 1) * 2654435761;
  for (let i = 0; i < size; i++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    bytes[i] = state;
  }
  return bytes;
}

/** The number of unique bytes in each `similar` value. */
const OWN_BYTES = 19;

function similarValue(size: number, number: number): Buffer {
  return Buffer.concat([randomValue(OWN_BYTES, number), Buffer.alloc(size - OWN_BYTES, '-')]);
}

/** Returns one size-prefixed frame per partition. A frame's index is its correlation ID. */
export function produceFrames(topicId: string, partitions: number[], batch: Buffer): Buffer[] {
  return partitions.map((index, place) => {
    const writer = new Writer(1024);
    codec(messageNamed('RequestHeader')!, FLEXIBLE_HEADER).encode(
      { requestApiKey: 0, requestApiVersion: PRODUCE_VERSION, correlationId: place, clientId: 'bench' },
      writer,
    );
    codec(messageNamed('ProduceRequest')!, PRODUCE_VERSION).encode(
      {
        transactionalId: null,
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        topicData: [{ topicId, partitionData: [{ index, records: batch }] }],
      },
      writer,
    );
    const size = Buffer.alloc(4);
    size.writeInt32BE(writer.size);
    return Buffer.concat([size, ...writer.buffers()]);
  });
}
