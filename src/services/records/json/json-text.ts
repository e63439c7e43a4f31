/**
 * Helpers that keep JSON in record keys, values and headers as raw text. A round trip through `JSON.parse` and
 * `JSON.stringify` would round numbers, turn 1e999 into null, reorder numeric property names and drop duplicate
 * properties (ADR 0074).
 */
import { RawJson } from '../../../common/json/json-bytes.ts';
import { depthChange, JsonScanner, Token } from '../../../common/json/json-scanner.ts';
import { TextScanner } from '../../../common/json/text-scanner.ts';

/** Valid single-line JSON, without whitespace between tokens. */
export class JsonText extends RawJson {
  /** @param json the JSON text, which the caller must already have validated */
  constructor(json: string) {
    super(withoutSpace(json));
  }

  /**
   * Used only to compute request fingerprints. Responses are serialized with `jsonBytes`, which emits the raw text
   * instead.
   */
  toJSON(): { readonly text: string } {
    return { text: this.text };
  }
}

/** Property names and array indexes, starting at the document root. */
export type JsonPath = readonly (string | number)[];

/** Whether the value at a path is record data, which is kept as raw text. */
export interface IsKept {
  (path: JsonPath): boolean;
  /** If it returns false, the document has no such path. */
  mayBeIn?(json: string): boolean;
}

/** Whether valid JSON is nested more than `limit` levels deep. */
export function isDeeperThan(json: string, limit: number): boolean {
  if (json.length < 2 * limit) return false;
  const scanner = new TextScanner(json);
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
  const scanner = new JsonScanner(bytes);
  let length = 0;
  while (scanner.next() !== Token.END) {
    for (let at = scanner.start; at < scanner.end; at++) bytes[length++] = bytes[at]!;
  }
  return bytes.toString('utf8', 0, length);
}
