/** A lossless JSON tree for schemas and values. `JSON.parse` would round numbers and reorder numeric property names. */
import { JsonScanner } from '../../../common/json/json-scanner.ts';
import { invalidSchema, invalidValue } from '../errors.ts';
import { checkDepth } from './format.ts';

/** A JSON number that is kept as text, so that it loses no precision. */
export class JsonNumber {
  /** The number exactly as it was written in the JSON text. */
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type JsonTree = null | boolean | string | JsonNumber | JsonTree[] | JsonMap;
export type JsonMap = Map<string, JsonTree>;

/** Matches whitespace and comments. Comments are not valid JSON, but Avro's Java parser allows them in schemas. */
const SPACE = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;
const LITERALS = new Map([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/**
 * Parses the JSON text of a record key or value that is about to be encoded. Throws `SyntaxError` if the text is not
 * JSON, and `RegistryError` if it has a duplicate property.
 */
export function parseValue(text: string): JsonTree {
  // Validate with `JSON.parse` first, because `parseJson` is more lenient and its error messages are worded for
  // schemas.
  JSON.parse(text);
  return parseJson(text, true);
}

/**
 * Parses JSON text into a `JsonTree`.
 * @param isValue whether the text is a record key or value rather than a schema. If so, duplicate properties are
 * rejected; otherwise the last one wins.
 */
export function parseJson(text: string, isValue = false): JsonTree {
  const scanner = new JsonScanner(text);
  const fail = ({ start } = scanner) =>
    invalidSchema(`invalid JSON at position ${start}: ${text.slice(start, start + 20) || 'unexpected end of input'}`);

  const next = (): string => {
    for (SPACE.lastIndex = scanner.end; SPACE.test(text);) scanner.end = SPACE.lastIndex;
    scanner.next();
    return scanner.text;
  };

  const string = (token: string): string => {
    if (!token.startsWith('"') || !scanner.isScalar()) throw fail();
    return JSON.parse(token);
  };

  function value(first: string, depth: number): JsonTree {
    checkDepth(depth, isValue ? invalidValue : invalidSchema);
    if (first !== '[' && first !== '{') {
      const literal = LITERALS.get(first);
      if (literal !== undefined) return literal;
      return !first.startsWith('"') && scanner.isScalar() ? new JsonNumber(first) : string(first);
    }

    const [parts, end] = first === '[' ? [[] as JsonTree[], ']'] : [new Map<string, JsonTree>(), '}'];
    let token = next();
    if (token === end) return parts;

    for (; ; token = next()) {
      if (Array.isArray(parts)) parts.push(value(token, depth + 1));
      else {
        const key = string(token);
        if (next() !== ':') throw fail();
        if (isValue && parts.has(key)) throw invalidValue(`the property ${key} is repeated`);
        parts.set(key, value(next(), depth + 1));
      }

      token = next();
      if (token === end) return parts;
      if (token !== ',') throw fail();
    }
  }

  const tree = value(next(), 0);
  if (next() !== '') throw fail();
  return tree;
}

/** Prints compact JSON, without whitespace. */
export function printJson(tree: JsonTree, isSorted = false): string {
  if (tree instanceof JsonNumber) return tree.text;
  if (tree === null || typeof tree !== 'object') return JSON.stringify(tree);
  const parts: string[] = [];
  if (Array.isArray(tree)) {
    for (const each of tree) parts.push(printJson(each, isSorted));
    return `[${parts.join()}]`;
  }
  for (const key of isSorted ? [...tree.keys()].sort() : tree.keys()) {
    parts.push(`${JSON.stringify(key)}:${printJson(tree.get(key) ?? null, isSorted)}`);
  }
  return `{${parts.join()}}`;
}

export function numberOf(tree: JsonTree | undefined): number | undefined {
  return tree instanceof JsonNumber ? Number(tree.text) : undefined;
}

export function isStrings(tree: JsonTree | undefined): tree is string[] {
  return Array.isArray(tree) && tree.every((each) => typeof each === 'string');
}
