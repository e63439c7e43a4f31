/**
 * Tests delayed messages on two brokers: producers that do not wait for a response, clock jumps, quotas and delivery
 * latency.
 */
import { expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { allBatches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { FollowerProgress } from '../../../src/broker/replication/follower-progress.ts';
import { SchedulerShard } from '../../../src/broker/scheduler/scheduler-shard.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import * as api from '../../support/apis.ts';
import { UNFLUSHED } from '../broker-cluster.ts';
import { ObservedCluster } from '../observed-cluster.ts';

const SETTINGS = { 'share.coordinator.state.topic.replication.factor': '2', 'metadata.max.idle.interval.ms': '0' };
const DAY_MS = 86_400_000;
const GRACE_MS = 15_000;

it.each([0, 1, -1])('a record that is scheduled with acks=%i and a timeout of 0 is delivered', async (acks) => {
  const world = await ObservedCluster.start([1, 2], SETTINGS);
  const link = await world.finish(world.client.at({ host: 'node1', port: 9092 }));
  const headers = [{ key: 'samsa-delay-ms', value: Buffer.from('100') }];
  const batch = buildBatch([{ timestamp: 0, key: null, value: Buffer.from('later'), headers }]);
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batch }] }];
  // There is no response with acks=0, and acks=all cannot succeed with a timeout of 0.
  const sent = link.send(api.produce, { acks, timeoutMs: 0, topicData }, { maxVersion: 12 }).catch(() => undefined);
  await world.run(3000);
  if (acks === 1) expect((await sent)?.responses[0]?.partitionResponses[0]?.errorCode).toBe(ErrorCode.NONE);
  expect(await world.metric('samsa_scheduler_delivered_total')).toBe(1);
});

it.each([
  ['Samsa', 'NONE'],
  ['Kafka', 'POLICY_VIOLATION'],
] as const)('with a %s follower, an idempotent batch with a schedule header gets %s', async (follower, error) => {
  const { fetched } = FollowerProgress.prototype;
  const fetches = vi.spyOn(FollowerProgress.prototype, 'fetched');
  onTestFinished(() => fetches.mockRestore());
  fetches.mockImplementation(function (this: FollowerProgress, fetch, nowMs) {
    fetched.call(this, follower === 'Kafka' ? { ...fetch, isSamsa: false } : fetch, nowMs);
  });
  const world = await ObservedCluster.start([1, 2], SETTINGS);
  await world.finish(new Producer(world.client).send('orders', [{ value: 'replicated' }]));
  const link = await world.finish(world.client.at({ host: 'node1', port: 9092 }));
  const headers = [{ key: 'samsa-delay-ms', value: Buffer.from(String(DAY_MS)) }];
  const producer = { producerId: 7_000_000, producerEpoch: 0, baseSequence: 0 };
  const batch = buildBatch([{ timestamp: 0, key: null, value: null, headers }], producer);
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batch }] }];
  const sent = link.send(api.produce, { acks: -1, timeoutMs: 10_000, topicData }, { maxVersion: 12 });
  expect((await world.finish(sent)).responses[0]?.partitionResponses[0]?.errorCode).toBe(ErrorCode[error]);
  expect(world.log(1).logEndOffset).toBe(error === 'NONE' ? 2 : 1);
});

it.each([
  { skewMs: 8 * DAY_MS, deliveredWithinMs: 2000 },
  { skewMs: -DAY_MS, deliveredWithinMs: 2000 },
  // Correcting the clock makes it jump forward, which starts the grace period.
  { skewMs: -8 * DAY_MS, deliveredWithinMs: GRACE_MS + 2000 },
])(
  "no message is delivered early or lost if the scheduler's clock jumps by $skewMs ms",
  async ({ skewMs, deliveredWithinMs }) => {
    const world = await ObservedCluster.start([1, 2], { ...SETTINGS, 'samsa.clock.jump.grace.ms': String(GRACE_MS) });
    const producer = new Producer(world.client);
    const { clock } = world.client.ports;
    await world.finish(
      producer.send('orders', [
        { value: 'delay', delayMs: 10_000 },
        { value: 'time', at: clock.now() + 10_000 },
      ]),
    );
    const { machine } = world.nodes.find(({ broker }) =>
      [...broker.replicas.all()].some(
        ({ name, isLeader, log }) => name.startsWith('__scheduled_messages') && isLeader && log.logEndOffset > 0,
      ),
    )!;
    machine.clockSkewMs = skewMs;
    await world.run(9000);
    expect(world.log(1).logEndOffset).toBe(0);
    machine.clockSkewMs = 0;
    await world.run(500);
    expect(world.log(1).logEndOffset).toBe(0);
    await world.run(deliveredWithinMs);
    expect(world.log(1).logEndOffset).toBe(2);
  },
);

it('jobs that became due while a virtual machine slept are delivered when its clock jumps', async () => {
  const world = await ObservedCluster.start([1, 2], SETTINGS);
  await world.finish(new Producer(world.client).send('orders', [{ value: 'job', delayMs: DAY_MS / 4 }]));
  for (const { machine } of world.nodes) machine.clockSkewMs = DAY_MS / 2;
  await world.run(15_000);
  expect(world.log(1).logEndOffset).toBe(1);
});

it('brokers are exempt from client quotas when they store and deliver delayed messages', async () => {
  const world = await ObservedCluster.start([1, 2], SETTINGS);
  const link = await world.finish(world.client.any());
  const ops = [{ key: 'producer_byte_rate', value: 1, remove: false }];
  const entries = ['broker-1', 'broker-2'].map((entityName) => ({
    entity: [{ entityType: 'client-id', entityName }],
    ops,
  }));
  await world.finish(link.send(api.alterClientQuotas, { entries }));
  await world.finish(world.createTopic(world.node(1), 'events', 2, {}, 6));
  const messages = [0, 1, 2, 3, 4, 5].flatMap((partition) =>
    [100, 500].map((delayMs) => ({ value: Buffer.alloc(1000), partition, delayMs })),
  );
  await world.finish(new Producer(world.client).send('events', messages));
  await world.run(2000);
  expect(await world.metric('samsa_scheduler_delivered_total')).toBe(12);
});

it('a steady stream of due messages is delivered on time, in a small number of batches', async () => {
  // Flushes would add to the delay that the scheduler causes.
  const world = await ObservedCluster.start([1, 2], { ...SETTINGS, ...UNFLUSHED });
  const firstMs = world.client.ports.clock.now() + 3000;
  const messages = Array.from({ length: 1000 }, (_, n) => ({ value: 'v', at: firstMs + n }));
  await world.finish(new Producer(world.client).send('orders', messages));
  await world.run(5000);
  const read = await world.finish(world.log(1).read(0, { maxBytes: 1e6, minOneMessage: true, isolation: 'logEnd' }));
  const delivered = allBatches(Buffer.concat(read.records));
  const lateness = delivered.flatMap((batch) => [...records(batch)]).map(({ timestamp }, n) => timestamp - firstMs - n);
  expect(lateness).toHaveLength(1000);
  expect(Math.min(...lateness)).toBeGreaterThanOrEqual(0);
  expect(Math.max(...lateness)).toBeLessThan(50);
  expect(delivered.length).toBeLessThan(50);
});

it('a message is prefetched once, shortly before it is due, and is delivered even if that fails', async () => {
  const prefetch = vi.spyOn(SchedulerShard.prototype, 'prefetch').mockRejectedValue(new Error('EIO'));
  onTestFinished(() => prefetch.mockRestore());
  const world = await ObservedCluster.start([1, 2], SETTINGS);
  await world.finish(new Producer(world.client).send('orders', [{ value: 'later', delayMs: 10_000 }]));
  await world.run(5000);
  expect(prefetch).not.toHaveBeenCalled();
  await world.run(4500);
  expect(prefetch).toHaveBeenCalledOnce();
  expect(world.log(1).logEndOffset).toBe(0);
  await world.run(1000);
  expect(world.log(1).logEndOffset).toBe(1);
});

it('messages that are stored in one batch are prefetched with one read', async () => {
  const prefetch = vi.spyOn(SchedulerShard.prototype, 'prefetch');
  onTestFinished(() => prefetch.mockRestore());
  const world = await ObservedCluster.start([1, 2], SETTINGS);
  const producer = new Producer(world.client);
  const at = world.client.ports.clock.now() + 10_000;
  const batch = (dueMs: number) => Array.from({ length: 50 }, () => ({ value: 'later', at: dueMs }));
  for (const dueMs of [at + 1, at]) await world.finish(producer.send('orders', batch(dueMs)));
  await world.run(11_000);
  expect(prefetch).toHaveBeenCalledTimes(2);
  expect(world.log(1).logEndOffset).toBe(100);
});
