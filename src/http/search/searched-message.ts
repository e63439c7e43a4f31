/** A message as searches see it: texts and fields. Each is made on its first use. */

import type { ConsumedMessage } from '../../client/messages.ts';
import { parseUntrustedJson } from '../../collections/untrusted-json.ts';

export type Content = Pick<ConsumedMessage, 'key' | 'value' | 'headers'>;
export type Scalar = string | number | boolean | null;

/** Larger values would hold the event loop while they are parsed. They are searched as text only. */
const MAX_JSON_LENGTH = 2 * 1024 * 1024;
const ESCAPE = /\\u([0-9a-fA-F]{4})/g;

export class SearchedMessage {
  readonly #content: Content;
  #texts: string[] | undefined;
  #lowerTexts: string[] | undefined;
  #json: unknown;
  #isParsed = false;

  constructor(content: Content) {
    this.#content = content;
  }

  /** The value, the key, and the names and values of the headers. */
  get texts(): readonly string[] {
    if (this.#texts !== undefined) return this.#texts;
    const { key, value, headers } = this.#content;
    this.#texts = [];
    for (const each of [value, key]) if (each !== null) this.#texts.push(each.toString());
    for (const header of headers) this.#texts.push(header.key, header.value?.toString() ?? '');
    // Many writers of JSON escape all letters beyond ASCII.
    for (const text of this.#texts.filter(hasEscapes)) this.#texts.push(text.replace(ESCAPE, letterOf));
    return this.#texts;
  }

  get lowerTexts(): readonly string[] {
    this.#lowerTexts ??= this.texts.map((text) => text.toLowerCase());
    return this.#lowerTexts;
  }

  /**
   * All that a path names: fields of a JSON value, a header, and for `key`, `value`, `key.…`, `value.…` and `header.…`
   * these parts of the message. Undefined stands for each step that finds nothing, so that the caller can pause.
   */
  *field(path: string): Generator<Scalar | undefined, void> {
    const { key, value, headers } = this.#content;
    if (!this.#isParsed) [this.#json, this.#isParsed] = [jsonOf(value), true];
    yield* scalarsAt(this.#json, path);
    if (path === 'key') yield key?.toString() ?? null;
    else if (path === 'value') yield value?.toString() ?? null;
    else if (path.startsWith('key.')) yield* scalarsAt(jsonOf(key), path.slice('key.'.length));
    else if (path.startsWith('value.')) yield* scalarsAt(this.#json, path.slice('value.'.length));
    for (const header of headers) {
      if (path === header.key || path === `header.${header.key}`) yield header.value?.toString() ?? null;
    }
  }
}

function hasEscapes(text: string): boolean {
  return text.length <= MAX_JSON_LENGTH && text.includes('\\u');
}

function letterOf(_escape: string, code: string): string {
  return String.fromCharCode(Number.parseInt(code, 16));
}

/** Undefined unless the bytes are an object or a list. */
function jsonOf(bytes: Buffer | null): unknown {
  if (bytes === null || bytes.length > MAX_JSON_LENGTH) return undefined;
  const text = bytes.toString();
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    return parseUntrustedJson(text);
  } catch {
    return undefined;
  }
}

/**
 * The scalars at the path, and all below it. A path goes through lists, and names may contain dots. No recursion, because
 * JSON can be nested deeper than the stack.
 */
function* scalarsAt(json: unknown, path: string): Generator<Scalar | undefined, void> {
  const open: [nodes: readonly unknown[], rest: string][] = [[[json], path]];
  for (const [nodes, rest] of open) {
    for (const node of nodes) {
      yield rest === '' && isScalar(node) ? node : undefined;
      if (Array.isArray(node)) open.push([node, rest]);
      else if (typeof node !== 'object' || node === null) continue;
      else if (rest === '') open.push([Object.values(node), rest]);
      else open.push(...childrenOn(node, rest));
    }
  }
}

/** The properties with which a path can begin, each with the rest of the path. */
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
