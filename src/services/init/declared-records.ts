import { deserialize, serialize } from 'node:v8';
import type { Message } from '../../client/messages.ts';

/**
 * A topic's seed records. They stay in memory, because `reset()` writes them again. As objects they would take several
 * times the size of their file, so they are kept serialized, in groups.
 */
export class DeclaredRecords {
  readonly #groups: Buffer[] = [];
  #length = 0;
  #oldestTimestamp = Number.POSITIVE_INFINITY;

  get length(): number {
    return this.#length;
  }

  /** Infinity if no record declares its timestamp. */
  get oldestTimestamp(): number {
    return this.#oldestTimestamp;
  }

  add(records: readonly Message[]): void {
    if (records.length === 0) return;

    // The serializer's buffer has spare capacity, which the copy does not keep.
    this.#groups.push(Buffer.from(serialize(records)));
    this.#length += records.length;
    for (const { timestamp = -1 } of records) {
      if (Number(timestamp) >= 0) this.#oldestTimestamp = Math.min(this.#oldestTimestamp, Number(timestamp));
    }
  }

  /** Yields each group with the index of its first record. */
  *groups(): Generator<{ readonly start: number; readonly records: readonly Message[] }> {
    let start = 0;
    for (const group of this.#groups) {
      const records: Message[] = deserialize(group);
      yield { start, records };
      start += records.length;
    }
  }
}
