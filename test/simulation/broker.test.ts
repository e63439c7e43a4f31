import { expect, it } from 'vitest';
import { batches } from '../../protocol/records/batch.ts';
import { buildBatch } from '../../protocol/records/builder.ts';
import * as api from '../support/apis.ts';
import { brokerConfig, OneBroker } from './one-broker.ts';

async function startBroker(seed: number): Promise<OneBroker> {
  const world = new OneBroker(seed);
  await world.boot(brokerConfig());
  await world.createTopics([{ name: 'orders', numPartitions: 1 }]);
  return world;
}

it('a topic survives a power failure of its broker, and the simulation is deterministic for a given seed', async () => {
  const run = async (): Promise<number> => {
    const world = await startBroker(1);
    const client = world.newClient();
    await world.finish(client.topic('orders'));
    world.machine.losePower();
    world.start(world.machine);
    const { partitions } = await world.finish(client.topic('orders'));
    expect(partitions.map(({ leaderId }) => leaderId)).toEqual([1]);
    return world.digest;
  };
  expect(await run()).toBe(await run());
});

it('a broker sends records from its segment files to a slow client', async () => {
  const world = await startBroker(2);
  const client = world.newClient();
  const broker = await world.finish(client.broker(1));
  const value = Buffer.alloc(900_000, 'x');
  const batch = buildBatch([{ timestamp: 0, key: null, value }]);
  for (let offset = 0; offset < 8; offset++) {
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: Buffer.from(batch) }] }];
    const { responses } = await world.finish(
      broker.send(api.produce, { acks: -1, timeoutMs: 1000, topicData }, { maxVersion: 12 }),
    );
    expect(responses[0]!.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: offset });
  }
  world.machine.kill();
  world.start(world.machine);
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000_000 }] }];
  const request = { maxWaitMs: 0, minBytes: 1, maxBytes: 10_000_000, topics };
  const fetched = await world.finish(
    client.retrying(async () => (await client.broker(1)).send(api.fetch, request, { maxVersion: 12 })),
  );
  const records = fetched.responses[0]!.partitions[0]!.records!;
  expect([...batches(records)].map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
});
