/** Tells binary data from text. */
import { isUtf8 } from 'node:buffer';

const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** Tab, line feed, form feed, carriage return, and the escape that starts a terminal colour. */
const CONTROLS_IN_TEXT = (1 << 9) | (1 << 10) | (1 << 12) | (1 << 13) | (1 << 27);

/** Whether the byte is a control character that text does not have. */
export function isBinaryByte(byte: number): boolean {
  return byte < 0x20 && ((CONTROLS_IN_TEXT >> byte) & 1) === 0;
}

/** Whether the bytes start and end like a JSON object, which in practice no Avro or Protobuf value does. */
function isJsonObject(bytes: Buffer, start: number, end: number): boolean {
  return end > start && bytes[start] === OPENING_BRACE && bytes[end - 1] === CLOSING_BRACE;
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
