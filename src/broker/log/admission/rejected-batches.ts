/**
 * Keeps an idempotent producer's batches from overtaking one that was rejected with a retriable error (ADR 0112). The
 * log's sequence check is not enough:
 *
 * - It accepts any sequence number from an unknown producer, and the successor of a batch whose scheduled records have
 *   not been stored (ADR 0098). librdkafka then reports the rejected batch as delivered.
 * - Otherwise it responds with OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then bumps its epoch and renumbers its batches,
 *   which duplicates those already in a log (https://github.com/confluentinc/librdkafka/issues/4953).
 */

import { isRetriable, KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../../protocol/records/batch.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { textKey } from '../../../common/collections/safe-keys.ts';
import type { TargetPartition } from './target-partition.ts';

const SEQUENCE_COUNT = 2 ** 31;
/** How many rejected batches a connection remembers per partition. A producer has at most five in flight. */
const BATCHES_KEPT = 10;
/** How many nonexistent partitions a connection remembers, because a client can name any number of them. */
const ABSENT_PARTITIONS_KEPT = 500;

/** One transmission of an idempotent producer's batch. */
export interface Attempt extends Pick<BatchView, 'producerId' | 'producerEpoch' | 'baseSequence'> {
  /** Orders attempts by their arrival, which can differ from the order of their rejections. */
  readonly arrival: number;
}

/** The partition that a batch is for. */
export interface Target {
  /** `undefined` if the broker does not have it. */
  readonly partition: TargetPartition | undefined;
  /** The topic's name or ID, as in the request. */
  readonly topicKey: string;
  readonly index: number;
}

/** The latest attempts of a connection's batches that have yet to be retried. */
export class RejectedBatches {
  /** Created by the first retriable error, which most connections never get. */
  #byPartition: WeakMap<TargetPartition, Attempt[]> | undefined;
  /** For partitions that the broker did not have at the time, by `nameOf`. */
  #absent: Map<string, Attempt[]> | undefined;
  #arrivals = 0;

  /** Call this when a batch arrives. Returns `undefined` if it is not from an idempotent producer. */
  attemptOf(records: Buffer | null): Attempt | undefined {
    if (records === null || records.length < BATCH_HEADER_BYTES) return undefined;
    const { producerId, producerEpoch, baseSequence } = new BatchView(records);
    return producerId < 0 ? undefined : { producerId, producerEpoch, baseSequence, arrival: this.#arrivals++ };
  }

  /** Records that a batch has failed. After a retriable error, the producer's later batches wait for its retry. */
  add(target: Target, batch: Attempt, error: KafkaError): void {
    if (!isRetriable(error.error) && this.#byPartition === undefined) return;
    const attempts = this.#attemptsFor(target);
    remove(attempts, (each) => distance(each, batch) === 0);
    if (isRetriable(error.error) && attempts.push(batch) > BATCHES_KEPT) attempts.shift();
  }

  /**
   * Call this when the log reaches the batch, and all earlier batches have been accepted or rejected. A producer that
   * resends the batch without first retrying the earlier ones has abandoned them or written them through another
   * connection, so the batch is then left to the log's checks.
   * @throws NOT_ENOUGH_REPLICAS, which producers retry without first refreshing their metadata
   */
  checkOrder(target: Target, batch: Attempt): void {
    if (this.#byPartition === undefined) return;
    const attempts = this.#attemptsFor(target);
    if (attempts.length === 0) return;
    const sentBefore = attempts.find((each) => distance(each, batch) === 0)?.arrival ?? -1;
    const awaited = attempts.find((each) => distance(each, batch) > 0 && each.arrival > sentBefore);
    if (awaited !== undefined) {
      const message = `an earlier batch (sequence number ${awaited.baseSequence}) was rejected, and must be retried first`;
      throw new KafkaError('NOT_ENOUGH_REPLICAS', message);
    }
    remove(attempts, (each) => distance(each, batch) >= 0);
  }

  #attemptsFor(target: Target): Attempt[] {
    this.#byPartition ??= new WeakMap();
    this.#absent ??= new Map();
    const { partition } = target;
    if (partition === undefined) {
      const attempts = getOrInsert(this.#absent, nameOf(target), () => []);
      if (this.#absent.size > ABSENT_PARTITIONS_KEPT) this.#absent.delete(this.#absent.keys().next().value!);
      return attempts;
    }

    let attempts = this.#byPartition.get(partition);
    if (attempts === undefined) {
      const name = nameOf(target);
      attempts = this.#absent.get(name) ?? [];
      this.#absent.delete(name);
      this.#byPartition.set(partition, attempts);
    }
    return attempts;
  }
}

function nameOf({ topicKey, index }: Target): string {
  return `${index} ${textKey(topicKey)}`;
}

/** By how many sequence numbers `batch` follows `other`. Negative if it precedes it, or has another producer or epoch. */
function distance(other: Attempt, batch: Attempt): number {
  if (batch.producerId !== other.producerId || batch.producerEpoch !== other.producerEpoch) return -1;
  const ahead = (batch.baseSequence - other.baseSequence + SEQUENCE_COUNT) % SEQUENCE_COUNT;
  return ahead < SEQUENCE_COUNT / 2 ? ahead : -1;
}

function remove(attempts: Attempt[], isRemoved: (each: Attempt) => boolean): void {
  attempts.splice(0, attempts.length, ...attempts.filter((each) => !isRemoved(each)));
}
