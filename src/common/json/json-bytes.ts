/**
 * Serializes JSON that `JSON.stringify` cannot write exactly, to UTF-8. Record data goes from bytes to bytes: decoding it for `JSON.stringify` and
 * encoding the result takes three times as long, and a string of control characters takes 12 bytes for each of them.
 */
import { copyString } from '../../../protocol/wire/copy.ts';
import { Token } from './json-scanner.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** A loop copies a string up to this length faster than a call of `Buffer.write`. */
const SHORT_CHARS = 32;
/** The expected size of a value whose size is not known. */
const SMALL_BYTES = 2048;

const CONTROL_ESCAPES = Array.from({ length: 0x20 }, (_, code) =>
  JSON.stringify(String.fromCharCode(code)).slice(1, -1),
);

/** Text that is JSON already. */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * Like `JSON.stringify` for plain data, but emits `RawJson` verbatim, a `Map` as an object whose properties keep their
 * order, and a `Buffer`, which must be valid UTF-8, as a string.
 * @param expectedBytes if the JSON is larger, it is serialized again, into memory of its own that has the exact size
 */
export function jsonBytes(value: unknown, expectedBytes = 0): Buffer {
  return written(expectedBytes, (target) => writeValue(target, 0, value));
}

/** Like `jsonBytes`, with one line for each value. */
export function jsonLines(values: readonly unknown[], expectedBytes: number): Buffer {
  return written(expectedBytes, (target) =>
    values.reduce((at: number, value) => writeText(target, writeValue(target, at, value), '\n'), 0),
  );
}

/** Like `jsonBytes`, as a string. */
export function stringify(value: unknown): string {
  return jsonBytes(value, SMALL_BYTES).toString();
}

function written(expectedBytes: number, write: (target: Buffer) => number): Buffer {
  const expected = Buffer.allocUnsafe(expectedBytes);
  const size = write(expected);
  if (size <= expectedBytes) return expected.subarray(0, size);

  const exact = Buffer.allocUnsafeSlow(size);
  write(exact);
  return exact;
}

/** Like the functions below, returns the position after the output. Output that does not fit is only counted. */
function writeValue(target: Buffer, start: number, value: unknown): number {
  if (typeof value === 'string') return writeString(target, start, value);
  if (typeof value === 'number' && Number.isFinite(value)) return writeText(target, start, `${value}`);
  if (typeof value !== 'object' || value === null) return writeText(target, start, JSON.stringify(value ?? null));
  if (value instanceof Uint8Array) return writeEscaped(target, start, value, 0, value.length);
  if (value instanceof RawJson) return writeText(target, start, value.text);
  return Array.isArray(value) ? writeArray(target, start, value) : writeObject(target, start, value);
}

function writeArray(target: Buffer, start: number, items: readonly unknown[]): number {
  let at = writeByte(target, start, Token.BRACKET);
  for (const item of items) {
    if (at > start + 1) at = writeByte(target, at, Token.COMMA);
    at = writeValue(target, at, item);
  }
  return writeByte(target, at, Token.END_BRACKET);
}

function writeObject(target: Buffer, start: number, object: object): number {
  let at = writeByte(target, start, Token.BRACE);
  if (object instanceof Map) {
    for (const [name, value] of object) at = writeProperty(target, at, at === start + 1, name, value);
  } else {
    // V8 reads the properties of a `for…in` loop without looking them up by name.
    for (const name in object) {
      const value = object[name as keyof object];
      if (value === undefined || !Object.hasOwn(object, name)) continue;
      at = writeProperty(target, at, at === start + 1, name, value);
    }
  }
  return writeByte(target, at, Token.END_BRACE);
}

function writeProperty(target: Buffer, start: number, isFirst: boolean, name: string, value: unknown): number {
  const at = writeString(target, isFirst ? start : writeByte(target, start, Token.COMMA), name);
  return writeValue(target, writeByte(target, at, Token.COLON), value);
}

function writeString(target: Buffer, start: number, text: string): number {
  if (text.length > SHORT_CHARS) return writeText(target, start, JSON.stringify(text));

  let at = start;
  target[at++] = QUOTE;
  for (let index = 0; index < text.length; index++) {
    const char = text.charCodeAt(index);
    if (char < 0x20 || char >= 0x80 || char === QUOTE || char === BACKSLASH) {
      return writeText(target, start, JSON.stringify(text));
    }
    target[at++] = char;
  }
  target[at++] = QUOTE;
  return at;
}

/** Writes a range of UTF-8 bytes as a string, and returns the position after it, which may be beyond the target. */
export function writeEscaped(target: Buffer, start: number, bytes: Uint8Array, from: number, to: number): number {
  let at = start;
  target[at++] = QUOTE;
  for (let index = from; index < to; index++) {
    const byte = bytes[index]!;
    // These are literals because the bundler turns constants into variables, which makes this loop much slower.
    if (byte < 0x20) at = writeText(target, at, CONTROL_ESCAPES[byte]!);
    else {
      if (byte === 0x22 || byte === 0x5c) target[at++] = 0x5c;
      target[at++] = byte;
    }
  }
  target[at++] = QUOTE;
  return at;
}

function writeByte(target: Buffer, at: number, byte: number): number {
  target[at] = byte;
  return at + 1;
}

/** Writes text that is already JSON. */
function writeText(target: Buffer, start: number, text: string): number {
  if (text.length <= SHORT_CHARS) {
    let index = 0;
    for (; index < text.length && text.charCodeAt(index) < 0x80; index++) {
      target[start + index] = text.charCodeAt(index);
    }
    if (index === text.length) return start + index;
  }

  const end = start + Buffer.byteLength(text);
  if (end <= target.length) copyString(target, text, start);
  return end;
}
