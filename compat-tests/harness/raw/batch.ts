/** Builds record batches from arbitrary bytes, for input that real clients do not send. */
import { BatchView, buildBatch } from 'samsa-kafka/protocol';

/** Bits of a batch's attributes. */
export const GZIP = 1;
export const LOG_APPEND_TIME = 8;

const headerBytes = 61;

export interface RawBatchOptions {
  readonly count?: number;
  readonly lastOffsetDelta?: number;
  readonly flags?: number;
  readonly baseTimestamp?: number | bigint;
  readonly maxTimestamp?: number | bigint;
}

/** Wraps raw record parts in a batch with a valid size and checksum. `flags` are its attributes. */
export function rawBatch(parts: readonly Buffer[], options: RawBatchOptions = {}): Buffer {
  const { count = parts.length, lastOffsetDelta = count - 1, flags = 0, baseTimestamp = Date.now() } = options;
  const { maxTimestamp = baseTimestamp } = options;
  const made = Buffer.concat([buildBatch([]).subarray(0, headerBytes), ...parts]);
  made.writeInt32BE(made.length - 12, 8);
  made.writeInt16BE(flags, 21);
  made.writeInt32BE(lastOffsetDelta, 23);
  made.writeBigInt64BE(BigInt(baseTimestamp), 27);
  made.writeInt32BE(count, 57);
  const type = (flags & LOG_APPEND_TIME) === 0 ? 'CreateTime' : 'LogAppendTime';
  // `setMaxTimestamp` also computes and stores the batch's checksum.
  new BatchView(made).setMaxTimestamp(type, BigInt(maxTimestamp));
  return made;
}

/** Encodes an integer of up to 64 bits as a zigzag varint. */
export function varint(value: number | bigint): Buffer {
  let bits = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
  const bytes = [];
  for (; bits > 0x7fn; bits >>= 7n) bytes.push(Number(bits & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(bits)]);
}
