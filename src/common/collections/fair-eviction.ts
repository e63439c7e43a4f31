interface Holder<T> {
  readonly client: string;
  /** The client's items and their weights, oldest item first. */
  readonly items: Map<T, number>;
  weight: number;
}

/**
 * Chooses what to evict from a full pool: the oldest item of the client with the highest usage. A client that floods
 * the pool evicts only its own items. Use `FairPool` to reject instead of evicting.
 */
export class FairEviction<T> {
  readonly #holders = new Map<string, Holder<T>>();
  readonly #holderOf = new Map<T, Holder<T>>();

  /** Adds an item, which must not already be tracked. */
  add(client: string, item: T, weight = 1): void {
    const holder = this.#holders.get(client) ?? { client, items: new Map(), weight: 0 };
    this.#holders.set(client, holder);
    this.#holderOf.set(item, holder);
    holder.items.set(item, weight);
    holder.weight += weight;
  }

  delete(item: T): void {
    const holder = this.#holderOf.get(item);
    if (holder === undefined) return;
    this.#holderOf.delete(item);
    holder.weight -= holder.items.get(item)!;
    holder.items.delete(item);
    if (holder.items.size === 0) this.#holders.delete(holder.client);
  }

  /**
   * Returns the next item to evict, or undefined if there are no items. Takes time proportional to the number of
   * clients.
   */
  victim(): T | undefined {
    let largest: Holder<T> | undefined;
    for (const holder of this.#holders.values()) {
      if (largest === undefined || holder.weight > largest.weight) largest = holder;
    }
    return largest?.items.keys().next().value;
  }
}
