import { KafkaError } from '../../../protocol/errors.ts';
import { TXN_OFFSET_COMMIT } from '../../../protocol/schema/28-txn-offset-commit.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import type { Cluster } from '../cluster.ts';
import { existing } from '../consume/offsets.ts';
import { throwIfFailed } from '../errors.ts';
import { type Committer, committerFields, type OffsetToCommit, topicsToCommit } from '../groups/committed-offsets.ts';
import type { Message } from '../messages.ts';
import type { ProduceOutcome } from '../produce/delivery.ts';
import type { IdempotentProducer, ProducerIdentity } from '../produce/idempotent-producer.ts';
import { type ProduceOptions, Producer } from '../produce/producer.ts';

/** The last TxnOffsetCommit version that identifies topics by name. */
const TXN_OFFSET_COMMIT_VERSION = 5;

/** Identifies one transaction, because each has its own epoch (KIP-890). */
export interface TransactionIdentity extends ProducerIdentity {
  readonly transactionalId: string;
}

/**
 * An open transaction. Its method calls run one at a time. Once a call has failed, the transaction can only be aborted,
 * and further calls reject with the same error.
 */
export class Transaction {
  readonly #cluster: Cluster;
  readonly #identity: IdempotentProducer;
  readonly #producer: Producer;
  readonly #calls = new Mutex();
  #failure: { readonly reason: unknown } | null = null;
  #hasBegun = false;
  #isOver = false;

  constructor(cluster: Cluster, identity: IdempotentProducer) {
    this.#cluster = cluster;
    this.#identity = identity;
    this.#producer = new Producer(cluster);
  }

  /** Whether the transaction may have started on the broker side. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  get identity(): TransactionIdentity {
    return { transactionalId: this.#identity.transactionalId!, ...this.#identity.identity };
  }

  /** Appends messages to a topic, preserving order within each partition. Rejects if any message fails. */
  send(
    topic: string,
    messages: readonly Message[],
    options?: Pick<ProduceOptions, 'compression'>,
  ): Promise<ProduceOutcome[]> {
    return this.#inOrder(async () => {
      if (messages.length === 0) return [];
      const delivery = await this.#producer.prepare(topic, messages);
      this.#hasBegun = true;
      const outcomes = await this.#producer.settle(delivery, this.#identity, options);
      for (const { error } of outcomes) if (error !== null) throw error;
      return outcomes;
    });
  }

  /**
   * Commits a group's offsets as part of the transaction.
   * @param committer the member that consumed the partitions. The call rejects if another member now owns them.
   */
  commitOffsets(groupId: string, offsets: readonly OffsetToCommit[], committer?: Committer): Promise<void> {
    return this.#inOrder(async () => {
      if (offsets.length === 0) return;
      await this.#refuseMissing(offsets);
      this.#hasBegun = true;
      const { transactionalId, identity } = this.#identity;
      const topics = topicsToCommit(offsets);
      await this.#cluster.toCoordinator(
        groupId,
        TXN_OFFSET_COMMIT,
        { transactionalId: transactionalId ?? '', groupId, ...identity, ...committerFields(committer), topics },
        (response) => {
          for (const each of response.topics.flatMap(({ partitions }) => partitions)) {
            throwIfFailed(each, `TxnOffsetCommit for group ${groupId}`);
          }
        },
        { maxVersion: TXN_OFFSET_COMMIT_VERSION },
      );
    });
  }

  /**
   * Rejects immediately if a partition does not exist. Without this check, the coordinator would return a retriable
   * error and the client would retry in vain.
   */
  async #refuseMissing(partitions: readonly TopicPartition[]): Promise<void> {
    const found = await this.#cluster.retrying(() => existing(this.#cluster, partitions));
    const missing = partitions.find((each) => !found.includes(each));
    if (missing === undefined) return;
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no partition ${partitionName(missing)}`);
  }

  /**
   * Waits for all pending calls on the transaction, and rejects with the first failure, if any. Any calls made
   * afterwards are rejected.
   */
  async finish(): Promise<void> {
    for (let last: unknown; last !== this.#calls.settled();) {
      last = this.#calls.settled();
      await last;
    }
    this.#isOver = true;
    if (this.#failure !== null) throw this.#failure.reason;
  }

  /** Rejects all calls that have not started yet, and waits for the call in progress to finish. */
  async abandon(reason: unknown): Promise<void> {
    this.#isOver = true;
    this.#failure ??= { reason };
    await this.#calls.settled();
  }

  #inOrder<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isOver) {
      return Promise.reject(
        codedError('TRANSACTION_ENDED', 'the transaction has ended; await all calls on it before the callback returns'),
      );
    }
    const done = this.#calls.run(() => {
      if (this.#failure !== null) throw this.#failure.reason;
      return work();
    });
    done.catch((reason: unknown) => {
      this.#failure ??= { reason };
    });
    return done;
  }
}
