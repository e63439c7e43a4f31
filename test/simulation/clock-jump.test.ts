/** Tests which data may be deleted after the wall clock jumps, and when (ADR 0085). */
import { expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../protocol/constants.ts';
import { LIST_GROUPS } from '../../protocol/schema/16-list-groups.ts';
import { commitOffsets, committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { alterConfigs } from '../../src/client/resources/configs.ts';
import * as api from '../support/apis.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';
import { MINUTE_MS, TieredCluster } from './tier/tiered-cluster.ts';

const DAY_MS = 24 * 60 * MINUTE_MS;
const SETTINGS = {
  'samsa.clock.jump.grace.ms': String(5 * MINUTE_MS),
  'log.retention.check.interval.ms': '5000',
  'offsets.retention.check.interval.ms': '5000',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.remove.expired.transaction.cleanup.interval.ms': '5000',
  'producer.id.expiration.check.interval.ms': '5000',
  'broker.heartbeat.interval.ms': '10000',
  'broker.session.timeout.ms': '30000',
  'metadata.max.idle.interval.ms': '0',
};

/** Starts one broker and produces three records, which are retained for the default period of 7 days. */
async function started() {
  const world = await ObservedCluster.start([1], SETTINGS);
  await world.produce('a', 'b', 'c');
  return { world, machine: world.machines[0]!, logStart: () => world.log(1).logStartOffset };
}

it('a clock jump is reported, and retention uses the new time only after the grace period', async () => {
  const { world, machine, logStart } = await started();
  machine.clockSkewMs = 8 * DAY_MS;
  await world.run(4 * MINUTE_MS);
  expect(logStart()).toBe(0);
  expect(world.logged(/^warn the system clock jumped ahead by 192.0 hours/)).toHaveLength(1);
  expect(await world.findings()).toContain('the clock of broker 1 is 192.0 hours ahead of the expected time');
  expect(world.node(1).broker.problems()).toEqual([expect.stringContaining('clock is 192.0 hours ahead')]);
  expect(await world.metric('samsa_clock_jump_seconds')).toBeCloseTo(8 * 86_400, 0);
  await world.run(2 * MINUTE_MS);
  expect(logStart()).toBe(3);
  expect(world.logged(/^warn accepting the new system clock time/)).toHaveLength(1);
  expect(world.node(1).broker.problems()).toEqual([]);
});

it('nothing is deleted if the clock is corrected in time', async () => {
  const { world, machine, logStart } = await started();
  machine.clockSkewMs = 8 * DAY_MS;
  await world.run(MINUTE_MS);
  machine.clockSkewMs = 0;
  await world.run(6 * MINUTE_MS);
  expect([logStart(), world.node(1).broker.problems()]).toEqual([0, []]);
});

it('a new grace period starts if the clock jumps again after being partly corrected', async () => {
  const { world, machine, logStart } = await started();
  for (const days of [8, 1, 8]) {
    machine.clockSkewMs = days * DAY_MS;
    await world.run(2 * MINUTE_MS);
  }
  expect(logStart()).toBe(0);
});

it('the grace period after a clock jump continues across a broker restart', async () => {
  const { world, machine, logStart } = await started();
  machine.clockSkewMs = 8 * DAY_MS;
  await world.run(3.5 * MINUTE_MS);
  world.crash(machine, false);
  await world.run(MINUTE_MS);
  expect(logStart()).toBe(0);
  await world.run(2 * MINUTE_MS);
  expect(logStart()).toBe(3);
});

it('a broker that starts after 8 days of downtime deletes nothing until the grace period ends, and the operator can end that period early', async () => {
  const { world, machine, logStart } = await started();
  await world.run(12 * MINUTE_MS);
  machine.kill();
  machine.clockSkewMs = 8 * DAY_MS;
  world.start(machine);
  await world.run(MINUTE_MS);
  expect(logStart()).toBe(0);
  expect(world.logged(/^warn the system clock has advanced since this broker last ran by 192/)).toHaveLength(1);
  const change = { name: 'samsa.clock.jump.grace.ms', value: '0', configOperation: AlterConfigOp.SET };
  await world.finish(alterConfigs(world.newClient(), { type: ConfigResourceType.BROKER, name: '' }, [change]));
  await world.run(10_000);
  expect(logStart()).toBe(3);
});

it('committed offsets and transactional IDs are retained during the grace period', async () => {
  const { world, machine } = await started();
  const link = await world.finish(world.client.any());
  const transactionalId = 'billing';
  for (const keyType of [0, 1]) await world.finish(link.send(api.findCoordinator, { keyType, coordinatorKeys: ['g'] }));
  await world.run(1000);
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 2 }] }];
  await world.finish(link.send(api.offsetCommit, { groupId: 'g', topics }, { maxVersion: 8 }));
  await world.finish(link.send(api.initProducerId, { transactionalId, transactionTimeoutMs: 60_000 }));
  const stored = async () => [
    (await world.finish(link.send(LIST_GROUPS, {}))).groups.length,
    (await world.finish(link.send(api.listTransactions, {}))).transactionStates.length,
  ];
  machine.clockSkewMs = 8 * DAY_MS;
  await world.run(4 * MINUTE_MS);
  expect(await stored()).toEqual([1, 1]);
  await world.run(2 * MINUTE_MS);
  expect(await stored()).toEqual([0, 0]);
  expect(world.logged(/^info deleting expired offsets of a group .*"orders-0: 2"/)).toHaveLength(1);
});

it('remote segments and their local copies are retained during the grace period', async () => {
  const settings = { 'samsa.clock.jump.grace.ms': String(5 * MINUTE_MS) };
  const world = await TieredCluster.start({ settings, configs: { 'local.retention.bytes': '-1' } });
  await world.write(9);
  await world.run(MINUTE_MS);
  world.machines[0]!.clockSkewMs = 8 * DAY_MS;
  await world.run(4 * MINUTE_MS);
  expect([world.stored(), world.log().localStartOffset]).toEqual([[0, 4], 0]);
  await world.run(4 * MINUTE_MS);
  expect([world.stored(), world.log().logStartOffset]).toEqual([[], 9]);
});

it("a follower that stops fetching still leaves the ISR after its leader's clock jumps back", async () => {
  const world = await ObservedCluster.start([2, 3], { 'replica.lag.time.max.ms': '2000' });
  await world.produce('a');
  world.machines[1]!.clockSkewMs = -30 * MINUTE_MS;
  world.network.cut('node2', 'node3');
  await world.produceWith(1, 'b');
  await world.run(4000);
  expect(world.registration.isr).toEqual([2]);
});

it('a reboot with a wrong clock is detected once a new broker has run for a minute', async () => {
  const { world, machine, logStart } = await started();
  await world.run(1.5 * MINUTE_MS);
  machine.kill();
  machine.clockSkewMs = 8 * DAY_MS;
  world.start(machine);
  await world.run(MINUTE_MS);
  expect(logStart()).toBe(0);
});

it.each([
  ['jumps back', false],
  ['is behind after a reboot', true],
])('what the broker stamps while its clock %s does not expire after the correction', async (_, isRebooted) => {
  const world = await ObservedCluster.start([1], SETTINGS);
  const machine = world.machines[0]!;
  await world.run(1.5 * MINUTE_MS);
  machine.clockSkewMs = -8 * DAY_MS;
  if (isRebooted) {
    world.crash(machine, true);
    await world.run(MINUTE_MS);
  }

  // The HTTP API produces through this client.
  const { cluster } = world.node(1).broker.localClient();
  await world.finish(new Producer(cluster).send('orders', [{ value: 'a', partition: 0 }]));
  await world.finish(commitOffsets(cluster, 'billing', [{ ...ORDERS, offset: 1 }]));
  expect(world.node(1).broker.problems()).toEqual([expect.stringContaining('clock is 192.0 hours behind')]);

  machine.clockSkewMs = 0;
  await world.run(6 * MINUTE_MS);
  const offsets = await world.finish(committedOffsets(cluster, 'billing', [ORDERS]));
  expect([world.log(1).logStartOffset, offsets.get('orders-0')?.offset]).toEqual([0, 1]);
  expect(world.node(1).broker.problems()).toEqual([]);
});
