import type { Cluster } from '../cluster.ts';
import type { Transaction } from './transaction.ts';
import { TransactionalProducer } from './transactional-producer.ts';

/**
 * Runs transactions concurrently, each with its own producer. Producers are pooled, so the number of transactional IDs
 * equals the peak number of concurrent transactions.
 */
export class Transactions {
  readonly #prefix: string;
  /**
   * The idle producers. The least recently used one is reused first, because its transaction markers are the most
   * likely to have been written.
   */
  readonly #idle: TransactionalProducer[] = [];
  #count = 0;

  /** @param prefix the transactional IDs are `prefix-0`, `prefix-1` … No other application may use them. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** See `TransactionalProducer.run`. */
  async run<T>(cluster: Cluster, work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const producer = this.#idle.shift() ?? new TransactionalProducer(`${this.#prefix}-${this.#count++}`);
    try {
      return await producer.run(cluster, work);
    } finally {
      this.#idle.push(producer);
    }
  }
}
