/**
 * Tests the replicas of tiered partitions: adding new replicas, divergence after an unclean election, and moves between
 * log directories.
 */

import { resolve } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { electLeaders } from '../../../src/admin/partitions.ts';
import { executeReassignments } from '../../../src/admin/reassignments.ts';
import { BrokerClient } from '../../../src/broker/peers/broker-client.ts';
import * as api from '../../support/apis.ts';
import { reassign } from '../../support/reassign.ts';
import { SECURE } from '../secure-settings.ts';
import { damageFile } from '../storage/damage.ts';
import { MINUTE_MS, TIER_SETTINGS, TieredCluster, TOPIC } from './tiered-cluster.ts';

const PARTITION = { topic: TOPIC, partition: 0 };

async function moveTo(world: TieredCluster, replicas: readonly number[]): Promise<void> {
  await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas }]));
  const isDone = (): boolean => {
    const { isr, replicas: all } = world.registration();
    return isr.length === replicas.length && all.join() === replicas.join();
  };
  await world.until('the replicas have moved', isDone, MINUTE_MS);
  await world.run(1000);
}

function batchOf(world: TieredCluster, value: string, more: { isTransactional?: boolean } = {}) {
  const timestamp = Math.floor(world.time.now());
  const record = { key: null, value: Buffer.from(value), timestamp };
  return (): Buffer => buildBatch([record], { producerId: 7, producerEpoch: 0, baseSequence: 0, ...more });
}

it.each([
  { isLastTiered: false, begins: 8 },
  { isLastTiered: true, begins: 16 },
])(
  'a new replica starts its local log after the tiered records, and restores the producer state from them: %o',
  async ({ isLastTiered, begins }) => {
    const world = await TieredCluster.start({
      brokers: 2,
      settings: { 'follower.fetch.last.tiered.offset.enable': String(isLastTiered) },
      configs: { 'local.retention.bytes': '2000' },
    });
    await moveTo(world, [1]);
    const record = { key: null, value: Buffer.alloc(200, '.'), timestamp: Math.floor(world.time.now()) };
    const idempotent = (): Buffer => buildBatch([record], { producerId: 7, producerEpoch: 0, baseSequence: 0 });
    world.written[0]!.set(await world.append(idempotent), String(record.value));
    await world.write(16);
    await world.run(MINUTE_MS);
    const epochs = [...world.log().tiered.epochs.entries];
    await moveTo(world, [2]);
    expect([world.log().logStartOffset, world.log().localStartOffset]).toEqual([0, begins]);
    expect(world.log().tiered.epochs.entries.slice(0, epochs.length)).toEqual(epochs);
    world.crash(world.leader().machine, false);
    await world.run(MINUTE_MS);
    expect(await world.append(idempotent)).toBe(0);
    expect(await world.readAll()).toEqual(world.written[0]);
  },
);

it('a new replica recovers from a leader election in the remote log metadata topic', async () => {
  let isFenced = false;
  const { send } = BrokerClient.prototype;
  const spy = vi.spyOn(BrokerClient.prototype, 'send');
  spy.mockImplementation(async function (this: BrokerClient, brokerId, api, body, connection) {
    const response = await send.call(this, brokerId, api, body, connection);
    const topics = [{ partitions: [{ errorCode: ErrorCode.FENCED_LEADER_EPOCH }] }];
    return isFenced && connection === '__remote_log_metadata reader'
      ? { ...response, topics, responses: topics }
      : response;
  });
  onTestFinished(() => spy.mockRestore());
  const world = await TieredCluster.start({ brokers: 2 });
  await moveTo(world, [1]);
  await world.write(5);
  await world.tiered();
  isFenced = true;
  await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas: [1, 2] }]));
  await world.run(5000);
  expect(world.registration().isr).toEqual([1]);
  isFenced = false;
  await world.until('the new replica is in sync', () => world.registration().isr.length === 2, 10_000);
});

it('a reassignment to a broker that cannot read remote storage is cancelled, and the reason is reported', async () => {
  const world = await TieredCluster.start({ brokers: 2 });
  await moveTo(world, [1]);
  await world.write(5);
  await world.tiered();
  world.store.faults.lostBefore = 1;
  const move = { ...PARTITION, from: [1], to: [2], bytes: 1000 };
  const options = { bytesPerSecond: 1e9, signal: new AbortController().signal, onEvent() {} };
  await expect(world.within(executeReassignments(world.client, [move], options))).rejects.toThrow(
    'orders-0 was not moved: remote storage is failing on broker 2: the connection',
  );
});

it("an unfinished segment upload is replaced even if its records are in the new leader's active segment", async () => {
  const world = await TieredCluster.start({ brokers: 2 });
  await moveTo(world, [1]);
  world.store.faults.lostAfter = 1;
  await world.write(5);
  await world.run(1000);
  expect([world.stored(), world.stored('.rsm-manifest')]).toEqual([[0], []]);
  await world.alter({ 'internal.segment.bytes': '100000' });
  await moveTo(world, [2]);
  world.store.heal();
  await world.run(2 * MINUTE_MS);
  expect([world.stored(), world.stored('.rsm-manifest')]).toEqual([[0], [0]]);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('segments that contain an open transaction stay on the local disk, and once the transaction is aborted, remote reads report it as aborted', async () => {
  const world = await TieredCluster.start({ settings: { 'transaction.partition.verification.enable': 'false' } });
  const append = (batch: Buffer, origin: 'client' | 'coordinator') =>
    world.within(world.leader().broker.replicas.get(PARTITION).append(batch, origin));
  await world.write(5);
  const { baseOffset } = await append(batchOf(world, 'aborted', { isTransactional: true })(), 'coordinator');
  await world.write(8);
  await world.run(MINUTE_MS);
  expect(world.stored()).toEqual([0]);
  const timestamp = Math.floor(world.time.now());
  await append(
    buildEndTxnMarker({ type: 'abort', producerId: 7, producerEpoch: 0, coordinatorEpoch: 0, timestamp }),
    'coordinator',
  );
  // Run the check twice: with the transaction marker in the active segment, and again once the marker is in remote
  // storage.
  for (const more of [0, 8]) {
    await world.write(more);
    await world.tiered();
    const [found] = await world.fetch([4], { isolationLevel: 1 });
    expect(found!.values.map(([, value]) => value)).toContain('aborted');
    expect(found!.abortedTransactions).toMatchObject([{ producerId: 7, firstOffset: baseOffset }]);
  }
});

it('after an unclean election, readers get the records of the new leader, and the diverged records expire', {
  tags: 'long',
}, async () => {
  const configs = { 'min.insync.replicas': '1', 'retention.ms': String(6 * MINUTE_MS) };
  const settings = { 'rlmm.config.remote.log.metadata.topic.min.isr': '1' };
  const world = await TieredCluster.start({ brokers: 3, configs, settings });
  await moveTo(world, [2, 3]);
  await world.write(6);
  await world.tiered();
  await world.run(1000);
  const old = world.leader();
  const behind = world.node(5 - old.id);
  behind.machine.kill();
  await world.write(11);
  await world.tiered();
  expect(world.stored()).toEqual([0, 4, 8, 12]);
  old.machine.kill();
  world.start(behind.machine);
  await world.run(MINUTE_MS);
  await world.within(electLeaders(world.client, 'unclean', [PARTITION]));
  await world.run(2 * MINUTE_MS);
  for (let offset = 6; offset < 17; offset++) world.written[0]!.delete(offset);
  await world.write(7);
  await world.tiered();
  expect(await world.readAll()).toEqual(world.written[0]);

  // The old leader has already deleted its local copies of the records that both replicas share.
  world.start(old.machine);
  await world.until(
    'it is in sync',
    () => world.nodes.length === 3 && world.registration().isr.length === 2,
    MINUTE_MS,
  );
  await moveTo(world, [old.id]);
  expect(await world.readAll()).toEqual(world.written[0]);
  await world.until('the other records expire', () => world.stored().length === 2, 6 * MINUTE_MS);
  expect([world.log().logStartOffset, world.stored()]).toEqual([6, [4, 8]]);
});

it('a replica that moves to another log directory keeps its tiered records and its producer state', async () => {
  const world = await TieredCluster.start({ settings: { 'log.dirs': '/data,/other' } });
  const idempotent = batchOf(world, 'once');
  world.written[0]!.set(await world.append(idempotent), 'once');
  await world.write(9);
  await world.tiered();
  const path = resolve(world.log().directory.startsWith(resolve('/data')) ? '/other' : '/data');
  const dirs = [{ path, topics: [{ name: TOPIC, partitions: [0] }] }];
  const { results } = await world.within(
    (await world.within(world.client.any())).send(api.alterReplicaLogDirs, { dirs }),
  );
  expect(results[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
  await world.until('the log has moved', () => world.log().directory === `${path}/orders-0`, MINUTE_MS);
  expect(await world.append(idempotent)).toBe(0);
  await world.write(8);
  await world.tiered();
  world.crash(world.machines[0]!, false);
  await world.run(MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('tiering works with SASL and ACLs', async () => {
  const world = new TieredCluster(1);
  await world.boot([1, 2, 3], [1, 2, 3], { ...SECURE, ...TIER_SETTINGS });
  const client = world.nodes[0]!.broker.localClient({
    principal: { type: 'User', name: 'node', tokenAuthenticated: false },
  });
  const configs = { 'internal.segment.bytes': '1100', 'local.retention.bytes': '1' };
  await world.within(client.createTopics([{ name: TOPIC, numPartitions: 1, replicationFactor: 3, configs }]));
  for (let at = 0; at < 3; at++) await world.within(client.produce(TOPIC, [{ value: Buffer.alloc(900) }]));
  await world.until(
    'all have deleted copies',
    () => world.nodes.every((node) => world.log(node).localStartOffset === 2),
    MINUTE_MS,
  );
});

it.each([0, 8])(
  'a replica refetches its lost first local segment, which was never uploaded, before it leads: offset %i',
  async (lost) => {
    const world = await TieredCluster.start({ brokers: 3 });
    await world.write(lost + 1);
    await world.tiered();
    await world.run(MINUTE_MS);
    world.store.faults.unreachable = true;
    await world.write(9);
    const { id, broker, machine } = world.node(world.registration().replicas[0]!);
    await world.within(broker.stop());
    machine.kill();
    await damageFile(machine.disk, `/data/orders-0/${String(lost).padStart(20, '0')}.log`, 'lose');
    world.store.heal();
    // Uploads still fail, but a replica can read what it needs to skip the remote records.
    world.store.faults.capacityBytes = 0;
    world.start(machine);
    await world.until('it is in sync', () => world.registration().isr.includes(id), MINUTE_MS);
    await world.within(electLeaders(world.client, 'preferred', [PARTITION]));
    await world.run(MINUTE_MS);
    expect(world.leader().id).toBe(id);
    expect(await world.readAll()).toEqual(world.written[0]);
  },
);

it('the only replica reports a lost local segment that was never uploaded, and consumers do not skip it', async () => {
  const world = await TieredCluster.start();
  world.store.faults.capacityBytes = 0;
  await world.write(9);
  const { broker, machine } = world.node(1);
  await world.within(broker.stop());
  machine.kill();
  await damageFile(machine.disk, `/data/orders-0/${'0'.repeat(20)}.log`, 'lose');
  world.store.heal();
  world.start(machine);
  await world.run(10_000);
  expect(world.node(1).broker.problems()).toEqual([expect.stringContaining('cannot serve 1 partition')]);
  expect(await world.offset(EARLIEST_TIMESTAMP)).toBe(0);
  expect(await world.fetch([0], { maxWaitMs: 500 })).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
});
