/** Checks that brokers log every decision that discards records or changes which brokers store them (ADR 0085). */
import { expect, it } from 'vitest';
import { deleteRecords } from '../../src/admin/partitions.ts';
import * as api from '../support/apis.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';

it('an unclean election is logged with the new log end offset and the length of time for which the partition had no leader', async () => {
  const settings = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' };
  const world = await ObservedCluster.start([2, 3], settings);
  await world.electUncleanly(0);
  expect(world.logged(/^info found no leader for 1 partition .*"orders-0: was 2, epoch \d/)).toHaveLength(1);
  // Broker 3 starts 20 s after broker 2 is killed.
  const election =
    /^warn unclean leader election: broker 3 leads orders-0 in epoch \d after 2\d{4} ms without a leader/;
  expect(world.logged(election)).toHaveLength(1);
  expect(world.logged(/^info leading orders-0 after an unclean election.* from offset 1 /)).toHaveLength(1);
  expect(await world.metric('kafka_controller_controllerstats_uncleanleaderelections_total')).toBe(1);
});

it('a failover is logged in a single line that covers all affected partitions', async () => {
  const world = await ObservedCluster.start([2, 3]);
  await world.finish(world.createTopic(world.node(1), 'many', 3, {}, 30));
  await world.run(1000);
  world.machines[1]!.kill();
  await world.run(20_000);
  expect(world.logged(/elected|election/)).toEqual([
    expect.stringMatching(/^info elected new leaders for 11 partitions .*"orders-0: 2 -> 3, epoch 1"/),
  ]);
});

it('DeleteRecords requests, retention and reassignments are logged with the affected offsets', async () => {
  const world = await ObservedCluster.start([2], {
    'log.retention.ms': '60000',
    'log.retention.check.interval.ms': '5000',
  });
  await world.produce('a', 'b', 'c');
  await world.finish(deleteRecords(world.client, [ORDERS], 2));
  expect(world.logged(/^info DeleteRecords deleted offsets 0 to 1 of orders-0/)).toHaveLength(1);
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas: [1] }] }];
  const link = await world.finish(world.client.any());
  await world.finish(link.send(api.alterPartitionReassignments, { topics }));
  await world.run(70_000);
  expect(world.logged(/^info changed the replicas of 1 partition .*"orders-0: \[1,2\] -> \[1\]"/)).toHaveLength(1);
  expect(world.logged(/^info deleting the records of removed replicas .*"orders-0: offsets 2 to 2"/)).toHaveLength(1);
  expect(world.logged(/^info deleted old segments of orders-0 with offsets 2 to 2 because of retention/)).toHaveLength(
    1,
  );
});
