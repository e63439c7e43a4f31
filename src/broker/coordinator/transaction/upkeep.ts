import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { CoordinatorRuntime } from '../runtime/coordinator-runtime.ts';
import { fulfilled } from '../runtime/errors.ts';
import type { TransactionCoordinatorConfig } from './config.ts';
import { STATES } from './states.ts';
import { NO_TIMEOUT, type Transaction } from './transaction.ts';
import type { TransactionRecord } from './transaction-records.ts';
import type { TransactionShard } from './transaction-shard.ts';

export interface UpkeepOptions {
  readonly runtime: CoordinatorRuntime<TransactionShard, TransactionRecord>;
  readonly clock: Clock;
  readonly expiryClock: Pick<Clock, 'now'>;
  readonly logger: Logger;
  readonly config: TransactionCoordinatorConfig;
}

/** The maximum number of transactions listed in a log message, in case many producers fail at once. */
const MAX_NAMED = 10;

/**
 * Aborts timed-out transactions.
 * @param abort also fences the producer, and resolves with false if the transaction has changed in the meantime
 */
export async function abortLate(
  { runtime, clock, logger }: UpkeepOptions,
  abort: (transactionalId: string, transaction: Transaction) => Promise<boolean>,
): Promise<void> {
  const nowMs = clock.now();
  const late = await fulfilled(
    runtime.peekAll(({ transactions }) =>
      [...transactions.entries()].filter(([, transaction]) => isLate(transaction, nowMs)),
    ),
  );
  const aborted: object[] = [];
  const attempts = late.flat().map(async ([transactionalId, transaction]) => {
    const { producerId, producerEpoch, timeoutMs } = transaction;
    if (await abort(transactionalId, transaction)) {
      aborted.push({ transactionalId, producerId, producerEpoch, timeoutMs });
    }
  });
  const failed = (await Promise.allSettled(attempts)).find((outcome) => outcome.status === 'rejected');
  if (aborted.length > 0) {
    const fields = { count: aborted.length, transactions: aborted.slice(0, MAX_NAMED) };
    logger.warn(fields, 'aborted timed-out transactions');
  }
  if (failed !== undefined) {
    logger.warn({ err: failed.reason }, 'failed to abort timed-out transactions; retrying');
  }
}

export async function expireIds({ runtime, expiryClock, config, logger }: UpkeepOptions): Promise<void> {
  const beforeMs = expiryClock.now() - config.transactionalIdExpirationMs;
  const removed = await fulfilled(
    runtime.writeAll('expire-transactional-ids', ({ transactions }) => {
      const records: TransactionRecord[] = [];
      for (const [transactionalId, { state, updatedMs }] of transactions.entries()) {
        if (STATES[state].isIdle && updatedMs <= beforeMs) records.push({ transactionalId, transaction: null });
      }
      return { records, response: records.length, isDivisible: true };
    }),
  );
  const tombstones = removed.reduce((sum, count) => sum + count, 0);
  if (tombstones > 0) logger.info({ tombstones }, 'removed expired transactional IDs');
}

/** Whether an open transaction has exceeded its timeout. Two-phase commit transactions never time out. */
function isLate({ state, startMs, timeoutMs }: Transaction, nowMs: number): boolean {
  return state === 'ONGOING' && timeoutMs !== NO_TIMEOUT && startMs + timeoutMs < nowMs;
}
