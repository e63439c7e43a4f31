/**
 * Scenarios for KIP-890 clients, for which the broker adds partitions to a transaction implicitly and bumps the epoch
 * after each transaction.
 */
import { batchOf, type Context, type Identity, TOPIC } from './common.ts';

export async function ownPartitions({ ask, start, settled }: Context) {
  const produce = (
    what: string,
    { transactionalId }: { transactionalId: string | null },
    records: Buffer,
    { version = 12, partition = 0 } = {},
  ) =>
    ask(`txn: produce ${what}`, 'Produce', version, {
      transactionalId,
      acks: -1,
      timeoutMs: 5000,
      topicData: [{ name: TOPIC, partitionData: [{ index: partition, records }] }],
    });
  for (const version of [9, 10, 11, 12]) {
    const producer = await start(`writes-${version}`);
    const at = { version };
    await produce('to a partition that was not added', producer, producer.batch(TOPIC, 0, ['a']), at);
    await produce('to an unknown partition', producer, producer.batch(TOPIC, 9, ['a']), {
      version,
      partition: 9,
    });
    await produce('a non-transactional batch', producer, batchOf({}), at);
    await produce('at an old epoch', producer, batchOf({ ...producer, producerEpoch: 0 }), at);
    await produce('at a future epoch', producer, batchOf({ ...producer, producerEpoch: 3 }), at);
    await produce('for another producer', producer, batchOf({ ...producer, producerId: 77_777 }), at);
    await produce('for an unknown transactional ID', { transactionalId: 'nobody' }, batchOf({ ...producer }), at);
    await produce('without a transactional ID', { transactionalId: null }, batchOf({ ...producer }), at);
    await ask(null, 'EndTxn', 4, { ...producer.identity, committed: false });
    await settled(producer.transactionalId);
  }

  const producer = await start('sequences');
  const sequence = (what: string, baseSequence: number, partition = 0) =>
    produce(what, producer, batchOf({ ...producer, baseSequence }), { partition });
  await sequence('a first batch with sequence 5', 5);
  await sequence('a first batch', 0);
  await sequence('a duplicate batch', 0);
  await sequence('the next batch', 1);
  await sequence('with a sequence gap', 7);
  await sequence('to another partition', 0, 1);

  const end = async (
    what: string,
    committed: boolean,
    { producerId, producerEpoch }: Omit<Identity, 'transactionalId'>,
  ) => {
    const identity = { transactionalId: 'sequences', producerId, producerEpoch };
    const response = await ask(`txn: ${committed ? 'commit' : 'abort'} ${what}`, 'EndTxn', 5, {
      ...identity,
      committed,
    });
    if (response.errorCode === 0) await settled('sequences');
    return response;
  };
  const first = { producerId: producer.producerId, producerEpoch: producer.producerEpoch };
  const second = await end('with an epoch bump', true, first);
  await end('retried, as if the response was lost', true, first);
  await end('a committed transaction', false, first);
  const third = await end('without an open transaction', false, second);
  await end('retried, as if the response was lost', false, second);
  await end('an aborted transaction', true, second);
  await end('at a future epoch', true, { ...third, producerEpoch: 30 });
  await produce('at a previous epoch', producer, batchOf({ ...producer, baseSequence: 2 }));
  await produce('at the current epoch', producer, batchOf({ ...producer, ...third }));
  const both = { transactionalId: 'sequences', transactionTimeoutMs: 60_000 };
  await ask('txn: init over an open transaction', 'InitProducerId', 4, both);
  await settled('sequences');
  await ask('txn: init after the abort', 'InitProducerId', 4, both);
  await end('after being fenced', true, third);
  await produce('after being fenced', producer, batchOf({ ...producer, ...third, baseSequence: 1 }));

  const { identity } = await start('empty');
  await ask('txn: commit without an open transaction', 'EndTxn', 5, { ...identity, committed: true });
  await settled('empty');
  // Leave the ID in the same state on both brokers, because later scenarios list it.
  await start('empty');
}
