/** Reads legacy messages (magic 0 and 1), the formats that Kafka used before version 0.11. */
import { KafkaError } from '../errors.ts';
import { DecodeError } from '../wire/decode-error.ts';
import { readInt64 } from '../wire/integers.ts';
import { Reader } from '../wire/reader.ts';
import { type CompressionType, compressionType, decompress } from './compression.ts';
import { crc32 } from './crc32c.ts';
import { COMPRESSION_MASK, LEGACY_CRC, LENGTH, LOG_APPEND_TIME_FLAG, LOG_OVERHEAD_BYTES, MAGIC } from './layout.ts';
import { NO_SEQUENCE, NO_TIMESTAMP, type Record, readExactTimestamp, type TimestampType } from './record.ts';

/**
 * The minimum size of a message for each magic value. It counts the CRC, magic, attributes, timestamp, and key and
 * value lengths, but not the offset and size prefix.
 */
export const LEGACY_OVERHEAD_BYTES: { readonly [magic: number]: number; readonly 0: number } = { 0: 14, 1: 22 };

/** A legacy message. It has its own checksum, but no headers or sequence number. */
export interface LegacyMessage extends Record {
  /** The checksum stored in the message, as an unsigned integer. */
  readonly checksum: number;
  readonly isValid: boolean;
}

/** Whether a record is a legacy message (magic 0 or 1). */
export function isLegacyMessage(record: Record): record is LegacyMessage {
  return 'checksum' in record;
}

/**
 * Returns the messages inside a compressed legacy message, or the message itself if it is uncompressed. `bytes`
 * includes the offset and size prefix. Throws `INVALID_RECORD`, or `MESSAGE_TOO_LARGE` above `maxDecompressedBytes`.
 */
export function readLegacyMessages(
  bytes: Buffer,
  maxDecompressedBytes: number,
  maxMessages = Number.POSITIVE_INFINITY,
): LegacyMessage[] {
  const outer = readMessage(bytes);
  if (outer.compression === 'none') return [outer.message];
  const { magic } = outer;
  const { value, offset: lastOffset } = outer.message;
  if (value === null) throw invalid(lastOffset, 'is compressed and has no value');
  if (outer.compression === 'zstd') throw invalid(lastOffset, `has magic ${magic}, which does not support zstd`);

  const inner = readInner(
    decompress(outer.compression, value, { maxBytes: maxDecompressedBytes, magic }),
    lastOffset,
    maxMessages,
  );
  const last = inner.at(-1);
  if (last === undefined) throw invalid(lastOffset, 'is compressed and holds no messages');
  let shift = 0;
  if (magic === 1) {
    // The offsets of the inner messages are relative to the offset of the outer message, unless the outer offset is 0.
    // Some librdkafka versions left it unset and wrote absolute inner offsets.
    if (lastOffset !== 0) shift = lastOffset - last.offset;
    if (shift < 0) throw invalid(lastOffset, `contains a message with invalid relative offset ${last.offset}`);
  }
  const { timestamp, exactTimestamp } = outer.message;
  return inner.map((message) => ({
    ...message,
    offset: message.offset + shift,
    ...(outer.timestampType === 'LogAppendTime' ? { timestamp, exactTimestamp } : {}),
  }));
}

/**
 * Reads the inner messages of a compressed legacy message. As in Kafka, an incomplete message at the end is ignored.
 */
function readInner(body: Buffer, outerOffset: number, maxMessages: number): LegacyMessage[] {
  const messages: LegacyMessage[] = [];
  let at = 0;
  while (body.length - at >= LOG_OVERHEAD_BYTES) {
    const size = body.readInt32BE(at + LENGTH);
    if (size < LEGACY_OVERHEAD_BYTES[0]) throw invalid(outerOffset, `contains a message with invalid size ${size}`);
    const end = at + LOG_OVERHEAD_BYTES + size;
    if (end > body.length) break;
    if (messages.length === maxMessages) throw invalid(outerOffset, `contains more than ${maxMessages} messages`);
    const { message, compression } = readMessage(body.subarray(at, end));
    if (compression !== 'none') throw invalid(outerOffset, 'contains a nested compressed message');
    messages.push(message);
    at = end;
  }
  return messages;
}

interface ReadMessage {
  readonly message: LegacyMessage;
  readonly magic: number;
  readonly compression: CompressionType;
  readonly timestampType: TimestampType;
}

function readMessage(bytes: Buffer): ReadMessage {
  const offset = readInt64(bytes, 0);
  const magic = bytes.readInt8(MAGIC);
  const smallest = LEGACY_OVERHEAD_BYTES[magic];
  if (smallest === undefined || bytes.length < LOG_OVERHEAD_BYTES + smallest) {
    throw invalid(offset, `has an invalid magic (${magic}) or size (${bytes.length} bytes)`);
  }

  const reader = new Reader(bytes, MAGIC + 1);
  const attributes = reader.int8();
  const timestampAt = reader.position;
  const timestamp = magic === 1 ? readInt64(bytes, timestampAt) : NO_TIMESTAMP;
  if (magic === 1) reader.slice(8);

  try {
    const key = nullableBytes(reader);
    const value = nullableBytes(reader);
    return {
      message: {
        offset,
        timestamp,
        exactTimestamp: readExactTimestamp(bytes, timestampAt, timestamp),
        key,
        value,
        headers: [],
        sequence: NO_SEQUENCE,
        checksum: bytes.readUInt32BE(LEGACY_CRC),
        isValid: bytes.readUInt32BE(LEGACY_CRC) === crc32(bytes, MAGIC),
      },
      magic,
      compression: compressionType(attributes & COMPRESSION_MASK),
      timestampType:
        magic === 0 ? 'NoTimestampType' : (attributes & LOG_APPEND_TIME_FLAG) !== 0 ? 'LogAppendTime' : 'CreateTime',
    };
  } catch (failure) {
    if (!(failure instanceof DecodeError)) throw failure;
    throw new KafkaError('INVALID_RECORD', `the message at offset ${offset}: ${failure.message}`, { cause: failure });
  }
}

function nullableBytes(reader: Reader): Buffer | null {
  const size = reader.int32();
  return size < 0 ? null : reader.slice(size);
}

function invalid(offset: number, what: string): KafkaError {
  return new KafkaError('INVALID_RECORD', `the message at offset ${offset} ${what}`);
}
