import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { END_TXN } from '../../../protocol/schema/26-end-txn.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { requestError, throwIfFailed } from '../errors.ts';
import { IdempotentProducer, TRANSACTION_TIMEOUT_MS } from '../produce/idempotent-producer.ts';
import { Transaction, type TransactionIdentity } from './transaction.ts';

/**
 * A producer that has been idle this long is initialized again before its next transaction, because the coordinator may
 * have expired it. Clients do not know `transactional.id.expiration.ms`, which may be far below its default.
 */
const MAX_IDLE_MS = 1000;
/** The errors of an EndTxn request for a transaction that has had the other outcome. */
export const ERRORS_AFTER_END: readonly ErrorName[] = [
  'INVALID_TXN_STATE',
  'PRODUCER_FENCED',
  'INVALID_PRODUCER_EPOCH',
];

/** Runs transactions sequentially under one transactional ID. */
export class TransactionalProducer {
  readonly #transactionalId: string;
  /**
   * The current producer. It is undefined before the first transaction and after a failure. Initializing a new producer
   * aborts any open transaction.
   */
  #identity: IdempotentProducer | undefined;
  /** When the producer was last used, in monotonic time. */
  #usedMs = 0;

  constructor(transactionalId: string) {
    this.#transactionalId = transactionalId;
  }

  /**
   * Runs `work` in a transaction. If `work` resolves, the transaction is committed and the result is returned once the
   * messages are visible to consumers. If `work` rejects, the transaction is aborted and the error is rethrown.
   */
  async run<T>(cluster: Cluster, work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const identity = await this.#identify(cluster);
    const transaction = new Transaction(cluster, identity);
    let result: T;
    try {
      result = await work(transaction);
      await transaction.finish();
    } catch (reason) {
      await transaction.abandon(reason);
      // If the abort fails, the transaction is aborted when the next producer initializes or when it times out.
      if (transaction.hasBegun) await this.#end(cluster, identity, false).catch(() => {});
      throw reason;
    }
    if (transaction.hasBegun) {
      await this.#end(cluster, identity, true).catch((cause: unknown) => {
        throw uncommitted(cause);
      });
    }
    return result;
  }

  async #identify(cluster: Cluster): Promise<IdempotentProducer> {
    const nowMs = cluster.ports.clock.monotonic();
    const current = this.#identity?.identity;
    if (nowMs - this.#usedMs > MAX_IDLE_MS) this.#identity = undefined;
    this.#usedMs = nowMs;
    this.#identity ??= await IdempotentProducer.initTransactional(cluster, this.#transactionalId, current);
    return this.#identity;
  }

  async #end(cluster: Cluster, producer: IdempotentProducer, committed: boolean): Promise<void> {
    this.#identity = undefined;
    const transaction = { transactionalId: this.#transactionalId, ...producer.identity };
    const send = () => endTransaction(cluster, transaction, committed);
    producer.nextTransaction(await send());
    this.#identity = producer;
    // Repeat EndTxn to wait until the messages are visible: the coordinator responds only once all markers are written.
    if (committed) await send().catch(() => {});
  }
}

/**
 * Commits a transaction that another process may have committed already, and waits until its messages are visible.
 * Returns false if it was aborted. That is reliable only if its transactional ID has not been used since.
 */
export async function commitAgain(cluster: Cluster, transaction: TransactionIdentity): Promise<boolean> {
  try {
    await endTransaction(cluster, transaction, true);
  } catch (failure) {
    if (failure instanceof KafkaError && ERRORS_AFTER_END.includes(failure.error)) return false;
    throw failure;
  }
  await endTransaction(cluster, transaction, true).catch(() => {});
  return true;
}

export function endTransaction(cluster: Cluster, transaction: TransactionIdentity, committed: boolean) {
  const { transactionalId } = transaction;
  return cluster.toCoordinator(
    transactionalId,
    END_TXN,
    { ...transaction, committed },
    (response) => throwIfFailed(response, `EndTxn for ${transactionalId}`),
    { kind: 'transaction' },
  );
}

function uncommitted(cause: unknown): unknown {
  if (isTransientFailure(cause)) {
    const { error, message } = requestError(cause);
    return new KafkaError(error, `it is unknown whether the transaction was committed: ${message}`, { cause });
  }
  if (!(cause instanceof KafkaError)) return cause;
  const why = `it may have been open for more than ${TRANSACTION_TIMEOUT_MS} ms`;
  return new KafkaError(cause.error, `the transaction was not committed; ${why}: ${cause.message}`, { cause });
}
