/** Formats values the way Java does, so that the output matches `kafka-dump-log`. */
import { type JsonWith, type ScalarToJson, scalarToJson, toJsonWith } from '../../../protocol/json.ts';
import type { Message } from '../../../protocol/schema/table.ts';
import { readInt64 } from '../../../protocol/wire/integers.ts';
import { javaDouble } from '../../common/config/value.ts';

/** A number that is written to JSON verbatim. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type JavaJson = JsonWith<NumberText>;

/**
 * Converts a scalar to JSON as Kafka's JsonConverter does, which writes int64 and uint32 values as numbers with full
 * precision.
 */
const javaScalar: ScalarToJson<NumberText> = (kind, value) => {
  switch (kind) {
    case 'int64':
    case 'int64bits':
    case 'uint32':
      return new NumberText(String(value));
    case 'float64':
      return Number.isFinite(value) ? new NumberText(javaDouble(Number(value))) : String(value);
    default:
      return scalarToJson(kind, value);
  }
};

/**
 * Converts a message that was decoded with `exact: true` (full 64-bit precision) to the format of Kafka's
 * JsonConverter.
 */
export function javaJson(
  message: Message,
  version: number,
  value: Readonly<Record<string, unknown>>,
): { [name: string]: JavaJson } {
  return toJsonWith(message, version, value, javaScalar);
}

/** Formats JSON as Jackson does: without spaces, and with upper-case hex digits in escapes. */
export function javaJsonText(json: JavaJson): string {
  if (json instanceof NumberText) return json.text;
  if (Array.isArray(json)) return `[${json.map(javaJsonText).join(',')}]`;
  if (typeof json === 'string') return quoted(json);
  if (json === null || typeof json !== 'object') return String(json);
  return `{${Object.entries(json)
    .map(([name, member]) => `${quoted(name)}:${javaJsonText(member)}`)
    .join(',')}}`;
}

function quoted(text: string): string {
  return JSON.stringify(text).replace(/\\(?:u00([0-9a-f]{2})|.)/g, (sequence, hex: string | undefined) =>
    hex === undefined ? sequence : `\\u00${hex.toUpperCase()}`,
  );
}

/**
 * The equivalent of Java's `new String(bytes, UTF_8)`. It differs from `Buffer.toString` for a surrogate encoded in
 * three bytes, which Java turns into one replacement character and Node.js into three. Such a sequence starts with
 * 0xED, a byte that never occurs in the middle of a character.
 */
export function javaString(bytes: Buffer): string {
  if (!bytes.includes(0xed)) return bytes.toString('utf8');
  const marked = bytes.toString('latin1').replace(/\xed[\xa0-\xbf][\x80-\xbf]?/g, '\xff');
  return Buffer.from(marked, 'latin1').toString('utf8');
}

/** Formats the int64 at `at` without loss of precision. */
export function int64Text(buffer: Buffer, at: number): string {
  const near = readInt64(buffer, at);
  return Number.isSafeInteger(near) ? String(near) : String(buffer.readBigInt64BE(at));
}

/** Equivalent of Java's `OptionalLong.toString`. */
export function optionalLong(text: string | undefined): string {
  return text === undefined ? 'OptionalLong.empty' : `OptionalLong[${text}]`;
}
