import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type ExpectedOutput, exactly, identifier } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';

/**
 * - `progress`: the API has applied something that this instance had yet to send.
 * - `repeated`: the API has applied it again.
 * - `rejected`: the API has rejected a write that succeeds without faults.
 */
export type WriteResult = 'progress' | 'repeated' | 'rejected';

interface Tally {
  identify(item: Item): string;
  readonly expected: ReadonlyMap<string, readonly Item[]>;
  readonly applied: Map<string, number>;
}

/**
 * Distinguishes the work of one instance from a retry loop, by comparing its API writes with the reference. Fields that
 * vary without faults, such as a timestamp, do not make a call new.
 */
export class RepeatedCalls {
  readonly #reference: readonly ExpectedOutput[];
  /** By the name of the output. */
  readonly #tallies = new Map<string, Tally>();

  constructor(reference: readonly ExpectedOutput[]) {
    this.#reference = reference;
  }

  /** Returns undefined for a call that shows neither, such as a read, or a write that the API always rejects. */
  add(items: readonly Item[], isApplied: boolean): WriteResult | undefined {
    const results = items.map((item) => this.#addItem(item, isApplied));
    return results.includes('progress') ? 'progress' : results.find(Boolean);
  }

  #addItem(item: Item, isApplied: boolean): WriteResult | undefined {
    const { identify, expected, applied } = this.#tallyOf(item.topic);
    const identity = identify(item);
    if (!isApplied) {
      return expected.has(identity) ? 'rejected' : undefined;
    }

    const count = (applied.get(identity) ?? 0) + 1;
    applied.set(identity, count);
    return count <= (expected.get(identity)?.length ?? 1) ? 'progress' : 'repeated';
  }

  #tallyOf(topic: string): Tally {
    return getOrInsert(this.#tallies, topic, () => {
      const output = this.#reference.find((each) => each.topic === topic) ?? exactly(topic, []);
      const identify = identifier(output);
      return { identify, expected: Map.groupBy(output.items, identify), applied: new Map() };
    });
  }
}
