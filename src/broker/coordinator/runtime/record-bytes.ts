/** Coordinator record keys and values consist of an int16 prefix (the type or version) and a body. */
import { codec } from '../../../../protocol/codec.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { Writer } from '../../../../protocol/wire/writer.ts';

export function withPrefix<M extends Message>(
  prefix: number,
  message: M,
  version: number,
  value: Encodable<M>,
): Buffer {
  const writer = new Writer(64);
  writer.int16(prefix);
  codec(message, version).encode(value, writer);
  return writer.toBuffer();
}

export function bodyOf<M extends Message>(message: M, version: number, bytes: Buffer): Decoded<M> {
  return codec(message, version).decode(new Reader(bytes, 2));
}
