/**
 * Helpers that keep JSON in record keys, values and headers as raw text. A round trip through `JSON.parse` and
 * `JSON.stringify` would round numbers, turn 1e999 into null, reorder numeric property names and drop duplicate
 * properties (ADR 0074).
 */
import { closingQuote } from '../../common/collections/untrusted-json.ts';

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

/** A computation written as a generator, so that the caller can yield to the event loop between steps. */
export type Steps<T> = Generator<undefined, T>;
export const VALUES_PER_STEP = 1024;

/** Runs all steps synchronously. */
export function runSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** The maximum depth at which record data appears in a request. */
export const MAX_PATH_LENGTH = 8;
export const Char = {
  TAB: 0x09,
  LINE_FEED: 0x0a,
  RETURN: 0x0d,
  SPACE: 0x20,
  QUOTE: 0x22,
  COMMA: 0x2c,
  ZERO: 0x30,
  NINE: 0x39,
  COLON: 0x3a,
  BRACKET: 0x5b,
  BACKSLASH: 0x5c,
  END_BRACKET: 0x5d,
  BRACE: 0x7b,
  END_BRACE: 0x7d,
} as const;

/**
 * Replaces the objects, arrays and numbers at the selected paths with their source text. Other values parse losslessly.
 * @param parsed the result of parsing `json`; modified in place and returned
 */
export function keepText(parsed: unknown, json: string, isKept: IsKept): unknown {
  runSteps(keepTextSteps(parsed, json, isKept));
  return parsed;
}

export function* keepTextSteps(parsed: unknown, json: string, isKept: IsKept): Steps<void> {
  if (typeof parsed !== 'object' || parsed === null) return;
  yield* visitChildren(parsed, json.search(/[[{]/), { json, isKept, path: [], count: 0 });
}

interface Walk {
  readonly json: string;
  readonly isKept: IsKept;
  readonly path: (string | number)[];
  count: number;
}

/**
 * Visits the children of an object or array. If a property appears more than once, its last occurrence wins, as in
 * `JSON.parse`.
 */
function* visitChildren(node: object, start: number, walk: Walk): Steps<number> {
  const { json, isKept, path } = walk;
  const isList = json.charCodeAt(start) === Char.BRACKET;
  let at = afterSpace(json, start + 1);
  for (let index = 0; !isClosing(json.charCodeAt(at)); index++) {
    let key: string | number = index;
    if (!isList) {
      const end = afterString(json, at);
      key = json.slice(at + 1, end - 1);
      if (key.includes('\\')) key = String(JSON.parse(json.slice(at, end)));
      at = afterSpace(json, afterSpace(json, end) + 1);
    }
    path.push(key);
    const child: unknown = Object.hasOwn(node, key) ? Reflect.get(node, key) : null;
    const isObject = typeof child === 'object' && child !== null;
    const keeps = (isObject || typeof child === 'number') && isKept(path);
    const descends = !keeps && isObject && isOpening(json.charCodeAt(at)) && path.length < MAX_PATH_LENGTH;
    const end = descends ? yield* visitChildren(child, at, walk) : afterValue(json, at);
    if (keeps) Reflect.set(node, key, new JsonText(json.slice(at, end)));
    path.pop();
    at = afterSpace(json, end);
    if (json.charCodeAt(at) === Char.COMMA) at = afterSpace(json, at + 1);
    if (++walk.count % VALUES_PER_STEP === 0) yield;
  }
  return at + 1;
}

/** Like `JSON.stringify` for plain data, but emits `JsonText` verbatim. */
export function stringify(value: unknown): string {
  if (value instanceof JsonText) return value.text;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(stringify).join()}]`;
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${entries.map(([key, each]) => `${JSON.stringify(key)}:${stringify(each)}`).join()}}`;
}

/** Whether valid JSON is nested more than `limit` levels deep. */
export function isDeeperThan(json: string, limit: number): boolean {
  if (json.length < 2 * limit) return false;
  let depth = 0;
  for (let at = 0; at < json.length; ) {
    const char = json.charCodeAt(at);
    at = char === Char.QUOTE ? afterString(json, at) : at + 1;
    if (isOpening(char) && ++depth > limit) return true;
    if (isClosing(char)) depth--;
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
  let length = 0;
  let isInString = false;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    if (byte <= Char.SPACE && !isInString) continue;
    bytes[length++] = byte;
    if (byte === Char.QUOTE) isInString = !isInString;
    else if (byte === Char.BACKSLASH) bytes[length++] = bytes[++at]!;
  }
  return bytes.toString('utf8', 0, length);
}

function afterValue(json: string, start: number): number {
  let depth = 0;
  for (let at = start; ; ) {
    const char = json.charCodeAt(at);
    if (depth === 0 && (char === Char.COMMA || isClosing(char))) return at;
    at = char === Char.QUOTE ? afterString(json, at) : at + 1;
    if (isOpening(char)) depth++;
    else if (isClosing(char)) depth--;
  }
}

function afterString(json: string, start: number): number {
  return closingQuote(json, start) + 1;
}

function afterSpace(json: string, start: number): number {
  let at = start;
  while (json.charCodeAt(at) <= Char.SPACE) at++;
  return at;
}

function isOpening(char: number): boolean {
  return char === Char.BRACKET || char === Char.BRACE;
}

function isClosing(char: number): boolean {
  return char === Char.END_BRACKET || char === Char.END_BRACE;
}
