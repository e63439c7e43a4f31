/** Aborts the transactions of producers that are known to be gone, so that readers need not wait for their timeout. */
import { DESCRIBE_TRANSACTIONS } from '../../../protocol/schema/65-describe-transactions.ts';
import { LIST_TRANSACTIONS } from '../../../protocol/schema/66-list-transactions.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { ignoring, throwIfFailed } from '../errors.ts';
import { listCompletely } from '../resources/coordinator-listing.ts';
import { ERRORS_AFTER_END, endTransaction } from './transactional-producer.ts';

const ONGOING = 'Ongoing';

/**
 * Unlike InitProducerId, this leaves a transaction alone that someone has committed meanwhile, so its coordinator still
 * knows the outcome. Rejects if a coordinator is unavailable, but only after the others' transactions are aborted.
 */
export async function abortAbandoned(
  cluster: Cluster,
  isAbandoned: (transactionalId: string) => boolean,
): Promise<void> {
  await listCompletely<never, BrokerLink>(cluster, TRANSACTION_STATE_TOPIC, 'transactions', async (link, nodeId) => {
    const listed = await link.send(LIST_TRANSACTIONS, {
      stateFilters: [ONGOING],
      producerIdFilters: [],
      asksCoverage: true,
    });
    throwIfFailed(listed, `ListTransactions on broker ${nodeId}`);

    const transactionalIds = listed.transactionStates.map(({ transactionalId }) => transactionalId).filter(isAbandoned);
    if (transactionalIds.length > 0) await abortOngoing(cluster, link, transactionalIds);
    return { items: [], coverage: listed.coverage };
  });
}

async function abortOngoing(cluster: Cluster, link: BrokerLink, transactionalIds: string[]): Promise<void> {
  const { transactionStates } = await link.send(DESCRIBE_TRANSACTIONS, { transactionalIds });
  for (const state of transactionStates) {
    const { transactionalId, producerId, producerEpoch } = state;
    throwIfFailed(state, `DescribeTransactions for ${transactionalId}`);
    if (state.transactionState !== ONGOING) continue;
    await endTransaction(cluster, { transactionalId, producerId, producerEpoch }, false).catch(
      ignoring(...ERRORS_AFTER_END),
    );
  }
}
