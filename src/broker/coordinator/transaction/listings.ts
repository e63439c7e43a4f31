/** ListTransactions, and transaction statistics for metrics. */
import type { Offset } from '../runtime/timeline.ts';
import type { ListedTransaction, TransactionFilter, TransactionSummary } from './requests.ts';
import { STATES } from './states.ts';
import type { Transaction } from './transaction.ts';
import type { TransactionShard } from './transaction-shard.ts';

export type TransactionPredicate = (transaction: Transaction) => boolean;

export function matching(filter: TransactionFilter, nowMs: number): TransactionPredicate {
  const { states, producerIds, longerThanMs } = filter;
  return ({ state, producerId, startMs }) =>
    (producerIds.length === 0 || producerIds.includes(producerId)) &&
    (states.length === 0 || states.includes(STATES[state].name)) &&
    (longerThanMs < 0 || nowMs - startMs > longerThanMs);
}

export function listTransactions(
  { transactions }: TransactionShard,
  matches: TransactionPredicate,
  committed: Offset,
): ListedTransaction[] {
  const listed: ListedTransaction[] = [];
  for (const [transactionalId, transaction] of transactions.entries(committed)) {
    if (!matches(transaction)) continue;
    const { producerId, state } = transaction;
    listed.push({ transactionalId, producerId, transactionState: STATES[state].name });
  }
  return listed;
}

export function summarize(transactions: readonly Transaction[], nowMs: number): TransactionSummary {
  const ids = new Map<string, number>();
  let longestOpenMs = 0;
  for (const { state, startMs } of transactions) {
    const { name, isIdle } = STATES[state];
    ids.set(name, (ids.get(name) ?? 0) + 1);
    if (!isIdle) longestOpenMs = Math.max(longestOpenMs, nowMs - startMs);
  }
  return { ids, longestOpenMs };
}
