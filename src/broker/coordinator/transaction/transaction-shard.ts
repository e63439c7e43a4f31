import { heapBytes } from '../../../common/collections/heap-bytes.ts';
import type { Shard, ShardPorts } from '../runtime/shard.ts';
import type { StateLedger } from '../runtime/state-budget.ts';
import { TimelineMap } from '../runtime/timeline.ts';
import type { Transaction } from './transaction.ts';
import { type TransactionRecord, transactionKey } from './transaction-records.ts';

/** The state of a partition of __transaction_state, for the coordinator runtime. */
export class TransactionShard implements Shard<TransactionRecord> {
  /** By transactional id. */
  readonly transactions: TimelineMap<string, Transaction>;
  readonly ledger: StateLedger;
  readonly #onLoaded: (shard: TransactionShard) => void;

  constructor({ registry, ledger }: ShardPorts<TransactionRecord>, onLoaded: (shard: TransactionShard) => void) {
    this.transactions = new TimelineMap(registry);
    this.ledger = ledger;
    this.#onLoaded = onLoaded;
  }

  replay(_offset: number, _producerId: number, { transactionalId, transaction }: TransactionRecord): void {
    if (transaction === null) this.transactions.delete(transactionalId);
    else this.transactions.set(transactionalId, transaction);
  }

  /**
   * Admits a new transactional ID, or more partitions. Transactions can always end.
   * @throws POLICY_VIOLATION
   */
  checkBudget(transactionalId: string, next: Transaction): void {
    const { ledger } = this;
    const before = this.transactions.get(transactionalId);
    if (before === undefined) {
      ledger.check(heapBytes([transactionalId, next]), 'new', 'POLICY_VIOLATION');
    } else if (next.state === 'ONGOING') {
      // Brokers add partitions on behalf of producers, so the client is the one that has created the ID.
      ledger.client = ledger.ownerOf(transactionKey(transactionalId));
      ledger.check(heapBytes(next.partitions) - heapBytes(before.partitions), 'growth', 'POLICY_VIOLATION');
    }
  }

  /** The records are never part of a transaction themselves. */
  replayEndTransaction(): void {}

  onLoaded(): void {
    this.#onLoaded(this);
  }

  // All state is in the timeline structure, and no request waits here.
  onReverted(): void {}
  onStopping(): void {}
  onUnloaded(): void {}
}
