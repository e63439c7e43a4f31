import { createHash } from 'node:crypto';
import { derivedProducerId } from '../../../protocol/samsa/producer-ids.ts';
import { type Random, seededRandom } from '../../common/platform/random.ts';
import type { ProducerStamp } from './idempotent-producer.ts';

/**
 * Derives producer IDs and partitions from a request's identity, so that the log recognizes a repetition of the request
 * even if another process sends it (ADR 0015). Each batch is the only one of its producer, so there is no state to lose.
 */
export class RepeatableProducer {
  readonly #requestId: string;

  /** @param requestId must differ between requests, unless one repeats the other with the same records */
  constructor(requestId: string) {
    this.#requestId = requestId;
  }

  /** The random numbers that place records without a key. */
  newRandom(): Random {
    return seededRandom(this.#digest('partitions').readUInt32BE(0));
  }

  /** @param firstIndex the position of the batch's first record in the request */
  stampAt(firstIndex: number): ProducerStamp {
    const producerId = derivedProducerId(this.#digest(String(firstIndex)));
    return { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: false };
  }

  #digest(purpose: string): Buffer {
    return createHash('sha256').update(`${purpose}\n${this.#requestId}`).digest();
  }
}
