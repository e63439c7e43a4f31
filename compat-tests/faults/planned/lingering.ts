/**
 * A transactional producer that holds its batches until it commits. A leader asks the coordinator about a partition
 * only at the transaction's first batch. With default settings, that batch follows AddPartitionsToTxn within
 * milliseconds, so a coordinator would rarely move in between.
 */
import type { Cluster } from '../../harness/cluster.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { type Service, startService } from '../../harness/service.ts';
import { until } from '../../harness/wait.ts';

const TRANSACTIONAL_ID = 'lingering';

export class LingeringProducer {
  readonly #cluster: Cluster;
  readonly #partitions: number;
  readonly #service: Service;

  constructor(cluster: Cluster, topic: string, partitions: number) {
    this.#cluster = cluster;
    this.#partitions = partitions;
    const python = pythonWith('clients/librdkafka');
    const args = [cluster.address, TRANSACTIONAL_ID, topic, String(partitions)];
    this.#service = startService('librdkafka', [python, folder('faults/planned/lingering.py'), ...args]);
  }

  /** Begins a transaction with one record per partition. Resolves once the coordinator has added the partitions. */
  async begin(value: string): Promise<void> {
    await this.#service.ask(`begin ${value}`);
    await until('the partitions to be added', async () => {
      const hasAdded = await Promise.all(this.#cluster.nodes.map(({ address }) => this.#hasAddedPartitions(address)));
      return hasAdded.includes(true);
    });
  }

  /** Sends the records, and commits. Rejects with the producer's error. */
  async commit(): Promise<void> {
    await this.#service.ask('commit');
  }

  kill(): void {
    this.#service.kill();
  }

  async #hasAddedPartitions(address: string): Promise<boolean> {
    const response = await requesterOf(address)('DescribeTransactions', 0, { transactionalIds: [TRANSACTIONAL_ID] });
    const { transactionState, topics } = response.transactionStates[0]!;
    return transactionState === 'Ongoing' && topics[0]?.partitions.length === this.#partitions;
  }
}
