/** Followers copy a batch while their leader is still flushing it (ADR 0090). */
import { describe, expect, it } from 'vitest';
import { records } from '../../protocol/records/batch.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { SOON_MS, UNFLUSHED } from './broker-cluster.ts';
import { bytesOf, intactBatches } from './cluster/replica-watch.ts';
import { ObservedCluster } from './observed-cluster.ts';

const LEADER = 2;
const FOLLOWER = 3;
const FINDING = 'broker 3 may have lost acknowledged records of 1 partition: orders-0';

function valuesOn({ machines }: ObservedCluster, id: number): string[] {
  const stored = intactBatches(machines[id - 1]!.disk, 'orders-0');
  return stored.flatMap((each) => Array.from(records(each), ({ value }) => String(value)));
}

/** Sends a record while the leader cannot flush, and waits until the follower has flushed it. */
async function sendAhead(world: ObservedCluster, acks: number): Promise<{ errorCode?: number }> {
  const link = await world.finish(world.client.at({ host: `node${LEADER}`, port: 9092 }));
  const endOffset = world.log(LEADER).logEndOffset + 1;
  world.node(LEADER).machine.stallDisk('flushes');
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batch(['ahead']) }] }];
  const outcome: { errorCode?: number } = {};
  link.send(api.produce, { acks, timeoutMs: SOON_MS, topicData }, { maxVersion: 12 }).then(
    ({ responses }) => Object.assign(outcome, responses[0]!.partitionResponses[0]),
    () => {},
  );
  await world.until('the follower has the record', () => world.log(FOLLOWER).logEndOffset === endOffset, SOON_MS);
  await world.run(1000);
  return outcome;
}

it.each([1, -1])('a record with acks=%i is replicated during its flush, and committed after it', async (acks) => {
  const world = await ObservedCluster.start([LEADER, FOLLOWER]);
  await world.produce('first');
  const outcome = await sendAhead(world, acks);
  expect(outcome).toEqual({});
  expect([world.log(LEADER).highWatermark, world.log(FOLLOWER).highWatermark]).toEqual([1, 1]);

  world.node(LEADER).machine.resumeDisk();
  await world.run(1000);
  expect(outcome).toMatchObject({ errorCode: 0, baseOffset: 1 });
  expect([world.log(LEADER).highWatermark, world.log(FOLLOWER).highWatermark]).toEqual([2, 2]);
});

it('a batch whose flush fails after the follower has it is stored once by the retry', async () => {
  const world = await ObservedCluster.start([LEADER, FOLLOWER], {
    'log.dirs': '/metadata,/data',
    'cordoned.log.dirs': '/metadata',
  });
  const producer = new Producer(world.client);
  await world.finish(producer.send('orders', [{ value: 'first' }]));
  const { machine } = world.node(LEADER);
  const failing = world.log(LEADER);
  machine.stallDisk('flushes');
  const sent = producer.send('orders', [{ value: 'ahead' }]);
  await world.until('the follower has the record', () => world.log(FOLLOWER).logEndOffset === 2, SOON_MS);

  machine.disk.inject({ operation: 'sync', path: /^\/data\//, code: 'EIO' });
  machine.resumeDisk();
  expect(await world.finish(sent)).toMatchObject([{ error: null, offset: 1 }]);
  expect([failing.isOffline, failing.highWatermark]).toEqual([true, 1]);
  expect(world.registration.leader).toBe(FOLLOWER);
  expect(valuesOn(world, FOLLOWER)).toEqual(['first', 'ahead']);
});

describe('after a power failure of both replicas', () => {
  /** As Kafka's controller does, this re-elects the last leader without comparing the logs. */
  const SETTINGS = {
    'unclean.leader.election.enable': 'true',
    'min.insync.replicas': '2',
    // The follower then cannot tell from its high watermark which records were committed.
    'replica.high.watermark.checkpoint.interval.ms': '3600000',
  };

  /** Copies the leader's disk, and returns a function that cuts the power and leaves it with that content. */
  function losingFromNow(world: ObservedCluster): () => Promise<void> {
    const [, leader, follower] = world.machines;
    const kept = new MemoryFileSystem({ now: () => 0 });
    kept.copyFrom(leader!.disk);
    return async () => {
      // The follower keeps even its unflushed records, but is no longer eligible.
      follower!.kill();
      follower!.disk.remount();
      await world.run(2000);
      leader!.losePower();
      leader!.resumeDisk();
      leader!.disk.copyFrom(kept);
      await world.run(SOON_MS);
    };
  }

  async function restart(world: ObservedCluster): Promise<void> {
    const [, leader, follower] = world.machines;
    world.start(leader!);
    await world.until('the last leader leads', () => world.registration.leader === LEADER, SOON_MS);
    world.start(follower!);
    await world.untilIsr(2);
    await world.finish(new Producer(world.client).send('orders', [{ value: 'last' }]));
    expect(bytesOf(follower!.disk, 'orders-0')).toEqual(bytesOf(leader!.disk, 'orders-0'));
    expect(world.logged(/leading orders-0 after an unclean election/)).not.toEqual([]);
  }

  it('the follower truncates what a durable leader had not flushed, and reports no loss', async () => {
    const world = await ObservedCluster.start([LEADER, FOLLOWER], SETTINGS);
    await world.produce('first');
    const cutPower = losingFromNow(world);
    await sendAhead(world, -1);
    await cutPower();
    await restart(world);
    expect(valuesOn(world, FOLLOWER)).toEqual(['first', 'last']);
    expect(world.logged(/^info truncating offsets 1 to 1 of orders-0/)).toHaveLength(1);
    expect(await world.findings()).not.toContain(FINDING);

    world.crash(world.node(FOLLOWER).machine, true);
    await world.run(2 * SOON_MS);
    expect(world.log(FOLLOWER)).toMatchObject({ logEndOffset: 2, holeFrom: undefined, hasLostRecords: false });
  });

  it('the follower reports what a leader has lost before it was made durable', async () => {
    const world = await ObservedCluster.start([LEADER, FOLLOWER], { ...SETTINGS, ...UNFLUSHED });
    await world.produce('first');
    await world.finish(world.log(LEADER).flush());
    const cutPower = losingFromNow(world);
    await world.produce('acknowledged');
    await cutPower();
    world.laterSettings = { 'samsa.durable': 'true' };
    await restart(world);
    expect(valuesOn(world, FOLLOWER)).toEqual(['first', 'last']);
    expect(await world.findings()).toContain(FINDING);
  });

  it('the follower reports what a leader that does not flush has lost', async () => {
    const world = await ObservedCluster.start([LEADER, FOLLOWER], { ...SETTINGS, ...UNFLUSHED });
    await world.produce('first');
    const cutPower = losingFromNow(world);
    await world.produce('acknowledged');
    await cutPower();
    await restart(world);
    expect(await world.findings()).toContain(FINDING);
  });

  it('the follower reports what a durable leader has lost with its whole log', async () => {
    const world = await ObservedCluster.start([LEADER, FOLLOWER], SETTINGS);
    const cutPower = losingFromNow(world);
    await world.produce('acknowledged');
    await cutPower();
    await restart(world);
    expect(await world.findings()).toContain(FINDING);
  });
});
