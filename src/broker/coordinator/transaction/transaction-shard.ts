import type { Shard, ShardPorts } from '../runtime/shard.ts';
import { TimelineMap } from '../runtime/timeline.ts';
import type { Transaction } from './transaction.ts';
import type { TransactionRecord } from './transaction-records.ts';

/** The state of one __transaction_state partition, as managed by the coordinator runtime. */
export class TransactionShard implements Shard<TransactionRecord> {
  readonly transactions: TimelineMap<string, Transaction>;
  readonly #onLoaded: (shard: TransactionShard) => void;

  constructor({ registry }: ShardPorts<TransactionRecord>, onLoaded: (shard: TransactionShard) => void) {
    this.transactions = new TimelineMap(registry);
    this.#onLoaded = onLoaded;
  }

  replay(_offset: number, _producerId: number, { transactionalId, transaction }: TransactionRecord): void {
    if (transaction === null) this.transactions.delete(transactionalId);
    else this.transactions.set(transactionalId, transaction);
  }

  onLoaded(): void {
    this.#onLoaded(this);
  }
}
