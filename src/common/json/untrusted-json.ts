/**
 * Parses client-supplied JSON and rejects very long property names. V8 interns property names in a per-thread hash
 * table, in which very long names cause hash collisions (ADR 0075).
 */

import { MAX_KEY_LENGTH } from '../collections/safe-keys.ts';
import { Token } from './json-scanner.ts';
import { TextScanner } from './text-scanner.ts';

/** Thrown if a JSON property name exceeds the length limit. */
export class PropertyNameTooLong extends SyntaxError {
  override readonly name = 'PropertyNameTooLong';
}

/** Like `JSON.parse`, but throws `PropertyNameTooLong` if a property name exceeds the length limit. */
export function parseUntrustedJson(text: string): unknown {
  checkPropertyNames(text);
  return JSON.parse(text);
}

/** Parsing this many values takes up to 30 ms and 6 MB. Long strings, such as schemas, cost little. */
export const MAX_RECORD_VALUES = 100_000;

/**
 * Parses a record's key or value, or a field of a Kafka request, on the event loop. Like `parseUntrustedJson`, but throws a `SyntaxError` for more
 * than `MAX_RECORD_VALUES` values, because 2 KB of zstd can hold millions of them.
 */
export function parseRecordJson(text: string): unknown {
  if (text.length > MAX_RECORD_VALUES && countValues(text) > MAX_RECORD_VALUES) {
    throw new SyntaxError(`the JSON has more than ${MAX_RECORD_VALUES} values`);
  }
  return parseUntrustedJson(text);
}

/** Estimates the number of values in any text as half its tokens. Stops counting above `MAX_RECORD_VALUES`. */
export function countValues(text: string): number {
  const scanner = new TextScanner(text);
  let tokens = 0;
  while (tokens <= 2 * MAX_RECORD_VALUES && scanner.next() !== Token.END) tokens++;
  return Math.ceil(tokens / 2);
}

/**
 * Throws `PropertyNameTooLong` if a property name, including its escapes, is too long. The text need not be valid JSON.
 * @returns whether a string value is longer than `MAX_KEY_LENGTH`
 */
export function checkPropertyNames(text: string): boolean {
  if (!mayHaveLongString(text)) return false;

  let hasLongValue = false;
  const scanner = new TextScanner(text);
  // Jumping to each string is much faster than scanning the tokens in between.
  for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', scanner.end)) {
    scanner.end = at;
    scanner.next();
    const { start, end } = scanner;
    const length = end - start - 2;
    if (length <= MAX_KEY_LENGTH) continue;
    if (scanner.next() === Token.COLON) {
      throw new PropertyNameTooLong(`a property name has ${length} characters; the limit is ${MAX_KEY_LENGTH}`);
    }
    scanner.end = end;
    hasLongValue = true;
  }
  return hasLongValue;
}

/** A string has no unescaped quote inside, so a few probes show that a text of short strings has no long one. */
function mayHaveLongString(json: string): boolean {
  for (let at = 0; json.length - at > MAX_KEY_LENGTH;) {
    let quote = json.lastIndexOf('"', at + MAX_KEY_LENGTH);
    while (quote > at && isEscaped(json, quote)) quote = json.lastIndexOf('"', quote - 1);
    if (quote <= at) return true;
    at = quote;
  }
  return false;
}

/** Whether a character is preceded by an odd number of backslashes. */
function isEscaped(json: string, position: number): boolean {
  let before = position - 1;
  while (json[before] === '\\') before--;
  return (position - before) % 2 === 0;
}
