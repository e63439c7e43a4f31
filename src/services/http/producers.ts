import type { Delivery } from '../../client/delivery.ts';
import type { IdempotentProducer } from '../../client/idempotent-producer.ts';
import type { LocalClient } from '../../client/local/local-client.ts';

export interface ProducerLease {
  readonly producer: IdempotentProducer;
  /**
   * Call only if the log and the producer agree on the sequence number, that is, if the result of every record is
   * known.
   */
  release(): void;
}

/** Records whose result is unknown, and the producer that sent them. */
export interface UnfinishedProduce {
  readonly delivery: Delivery;
  readonly lease: ProducerLease;
}

/**
 * A pool of idempotent producers, each used by one request at a time. A new producer for each request would fill the
 * log's producer state, which lasts a day (`producer.id.expiration.ms`).
 */
export class Producers {
  readonly #free: IdempotentProducer[] = [];

  async acquire(client: LocalClient): Promise<ProducerLease> {
    const producer = this.#free.pop() ?? (await client.initProducerId());
    return { producer, release: () => void this.#free.push(producer) };
  }
}
