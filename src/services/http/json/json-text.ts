/**
 * Helpers that keep JSON in record keys, values and headers as raw text. A round trip through `JSON.parse` and
 * `JSON.stringify` would round numbers, turn 1e999 into null, reorder numeric property names and drop duplicate
 * properties (ADR 0074).
 */
import { depthChange, JsonScanner, Token } from '../../../common/json/json-scanner.ts';

/** A string of this length is still short-lived garbage for V8 once it is escaped. */
const PIECE_CHARS = 8192;

/** Valid single-line JSON, without whitespace between tokens. */
export class JsonText {
  readonly text: string;

  /** @param json the JSON text, which the caller must already have validated */
  constructor(json: string) {
    this.text = withoutSpace(json);
  }

  /**
   * Used only to compute request fingerprints. Responses are serialized with `stringify`, which emits the raw text
   * instead.
   */
  toJSON(): { readonly text: string } {
    return { text: this.text };
  }
}

/** Property names and array indexes, starting at the document root. */
export type JsonPath = readonly (string | number)[];

/** Whether the value at a path is record data, which is kept as raw text. */
export type IsKept = (path: JsonPath) => boolean;

/** Like `JSON.stringify` for plain data, but emits `JsonText` verbatim. */
export function stringify(value: unknown): string {
  if (value instanceof JsonText) return value.text;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(stringify).join()}]`;
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${entries.map(([key, each]) => `${JSON.stringify(key)}:${stringify(each)}`).join()}}`;
}

/**
 * Like `stringify`, but returns UTF-8 in memory of its own, and never builds the whole text. That string could take 12
 * bytes for each control character.
 */
export function jsonBytes(value: unknown): Buffer {
  let size = 0;
  for (const piece of piecesOf(value)) size += Buffer.byteLength(piece);
  const bytes = Buffer.allocUnsafeSlow(size);
  let end = 0;
  for (const piece of piecesOf(value)) end += bytes.write(piece, end);
  return bytes;
}

function* piecesOf(value: unknown): Generator<string> {
  if (typeof value === 'string' && value.length > PIECE_CHARS) {
    yield '"';
    for (let start = 0, end = 0; start < value.length; start = end) {
      end = start + PIECE_CHARS;
      // Do not split a surrogate pair.
      if ((value.codePointAt(end - 1) ?? 0) > 0xffff) end++;
      yield JSON.stringify(value.slice(start, end)).slice(1, -1);
    }
    yield '"';
  } else if (typeof value !== 'object' || value === null || value instanceof JsonText) {
    yield stringify(value);
  } else {
    const isList = Array.isArray(value);
    const entries = Object.entries(value).filter(([, each]) => each !== undefined);
    yield isList ? '[' : '{';
    for (const [at, [key, each]] of entries.entries()) {
      yield `${at === 0 ? '' : ','}${isList ? '' : `${JSON.stringify(key)}:`}`;
      yield* piecesOf(each);
    }
    yield isList ? ']' : '}';
  }
}

/** Whether valid JSON is nested more than `limit` levels deep. */
export function isDeeperThan(json: string, limit: number): boolean {
  if (json.length < 2 * limit) return false;
  const scanner = new JsonScanner(json);
  for (let depth = 0, token = scanner.next(); token !== Token.END; token = scanner.next()) {
    depth += depthChange(token);
    if (depth > limit) return true;
  }
  return false;
}

/**
 * Removes whitespace between JSON tokens. Works on bytes rather than strings, because joining a million string slices
 * takes 0.3 s.
 */
function withoutSpace(json: string): string {
  if (!/\s/.test(json)) return json;
  const bytes = Buffer.from(json);
  const scanner = new JsonScanner(bytes.toString('latin1'));
  let length = 0;
  while (scanner.next() !== Token.END) {
    for (let at = scanner.start; at < scanner.end; at++) bytes[length++] = bytes[at]!;
  }
  return bytes.toString('utf8', 0, length);
}
