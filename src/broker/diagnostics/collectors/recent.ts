import { LRUCache } from 'lru-cache';

/** A map that forgets its least recently used entries. Unlike with the `max` option, nothing is preallocated. */
export function recent<Key extends {}, Value extends {}>(maxEntries: number): LRUCache<Key, Value> {
  return new LRUCache({ maxSize: maxEntries, sizeCalculation: () => 1 });
}

/** Longer names are cut for display, or not tracked. */
export const MAX_NAME_CHARS = 255;

/** Copies the beginning of a long text. A slice alone would keep the whole text in memory. */
export function shortened(text: string): string {
  return text.length <= MAX_NAME_CHARS ? text : `${Buffer.from(text.slice(0, MAX_NAME_CHARS)).toString()}…`;
}
