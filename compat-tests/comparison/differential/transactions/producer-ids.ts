/** Scenarios for InitProducerId and for finding the transaction coordinator. */
import type { RequestOf } from '../../../harness/raw/connection.ts';
import { type Context, versions } from './common.ts';

export async function producerIds({ ask, start }: Context) {
  await ask('txn: find coordinators', 'FindCoordinator', 4, { keyType: 1, coordinatorKeys: ['first', ''] });
  await ask('txn: find coordinator', 'FindCoordinator', 1, { keyType: 1, key: 'first' });
  const init = (what: string, version: number, more?: RequestOf<'InitProducerId'>) =>
    ask(`txn: init ${what}`, 'InitProducerId', version, {
      transactionalId: 'ids',
      transactionTimeoutMs: 60_000,
      ...more,
    });
  for (const version of versions(0, 5)) {
    await init('a new transactional ID', version, { transactionalId: `ids-${version}` });
    await init('again', version, { transactionalId: `ids-${version}` });
    await init('with an empty transactional ID', version, { transactionalId: '' });
    await init('without a transactional ID', version, { transactionalId: null });
  }
  for (const transactionTimeoutMs of [0, -1, 900_000, 900_001]) {
    await init(`with a timeout of ${transactionTimeoutMs}`, 4, { transactionTimeoutMs });
  }
  await init('with an unsupported version', 6, { enable2Pc: true });

  for (const version of [3, 4]) {
    const { producerId, producerEpoch } = await start(`known-${version}`);
    const known = (what: string, epoch: number, more?: RequestOf<'InitProducerId'>) =>
      init(`existing producer, ${what}`, version, {
        transactionalId: `known-${version}`,
        producerId,
        producerEpoch: producerEpoch + epoch,
        ...more,
      });
    await known('at its epoch', 0);
    await known('retried', 0);
    await known('at a future epoch', 9);
    await known('at its next epoch', 1);
    await known('at an old epoch', 0);
    await known('with another producer ID', 2, { producerId: producerId + 10_000 });
    await known('without an epoch', 2, { producerEpoch: -1 });
    await known('without a producer ID', 2, { producerId: -1 });
    await known('with an unknown transactional ID', 7, { transactionalId: `unheard-${version}` });
  }
}
