/** Clients that add partitions to transactions explicitly, and keep the same epoch across transactions. */
import { described, TOPIC, versions } from './common.mjs';

export async function partitionsAndEnds({ ask, start, settled }) {
  const add = (what, version, { transactionalId, producerId, producerEpoch }, topics) =>
    ask(what === null ? null : `txn: add ${what}`, 'AddPartitionsToTxn', version, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: topics ?? [{ name: TOPIC, partitions: [0, 1] }],
    });
  for (const version of versions(0, 3)) {
    const { identity } = await start(`adds-${version}`);
    await add('partitions', version, identity);
    await add('them again', version, identity);
    await add('another', version, identity, [{ name: TOPIC, partitions: [2] }]);
    await add('one that is not there', version, identity, [{ name: TOPIC, partitions: [0, 9] }]);
    await add('a topic that is not there', version, identity, [
      { name: TOPIC, partitions: [0] },
      { name: 'missing', partitions: [0] },
    ]);
    await add('nothing', version, identity, []);
    await add('at an old epoch', version, { ...identity, producerEpoch: 0 });
    await add('at an epoch to come', version, { ...identity, producerEpoch: 5 });
    await add('for another producer', version, { ...identity, producerId: identity.producerId + 10_000 });
    await add('for nobody', version, { ...identity, transactionalId: 'nobody' });
    await add('without a name', version, { ...identity, transactionalId: '' });
    await described(ask, `after version ${version}`, [identity.transactionalId]);
    await ask(null, 'EndTxn', 3, { ...identity, committed: false });
  }
  await batchedAdds(ask, start);

  for (const version of versions(0, 4)) {
    const { identity } = await start(`ends-${version}`);
    const end = async (what, committed, more) => {
      const body = { ...identity, committed, ...more };
      const { errorCode } = await ask(`txn: ${committed ? 'commit' : 'abort'} ${what}`, 'EndTxn', version, body);
      if (errorCode === 0) await settled(identity.transactionalId);
    };
    for (const committed of [true, false]) await end('without a begin', committed);
    for (const committed of [true, false]) {
      await add(null, 3, identity);
      await end('at an old epoch', committed, { producerEpoch: 0 });
      await end('at an epoch to come', committed, { producerEpoch: 2 });
      await end('of another producer', committed, { producerId: identity.producerId + 10_000 });
      await end('from an unknown member', committed, { transactionalId: 'nobody' });
      await end('without a name', committed, { transactionalId: '' });
      await end('one under way', committed);
      await end('it again', committed);
      await end('what has ended otherwise', !committed);
    }
  }
}

/** The broker-to-broker versions, which can batch several transactions and verify that partitions were added. */
async function batchedAdds(ask, start) {
  for (const version of [4, 5]) {
    const [one, other] = [await start(`batched-${version}`), await start(`batched-other-${version}`)];
    const transaction = ({ identity }, more) => ({
      ...identity,
      verifyOnly: false,
      topics: [{ name: TOPIC, partitions: [0, 1] }],
      ...more,
    });
    const add = (what, ...transactions) => ask(`txn: add ${what}`, 'AddPartitionsToTxn', version, { transactions });
    const verify = { verifyOnly: true };
    await add('of a broker, to be verified before', transaction(one, verify));
    await add('of a broker', transaction(one), transaction(other, { topics: [{ name: 'missing', partitions: [0] }] }));
    await add('of a broker, to be verified', transaction(one, verify), transaction(other, verify));
    const more = [{ name: TOPIC, partitions: [1, 2] }];
    await add('of a broker, one of two verified', transaction(one, { ...verify, topics: more }));
    await add('of a broker, verified at an old epoch', transaction(one, { ...verify, producerEpoch: 0 }));
    await add('of a broker, verified for another', transaction(one, { ...verify, producerId: 1 }));
    await add('of a broker, verified for nobody', transaction(one, { ...verify, transactionalId: 'nobody' }));
    await add('of a broker, verified without a name', transaction(one, { ...verify, transactionalId: '' }));
    await ask(null, 'EndTxn', 3, { ...one.identity, committed: false });
  }
}
