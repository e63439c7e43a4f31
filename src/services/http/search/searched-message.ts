import type { ConsumedMessage } from '../../../client/messages.ts';
import { parseRecordJson } from '../../../common/collections/untrusted-json.ts';

/**
 * A message's key, value and headers as strings, which are cheap to copy to a worker thread. Header names and values
 * alternate in the list.
 */
export type Content = readonly [key: string | null, value: string | null, ...headers: (string | null)[]];
export type Scalar = string | number | boolean | null;

/**
 * The maximum length of a value that is parsed as JSON. Parsing a larger value would use too much memory, so it is
 * searched as plain text only.
 */
const MAX_JSON_LENGTH = 2 * 1024 * 1024;
const ESCAPE = /\\u([0-9a-fA-F]{4})/g;

export function contentOf({ key, value, headers }: Pick<ConsumedMessage, 'key' | 'value' | 'headers'>): Content {
  const content: [...Content] = [key?.toString() ?? null, value?.toString() ?? null];
  for (const header of headers) content.push(header.key, header.value?.toString() ?? null);
  return content;
}

/** A searchable view of a message. Its texts and fields are computed lazily. */
export class SearchedMessage {
  readonly #content: Content;
  #texts: string[] | undefined;
  #lowerTexts: string[] | undefined;
  #json: unknown;
  #isParsed = false;

  constructor(content: Content) {
    this.#content = content;
  }

  /** The strings to search: the message's value, its key, and the names and values of its headers. */
  get texts(): readonly string[] {
    if (this.#texts !== undefined) return this.#texts;
    const [key, value, ...headers] = this.#content;
    this.#texts = [...[value, key].filter((each) => each !== null), ...headers.map((each) => each ?? '')];
    // Also search the unescaped text, because many JSON serializers escape all non-ASCII characters.
    for (const text of this.#texts.filter(hasEscapes)) this.#texts.push(text.replace(ESCAPE, letterOf));
    return this.#texts;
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
    const [key, value, ...headers] = this.#content;
    if (!this.#isParsed) {
      this.#json = jsonOf(value);
      this.#isParsed = true;
    }
    yield* scalarsAt(this.#json, path);
    if (path === 'key') yield key;
    else if (path === 'value') yield value;
    else if (path.startsWith('key.')) yield* scalarsAt(jsonOf(key), path.slice('key.'.length));
    else if (path.startsWith('value.')) yield* scalarsAt(this.#json, path.slice('value.'.length));
    for (let at = 0; at < headers.length; at += 2) {
      if (path === headers[at] || path === `header.${headers[at]}`) yield headers[at + 1] ?? null;
    }
  }
}

function hasEscapes(text: string): boolean {
  return text.length <= MAX_JSON_LENGTH && text.includes('\\u');
}

function letterOf(_escape: string, code: string): string {
  return String.fromCharCode(Number.parseInt(code, 16));
}

/** Parses the text if it is a JSON object or array with at most `MAX_RECORD_VALUES` values. Otherwise returns undefined. */
function jsonOf(text: string | null): unknown {
  if (text === null || text.length > MAX_JSON_LENGTH) return undefined;
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    return parseRecordJson(text);
  } catch {
    return undefined;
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
