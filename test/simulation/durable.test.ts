/** Tests that a broker with default settings is durable. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { allBatches } from '../../protocol/records/batch.ts';
import { MemoryFile } from '../../src/common/platform/files/memory-file.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { bytesOf } from './cluster/replica-watch.ts';
import { brokerConfig, OneBroker } from './one-broker.ts';
import { TransactionalProducer } from './transactions/transactional-producer.ts';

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

it.each([1, 2] as const)(
  'the completion of a transaction shares its flush with the start of the next (transaction.version %i)',
  async (transactionVersion) => {
    const world = new OneBroker(1);
    await world.boot(brokerConfig({ 'transaction.state.log.num.partitions': '1' }));
    await world.createTopics([{ name: 'orders', numPartitions: 1 }]);
    const options = { transactionalId: 'shop', transactionTimeoutMs: 60_000, retryTimeoutMs: 10_000 };
    const producer = new TransactionalProducer(world.newClient(), { ...options, transactionVersion });
    await world.finish(producer.init());
    await world.finish(producer.send({ topic: 'orders', partition: 0 }, ['first']));

    // The marker waits for its flush until the next transaction's request has arrived.
    const { log } = world.broker.replicas.get({ topic: 'orders', partition: 0 });
    world.broker.replicas.onPartitionChange(() => {
      if (log.logEndOffset === 2 && log.durableOffset === 1) world.machine.stallDisk('flushes');
    });
    expect(await world.finish(producer.commit())).toBe('committed');
    const sent = producer.send({ topic: 'orders', partition: 0 }, ['second']);
    await world.run(10);
    world.machine.resumeDisk();
    await world.finish(sent);

    // EMPTY, ONGOING, PREPARE_COMMIT, and then COMPLETE_COMMIT with ONGOING.
    const written = allBatches(bytesOf(world.machine.disk, '__transaction_state-0')!);
    expect(written.map(({ count }) => count)).toEqual([1, 1, 1, 2]);
  },
);
