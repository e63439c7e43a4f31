import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Delivery } from '../../../client/produce/delivery.ts';
import type { IdempotentProducer } from '../../../client/produce/idempotent-producer.ts';

export interface ProducerLease {
  readonly producer: IdempotentProducer;
  /**
   * Returns the producer to the pool. Call this only if the outcome of every record is known; otherwise the producer's
   * sequence numbers might not match those in the log.
   */
  release(): void;
}

/** Records whose result is unknown, and the producer that sent them. */
export interface UnfinishedProduce {
  readonly delivery: Delivery;
  readonly lease: ProducerLease;
}

/**
 * A pool of idempotent producers, each used by one request at a time. A producer per request would bloat the log's
 * producer state, which is retained for a day (`producer.id.expiration.ms`).
 */
export class Producers {
  readonly #free: IdempotentProducer[] = [];

  async acquire(client: LocalClient): Promise<ProducerLease> {
    const producer = this.#free.pop() ?? (await client.initProducerId());
    return { producer, release: () => void this.#free.push(producer) };
  }
}
