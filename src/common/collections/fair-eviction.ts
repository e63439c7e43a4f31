import { getOrInsert } from './get-or-insert.ts';

/**
 * Chooses what to evict from a full pool: the oldest item of the client that has the most. A client that floods
 * the pool evicts only its own items. Use `FairPool` to reject instead of evicting.
 */
export class FairEviction<T> {
  /** Each client's items, oldest first. */
  readonly #items = new Map<string, Set<T>>();
  readonly #clientOf = new Map<T, string>();

  /** Adds an item, which must not already be tracked. */
  add(client: string, item: T): void {
    getOrInsert(this.#items, client, () => new Set()).add(item);
    this.#clientOf.set(item, client);
  }

  delete(item: T): void {
    const client = this.#clientOf.get(item);
    if (client === undefined) return;
    const items = this.#items.get(client)!;
    this.#clientOf.delete(item);
    items.delete(item);
    if (items.size === 0) this.#items.delete(client);
  }

  /**
   * Returns the next item to evict, or undefined if there are no items. Takes time proportional to the number of
   * clients.
   */
  victim(): T | undefined {
    let largest = new Set<T>();
    for (const items of this.#items.values()) if (items.size > largest.size) largest = items;
    return largest.values().next().value;
  }
}
