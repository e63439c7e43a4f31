/**
 * Parses JSON without building its record data, which is kept as text. `JSON.parse` cannot pause, and blocks the event
 * loop for half a second on 4 MB of tiny values, so it gets only the skeleton: the JSON without that data.
 */
import { depthChange, Token } from '../../../common/json/json-scanner.ts';
import { TextScanner } from '../../../common/json/text-scanner.ts';
import { type IsKept, type JsonPath, JsonText } from './json-text.ts';

/** A computation written as a generator, so that the caller can yield to the event loop between steps. */
export type Steps<T> = Generator<undefined, T>;

const CHARS_PER_STEP = 4096;
/** The maximum depth at which record data appears in a request. */
const MAX_PATH_LENGTH = 8;

/** Size limits for a JSON document, excluding the values that are kept as text. */
export interface JsonLimits {
  readonly values: number;
  /** The maximum number of distinct property names. */
  readonly names: number;
}

interface Skeleton {
  /** The JSON, in which each kept value is replaced by its index in `kept`. */
  readonly json: string;
  readonly kept: readonly { readonly path: JsonPath; readonly text: string }[];
}

/**
 * Like `JSON.parse`, but returns the objects, arrays and numbers at the selected paths as `JsonText`. Other values
 * parse losslessly. Returns undefined as soon as a limit is exceeded. Otherwise it throws `SyntaxError` for exactly the
 * inputs that `JSON.parse` rejects.
 */
export function* parseKeepingText(json: string, isKept: IsKept, limits?: JsonLimits): Steps<unknown> {
  const skeleton = yield* skeletonOf(json, isKept, limits);
  if (skeleton === undefined) return undefined;
  const root: unknown = JSON.parse(skeleton.json);
  let chars = 0;
  for (const [index, { path, text }] of skeleton.kept.entries()) {
    const parent = path.slice(0, -1).reduce(childOf, root);
    const key = path.at(-1)!;
    // The index is missing if a later duplicate of a property has replaced it.
    if (childOf(parent, key) === index) Reflect.set(Object(parent), key, new JsonText(text));
    chars += text.length;
    if (chars < CHARS_PER_STEP) continue;
    chars = 0;
    yield;
  }
  return root;
}

/** Throws `SyntaxError` for exactly the inputs that `JSON.parse` rejects, but builds no value. */
export function checkJson(json: string): Steps<unknown> {
  return skeletonOf(json, () => false, undefined, 0);
}

function childOf(node: unknown, key: string | number): unknown {
  return typeof node === 'object' && node !== null && Object.hasOwn(node, key) ? Reflect.get(node, key) : undefined;
}

/** @param rootDepth 0 to keep the whole document */
function* skeletonOf(
  json: string,
  isKept: IsKept,
  limits: JsonLimits | undefined,
  rootDepth = -1,
): Steps<Skeleton | undefined> {
  const scanner = new TextScanner(json);
  /** The closing token of each open object or array. A typed array is compact, but slow to allocate. */
  const closers: Record<number, number> = json.length < CHARS_PER_STEP ? [] : new Uint8Array(json.length);
  /** The current path. Not tracked inside kept values. */
  const path: (string | number)[] = [];
  const names = new Set<string>();
  const kept: Skeleton['kept'][number][] = [];
  let skeleton = '';
  let depth = 0;
  let values = 0;
  let copied = 0;
  let stepEnd = CHARS_PER_STEP;
  /** The depth of the current kept value, or -1. */
  let keptDepth = rootDepth;

  const check = (isValid: boolean): void => {
    if (!isValid) throw new SyntaxError(`invalid JSON at position ${scanner.start}`);
  };
  const afterName = (token: number): number => {
    check(token === Token.STRING && scanner.isScalar);
    if (keptDepth < 0) {
      const raw = json.slice(scanner.start + 1, scanner.end - 1);
      if (limits !== undefined) names.add(raw);
      path[depth - 1] = scanner.hasEscapes ? String(JSON.parse(scanner.text)) : raw;
    }
    check(scanner.next() === Token.COLON);
    return scanner.next();
  };

  for (let token = scanner.next(); ;) {
    if (scanner.end >= stepEnd) {
      yield;
      stepEnd = scanner.end + CHARS_PER_STEP;
    }
    const opens = depthChange(token) > 0;
    if (keptDepth < 0) {
      if (limits !== undefined && (++values > limits.values || names.size > limits.names)) return undefined;
      const isLossy = opens || (token !== Token.STRING && /[-\d]/.test(json.charAt(scanner.start)));
      if (isLossy && depth > 0 && depth <= MAX_PATH_LENGTH && isKept(path)) {
        skeleton += `${json.slice(copied, scanner.start)}${kept.length}`;
        keptDepth = depth;
        copied = scanner.start;
      }
    }
    if (opens) {
      if (keptDepth < 0) path.push(0);
      const closer = token === Token.BRACE ? Token.END_BRACE : Token.END_BRACKET;
      closers[depth++] = closer;
      token = scanner.next();
      if (token !== closer) {
        if (closer === Token.END_BRACE) token = afterName(token);
        continue;
      }
    } else check(scanner.isScalar);

    // The current token ends a value. Close all objects and arrays that end here.
    for (let isCloser = opens; ; isCloser = true) {
      if (isCloser) {
        check(token === closers[--depth]);
        if (keptDepth < 0) path.pop();
      }
      if (depth === keptDepth) {
        kept.push({ path: [...path], text: json.slice(copied, scanner.end) });
        keptDepth = -1;
        copied = scanner.end;
      }
      token = scanner.next();
      if (depth === 0 || token === Token.COMMA) break;
    }
    if (depth === 0) {
      check(token === Token.END);
      return { json: skeleton + json.slice(copied), kept };
    }
    token = scanner.next();
    if (closers[depth - 1] === Token.END_BRACE) token = afterName(token);
    else if (keptDepth < 0) path[depth - 1] = Number(path[depth - 1]) + 1;
  }
}
