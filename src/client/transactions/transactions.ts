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

  /**
   * @param prefix the prefix of the transactional IDs, which are `prefix-0`, `prefix-1` and so on. No other application
   * may use these IDs.
   */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Runs `work` in a transaction, using a producer from the pool. See `TransactionalProducer.run`. */
  async run<T>(cluster: Cluster, work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const producer = this.take();
    try {
      return await producer.run(cluster, work);
    } finally {
      this.giveBack(producer);
    }
  }

  /** Removes a producer from the pool. Its transactional ID is not used again unless it is given back. */
  take(): TransactionalProducer {
    return this.#idle.shift() ?? new TransactionalProducer(`${this.#prefix}-${this.#count++}`);
  }

  giveBack(producer: TransactionalProducer): void {
    this.#idle.push(producer);
  }
}
