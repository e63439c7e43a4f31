import { type ExpectedOutput, exactly, identifier, originalsOf } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';

/**
 * - `progress`: the API has applied something that this instance had yet to send.
 * - `repeated`: the API has applied it again.
 * - `rejected`: the API has rejected a write that succeeds without faults.
 */
export type WriteResult = 'progress' | 'repeated' | 'rejected';

/**
 * Distinguishes the work of one instance from a retry loop, by comparing its API writes with the reference. Fields that
 * vary without faults, such as a timestamp, do not make a call new.
 */
export class RepeatedCalls {
  readonly #reference: readonly ExpectedOutput[];
  /** How often each item was applied, by its output and its identity. */
  readonly #counts = new Map<string, number>();

  constructor(reference: readonly ExpectedOutput[]) {
    this.#reference = reference;
  }

  /** Returns undefined for a call that shows neither, such as a read, or a write that the API always rejects. */
  add(items: readonly Item[], isApplied: boolean): WriteResult | undefined {
    const results = items.map((item) => this.#addItem(item, isApplied));
    return results.includes('progress') ? 'progress' : results.find(Boolean);
  }

  #addItem(item: Item, isApplied: boolean): WriteResult | undefined {
    const expected = this.#reference.find(({ topic }) => topic === item.topic) ?? exactly(item.topic, []);
    const originals = originalsOf(item, expected);
    if (!isApplied) {
      return originals === undefined ? undefined : 'rejected';
    }

    const key = `${item.topic} ${identifier(expected)(item)}`;
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    return count <= (originals?.length ?? 1) ? 'progress' : 'repeated';
  }
}
