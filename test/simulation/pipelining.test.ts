/** Checks that a cluster without Apache Kafka brokers pipelines an idempotent producer's requests (ADR 0112). */
import { expect, it } from 'vitest';
import { produced } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster, SOON_MS } from './broker-cluster.ts';
import { ORDERS } from './observed-cluster.ts';
import { SECURE } from './secure-settings.ts';

const SUPER_USER = {
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.mechanism': 'PLAIN',
  'sasl.jaas.config': SECURE['listener.name.plaintext.plain.sasl.jaas.config'],
};

it.each([
  ['PLAINTEXT', {}, {}],
  ['SASL_PLAINTEXT', SECURE, SUPER_USER],
])('the new leader of an idle partition appends pipelined requests immediately (%s)', async (_, settings, user) => {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3], [1], settings);
  const [leader, previous, follower] = world.nodes;
  const link = await world.finish(world.newClient(user).at({ host: 'node1', port: 9092 }));
  const assignments = [{ partitionIndex: 0, brokerIds: [2, 1, 3] }];
  const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments }];
  await world.finish(link.send(api.createTopics, { topics }));
  await world.run(2000);
  await world.finish(previous!.broker.stop());
  await world.run(2000);

  // Without the follower, no request can complete. A killed one could leave the ISR before the requests arrive.
  world.network.isolate(follower!.machine.name);
  for (const sequence of [0, 1, 2]) {
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: produced(7, sequence, ['v']) }] }];
    void link.send(api.produce, { acks: -1, timeoutMs: SOON_MS, topicData }, { maxVersion: 12 });
  }
  const { log } = leader!.broker.replicas.get(ORDERS);
  await world.until('all batches are appended', () => log.logEndOffset === 3, SOON_MS);
  expect(log.highWatermark).toBe(0);
});
