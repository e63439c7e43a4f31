/**
 * Parses client-supplied JSON and rejects very long property names. V8 interns property names in a per-thread hash
 * table, in which very long names cause hash collisions (ADR 0075).
 */
import { JsonScanner, Token } from './json-scanner.ts';
import { MAX_KEY_LENGTH } from './safe-keys.ts';

export class PropertyNameTooLong extends SyntaxError {
  override readonly name = 'PropertyNameTooLong';
}

/** Like `JSON.parse`, but throws `PropertyNameTooLong` if a property name exceeds the length limit. */
export function parseUntrustedJson(text: string): unknown {
  checkPropertyNames(text);
  return JSON.parse(text);
}

/**
 * Throws `PropertyNameTooLong` if a property name, including its escapes, is too long. The text need not be valid JSON.
 * @returns whether a string value is longer than `MAX_KEY_LENGTH`
 */
export function checkPropertyNames(text: string): boolean {
  let hasLongValue = false;
  const scanner = new JsonScanner(text);
  while (text.length - scanner.end > MAX_KEY_LENGTH && scanner.nextString()) {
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
