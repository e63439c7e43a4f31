import { type CompressionType, compress, compressionCode } from '../../protocol/records/compression.ts';
import { crc32 } from '../../protocol/records/crc32c.ts';
import { LEGACY_CRC, LOG_APPEND_TIME_FLAG, MAGIC } from '../../protocol/records/layout.ts';
import { LEGACY_OVERHEAD_BYTES } from '../../protocol/records/legacy.ts';
import type { NewRecord, TimestampType } from '../../protocol/records/record.ts';
import { Writer } from '../../protocol/wire/writer.ts';

export interface LegacyOptions {
  readonly magic: 0 | 1;
  readonly baseOffset?: number;
  readonly compression?: CompressionType;
  readonly level?: number;
  readonly timestampType?: TimestampType;
}

/** Builds messages in Kafka's legacy formats. Compressed messages are nested in a single wrapper message. */
export function buildLegacy(newRecords: readonly NewRecord[], options: LegacyOptions): Buffer {
  const { magic, baseOffset = 0, compression = 'none' } = options;
  const logAppendTime = magic === 1 && options.timestampType === 'LogAppendTime';
  const attributes = logAppendTime ? LOG_APPEND_TIME_FLAG : 0;
  const compressed = compression !== 'none';
  const firstOffset = compressed && magic === 1 ? 0 : baseOffset;
  const messages = newRecords.map((record, i) =>
    writeMessage(magic, firstOffset + (record.offsetDelta ?? i), attributes, exactly(record), record.key, record.value),
  );
  const body = Buffer.concat(messages);
  if (!compressed || newRecords.length === 0) return body;
  const last = newRecords.at(-1)!;
  let maxTimestamp = exactly(last);
  for (const record of newRecords) {
    const timestamp = exactly(record);
    if (timestamp > maxTimestamp) maxTimestamp = timestamp;
  }
  return writeMessage(
    magic,
    baseOffset + (last.offsetDelta ?? newRecords.length - 1),
    attributes | compressionCode(compression),
    maxTimestamp,
    null,
    compress(compression, body, { magic, ...(options.level === undefined ? {} : { level: options.level }) }),
  );
}

function exactly(record: NewRecord): bigint {
  return record.exactTimestamp ?? BigInt(record.timestamp);
}

function writeMessage(
  magic: 0 | 1,
  offset: number,
  attributes: number,
  timestamp: bigint,
  key: Buffer | null,
  value: Buffer | null,
): Buffer {
  const writer = new Writer();
  writer.int64(offset);
  writer.int32(LEGACY_OVERHEAD_BYTES[magic]! + (key?.length ?? 0) + (value?.length ?? 0));
  writer.uint32(0);
  writer.int8(magic);
  writer.int8(attributes);
  if (magic === 1) writer.int64bits(timestamp);
  for (const bytes of [key, value]) {
    if (bytes === null) writer.nullBytes(false);
    else writer.bytes(bytes, false);
  }
  const message = writer.toBuffer();
  message.writeUInt32BE(crc32(message, MAGIC), LEGACY_CRC);
  return message;
}
