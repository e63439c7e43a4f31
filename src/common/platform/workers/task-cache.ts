import { createHash } from 'node:crypto';

const MAX_BYTES = 64 * 1024 * 1024;
const ENTRY_BYTES = 256;
/** Longer keys are stored as digests: V8 hashes very long strings by their length alone. */
const MAX_KEY_LENGTH = 1024;

/** An LRU cache for what tasks have compiled. It ends with its thread, so a task must be able to rebuild any entry. */
export class TaskCache {
  readonly #maxBytes: number;
  /** The least recently used first. */
  readonly #entries = new Map<string, { readonly value: unknown; readonly bytes: number }>();
  #bytes = 0;

  constructor(maxBytes = MAX_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the cached value, or creates it. All tasks share the cache, so prefix `key` with the kind of value. */
  get<T>(key: string, create: () => T, bytesOf: (value: T) => number): T {
    const id =
      key.length > MAX_KEY_LENGTH ? `#${createHash('sha256').update(key, 'utf16le').digest('hex')}` : `=${key}`;
    let entry = this.#entries.get(id);
    if (entry === undefined) {
      const value = create();
      entry = { value, bytes: ENTRY_BYTES + 2 * id.length + bytesOf(value) };
      if (entry.bytes > this.#maxBytes) return value;
      this.#bytes += entry.bytes;
    }
    this.#entries.delete(id);
    this.#entries.set(id, entry);
    for (const [oldest, { bytes }] of this.#entries) {
      if (this.#bytes <= this.#maxBytes) break;
      this.#entries.delete(oldest);
      this.#bytes -= bytes;
    }
    return entry.value as T;
  }
}
