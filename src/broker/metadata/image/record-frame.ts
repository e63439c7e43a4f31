/**
 * The framing used for records in `__cluster_metadata` and `__remote_log_metadata`. A frame consists of three unsigned
 * varints (frame version 1, record type and record version), followed by the record body.
 */
import { codec } from '../../../../protocol/codec.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import { DecodeError } from '../../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { Writer } from '../../../../protocol/wire/writer.ts';

const FRAME_VERSION = 1;

export interface Frame {
  readonly apiKey: number;
  readonly version: number;
  /** Decodes the record body, and throws `DecodeError` if it is malformed. This method may be called only once. */
  decode<M extends Message>(message: M): Decoded<M>;
}

export function writeFrame<M extends Message>(message: M, version: number, value: Encodable<M>): Buffer {
  const writer = new Writer(128);
  writer.uvarint(FRAME_VERSION);
  writer.uvarint(message.apiKey!);
  writer.uvarint(version);
  codec(message, version).encode(value, writer);
  return writer.toBuffer();
}

/** Reads a frame's header. Throws `DecodeError` if the header is malformed. */
export function openFrame(bytes: Buffer): Frame {
  const reader = new Reader(bytes);
  const frameVersion = reader.uvarint();
  if (frameVersion !== FRAME_VERSION) {
    throw new DecodeError(`unsupported metadata record frame version ${frameVersion}`);
  }
  const apiKey = reader.uvarint();
  const version = reader.uvarint();
  function decode<M extends Message>(message: M): Decoded<M> {
    let value: Decoded<M>;
    try {
      value = codec(message, version).decode(reader);
    } catch (failure) {
      if (failure instanceof RangeError) throw new DecodeError(failure.message, { cause: failure });
      throw failure;
    }
    if (reader.remaining > 0) {
      throw new DecodeError(`${reader.remaining} bytes are left after ${message.name} version ${version}`);
    }
    return value;
  }
  return { apiKey, version, decode };
}
