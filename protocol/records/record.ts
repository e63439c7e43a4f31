/** Types for records read from and written to a batch. */
export { BATCH_HEADER_BYTES, LOG_OVERHEAD_BYTES } from './layout.ts';

export type TimestampType = 'CreateTime' | 'LogAppendTime' | 'NoTimestampType';

/**
 * A header of a record. Keys may repeat.
 * @example const header: RecordHeader = { key: 'source', value: Buffer.from('shop') };
 */
export interface RecordHeader {
  readonly key: string;
  readonly value: Buffer | null;
}

/**
 * A record read from a batch. Key and value are views into the batch, or into its decompressed records.
 * @example const all: Record[] = [...records(new BatchView(bytes))];
 */
export interface Record {
  readonly offset: number;
  /**
   * The record's timestamp in milliseconds since the epoch. If `exactTimestamp` is not null, this is that value rounded
   * to the nearest double.
   */
  readonly timestamp: number;
  /**
   * The exact timestamp if it is outside ±(2^53 − 1) and therefore cannot be represented exactly as a number; otherwise
   * null. Some clients do send such timestamps.
   */
  readonly exactTimestamp: bigint | null;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
  /** The idempotent producer's sequence number, or −1 if there is none. */
  readonly sequence: number;
  /** @internal The header count and the headers as stored, if they were too many to decode. See `recordsIn`. */
  readonly encodedHeaders?: Buffer;
}

/**
 * A record to write into a batch. A `Record` is accepted too, but gaps between offsets are preserved only if
 * `offsetDelta` is set.
 * @example const record: NewRecord = { timestamp: Date.now(), key: null, value: Buffer.from('tea') };
 */
export interface NewRecord {
  readonly timestamp: number;
  /** The exact 64-bit timestamp. If it is set, it is used instead of `timestamp`. */
  readonly exactTimestamp?: bigint | null;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers?: readonly RecordHeader[];
  /** The offset relative to the batch's base offset. Default: the record's index in the list. */
  readonly offsetDelta?: number;
  /** @internal See `Record.encodedHeaders`. They take the place of `headers`. */
  readonly encodedHeaders?: Buffer;
}

/**
 * Options of `records`.
 * @example records(new BatchView(bytes), { maxDecompressedBytes: 1_000_000 });
 */
export interface RecordsOptions {
  /** The maximum decompressed size of a batch's records. Exceeding it causes `MESSAGE_TOO_LARGE`. */
  readonly maxDecompressedBytes?: number;
}

export const NO_TIMESTAMP = -1;
export const NO_PRODUCER_ID = -1;
export const NO_PRODUCER_EPOCH = -1;
export const NO_SEQUENCE = -1;
export const NO_PARTITION_LEADER_EPOCH = -1;

const MAX_SEQUENCE = 0x7fffffff;

/**
 * Advances a producer sequence number, wrapping from 2^31 − 1 to 0. The arithmetic overflows like a Java int, so the
 * result matches Kafka's even for invalid input.
 */
export function incrementSequence(sequence: number, increment: number): number {
  const isBeyond = sequence > ((MAX_SEQUENCE - increment) | 0);
  return isBeyond ? (increment - (MAX_SEQUENCE - sequence) - 1) | 0 : (sequence + increment) | 0;
}

/**
 * Returns the value of `Record.exactTimestamp` for the int64 at position `at`. `timestamp` must be that int64 rounded
 * to the nearest double.
 */
export function readExactTimestamp(buffer: Buffer, at: number, timestamp: number): bigint | null {
  return Number.isSafeInteger(timestamp) ? null : buffer.readBigInt64BE(at);
}
