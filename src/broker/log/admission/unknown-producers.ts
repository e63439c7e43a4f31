import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { IntegerSet } from '../../../common/collections/safe-keys.ts';

/** How many unknown producers a leader asks to retry. It accepts further ones at once, as Apache Kafka does. */
const UNKNOWN_PRODUCERS_KEPT = 1000;

/** The unknown producers that a leader has rejected once. It outlives connections, because some clients retry on a new one. */
export class UnknownProducers {
  #rejected: IntegerSet | undefined;

  /**
   * Rejects the first attempt of an unknown producer that does not start at sequence number 0, because its first batch
   * may have been rejected elsewhere (ADR 0112). The retry is accepted, since the producer may simply have expired.
   * @throws NOT_ENOUGH_REPLICAS
   */
  rejectOnce(
    partitionName: string,
    { producerId, baseSequence }: Pick<BatchView, 'producerId' | 'baseSequence'>,
  ): void {
    this.#rejected ??= new IntegerSet();
    if (this.#rejected.has(producerId) || this.#rejected.size >= UNKNOWN_PRODUCERS_KEPT) return;
    this.#rejected.add(producerId);
    const message = `${partitionName} has no batch of producer ${producerId} before sequence number ${baseSequence}; retry, starting with the oldest unacknowledged batch`;
    throw new KafkaError('NOT_ENOUGH_REPLICAS', message);
  }
}
