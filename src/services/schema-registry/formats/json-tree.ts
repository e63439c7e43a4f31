/** A lossless JSON tree for schemas and values. `JSON.parse` would round numbers and reorder numeric property names. */
import { RawJson, stringify } from '../../../common/json/json-bytes.ts';
import { TextScanner } from '../../../common/json/text-scanner.ts';
import { invalidSchema, invalidValue } from '../errors.ts';
import { checkDepth } from './format.ts';

/** A JSON number that is kept as text, so that it loses no precision. */
export class JsonNumber extends RawJson {}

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
  const scanner = new TextScanner(text);
  const fail = ({ start } = scanner) =>
    invalidSchema(`invalid JSON at position ${start}: ${text.slice(start, start + 20) || 'unexpected end of input'}`);

  const next = (): string => {
    for (SPACE.lastIndex = scanner.end; SPACE.test(text);) scanner.end = SPACE.lastIndex;
    scanner.next();
    return scanner.text;
  };

  const string = (token: string): string => {
    if (!token.startsWith('"') || !scanner.isScalar) throw fail();
    return scanner.hasEscapes ? JSON.parse(token) : token.slice(1, -1);
  };

  function value(first: string, depth: number): JsonTree {
    checkDepth(depth, isValue ? invalidValue : invalidSchema);
    if (first !== '[' && first !== '{') {
      const literal = LITERALS.get(first);
      if (literal !== undefined) return literal;
      return !first.startsWith('"') && scanner.isScalar ? new JsonNumber(first) : string(first);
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
  return stringify(isSorted ? sorted(tree) : tree);
}

function sorted(tree: JsonTree): JsonTree {
  if (Array.isArray(tree)) return tree.map(sorted);
  if (!(tree instanceof Map)) return tree;
  return new Map([...tree.keys()].sort().map((name) => [name, sorted(tree.get(name) ?? null)]));
}

export function numberOf(tree: JsonTree | undefined): number | undefined {
  return tree instanceof JsonNumber ? Number(tree.text) : undefined;
}

const LOOSE_NUMBER = /^(?:\+|(-))?(?=\.?\d)(\d*)(?:(\.\d+)|\.)?(e[-+]?\d+)?$/i;

/** Spreadsheets, databases and YAML also write `03`, `+1`, `.5` and `5.`, which JSON does not allow. */
export function looseNumber(text: string): JsonNumber | undefined {
  const [, sign = '', whole, fraction = '', exponent = ''] = LOOSE_NUMBER.exec(text) ?? [];
  if (whole === undefined) return undefined;
  return new JsonNumber(`${sign}${whole.replace(/^0+/, '') || '0'}${fraction}${exponent}`);
}

export function isStrings(tree: JsonTree | undefined): tree is string[] {
  return Array.isArray(tree) && tree.every((each) => typeof each === 'string');
}
