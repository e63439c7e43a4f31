import type { ReadBatch } from '../../../src/client/consume/partition-reader.ts';
import type { Outcome, Read, Transaction, Write } from './history.ts';

/** Builds the history of a simulation run by recording the clients' operations as they happen. */
export class Recorder {
  readonly transactions: Transaction[] = [];
  #events = 0;

  begin(name: string): RecordedTransaction {
    const transaction = new RecordedTransaction(name, () => this.#events++);
    this.transactions.push(transaction);
    return transaction;
  }

  read(reader: string, { topic, partition, fetchOffset, nextOffset, messages }: ReadBatch): Read {
    return {
      reader,
      partition: `${topic}-${partition}`,
      from: fetchOffset,
      next: nextOffset,
      messages: messages.map(({ offset, value }) => ({ offset, value: String(value) })),
      respondedAt: this.#events++,
    };
  }
}

/** A transaction counts as aborted until its producer requests the commit. */
export class RecordedTransaction implements Transaction {
  readonly name: string;
  readonly writes: Write[] = [];
  commitAt = Number.POSITIVE_INFINITY;
  outcome: Outcome = 'aborted';
  readonly #event: () => number;

  constructor(name: string, event: () => number) {
    this.name = name;
    this.#event = event;
  }

  /** @param send sends the values, and resolves with the offset of the first one */
  async write(
    partition: string,
    values: readonly { readonly value: string; readonly copyOf?: string }[],
    send: () => Promise<number>,
  ): Promise<void> {
    const first = this.writes.length;
    const unacknowledged = { sentAt: this.#event(), acknowledgedAt: Number.POSITIVE_INFINITY, offset: -1 };
    for (const { value, copyOf } of values) this.writes.push({ value, partition, copyOf, ...unacknowledged });
    const offset = await send();
    const acknowledgedAt = this.#event();
    for (let i = 0; i < values.length; i++) {
      this.writes[first + i] = { ...this.writes[first + i]!, acknowledgedAt, offset: offset + i };
    }
  }

  /** @param send requests the commit, and resolves with the outcome as far as the producer knows it */
  async commit(send: () => Promise<Outcome>): Promise<Outcome> {
    this.commitAt = this.#event();
    this.outcome = 'unknown';
    this.outcome = await send();
    return this.outcome;
  }
}
