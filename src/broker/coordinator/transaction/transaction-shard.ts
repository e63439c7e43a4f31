import { heapBytes } from '../../../common/collections/heap-bytes.ts';
import type { Shard, ShardPorts } from '../runtime/shard.ts';
import type { StateLedger } from '../runtime/state-budget.ts';
import { TimelineMap } from '../runtime/timeline.ts';
import type { Transaction } from './transaction.ts';
import { type TransactionRecord, transactionKey } from './transaction-records.ts';

/** The state of one __transaction_state partition, as managed by the coordinator runtime. */
export class TransactionShard implements Shard<TransactionRecord> {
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
   * Checks that the memory budget has room for a new transactional ID or for added partitions. Ending a transaction is
   * always allowed.
   * @throws POLICY_VIOLATION, COORDINATOR_LOAD_IN_PROGRESS
   */
  checkBudget(transactionalId: string, next: Transaction): void {
    const { ledger } = this;
    const before = this.transactions.get(transactionalId);
    if (before === undefined) {
      ledger.check(heapBytes([transactionalId, next]), 'new', 'POLICY_VIOLATION');
    } else if (next.state === 'ONGOING') {
      // Charge the added partitions to the client that created the transactional ID, because the request itself may
      // come from a broker acting on the producer's behalf.
      ledger.chargeOwnerOf(transactionKey(transactionalId));
      ledger.check(heapBytes(next.partitions) - heapBytes(before.partitions), 'growth', 'POLICY_VIOLATION');
    }
  }

  /** A no-op, because __transaction_state records are never written in a transaction. */
  replayEndTransaction(): void {}

  onLoaded(): void {
    this.#onLoaded(this);
  }

  // These methods do nothing, because all state is kept in the timeline map and the shard has no waiting requests.
  onReverted(): void {}
  onStopping(): void {}
  onUnloaded(): void {}
}
