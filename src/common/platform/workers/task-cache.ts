import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';

const MAX_BYTES = 64 * 1024 * 1024;
const ENTRY_BYTES = 256;
/**
 * Keys longer than this are replaced with their digest, because V8 hashes very long strings by their length alone,
 * which causes collisions.
 */
const MAX_KEY_LENGTH = 1024;

/**
 * An LRU cache for things that tasks have compiled, such as patterns and schemas. The cache is lost when its thread
 * exits, so a task must be able to rebuild any entry.
 */
export class TaskCache {
  readonly #entries: LRUCache<string, { readonly value: unknown }>;

  constructor(maxBytes = MAX_BYTES) {
    this.#entries = new LRUCache({ maxSize: maxBytes });
  }

  /** Returns the cached value, or creates it. All tasks share the cache, so prefix `key` with the kind of value. */
  get<T>(key: string, create: () => T, bytesOf: (value: T) => number): T {
    const id =
      key.length > MAX_KEY_LENGTH ? `#${createHash('sha256').update(key, 'utf16le').digest('hex')}` : `=${key}`;
    const entry = this.#entries.get(id);
    if (entry !== undefined) return entry.value as T;
    const value = create();
    this.#entries.set(id, { value }, { size: Math.ceil(ENTRY_BYTES + 2 * id.length + bytesOf(value)) });
    return value;
  }
}
