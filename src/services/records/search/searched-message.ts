import { countValues, MAX_RECORD_VALUES, parseUntrustedJson } from '../../../common/json/untrusted-json.ts';
import type { DecodedMessage } from '../../schema-registry/wire.ts';
import { decodedText, isJsonWithStrings, unescaped } from './escapes.ts';
import { quoteRoundedNumbers } from './numbers.ts';

/**
 * A message's key, value and headers as strings, which are cheap to copy to a worker thread. Header names and values
 * alternate in the list. A Protobuf key or value has a second text, with the declared names of its fields.
 */
export type Content = readonly [
  key: string | null,
  value: string | null,
  keyAsDeclared?: string | null,
  valueAsDeclared?: string | null,
  ...headers: (string | null)[],
];
type SearchedParts = Pick<DecodedMessage, 'key' | 'value' | 'keyAsDeclared' | 'valueAsDeclared' | 'headers'>;
export type Scalar = string | number | boolean | null;

/**
 * The maximum length of a value that is parsed as JSON. Parsing a larger value would use too much memory, so it is
 * searched as plain text only.
 */
const MAX_JSON_LENGTH = 2 * 1024 * 1024;
/** Longer paths are not suggested. This bounds the work for deeply nested JSON. */
const MAX_PATH_LENGTH = 200;
/** The index of the first header name in `Content`. */
const FIRST_HEADER = 4;

export function contentOf({ key, value, keyAsDeclared, valueAsDeclared, headers }: SearchedParts): Content {
  const content: [...Content] = [
    key?.toString() ?? null,
    value?.toString() ?? null,
    keyAsDeclared ?? null,
    valueAsDeclared ?? null,
  ];
  for (const header of headers) content.push(header.key, header.value?.toString() ?? null);
  return content;
}

/** A searchable view of a message. Its texts and fields are computed lazily. */
export class SearchedMessage {
  readonly #content: Content;
  #texts: string[] | undefined;
  #lowerTexts: string[] | undefined;
  #lowerStoredTexts: string[] | undefined;
  #json: unknown;
  #isParsed = false;
  #isTooLarge = false;
  #exact: SearchedMessage | undefined;

  constructor(content: Content) {
    this.#content = content;
  }

  /** Whether `field` has met JSON that is too large to parse. */
  get isTooLarge(): boolean {
    const exact = this.#exact ?? this;
    return this.#isTooLarge || exact.#isTooLarge;
  }

  /** A view whose fields have strings in place of the numbers that parsing rounds. It is this one if there are none. */
  get exact(): SearchedMessage {
    if (this.#exact !== undefined) return this.#exact;
    const [key, value, ...others] = this.#content;
    const exactKey = isJsonContainer(key) ? quoteRoundedNumbers(key) : key;
    const exactValue = isJsonContainer(value) ? quoteRoundedNumbers(value) : value;
    const isSame = exactKey === key && exactValue === value;
    this.#exact = isSame ? this : new SearchedMessage([exactKey, exactValue, ...others]);
    return this.#exact;
  }

  /** The strings to search: the message's value, its key, and the names and values of its headers, without escapes. */
  get texts(): readonly string[] {
    if (this.#texts !== undefined) return this.#texts;
    this.#texts = [];
    for (const stored of this.#storedTexts()) {
      const decoded = unescaped(stored);
      this.#texts.push(decoded);
      // Outside JSON, a backslash may be part of a Windows path, or of JSON that is embedded in a log line.
      if (decoded !== stored && !isJsonWithStrings(stored)) this.#texts.push(stored);
    }
    return this.#texts;
  }

  /**
   * Whether the stored strings contain the text, which is faster to find out than to decode them. Undefined if that
   * could depend on their escapes.
   * @param text in lowercase, and without characters that JSON has a short escape for
   */
  containsAsStored(text: string): boolean | undefined {
    this.#lowerStoredTexts ??= this.#storedTexts().map((stored) => stored.toLowerCase());
    for (const stored of this.#lowerStoredTexts) {
      const at = stored.indexOf(text);
      // A match can start in the middle of an escape, which has at most five characters after its backslash.
      if (at >= 0) return stored.slice(Math.max(0, at - 5), at).includes('\\') ? undefined : true;
      if (stored.includes('\\u')) return undefined;
    }
    return false;
  }

  /**
   * Rules out most messages without decoding them.
   * @param matches a test that short escapes cannot make fail
   */
  mayMatch(matches: (text: string) => boolean): boolean {
    return this.#storedTexts().some((stored) => stored.includes('\\u') || matches(stored));
  }

  #storedTexts(): string[] {
    const texts: string[] = [];
    for (let at = 0; at < this.#content.length; at++) {
      const text = this.#content[at];
      // A null header value counts as empty text, but a null key or value has none.
      if (typeof text === 'string' || at >= FIRST_HEADER) texts.push(text ?? '');
    }
    return texts;
  }

  get lowerTexts(): readonly string[] {
    this.#lowerTexts ??= this.texts.map((text) => text.toLowerCase());
    return this.#lowerTexts;
  }

  /**
   * Yields every value that a path refers to: fields of a JSON value, a header with that name, or the message part
   * selected by `key`, `value`, `key.…`, `value.…` or `header.…`.
   */
  *field(path: string): Generator<Scalar, void> {
    const [key, value, keyAsDeclared, valueAsDeclared, ...headers] = this.#content;
    if (!this.#isParsed) {
      this.#json = this.#parse(value, valueAsDeclared);
      this.#isParsed = true;
    }
    yield* scalarsAt(this.#json, path);
    if (path === 'key') yield decodedText(key);
    else if (path === 'value') yield decodedText(value);
    else if (path.startsWith('key.')) yield* scalarsAt(this.#parse(key, keyAsDeclared), path.slice('key.'.length));
    else if (path.startsWith('value.')) yield* scalarsAt(this.#json, path.slice('value.'.length));
    for (let at = 0; at < headers.length; at += 2) {
      if (path === headers[at] || path === `header.${headers[at]}`) yield decodedText(headers[at + 1] ?? null);
    }
  }

  /** The paths in the value and the key that end with `path`, ignoring case. The shortest come first. */
  pathsEndingWith(path: string): string[] {
    const [key, value] = this.#content;
    const end = `.${path.toLowerCase()}`;
    const found = new Set<string>();
    const open: [node: unknown, path: string][] = [
      [this.#isParsed ? this.#json : this.#parse(value), ''],
      [this.#parse(key), '.key'],
    ];
    for (const [node, at] of open) {
      if (node === undefined || at.length > MAX_PATH_LENGTH) continue;
      if (at.toLowerCase().endsWith(end)) found.add(at.slice(1));
      if (typeof node !== 'object' || node === null) continue;
      for (const [name, child] of Object.entries(node)) open.push([child, Array.isArray(node) ? at : `${at}.${name}`]);
    }
    return [...found];
  }

  /** Parses the text if it is a JSON object or array within the size limits. Otherwise returns undefined. */
  #parse(text: string | null, asDeclared: string | null = null): unknown {
    if (!isJsonContainer(text)) return undefined;
    if (text.length > MAX_JSON_LENGTH || (text.length > MAX_RECORD_VALUES && countValues(text) > MAX_RECORD_VALUES)) {
      this.#isTooLarge = true;
      return undefined;
    }

    try {
      const json = parseUntrustedJson(text);
      if (asDeclared !== null) addDeclaredNames(json, parseUntrustedJson(asDeclared));
      return json;
    } catch {
      return undefined;
    }
  }
}

function isJsonContainer(text: string | null): text is string {
  return text !== null && /^\s*[[{]/.test(text);
}

/**
 * Makes each property of `json` also available under its name in `declared`, which has the same structure. The added
 * properties are not enumerable, so that a walk of the whole tree visits each value once.
 */
function addDeclaredNames(json: unknown, declared: unknown): void {
  if (typeof json !== 'object' || json === null || typeof declared !== 'object' || declared === null) return;

  const values = Object.values(json);
  for (const [at, [name, inner]] of Object.entries(declared).entries()) {
    if (!Object.hasOwn(json, name)) Object.defineProperty(json, name, { value: values[at] });
    addDeclaredNames(values[at], inner);
  }
}

/**
 * Yields the scalars at or below the path. Paths traverse arrays, and names may contain dots. Iterative, because deeply
 * nested JSON would overflow the stack.
 */
function* scalarsAt(json: unknown, path: string): Generator<Scalar, void> {
  const open: [nodes: readonly unknown[], rest: string][] = [[[json], path]];
  for (const [nodes, rest] of open) {
    for (const node of nodes) {
      if (rest === '' && isScalar(node)) yield node;
      if (Array.isArray(node)) open.push([node, rest]);
      else if (typeof node !== 'object' || node === null) continue;
      else if (rest === '') open.push([Object.values(node), rest]);
      else open.push(...childrenOn(node, rest));
    }
  }
}

/**
 * Returns the values of the properties whose names match the start of the path, each paired with the rest of the path.
 */
function childrenOn(node: object, path: string): [nodes: unknown[], rest: string][] {
  const children: [unknown[], string][] = [];
  for (let end = 1; end <= path.length; end++) {
    if (end < path.length && path[end] !== '.') continue;
    const name = path.slice(0, end);
    if (Object.hasOwn(node, name)) children.push([[Reflect.get(node, name)], path.slice(end + 1)]);
  }
  return children;
}

function isScalar(node: unknown): node is Scalar {
  return node === null || (node !== undefined && typeof node !== 'object');
}
