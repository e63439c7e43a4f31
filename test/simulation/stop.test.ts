import { expect, it } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster } from './broker-cluster.ts';

it('shutdown fails the requests of transactional producers that are waiting for an unresponsive replica', async () => {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3], [1, 2, 3], { 'transaction.state.log.num.partitions': '1' });
  const cluster = world.newClient();
  const init = { transactionalId: 'tx', transactionTimeoutMs: 60_000 };
  const coordinator = await world.finish(
    cluster.retrying(async () => {
      const found = await cluster.coordinator('tx', 'transaction');
      throwIfFailed(await found.send(api.initProducerId, init), 'InitProducerId');
      return found;
    }),
  );
  const state = [
    ...world.nodes[0]!.broker.credentials.image().topicsByName.get('__transaction_state')!.partitions.values(),
  ];
  const { leader, isr } = state[0]!;
  expect(isr).toHaveLength(3);
  const silent = world.nodes.find(({ id }) => id !== leader && id !== world.controller?.id)!;
  const stopped = world.nodes.find(({ id }) => id === leader)!;
  world.network.isolate(silent.machine.name);
  const waiting = coordinator.send(api.initProducerId, init);
  await world.run(100);
  const startedMs = world.time.monotonic();
  const stopping = stopped.broker.stop();
  expect((await world.finish(waiting)).errorCode).toBe(ErrorCode.NOT_COORDINATOR);
  expect(world.time.monotonic() - startedMs).toBeLessThan(1000);
  await world.finish(stopping);
});
