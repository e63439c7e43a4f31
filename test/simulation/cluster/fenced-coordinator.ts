/**
 * A transaction coordinator becomes unresponsive while its marker is in flight. The next coordinator completes the
 * transaction, and the producer starts a new one. When the stale marker finally arrives, it must not end the new
 * transaction.
 */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { partitionForKey } from '../../../src/common/collections/java-hash.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf, SOON_MS } from '../broker-cluster.ts';
import { TransactionalProducer } from '../transactions/transactional-producer.ts';
import { bootPrepared, incomplete } from './run-cluster.ts';

const TRANSACTIONAL_ID = 'writer';
const PREFERRED = 0;

export async function runFencedCoordinator(seed: number): Promise<void> {
  const world = new BrokerCluster(seed);
  await bootPrepared(world, [1, 2, 3]);
  await world.until('all replicas are in sync', () => incomplete(world).length === 0, SOON_MS);
  const client = world.newClient({ 'request.timeout.ms': '1000', 'default.api.timeout.ms': '20000' });
  const any = await world.finish(client.any());
  await world.finish(any.send(api.electLeaders, { electionType: PREFERRED, topicPartitions: null }));

  const { topicsByName } = imageOf(world.nodes[0]!);
  const states = topicsByName.get('__transaction_state')!.partitions;
  const coordinator = states.get(partitionForKey(TRANSACTIONAL_ID, states.size))!.leader;
  const orders = [...topicsByName.get('orders')!.partitions.values()].find(({ leader }) => leader !== coordinator);
  if (orders === undefined) throw new Error('the coordinator leads all partitions');
  const place = { topic: 'orders', partition: orders.partition };
  const { machine } = world.nodes.find(({ id }) => id === coordinator)!;

  // Use transaction.version 1: version 2 bumps the producer epoch per transaction, which would also fence the marker.
  const options = { transactionalId: TRANSACTIONAL_ID, transactionVersion: 1, retryTimeoutMs: SOON_MS } as const;
  const producer = new TransactionalProducer(client, { ...options, transactionTimeoutMs: 20_000 });
  await world.finish(producer.init());
  // Run an initial transaction so that the coordinator opens a connection to the partition leader.
  await world.finish(producer.send(place, ['before']));
  await world.finish(producer.commit());
  await world.finish(producer.send(place, ['first']));
  for (const { name } of world.machines) world.network.slowDown(machine.name, name, 20);
  await world.finish(producer.commit());
  world.tell(`${machine.name} has decided, and falls silent`);
  world.network.isolate(machine.name);
  await world.finish(producer.send(place, ['second']));
  const stableEnd = async (): Promise<number | undefined> => {
    const ends = await world.finish(listOffsets(client, [place], LATEST_TIMESTAMP, 'read_committed'));
    return ends.get(partitionName(place));
  };
  const before = await stableEnd();
  world.network.heal();
  await world.run(1000);
  if ((await stableEnd()) !== before) {
    throw new Violation('the marker of a fenced coordinator has ended an open transaction');
  }
}
