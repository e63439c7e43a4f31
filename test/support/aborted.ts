import type { AbortedTransaction } from '../../src/broker/log/segments/transaction-index.ts';
import type { TieredLog } from '../../src/broker/log/tiered-log.ts';

/** The entries of the local transaction indexes that overlap `[from, to)`. */
export async function abortedBetween(log: TieredLog, from: number, to: number): Promise<AbortedTransaction[]> {
  const found: AbortedTransaction[] = [];
  await log.collectAborted(from, to, {
    add: (index, entry) => found.push(index.at(entry)) > 0,
    withinBudget: async (step) => step(),
  });
  return found;
}
