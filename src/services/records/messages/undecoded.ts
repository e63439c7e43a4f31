/** Recognizes the messages whose fields a search cannot read, and those that may need a plain schema (ADR 0340). */
import { isUtf8 } from 'node:buffer';
import { Token } from '../../../common/json/json-scanner.ts';
import { type DecodedMessage, schemaMark } from '../../schema-registry/wire.ts';

/** Tab, line feed, form feed, carriage return, and the escape that starts a terminal colour. */
const CONTROLS_IN_TEXT = (1 << 9) | (1 << 10) | (1 << 12) | (1 << 13) | (1 << 27);

/** Whether the byte is a control character that text does not have. */
export function isBinaryByte(byte: number): boolean {
  return byte < 0x20 && ((CONTROLS_IN_TEXT >> byte) & 1) === 0;
}

/** Whether the bytes start and end like a JSON object, which in practice no Avro or Protobuf value does. */
export function isJsonObject(bytes: Buffer, start = 0, end = bytes.length): boolean {
  return end > start && bytes[start] === Token.BRACE && bytes[end - 1] === Token.END_BRACE;
}

export function isBinary(bytes: Buffer, start = 0, end = bytes.length): boolean {
  if (isJsonObject(bytes, start, end)) return false;
  let allBits = 0;
  for (let at = start; at < end; at++) {
    if (isBinaryByte(bytes[at]!)) return true;
    allBits |= bytes[at]!;
  }
  return allBits >= 0x80 && !isUtf8(bytes.subarray(start, end));
}

/**
 * Whether a message may need its topic's plain schema. Avro and Protobuf can consist of printable bytes, so only a JSON
 * value with a text key is ruled out.
 */
export function mayBePlain({ key, value }: DecodedMessage): boolean {
  return value === null || !isJsonObject(value) || (key !== null && isPlainKey(key));
}

/** Whether a key looks like Avro or Protobuf, which starts with a line feed if field 1 is a string. */
export function isPlainKey(bytes: Buffer, start = 0, end = bytes.length): boolean {
  return (end > start && bytes[start] === 0x0a) || isBinary(bytes, start, end);
}

/** Whether a value without a schema ID is still binary after decoding. Binary integers start with a zero byte. */
export function needsPlainSchema(message: DecodedMessage): boolean {
  const { value, valueSchema } = message;
  if (value === null || valueSchema !== undefined || value[0] === 0) return false;
  return isBinary(value) && schemaMark(message, 'value') === undefined;
}

/**
 * Whether a key or value that appears to have a schema is still in its binary form after decoding. Binary integers also
 * start with a zero byte, so schema ID 0 does not count, and neither does a key whose schema is unknown.
 */
export function isUndecoded(message: DecodedMessage): boolean {
  if (message.hasKeySchema === true && message.keySchema === undefined) return true;
  if (message.valueSchema !== undefined) return false;
  return (schemaMark(message, 'value')?.id ?? 0) !== 0 || needsPlainSchema(message);
}
