import { expect, it } from 'vitest';
import { ConfigResourceType, LATEST_TIMESTAMP } from '../../protocol/constants.ts';
import { describeConfigs } from '../../src/client/resources/configs.ts';
import { BrokerCluster } from './broker-cluster.ts';

it('an in-process client produces to and fetches from partitions on all brokers', async () => {
  const ids = [1, 2, 3];
  const world = new BrokerCluster(1);
  await world.boot(ids);
  const client = world.nodes[0]!.broker.localClient();
  await world.finish(client.createTopics([{ name: 't', numPartitions: 6, replicationFactor: 1 }]));
  // The other brokers may still be creating their logs, and `produce` does not retry.
  await world.run(100);
  const { partitions } = await world.finish(client.topicMetadata('t'));
  expect(new Set(partitions.map(({ leaderId }) => leaderId))).toEqual(new Set(ids));
  const messages = partitions.map(({ partitionIndex: partition }) => ({ partition, value: `to ${partition}` }));
  const outcomes = await world.finish(client.produce('t', messages));
  expect(outcomes.map(({ error, offset }) => error ?? offset)).toEqual(messages.map(() => 0));

  const values = async (offset: number, maxWaitMs?: number) => {
    // Only partition 4 receives further messages, so the fetch positions of the other partitions stop at offset 1.
    const positions = messages.map(({ partition }) => ({
      topic: 't',
      partition,
      offset: partition === 4 ? offset : Math.min(offset, 1),
    }));
    const fetched = await client.fetch({ partitions: positions, ...(maxWaitMs === undefined ? {} : { maxWaitMs }) });
    return fetched.flatMap((each) => each.messages.map(({ value }) => String(value))).sort();
  };
  expect(await world.finish(values(0))).toEqual(messages.map(({ value }) => value));
  // The fetch returns a new message as soon as it arrives, without waiting for the other leaders, which have no new
  // data.
  for (const offset of [1, 2, 3]) {
    const waiting = values(offset, 60_000);
    await world.run(100);
    await world.finish(client.produce('t', [{ partition: 4, value: `later ${offset}` }]));
    const writtenMs = world.time.monotonic();
    expect(await world.finish(waiting)).toEqual([`later ${offset}`]);
    expect(world.time.monotonic() - writtenMs).toBeLessThan(100);
  }
  const ends = messages.map(({ partition }) => client.listOffset('t', partition, LATEST_TIMESTAMP));
  expect(await world.finish(Promise.all(ends))).toEqual([1, 1, 1, 1, 4, 1]);

  const last = { type: ConfigResourceType.BROKER, name: '3' };
  const configs = await world.finish(describeConfigs(client.cluster, last, { keys: ['node.id'] }));
  expect(configs).toMatchObject([{ value: '3' }]);
  await client.close();
});
