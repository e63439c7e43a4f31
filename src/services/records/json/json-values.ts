/**
 * Converts between bytes and JSON. A string is text, `{"base64": "…"}` is binary data, and `{"json": …}` is the JSON
 * text of its value. Null means no key, or a tombstone.
 */

import { isUtf8 } from 'node:buffer';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { RecordHeader } from '../../../../protocol/records/record.ts';
import { type HeadersOf, headerEntries, headersByKey } from '../../../client/messages.ts';
import { checkPropertyNames } from '../../../common/json/untrusted-json.ts';
import { runToEnd } from '../../../common/platform/workers/executor.ts';
import { fromBase64 } from '../../../common/text/base64.ts';
import type { bytes as bytesSchema, valueFormat } from '../messages/record-schemas.ts';
import type { FromSchema } from './from-schema.ts';
import { checkJson } from './json-skeleton.ts';
import { isDeeperThan, type JsonPath, JsonText } from './json-text.ts';

export type JsonValue = FromSchema<typeof bytesSchema>;

/**
 * How bytes are rendered: as text, JSON or base64. The text and JSON formats are used only if the bytes are valid UTF-8
 * or valid JSON, respectively.
 */
export type ValueFormat = FromSchema<typeof valueFormat>;

export type JsonHeaders = HeadersOf<JsonValue>;

export type ShownValue = JsonValue | Buffer;

/**
 * The maximum JSON nesting depth. Many parsers, including Jackson in Confluent's REST Proxy, reject anything deeper.
 * Node parses any depth, but its serialization limit varies by version.
 */
const MAX_DEPTH = 1000;

/**
 * Whether the path points to the value of a `{"json": …}` wrapper in a request body, frame or line. The source text of
 * that value must be kept, so that `toBytes` stores it unchanged. A header that happens to be named `json` is not such
 * a wrapper.
 */
export function isJsonValue(path: JsonPath): boolean {
  if (path.at(-1) !== 'json') return false;
  return path.at(-2) === 'key' || path.at(-2) === 'value' || path.slice(0, -2).includes('headers');
}
// The letters of the name may be escaped. Searching for plain text is three times as fast as the pattern.
isJsonValue.mayBeIn = (text: string) =>
  (text.includes('json"') || text.includes('u00')) && /"json"|\\u00[67]/.test(text);

/**
 * Converts a key or value from its JSON representation to bytes. Throws INVALID_REQUEST for text that UTF-8 cannot
 * represent, and for invalid base64.
 */
export function toBytes(value: JsonValue | undefined, what: string): Buffer | null {
  if (value === undefined || value === null) return null;
  if (typeof value === 'string') return Buffer.from(wellFormed(value, what));
  if ('json' in value) return Buffer.from(jsonText(value.json, what));
  const bytes = fromBase64(value.base64);
  if (bytes === null) throw new KafkaError('INVALID_REQUEST', `${what} is not base64`);
  return bytes;
}

/** Serializes a value to JSON text. Throws INVALID_REQUEST if the value is nested too deeply. */
export function jsonText(value: unknown, what: string): string {
  let text: string | undefined;
  try {
    text = value instanceof JsonText ? value.text : JSON.stringify(value);
  } catch (cause) {
    // A `RangeError` here means that `JSON.stringify` overflowed the stack. It is reported below as excessive nesting.
    if (!(cause instanceof RangeError)) throw cause;
  }
  if (text === undefined || isDeeperThan(text, MAX_DEPTH)) {
    throw new KafkaError('INVALID_REQUEST', `${what} is nested more than ${MAX_DEPTH} levels deep`);
  }
  return text;
}

function wellFormed(text: string, what: string): string {
  if (!text.isWellFormed()) throw new KafkaError('INVALID_REQUEST', `${what} contains an unpaired surrogate`);
  return text;
}

/** Converts bytes to a JSON value, which must be serialized with `stringify`. */
export function fromBytes(bytes: Buffer | null, format: ValueFormat): JsonValue {
  const shown = shownBytes(bytes, format);
  return Buffer.isBuffer(shown) ? shown.toString() : shown;
}

/** Like `fromBytes`, but leaves text as a `Buffer`, which `jsonBytes` serializes as a string. */
export function shownBytes(bytes: Buffer | null, format: ValueFormat): ShownValue {
  if (bytes === null) return null;
  if (format === 'base64' || !isUtf8(bytes)) return { base64: bytes.toString('base64') };
  if (format === 'text') return bytes;
  const json = shownJson(bytes.toString());
  return json instanceof JsonText ? { json } : bytes;
}

/**
 * Prepares JSON text for embedding in a response. Returns undefined if the text is not valid JSON. If it is nested too
 * deeply for clients' parsers, it is returned as a plain string.
 */
export function shownJson(text: string): JsonText | string | undefined {
  try {
    checkPropertyNames(text);
    runToEnd(checkJson(text));
  } catch {
    return undefined;
  }
  return isDeeperThan(text, MAX_DEPTH) ? text : new JsonText(text);
}

export function toHeaders(headers: JsonHeaders | undefined, what: string): RecordHeader[] {
  if (headers === undefined) return [];
  return headerEntries(headers).map(([key, value]) => {
    return { key: wellFormed(key, `a key of ${what}`), value: toBytes(value, `${what}.${key}`) };
  });
}

export function fromHeaders(
  headers: readonly RecordHeader[],
  format: ValueFormat,
): Record<string, ShownValue | ShownValue[]> {
  return headersByKey(headers, (value) => shownBytes(value, format));
}

/** Like `fromHeaders`, but returns a list if an object would reorder the headers, as with the keys `a`, `b`, `a`. */
export function fromHeadersInOrder(headers: readonly RecordHeader[], format: ValueFormat): HeadersOf<ShownValue> {
  const byKey = fromHeaders(headers, format);
  const isInOrder = headers.length < 2 || headerEntries(byKey).every(([key], at) => key === headers[at]!.key);
  return isInOrder ? byKey : headers.map(({ key, value }) => ({ key, value: shownBytes(value, format) }));
}
