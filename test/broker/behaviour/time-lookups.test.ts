import { expect, onTestFinished, test, vi } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { Log } from '../../../src/broker/log/log.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const MAX_SEARCHES = 4;

test("pipelined requests for many partitions start few searches, and do not hold up their client's other connections", async () => {
  const samsa = await startTestBroker();
  const client = await samsa.connect();
  const other = await samsa.connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 50, replicationFactor: 1 }] });
  const ask = (connection: typeof client, length: number, timestamp: bigint) => {
    const partitions = Array.from({ length }, (_, partitionIndex) => ({ partitionIndex, timestamp }));
    return connection.request(api.listOffsets, 7, { replicaId: -1, topics: [{ name: 'orders', partitions }] });
  };
  let release = (): void => {};
  const released = new Promise<null>((resolve) => {
    release = () => resolve(null);
  });
  const started = vi.spyOn(Log.prototype, 'offsetForTimestamp').mockImplementation(() => released);
  onTestFinished(() => started.mockRestore());
  onTestFinished(release);

  const all = Promise.all(Array.from({ length: 3 }, () => ask(client, 50, 1n)));
  await expect.poll(() => started.mock.calls.length >= MAX_SEARCHES).toBe(true);
  expect((await ask(other, 1, -1n)).topics[0]!.partitions).toMatchObject([{ errorCode: ErrorCode.NONE, offset: 0 }]);
  expect(started.mock.calls.length).toBe(MAX_SEARCHES);

  const small = ask(other, 1, 2n);
  await expect.poll(() => started.mock.calls.length > MAX_SEARCHES).toBe(true);
  release();
  await small;
  for (const { topics } of await all) {
    expect(topics[0]!.partitions).toMatchObject(Array(50).fill({ errorCode: ErrorCode.NONE, offset: -1 }));
  }
  expect(started.mock.calls.length).toBe(151);
});
