/**
 * Map keys that a client cannot make collide (ADR 0075). V8 hashes strings above 16,383 characters by their length
 * alone, and numbers without a seed.
 */
import { createHash } from 'node:crypto';

/** The longest string that V8 hashes by its content. */
export const MAX_HASHED_LENGTH = 16_383;
/** The maximum key length. Slightly below `MAX_HASHED_LENGTH`, to allow for a short prefix or suffix. */
export const MAX_KEY_LENGTH = 16_000;
/** Integers below this limit have too few hash collisions to slow down a map. */
const SMALL_INTEGERS = 2 ** 17;

/** The text itself, or its digest if it is too long. Use it for keys built from several client-supplied strings. */
export function textKey(text: string): string {
  if (text.length <= MAX_KEY_LENGTH) return text;
  // Hash as UTF-16, because UTF-8 would replace unpaired surrogates and give different strings the same digest.
  return `\0sha256:${createHash('sha256').update(text, 'utf16le').digest('base64')}`;
}

export type IntegerKey = number | string;

/**
 * A map key for a client-chosen integer. Large integers become strings, whose hash is seeded unless they look like
 * array indexes. `Number(key)` recovers the integer.
 */
export function integerKey(integer: number): IntegerKey {
  return Math.abs(integer) < SMALL_INTEGERS ? integer : `${integer}.0`;
}
