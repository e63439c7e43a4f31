import { expect, it } from 'vitest';
import { errorName } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { reassign } from '../../support/reassign.ts';
import { ObservedCluster } from '../observed-cluster.ts';

/** The last version of these requests in which a producer keeps its epoch from one transaction to the next. */
const OLD_PROTOCOL = { maxVersion: 3 };

async function startProducer() {
  const world = await ObservedCluster.start([1, 2], {
    'transaction.state.log.replication.factor': '2',
    'transaction.state.log.min.isr': '1',
    'transaction.state.log.num.partitions': '1',
  });
  const connect = (id: number) => world.finish(world.client.at({ host: `node${id}`, port: 9092 }));
  const links = { 1: await connect(1), 2: await connect(2) };
  await world.finish(links[1].send(api.findCoordinator, { keyType: 1, coordinatorKeys: ['shop'] }));
  const moveTo = async (id: number) => {
    await world.finish(reassign(world.client, '__transaction_state', [{ partitionIndex: 0, replicas: [id] }]));
    await world.run(5000);
  };
  await moveTo(1);

  const init = { transactionalId: 'shop', transactionTimeoutMs: 600_000 };
  const { producerId, producerEpoch } = await world.finish(links[1].send(api.initProducerId, init, OLD_PROTOCOL));
  const begin = async (id: 1 | 2) => {
    const request = {
      v3AndBelowTransactionalId: 'shop',
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
    };
    const response = await world.finish(links[id].send(api.addPartitionsToTxn, request, OLD_PROTOCOL));
    expect(response.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode).toBe(0);
  };
  const end = async (id: 1 | 2, committed: boolean) => {
    const request = { transactionalId: 'shop', producerId, producerEpoch, committed };
    const { errorCode } = await world.finish(links[id].send(api.endTxn, request, OLD_PROTOCOL));
    await world.run(1000);
    return errorName(errorCode);
  };
  return { moveTo, begin, end };
}

it('a delayed commit does not end the next transaction if the coordinator has moved away and back', async () => {
  const { moveTo, begin, end } = await startProducer();
  await begin(1);
  await moveTo(2);
  expect(await end(2, true)).toBe('NONE');
  await begin(2);
  await moveTo(1);

  expect(await end(1, true)).toBe('COORDINATOR_NOT_AVAILABLE');

  expect(await end(1, false)).toBe('NONE');
});

it('a transaction that outlasts two moves of its coordinator commits at the first attempt', async () => {
  const { moveTo, begin, end } = await startProducer();
  await begin(1);
  await moveTo(2);
  await moveTo(1);

  expect(await end(1, true)).toBe('NONE');
});
