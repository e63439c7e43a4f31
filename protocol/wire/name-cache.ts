import { readInt32 } from './integers.ts';

/** The number of cache slots, which must be a power of two. */
const SLOTS = 256;
const MAX_NAME_BYTES = 64;
const UUID_BYTES = 16;

interface Name {
  readonly bytes: Uint8Array;
  readonly text: string;
}

/**
 * Caches client IDs, topic names and topic IDs, which recur in every request. The cache returns the same string
 * instance each time, so V8 does not have to recompute the string's hash. When a new name maps to an occupied slot, it
 * replaces the old entry.
 */
export class NameCache {
  readonly #strings: (Name | undefined)[] = new Array(SLOTS).fill(undefined);
  readonly #uuids: (Name | undefined)[] = new Array(SLOTS).fill(undefined);

  /**
   * Decodes `bytes[start, end)` as UTF-8, using the cache. Returns `undefined` if the string is too long to be cached.
   */
  utf8(bytes: Buffer, start: number, end: number): string | undefined {
    if (end - start > MAX_NAME_BYTES) return undefined;
    let hash = 0;
    for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
    const slot = (hash ^ (hash >>> 8)) & (SLOTS - 1);
    const known = this.#strings[slot];
    if (known !== undefined && equals(known.bytes, bytes, start, end)) return known.text;
    const text = bytes.toString('utf8', start, end);
    this.#strings[slot] = { bytes: Uint8Array.prototype.slice.call(bytes, start, end), text };
    return text;
  }

  /** The UUID at `start`, as a string. */
  uuid(bytes: Buffer, start: number): string {
    const end = start + UUID_BYTES;
    const slot = readInt32(bytes, end - 4) & (SLOTS - 1);
    const known = this.#uuids[slot];
    if (known !== undefined && equals(known.bytes, bytes, start, end)) return known.text;
    const text = bytes.toString('base64url', start, end);
    this.#uuids[slot] = { bytes: Uint8Array.prototype.slice.call(bytes, start, end), text };
    return text;
  }
}

function equals(known: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (known.length !== end - start) return false;
  for (let i = 0; i < known.length; i++) if (known[i] !== bytes[start + i]) return false;
  return true;
}
