/** Scenarios for clients that add partitions to transactions explicitly and keep the same epoch across transactions. */
import type { EntryOf, RequestOf } from '../../../harness/raw/connection.ts';
import type { RawProducer } from '../../../harness/raw/producer.ts';
import type { Ask } from '../target.ts';
import { type Context, described, type Identity, TOPIC, versions } from './common.ts';

type Transaction = EntryOf<'AddPartitionsToTxn', 'transactions'>;

export async function partitionsAndEnds({ ask, start, settled }: Context) {
  const add = (
    what: string | null,
    version: number,
    { transactionalId, producerId, producerEpoch }: Identity,
    topics?: RequestOf<'AddPartitionsToTxn'>['v3AndBelowTopics'],
  ) =>
    ask(what === null ? null : `txn: add ${what}`, 'AddPartitionsToTxn', version, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: topics ?? [{ name: TOPIC, partitions: [0, 1] }],
    });
  for (const version of versions(0, 3)) {
    const { identity } = await start(`adds-${version}`);
    await add('partitions', version, identity);
    await add('the same partitions again', version, identity);
    await add('another partition', version, identity, [{ name: TOPIC, partitions: [2] }]);
    await add('an unknown partition', version, identity, [{ name: TOPIC, partitions: [0, 9] }]);
    await add('an unknown topic', version, identity, [
      { name: TOPIC, partitions: [0] },
      { name: 'missing', partitions: [0] },
    ]);
    await add('nothing', version, identity, []);
    await add('at an old epoch', version, { ...identity, producerEpoch: 0 });
    await add('at a future epoch', version, { ...identity, producerEpoch: 5 });
    await add('for another producer', version, { ...identity, producerId: identity.producerId + 10_000 });
    await add('for an unknown transactional ID', version, { ...identity, transactionalId: 'nobody' });
    await add('with an empty transactional ID', version, { ...identity, transactionalId: '' });
    await described(ask, `after version ${version}`, [identity.transactionalId]);
    await ask(null, 'EndTxn', 3, { ...identity, committed: false });
  }
  await batchedAdds(ask, start);

  for (const version of versions(0, 4)) {
    const { identity } = await start(`ends-${version}`);
    const end = async (what: string, committed: boolean, more?: RequestOf<'EndTxn'>) => {
      const body = { ...identity, committed, ...more };
      const { errorCode } = await ask(`txn: ${committed ? 'commit' : 'abort'} ${what}`, 'EndTxn', version, body);
      if (errorCode === 0) await settled(identity.transactionalId);
    };
    for (const committed of [true, false]) await end('without an open transaction', committed);
    for (const committed of [true, false]) {
      await add(null, 3, identity);
      await end('at an old epoch', committed, { producerEpoch: 0 });
      await end('at a future epoch', committed, { producerEpoch: 2 });
      await end('of another producer', committed, { producerId: identity.producerId + 10_000 });
      await end('for an unknown transactional ID', committed, { transactionalId: 'nobody' });
      await end('with an empty transactional ID', committed, { transactionalId: '' });
      await end('an open transaction', committed);
      await end('retried', committed);
      await end('after the opposite outcome', !committed);
    }
  }
}

/**
 * Tests the inter-broker versions of AddPartitionsToTxn, which can cover several transactions in one request and can
 * verify that partitions have been added.
 */
async function batchedAdds(ask: Ask, start: Context['start']) {
  for (const version of [4, 5]) {
    const one = await start(`batched-${version}`);
    const other = await start(`batched-other-${version}`);
    const transaction = ({ identity }: RawProducer, more?: Transaction) => ({
      ...identity,
      verifyOnly: false,
      topics: [{ name: TOPIC, partitions: [0, 1] }],
      ...more,
    });
    const add = (what: string, ...transactions: Transaction[]) =>
      ask(`txn: add ${what}`, 'AddPartitionsToTxn', version, { transactions });
    const verify = { verifyOnly: true };
    await add('batched, verify before adding', transaction(one, verify));
    await add('batched', transaction(one), transaction(other, { topics: [{ name: 'missing', partitions: [0] }] }));
    await add('batched, verify only', transaction(one, verify), transaction(other, verify));
    const more = [{ name: TOPIC, partitions: [1, 2] }];
    await add('batched, verify with one of two added', transaction(one, { ...verify, topics: more }));
    await add('batched, verify at an old epoch', transaction(one, { ...verify, producerEpoch: 0 }));
    await add('batched, verify for another producer', transaction(one, { ...verify, producerId: 1 }));
    await add('batched, verify an unknown ID', transaction(one, { ...verify, transactionalId: 'nobody' }));
    await add('batched, verify an empty ID', transaction(one, { ...verify, transactionalId: '' }));
    await ask(null, 'EndTxn', 3, { ...one.identity, committed: false });
  }
}
