/** Checks that records in remote storage can be read in the same way as local records. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import * as api from '../../support/apis.ts';
import { reassign } from '../../support/reassign.ts';
import { MINUTE_MS, TieredCluster, TOPIC } from './tiered-cluster.ts';

const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;

it('sealed segments move to the store, and are found by offset and timestamp, even after a restart', async () => {
  const world = await TieredCluster.start();
  expect(await world.offset(LATEST_TIERED)).toBe(-1);
  expect(await world.offset(EARLIEST_PENDING_UPLOAD)).toBe(0);
  const first = Math.floor(world.time.now()) - 1000;
  await world.write(14, { timestamp: (at) => (at === 6 ? first + 500 : first + 10 * at) });
  await world.tiered();
  for (const suffix of ['.log', '.indexes', '.rsm-manifest']) expect(world.stored(suffix)).toEqual([0, 4, 8]);

  for (const stop of [() => {}, () => world.restart(world.leader()), () => world.crash(world.machines[0]!, false)]) {
    stop();
    await world.run(40_000);
    expect(await world.readAll()).toEqual(world.written[0]);
    const offsets = [];
    const asked = [EARLIEST_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD, MAX_TIMESTAMP];
    for (const timestamp of [...asked, first + 45, first + 125, first + 501]) {
      offsets.push(await world.offset(timestamp));
    }
    expect(offsets).toEqual([0, 12, 11, 12, 6, 5, 6, -1]);
  }
  expect(world.stored()).toEqual([0, 4, 8]);
});

it('one fetch returns remote records from several partitions', async () => {
  const world = await TieredCluster.start({ partitions: 3 });
  for (const partition of [0, 1, 2]) await world.write(5, { partition });
  for (const partition of [0, 1, 2]) await world.tiered(partition);
  const found = await world.fetch([0, 1, 2]);
  expect(found.map(({ values }) => values.length)).toEqual([4, 3, 2]);
});

it('slow remote storage does not delay a fetch of local records, and a later fetch returns the remote records', async () => {
  const world = await TieredCluster.start({ partitions: 2 });
  await world.write(5);
  await world.write(1, { partition: 1 });
  await world.tiered();
  world.store.faults.latencyMs = 1000;
  const startMs = world.time.monotonic();
  const [old, fresh] = await world.fetch([0, 0], { maxWaitMs: 500 });
  expect([old!.errorCode, old!.values.length, fresh!.values.length]).toEqual([ErrorCode.NONE, 0, 1]);
  expect(world.time.monotonic() - startMs).toBeLessThan(20);
  await world.run(7000);
  // The remote read has completed, so this fetch returns records from both partitions without waiting.
  expect((await world.fetch([0, 0])).map(({ values }) => values.length)).toEqual([4, 1]);
  expect(await world.metric('remotefetchrequests_total')).toBe(1);
});

it('a consumer that fetches infrequently still receives remote records, even if another partition always has new records', async () => {
  const world = await TieredCluster.start({ partitions: 2 });
  await world.write(5);
  await world.write(1, { partition: 1 });
  await world.tiered();
  const counts = async () => (await world.fetch([0, 0])).map(({ values }) => values.length);
  expect(await counts()).toEqual([0, 1]);
  await world.run(MINUTE_MS);
  expect(await counts()).toEqual([4, 1]);
});

it('a fetch returns local records without waiting for the store, even if another reader has just read the same remote records', async () => {
  const world = await TieredCluster.start({ partitions: 2 });
  await world.write(5);
  await world.write(1, { partition: 1 });
  await world.tiered();
  expect((await world.fetch([0]))[0]!.values).toHaveLength(4);
  expect((await world.fetch([0, 0])).map(({ values }) => values.length)).toEqual([0, 1]);
});

it('a fetch that has already read remote records does not discard them in order to wait for more bytes', async () => {
  const world = await TieredCluster.start();
  await world.write(5);
  await world.tiered();
  world.store.faults.latencyMs = 1000;
  const fetch = async () => (await world.fetch([0], { maxWaitMs: 500, minBytes: 2 << 20 }))[0]!.values;
  expect(await fetch()).toHaveLength(0);
  await world.run(7000);
  expect(await fetch()).toHaveLength(4);
});

it('an in-process reader does not mistake a slow store for the end of the partition', async () => {
  const world = await TieredCluster.start();
  await world.write(5);
  await world.tiered();
  world.store.faults.latencyMs = 1000;
  const partitions = [{ topic: TOPIC, partition: 0, offset: 0 }];
  const [fetched] = await world.within(world.leader().broker.localClient().fetch({ partitions }));
  expect(fetched!.messages.map(({ offset }) => offset)).toEqual([0, 1, 2, 3]);
});

it('an in-process reader does not mistake a leader failure during a slow remote read for the end of the partition', async () => {
  const world = await TieredCluster.start();
  await world.write(5);
  await world.tiered();
  world.store.faults.latencyMs = 1000;
  const original = Cluster.prototype.toLeader;
  const spy = vi.spyOn(Cluster.prototype, 'toLeader').mockImplementation(function (this: Cluster, ...request) {
    if (request[2][0].name !== 'ListOffsetsRequest') return original.apply(this, request);
    spy.mockRestore();
    return Promise.reject(new ConnectionError('planted'));
  });
  onTestFinished(() => spy.mockRestore());
  const partitions = [{ topic: TOPIC, partition: 0, offset: 0 }];
  const [fetched] = await world.within(new Fetcher(world.client).fetch({ partitions }));
  expect(fetched!.messages.map(({ offset }) => offset)).toEqual([0, 1, 2, 3]);
});

it('a partition serves only its local records until its remote log metadata is loaded', async () => {
  const settings = { 'rlmm.config.remote.log.metadata.topic.replication.factor': '1' };
  const world = await TieredCluster.start({ brokers: 2, settings });
  await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas: [1] }]));
  await world.run(1000);
  const onSecond = [0, 1].map((partitionIndex) => ({ partitionIndex, replicas: [2] }));
  await world.within(reassign(world.client, '__remote_log_metadata', onSecond));
  const hasMoved = () => [0, 1].every((at) => !world.node(1).broker.replicas.find('__remote_log_metadata', at));
  await world.until('only the second broker has the metadata', hasMoved, MINUTE_MS);
  await world.write(5);
  await world.tiered();
  await world.run(1000);
  world.node(2).machine.kill();
  world.crash(world.node(1).machine, false);
  await world.run(MINUTE_MS);
  expect((await world.fetch([0]))[0]!.errorCode).toBe(ErrorCode.REPLICA_NOT_AVAILABLE);
  expect((await world.fetch([4]))[0]!.values).toHaveLength(1);
  world.start(world.machines[1]!);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('a timestamp lookup times out after remote.list.offsets.request.timeout.ms', async () => {
  const world = await TieredCluster.start({ settings: { 'remote.list.offsets.request.timeout.ms': '1000' } });
  await world.write(5);
  await world.tiered();
  world.store.faults.unreachable = true;
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: 1n }] }];
  const broker = await world.within(world.client.any());
  const response = await world.within(broker.send(api.listOffsets, { replicaId: -1, topics }, { maxVersion: 9 }));
  expect(response.topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.REQUEST_TIMED_OUT);
});

it('remote lookups run concurrently, share one deadline, and do not make local lookups time out', async () => {
  const remote = 18;
  const settings = { 'remote.list.offsets.request.timeout.ms': '1000' };
  const world = await TieredCluster.start({ partitions: remote + 2, settings });
  for (let partition = 0; partition < remote; partition++) await world.write(5, { partition });
  for (let partition = 0; partition < remote; partition++) await world.tiered(partition);
  await world.write(1, { partition: remote });
  world.store.faults.latencyMs = 10_000;
  const partitions = Array.from({ length: remote + 2 }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: partitionIndex <= remote ? 1n : BigInt(EARLIEST_TIMESTAMP),
  }));
  const broker = await world.within(world.client.any());
  const startMs = world.time.now();
  const request = { replicaId: -1, topics: [{ name: TOPIC, partitions }] };
  const sent = broker.send(api.listOffsets, request, { maxVersion: 9 });
  await world.run(500);
  expect((await world.within(sent)).topics[0]!.partitions).toMatchObject([
    ...Array(remote).fill({ errorCode: ErrorCode.REQUEST_TIMED_OUT }),
    ...Array(2).fill({ errorCode: ErrorCode.NONE, offset: 0 }),
  ]);
  expect(world.time.now() - startMs).toBeLessThan(1500);
});

it('a remote storage failure causes a retriable error and does not take the local disk offline', async () => {
  const world = await TieredCluster.start();
  await world.write(5);
  await world.tiered();
  world.store.faults.lostBefore = 1;
  expect((await world.fetch([0]))[0]!.errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
  expect(await world.metric('remotefetcherrors_total')).toBe(1);
  world.store.heal();
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('remote reads use at most half of the fetch memory, and release that memory when they finish', async () => {
  const world = await TieredCluster.start({ partitions: 8, settings: { 'samsa.fetch.max.in.flight.bytes': '8000' } });
  const partitions = [0, 1, 2, 3, 4, 5, 6, 7];
  for (const partition of partitions) await world.write(5, { partition });
  for (const partition of partitions) await world.tiered(partition);
  world.store.faults.latencyMs = 1000;
  await world.fetch(partitions.map(() => 0));
  // Three reads of 1,000 bytes each are in progress. A fourth does not start, so that the remaining memory is left for
  // other clients.
  expect(await world.metric('samsa_network_fetched_bytes')).toBe(3000);
  await world.run(20_000);
  expect(await world.metric('samsa_network_fetched_bytes')).toBe(0);
});

it('a follower also serves remote records', async () => {
  const world = await TieredCluster.start({ brokers: 2 });
  await world.write(9);
  const follower = world.nodes.find((node) => node !== world.leader())!;
  await world.until('the follower has deleted its copies', () => world.log(follower).localStartOffset === 8, 60_000);
  expect(await world.readAll(follower)).toEqual(world.written[0]);
});
