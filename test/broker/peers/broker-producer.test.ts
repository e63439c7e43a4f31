/** Tests that a broker's own writes do not wait for clients' batches (ADR 0008). */
import { expect, onTestFinished, test, vi } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { Reject, startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

/** Starts a broker with the topic `dlq.t`. `block` sends it a batch whose validation lasts until the test ends. */
async function start() {
  const broker = await startBroker();
  const client = await RawClient.connect(broker.port);
  const release = new AbortController();
  onTestFinished(async () => {
    release.abort();
    vi.restoreAllMocks();
    client.close();
    await broker.close();
  });
  await broker.createTopic('dlq.t', { numPartitions: 1, configs: { 'errors.deadletterqueue.group.enable': true } });
  const block = () =>
    new Promise<void>((blocked) => {
      vi.spyOn(InlineExecutor.prototype, 'run').mockImplementationOnce(() => {
        blocked();
        return new Promise((resolve) => release.signal.addEventListener('abort', () => resolve('unchanged')));
      });
      const records = buildBatch([{ timestamp: 0, key: null, value: Buffer.alloc(1e6) }], { compression: 'gzip' });
      const topicData = [{ name: 'dlq.t', partitionData: [{ index: 0, records }] }];
      client.request(api.produce, 9, { acks: 1, timeoutMs: NEVER_MS, topicData }).catch(() => {});
    });
  return { broker, block };
}

test("a delayed message does not wait for a client's slow batch", async () => {
  const { broker, block } = await start();
  await broker.produce('dlq.t', { value: 'due', delayMs: 3_600_000 });
  await block();
  await broker.clock.advance(3_600_000);
  expect(`${(await broker.waitForRecords('dlq.t', 1, POLL_TIMEOUT_MS))[0]!.value}`).toBe('due');
});

test("a dead letter does not wait for a client's slow batch", async () => {
  const { broker, block } = await start();
  await broker.createTopic('jobs');
  await block();
  await broker.produce('jobs', { value: 'job' });
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.t' });
  jobs.process(() => Promise.reject(new Reject('no'))).on('failed', () => {});
  expect(`${(await broker.waitForRecords('dlq.t', 1, POLL_TIMEOUT_MS))[0]!.value}`).toBe('job');
});

test("a transaction marker does not wait for a client's slow batch", async () => {
  const { broker, block } = await start();
  await block();
  const topics = [{ name: 'dlq.t', partitionIndexes: [0] }];
  const markers = [{ producerId: 5, producerEpoch: 0, transactionResult: true, coordinatorEpoch: 0, topics }];
  const response = await broker.client.request(api.writeTxnMarkers, 1, { markers });
  expect(response.markers[0]!.topics[0]!.partitions).toMatchObject([{ errorCode: 0 }]);
});
