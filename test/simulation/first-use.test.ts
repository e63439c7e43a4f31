/**
 * Tests the first consumers of a new cluster, which connect while `__consumer_offsets` is being created. librdkafka
 * does not retry OffsetFetch after NOT_COORDINATOR, so a consumer that uses `assign()` would never start reading.
 */
import { expect, it } from 'vitest';
import * as api from '../support/apis.ts';
import { BrokerCluster } from './broker-cluster.ts';

const CLIENTS = 60;

it.each([[[1]], [[1, 2, 3]]])('OffsetFetch succeeds right after FindCoordinator, with brokers %j', async (ids) => {
  const cluster = new BrokerCluster(1);
  await cluster.boot(ids, [1], { 'offsets.topic.num.partitions': '6' });
  const client = cluster.newClient();
  // Make the new logs slow to open, and delay the delivery of metadata to the third broker.
  for (const machine of cluster.machines) machine.diskSlowness = 20;
  cluster.network.slowDown('node1', 'node3', 200);
  const fetchOffsets = async (index: number) => {
    await cluster.sleep(index * 4);
    const groupId = `group-${index}`;
    const coordinator = await client.createChild().coordinator(groupId);
    const { groups } = await coordinator.send(api.offsetFetch, { groups: [{ groupId, topics: null }] });
    return groups[0]?.errorCode;
  };
  const errors = await cluster.finish(Promise.all(Array.from({ length: CLIENTS }, (_, index) => fetchOffsets(index))));
  expect(new Set(errors)).toEqual(new Set([0]));
});
