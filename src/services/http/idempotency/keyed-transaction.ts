/**
 * Runs a transaction that has an idempotency key. Its plan is stored just before the commit, and names the producer.
 * Another attempt sends the same EndTxn, which succeeds if the transaction is open or committed.
 */
import type { Transaction, TransactionIdentity } from '../../../client/transactions/transaction.ts';
import { commitAgain } from '../../../client/transactions/transactional-producer.ts';
import type { Transactions } from '../../../client/transactions/transactions.ts';
import type { JsonResponse } from '../produce/outcomes.ts';
import { type Attempt, type AttemptResult, SupersededError, withUnknownOutcome } from './idempotency.ts';

/** This type is stored, so later releases must still read it. */
export interface TransactionPlan {
  readonly transaction: TransactionIdentity;
  readonly response: JsonResponse;
}

/**
 * @param producers no other process may ever use their transactional IDs, or the coordinator would forget the outcome
 * @param prepare does what may fail before the transaction, and returns the work inside it
 */
export async function attemptTransaction(
  { client, earlierPlan, storePlan }: Attempt<TransactionPlan>,
  producers: Transactions,
  prepare: () => Promise<(transaction: Transaction) => Promise<JsonResponse>>,
): Promise<AttemptResult<TransactionPlan>> {
  if (earlierPlan !== undefined) {
    const isCommitted = await commitAgain(client.cluster, earlierPlan.transaction).catch((failure: unknown) => {
      throw withUnknownOutcome(failure);
    });
    if (isCommitted) return { response: earlierPlan.response };
  }

  const work = await prepare();
  const producer = producers.take();
  const release = () => producers.giveBack(producer);
  let mayBeInPlan = false;
  try {
    const response = await producer.run(client.cluster, async (transaction) => {
      const prepared = await work(transaction);
      mayBeInPlan = true;
      await storePlan({ transaction: transaction.identity, response: prepared });
      return prepared;
    });
    return { response, release };
  } catch (failure) {
    if (!mayBeInPlan || failure instanceof SupersededError) release();
    throw failure;
  }
}
