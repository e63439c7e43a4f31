/** Tests that a broker with default settings is durable. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { MemoryFile } from '../../src/common/platform/files/memory-file.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { brokerConfig, OneBroker } from './one-broker.ts';

const PARTITIONS = 50;

it.each([
  ['small', 100],
  ['large', 20_000],
])('a Produce request with %s batches for 50 partitions causes only one or two flushes', async (_, valueBytes) => {
  const world = new OneBroker(1);
  await world.boot(brokerConfig());
  // Make the disk large enough that it does not limit the size of the journal.
  world.machine.disk.capacityBytes = 100 * 1024 ** 3;
  await world.createTopics([{ name: 'orders', numPartitions: PARTITIONS }]);
  const link = await world.finish(world.newClient().any());
  const topicId = world.broker.replicas.get({ topic: 'orders', partition: 0 }).topicId;
  const produce = async (): Promise<void> => {
    const records = batch(['v'.repeat(valueBytes)]);
    const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({ index, records }));
    const request = { acks: -1, timeoutMs: 5000, topicData: [{ name: 'orders', topicId, partitionData }] };
    const { responses } = await world.finish(link.send(api.produce, request));
    expect(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode)).toEqual(Array(PARTITIONS).fill(0));
  };
  // Produce once before counting flushes, because the first append to a log also flushes its topic ID.
  await produce();
  const flush = vi.spyOn(MemoryFile.prototype, 'flush');
  onTestFinished(() => flush.mockRestore());
  for (let request = 0; request < 3; request++) {
    flush.mockClear();
    await produce();
    expect([1, 2]).toContain(flush.mock.calls.length);
  }
});
