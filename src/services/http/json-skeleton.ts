/**
 * Validates JSON without building its values. `JSON.parse` cannot pause, and blocks the event loop for half a second on 4 MB of
 * tiny values. Most large bodies consist of record data, which is kept as text and so need not be parsed at all.
 */
import { Char, type IsKept, MAX_PATH_LENGTH, type Steps, VALUES_PER_STEP } from './json-text.ts';

const SCALAR = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** Size limits for a JSON document, excluding the values that are kept as text. */
export interface JsonLimits {
  readonly values: number;
  /** The maximum number of distinct property names. */
  readonly names: number;
}

/**
 * Returns a copy of the JSON in which each object or array that is kept as raw text is replaced by `0`. Returns
 * undefined as soon as a limit is exceeded. As long as no limit is exceeded, it throws `SyntaxError` for exactly the
 * inputs that `JSON.parse` rejects.
 */
export function* skeletonOf(json: string, isKept: IsKept, limits: JsonLimits): Steps<string | undefined> {
  /** The closing character of each open object or array. */
  const closers = new Uint8Array(json.length);
  /** The current path. Not tracked inside values that are kept as text. */
  const path: (string | number)[] = [];
  const names = new Set<string>();
  const parts: string[] = [];
  let [depth, values, copied] = [0, 0, 0];
  /** The depth of the raw-text value currently being skipped, or -1. */
  let keptDepth = -1;

  const afterName = (start: number): number => {
    const end = afterString(json, start);
    if (keptDepth < 0) {
      const raw = json.slice(start + 1, end - 1);
      names.add(raw);
      path[depth - 1] = raw.includes('\\') ? String(JSON.parse(`"${raw}"`)) : raw;
    }
    return afterSpace(json, after(json, afterSpace(json, end), Char.COLON));
  };

  for (let at = afterSpace(json, 0), count = 1; ; count++) {
    if (count % VALUES_PER_STEP === 0) yield;
    const char = json.charCodeAt(at);
    if (keptDepth < 0 && (++values > limits.values || names.size > limits.names)) return undefined;
    if (char === Char.BRACE || char === Char.BRACKET) {
      if (keptDepth < 0 && depth <= MAX_PATH_LENGTH && isKept(path)) {
        keptDepth = depth;
        parts.push(json.slice(copied, at));
      }
      if (keptDepth < 0) path.push(0);
      const closer = char === Char.BRACE ? Char.END_BRACE : Char.END_BRACKET;
      closers[depth++] = closer;
      at = afterSpace(json, at + 1);
      if (json.charCodeAt(at) !== closer) {
        if (char === Char.BRACE) at = afterName(at);
        continue;
      }
    } else at = afterSpace(json, char === Char.QUOTE ? afterString(json, at) : afterScalar(json, at));

    while (depth > 0 && json.charCodeAt(at) !== Char.COMMA) {
      at = after(json, at, closers[--depth]!);
      if (keptDepth < 0) path.pop();
      else if (depth === keptDepth) [keptDepth, copied] = [-1, at];
      at = afterSpace(json, at);
    }
    if (depth === 0) {
      if (at < json.length) throw unexpected(at);
      return [...parts, json.slice(copied)].join('0');
    }
    at = afterSpace(json, at + 1);
    if (closers[depth - 1] === Char.END_BRACE) at = afterName(at);
    else if (keptDepth < 0) path[depth - 1] = Number(path[depth - 1]) + 1;
  }
}

function afterString(json: string, start: number): number {
  for (let at = after(json, start, Char.QUOTE); at < json.length; ) {
    const char = json.charCodeAt(at);
    if (char === Char.QUOTE) return at + 1;
    if (char < Char.SPACE) throw unexpected(at);
    at = char === Char.BACKSLASH ? afterMatch(json, at, ESCAPE) : at + 1;
  }
  throw unexpected(json.length);
}

/**
 * Returns the position just after the scalar value at `start`. Integers are scanned by hand, because the regular
 * expression is several times slower.
 */
function afterScalar(json: string, start: number): number {
  let end = start;
  let char = json.charCodeAt(end);
  const hasLeadingZero = char === Char.ZERO;
  while (char >= Char.ZERO && char <= Char.NINE) char = json.charCodeAt(++end);
  const isInteger =
    end > start && (char === Char.COMMA || char <= Char.SPACE) && (!hasLeadingZero || end === start + 1);
  return isInteger ? end : afterMatch(json, start, SCALAR);
}

function afterSpace(json: string, start: number): number {
  for (let at = start; ; at++) {
    const char = json.charCodeAt(at);
    if (char !== Char.SPACE && char !== Char.LINE_FEED && char !== Char.RETURN && char !== Char.TAB) return at;
  }
}

function after(json: string, at: number, char: number): number {
  if (json.charCodeAt(at) !== char) throw unexpected(at);
  return at + 1;
}

function afterMatch(json: string, at: number, sticky: RegExp): number {
  sticky.lastIndex = at;
  if (!sticky.test(json)) throw unexpected(at);
  return sticky.lastIndex;
}

function unexpected(position: number): SyntaxError {
  return new SyntaxError(`invalid JSON at position ${position}`);
}
