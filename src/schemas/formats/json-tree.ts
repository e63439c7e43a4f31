/**
 * The JSON of schemas and values. `JSON.parse` would round numbers, move properties whose names are numbers, and could not pause.
 */
import { runToEnd } from '../../platform/workers/executor.ts';
import { invalidSchema, invalidValue } from '../errors.ts';
import { Budget, MAX_STEPS, type Steps } from './format.ts';

export class JsonNumber {
  /** As it was written. */
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type JsonTree = null | boolean | string | JsonNumber | JsonTree[] | JsonMap;
export type JsonMap = Map<string, JsonTree>;

/** Java's parser of Avro allows comments. */
const SPACE = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;
const TOKEN = /[{}[\]:,]|"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const LITERALS = new Map([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** A key or value to encode. Throws `SyntaxError` if it is not JSON, and `RegistryError` for a repeated property. */
export function parseValue(text: string): JsonTree {
  // Stricter than `parseJson`, and its errors do not speak of a schema.
  JSON.parse(text);
  const refuse = (key: string): never => {
    throw invalidValue(`the property ${key} is repeated`);
  };
  return runToEnd(parseJson(text, new Budget(MAX_STEPS, invalidValue), refuse));
}

/** @param onRepeated is called for a property that an object already has, whose last value wins */
export function* parseJson(text: string, budget: Budget, onRepeated?: (key: string) => void): Steps<JsonTree> {
  let at = 0;
  let start = 0;
  const fail = () =>
    invalidSchema(`it is not JSON, at position ${start}: ${text.slice(start, start + 20) || 'the end'}`);
  const next = (): string => {
    for (SPACE.lastIndex = at; SPACE.test(text); ) at = SPACE.lastIndex;
    start = at;
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[0] ?? '';
    at += token.length;
    return token;
  };
  const string = (token: string): string => {
    try {
      if (token.startsWith('"')) return JSON.parse(token);
    } catch {
      // An unknown escape, or a control character.
    }
    throw fail();
  };
  function* value(first: string, depth: number): Steps<JsonTree> {
    if (budget.spend(1, depth)) yield;
    if (first !== '[' && first !== '{') {
      const literal = LITERALS.get(first);
      if (literal !== undefined) return literal;
      return /^[-\d]/.test(first) ? new JsonNumber(first) : string(first);
    }
    const [parts, end] = first === '[' ? [[] as JsonTree[], ']'] : [new Map<string, JsonTree>(), '}'];
    let token = next();
    if (token === end) return parts;
    for (; ; token = next()) {
      if (Array.isArray(parts)) parts.push(yield* value(token, depth + 1));
      else {
        const key = string(token);
        if (next() !== ':') throw fail();
        if (parts.has(key)) onRepeated?.(key);
        parts.set(key, yield* value(next(), depth + 1));
      }
      token = next();
      if (token === end) return parts;
      if (token !== ',') throw fail();
    }
  }
  const tree = yield* value(next(), 0);
  if (next() !== '' || at < text.length) throw fail();
  return tree;
}

/** Without white space. */
export function* printJson(tree: JsonTree, budget: Budget, isSorted = false): Steps<string> {
  if (budget.spend()) yield;
  if (tree instanceof JsonNumber) return tree.text;
  if (tree === null || typeof tree !== 'object') return JSON.stringify(tree);
  const parts: string[] = [];
  if (Array.isArray(tree)) {
    for (const each of tree) parts.push(yield* printJson(each, budget, isSorted));
    return `[${parts.join()}]`;
  }
  for (const key of isSorted ? [...tree.keys()].sort() : tree.keys()) {
    parts.push(`${JSON.stringify(key)}:${yield* printJson(tree.get(key) ?? null, budget, isSorted)}`);
  }
  return `{${parts.join()}}`;
}

export function numberOf(tree: JsonTree | undefined): number | undefined {
  return tree instanceof JsonNumber ? Number(tree.text) : undefined;
}

export function isStrings(tree: JsonTree | undefined): tree is string[] {
  return Array.isArray(tree) && tree.every((each) => typeof each === 'string');
}
