/**
 * Builds map keys from client-supplied values so that a client cannot force hash collisions (ADR 0075). This is needed
 * because V8 hashes strings longer than 16,383 characters by their length alone, and hashes numbers without a random
 * seed.
 */
import { createHash } from 'node:crypto';

/** The longest string that V8 hashes by its content. */
export const MAX_HASHED_LENGTH = 16_383;
/** The maximum key length. Slightly below `MAX_HASHED_LENGTH`, to allow for a short prefix or suffix. */
export const MAX_KEY_LENGTH = 16_000;
/** Integers below this limit are safe to use as map keys, because too few of them collide to slow down a map. */
const SMALL_INTEGERS = 2 ** 17;

/**
 * Returns a map key for `text`: the text itself, or its digest if the text is too long. Use it for keys built from
 * several client-supplied strings.
 */
export function textKey(text: string): string {
  return text.length <= MAX_KEY_LENGTH ? text : digestKey(text);
}

/** Returns a short map key for a text of any length. */
export function digestKey(text: string): string {
  // Hash as UTF-16, because UTF-8 would replace unpaired surrogates and give different strings the same digest.
  return `\0sha256:${createHash('sha256').update(text, 'utf16le').digest('base64')}`;
}

export type IntegerKey = number | string;

/**
 * Returns a map key for an integer chosen by a client. Large integers are converted to strings, because V8 hashes
 * strings with a random seed. The `.0` suffix is needed because strings that look like array indexes are hashed without
 * the seed. `Number(key)` recovers the integer.
 */
export function integerKey(integer: number): IntegerKey {
  return Math.abs(integer) < SMALL_INTEGERS ? integer : `${integer}.0`;
}

/** A set of integers that a client may choose. Iterates in insertion order. */
export class IntegerSet {
  readonly #keys = new Set<IntegerKey>();

  get size(): number {
    return this.#keys.size;
  }

  has(integer: number): boolean {
    return this.#keys.has(integerKey(integer));
  }

  add(integer: number): void {
    this.#keys.add(integerKey(integer));
  }

  delete(integer: number): boolean {
    return this.#keys.delete(integerKey(integer));
  }

  clear(): void {
    this.#keys.clear();
  }

  *[Symbol.iterator](): Generator<number, void> {
    for (const key of this.#keys) yield Number(key);
  }
}
