import { expect, onTestFinished, test } from 'vitest';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { readPart, STORED_BATCHES, scan } from '../../../src/client/consume/scan.ts';
import { TransactionalProducer } from '../../../src/client/transactions/transactional-producer.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const PLACE = { topic: 't', partition: 0 };

/** A partition with five batches of one record each. */
async function withRecords() {
  const { broker } = await startTestBroker();
  const client = broker.localClient();
  onTestFinished(() => client.close());
  for (const value of 'abcde') await client.produce('t', [{ partition: 0, value }]);
  return client;
}

test('a scan passes over the records that are deleted while it runs', async () => {
  const { cluster } = await withRecords();
  const parts = [];
  for await (const { messages, nextOffset } of scan(cluster, { ...PLACE, offset: 0 }, 4, { maxMessages: 1 })) {
    parts.push([messages.map(({ value }) => String(value)).join(), nextOffset]);
    if (nextOffset === 1) await deleteRecords(cluster, [PLACE], 3);
  }
  expect(parts).toEqual([
    ['a', 1],
    ['', 3],
    ['d', 4],
  ]);
});

test('a read that cannot advance fails with a retriable error', async () => {
  const { cluster } = await withRecords();
  await new TransactionalProducer('open').run(cluster, async (transaction) => {
    await transaction.send('t', [{ partition: 0, value: 'f' }]);
    const read = readPart(cluster, { ...PLACE, offset: 5 }, { isolation: 'read_committed' });
    await expect(read).rejects.toMatchObject({ error: 'OFFSET_NOT_AVAILABLE' });
  });
});

test('an offset beyond the end is not taken for a deleted one', async () => {
  const { cluster } = await withRecords();
  await expect(readPart(cluster, { ...PLACE, offset: 6 })).rejects.toMatchObject({ error: 'OFFSET_OUT_OF_RANGE' });
});

test('a copy gets the stored batches, and does not wait for a deleted topic', async () => {
  const client = await withRecords();
  const read = () => readPart(client.cluster, { ...PLACE, offset: 3 }, STORED_BATCHES);
  expect((await read()).batches?.map(({ baseOffset }) => baseOffset)).toEqual([3, 4]);
  await client.deleteTopics(['t']);
  await expect(read()).rejects.toThrow('there is no topic t');
});
