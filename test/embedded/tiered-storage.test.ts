/**
 * Checks that setting only `samsa.remote.storage` makes a real broker move the data of new topics to remote storage,
 * and that every kind of reader can read those records.
 */
import { expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const EARLIEST_LOCAL = -4n;

it('records that exist only in remote storage can be read through the embedded API, over HTTP and by share groups', async () => {
  const broker = await startBroker({
    configs: {
      'http.listeners': 'http://127.0.0.1:0',
      'samsa.remote.storage': 'file:///bucket',
      'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
    },
  });
  onTestFinished(() => broker.close());
  await broker.createTopic('orders', {
    numPartitions: 1,
    configs: { 'internal.segment.bytes': 1024, 'local.retention.bytes': 1 },
  });
  const values = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(600));
  for (const value of values) await broker.produce('orders', { value });
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: EARLIEST_LOCAL }] }];
  await broker.waitFor(async () => {
    const result = await broker.client.request(api.listOffsets, 9, { replicaId: -1, topics });
    expect(result.topics[0]!.partitions[0]!.offset).toBe(3);
  }, POLL_TIMEOUT_MS);

  expect((await broker.records('orders')).map(({ value }) => String(value))).toEqual(values);
  const response = await fetch(`${broker.httpUrl}/consume?topic=orders&partition=0&offset=0&max=1&wait=30000`);
  expect(await response.text()).toContain(values[0]);
  const refusal = await fetch(`${broker.httpUrl}/topics/__remote_log_metadata`, { method: 'DELETE' });
  expect(await refusal.text()).toContain('would lose the index of tiered records');
  const delivered: string[] = [];
  broker.queue('orders').process(({ value }) => void delivered.push(String(value)));
  await broker.waitFor(() => expect([...delivered].sort()).toEqual(values), POLL_TIMEOUT_MS);
});
