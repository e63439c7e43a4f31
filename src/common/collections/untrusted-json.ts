/**
 * Parses client-supplied JSON and rejects very long property names. V8 interns property names in a per-thread hash
 * table, in which very long names cause hash collisions (ADR 0075).
 */
import { MAX_KEY_LENGTH } from './safe-keys.ts';

const BACKSLASH = 0x5c;
const COLON = /\s*:/y;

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
  for (let start = text.indexOf('"'); start !== -1 && text.length - start > MAX_KEY_LENGTH; ) {
    const end = closingQuote(text, start);
    const length = end - start - 1;
    if (length > MAX_KEY_LENGTH) {
      COLON.lastIndex = end + 1;
      if (COLON.test(text)) {
        throw new PropertyNameTooLong(`a property name has ${length} characters; the limit is ${MAX_KEY_LENGTH}`);
      }
      hasLongValue = true;
    }
    start = text.indexOf('"', end + 1);
  }
  return hasLongValue;
}

/**
 * Returns the position of the closing quote of the string that begins at `start`, or the length of the text if the
 * string is unterminated.
 */
export function closingQuote(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end !== -1; end = text.indexOf('"', end + 1)) {
    let before = end - 1;
    while (text.charCodeAt(before) === BACKSLASH) before--;
    // A quote is escaped if it is preceded by an odd number of backslashes.
    if ((end - before) % 2 === 1) return end;
  }
  return text.length;
}
