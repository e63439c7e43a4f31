/** Corruption, crashes and config changes must neither lose tiered records nor leave orphaned objects. */

import { expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { createPartitionsRequest, createPartitionsResponse } from '../../../protocol/schema/37-create-partitions.ts';
import { electLeaders } from '../../../src/admin/partitions.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import * as api from '../../support/apis.ts';
import { reassign } from '../../support/reassign.ts';
import { MINUTE_MS, TieredCluster, TOPIC } from './tiered-cluster.ts';

const CREATE_PARTITIONS = [createPartitionsRequest, createPartitionsResponse] as const;
const FIRST_SEGMENT = '/data/orders-0/00000000000000000000';

async function damage(world: TieredCluster, { disk }: SimulatedMachine, path: string, change: (bytes: Buffer) => void) {
  const bytes = Buffer.from(disk.startup.readFile(path)!);
  change(bytes);
  await world.within(disk.writeFile(path, bytes, { sync: true }));
}

it("a tiered topic keeps its records when the broker's default cleanup policy is changed to compact", async () => {
  const world = await TieredCluster.start();
  await world.write(9);
  await world.tiered();
  const change = { name: 'log.cleanup.policy', value: 'compact', configOperation: AlterConfigOp.SET };
  await world.within(alterConfigs(world.client, { type: ConfigResourceType.BROKER, name: '' }, [change]));
  await world.run(MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('partitions cannot be added to the remote log metadata topic, because its existing records could then no longer be found', async () => {
  const world = await TieredCluster.start();
  await world.write(9);
  await world.tiered();
  const request = { topics: [{ name: '__remote_log_metadata', count: 50, assignments: null }], timeoutMs: 1000 };
  const { results } = await world.within((await world.within(world.client.any())).send(CREATE_PARTITIONS, request));
  world.restart(world.leader());
  await world.run(MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
  expect(results[0]!.errorCode).toBe(ErrorCode.INVALID_REQUEST);
});

it('the remote log metadata topic cannot be deleted while any topic is tiered, even by force', async () => {
  const world = await TieredCluster.start();
  await world.write(9);
  await world.tiered();
  const link = await world.within(world.client.any());
  const remove = async (name: string): Promise<number> => {
    const request = { topics: [{ name }], timeoutMs: 1000, isForced: true };
    return (await world.within(link.send(api.deleteTopics, request))).responses[0]!.errorCode;
  };
  expect(await remove('__remote_log_metadata')).toBe(ErrorCode.INVALID_REQUEST);
  expect(await world.readAll()).toEqual(world.written[0]);
  expect([await remove(TOPIC), await remove('__remote_log_metadata')]).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
});

it('records cannot be deleted from the remote log metadata topic', async () => {
  const world = await TieredCluster.start();
  await world.write(9);
  await world.tiered();
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, offset: -1 }));
  const request = { topics: [{ name: '__remote_log_metadata', partitions }], timeoutMs: 1000 };
  const { topics } = await world.within((await world.within(world.client.any())).send(api.deleteRecords, request));
  world.restart(world.leader());
  await world.run(MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
  expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
});

it('resetting a broker immediately deletes all of its objects from remote storage, without a grace period', async () => {
  const world = await TieredCluster.start({ settings: { 'samsa.remote.storage.delete.grace.ms': '0' } });
  await world.write(9);
  await world.tiered();
  await world.within(world.leader().broker.reset());
  await world.run(2 * MINUTE_MS);
  expect(world.store.objects.size).toBe(0);
});

it('a corrupt time index does not cause a remote segment to expire early', async () => {
  const world = await TieredCluster.start();
  world.store.faults.unreachable = true;
  await world.write(5);
  await world.run(1000);
  await damage(world, world.leader().machine, `${FIRST_SEGMENT}.timeindex`, (bytes) => bytes.writeBigInt64BE(1000n));
  world.restart(world.leader());
  await world.until('it has stopped', () => !world.machines[0]!.isRunning, MINUTE_MS);
  world.store.heal();
  await world.run(2 * MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('a corrupt segment is not uploaded while the replica with the intact records is offline', async () => {
  const settings = { 'rlmm.config.remote.log.metadata.topic.min.isr': '1' };
  const world = await TieredCluster.start({ brokers: 3, configs: { 'min.insync.replicas': '1' }, settings });
  await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas: [2, 3] }]));
  await world.run(10_000);
  await world.write(3);
  const damaged = world.leader();
  const intact = world.node(5 - damaged.id);
  intact.machine.kill();
  await world.until('the leader is alone', () => world.registration().isr.length === 1, MINUTE_MS);
  await damage(world, damaged.machine, `${FIRST_SEGMENT}.log`, (bytes) => bytes.fill(0, 400, 410));
  world.crash(damaged.machine, false);
  await world.run(MINUTE_MS);
  // The controller waits for the intact replica (ADR 0089), so the damaged replica can become leader only through an
  // election forced by an operator.
  expect(world.registration().leader).toBe(-1);
  await world.within(electLeaders(world.client, 'unclean', [{ topic: TOPIC, partition: 0 }]));
  await world.run(1000);
  await world.write(3);
  await world.run(MINUTE_MS);
  world.start(intact.machine);
  await world.run(MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
  expect(world.stored()).toEqual([0]);
});

it('segment files are deleted in order, so a crash leaves no gap that readers would skip', async () => {
  const world = await TieredCluster.start({ configs: { 'local.retention.bytes': '-1' } });
  await world.write(33);
  await world.run(1000);
  const { disk } = world.leader().machine;
  const files = () => disk.startup.list('/data/orders-0').flatMap(({ name }) => (name.endsWith('.log') ? name : []));
  const all = files().sort();
  await world.alter({ 'local.retention.bytes': '1' });
  const isDone = (): boolean => {
    const left = files().sort();
    expect(left).toEqual(all.slice(-left.length));
    return left.length === 1;
  };
  await world.until('one file is left', isDone, 2 * MINUTE_MS);
});

it('a previously compacted topic is tiered even though some of its segments are empty', async () => {
  const local = { 'remote.storage.enable': 'false', 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' };
  const world = await TieredCluster.start({ configs: local });
  for (const key of 'abcdxxxxxxxxe') {
    const record = { key: Buffer.from(key), value: Buffer.alloc(200), timestamp: Math.floor(world.time.now()) };
    await world.append(() => buildBatch([record]));
  }
  await world.run(MINUTE_MS);
  const kept = await world.readAll();
  expect([...kept.keys()]).toEqual([0, 1, 2, 3, 11, 12]);
  await world.alter({ 'remote.storage.enable': 'true', 'cleanup.policy': 'delete' });
  await world.run(1000);
  expect(world.stored()).toEqual([0, 8]);
  await world.tiered();
  expect(await world.readAll()).toEqual(kept);
});
