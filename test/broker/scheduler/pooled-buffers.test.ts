/** The scheduler reads messages from the request's pooled buffer, which the test broker overwrites on release. */
import { expect, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { batches, type NewRecord, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { DELAY_HEADER, SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
import { encodeRequest, type SchedulerRequest } from '../../../src/broker/scheduler/records.ts';
import { MIN_POOLED_BYTES } from '../../../src/common/collections/buffer-pool.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../../src/common/config/system-topics.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const MESSAGES = ['a', 'b'].map((letter) => ({
  key: Buffer.from(letter),
  value: Buffer.alloc(MIN_POOLED_BYTES, letter),
  headers: [{ key: 'trace', value: Buffer.from(letter) }],
}));
const DELAYED = MESSAGES.map((message) => ({
  ...message,
  timestamp: 1000,
  headers: [...message.headers, { key: DELAY_HEADER, value: Buffer.from('0') }],
}));

test('large messages from another broker stay intact while the scheduler verifies their transaction', async () => {
  const client = await (await startTestBroker()).connect();
  const created = await client.request(api.createTopics, 7, {
    topics: [{ name: 'jobs', numPartitions: 1, replicationFactor: 1 }],
  });
  const transactionalId = 'shop';
  await client.request(api.findCoordinator, 3, { key: transactionalId, keyType: 1 });
  const init = () => client.request(api.initProducerId, 2, { transactionalId, transactionTimeoutMs: 600_000 });
  await expect.poll(init).toMatchObject({ errorCode: ErrorCode.NONE });
  const { producerId, producerEpoch } = await init();
  const producer = { transactionalId, producerId, producerEpoch };

  const send = async (name: string, sent: readonly NewRecord[]) => {
    const partitionData = [{ index: 0, records: buildBatch(sent, { baseOffset: SCHEDULER_REQUEST_OFFSET }) }];
    const request = { acks: -1, timeoutMs: NEVER_MS, topicData: [{ name, partitionData }] };
    const { responses } = await client.request(api.produce, 9, request);
    return responses[0]!.partitionResponses[0]!.errorCode;
  };
  // A client's request creates the scheduler's topic.
  expect(await send('jobs', DELAYED)).toBe(ErrorCode.NONE);
  // Act as another broker, because a broker's requests to itself do not use pooled buffers.
  const ask = (request: Partial<SchedulerRequest>) => {
    const value = encodeRequest({ ...request, topicId: created.topics[0]!.topicId });
    return send(SCHEDULED_MESSAGES_TOPIC, [{ timestamp: 1000, key: null, value }]);
  };
  await expect.poll(() => ask({})).toBe(ErrorCode.NONE);
  expect(await ask({ ...producer, batch: buildBatch(DELAYED) })).toBe(ErrorCode.NONE);
  await client.request(api.endTxn, 5, { ...producer, committed: true });

  const delivered = async () => {
    const topics = [{ topic: 'jobs', partitions: [{ partition: 0, partitionMaxBytes: 1 << 20 }] }];
    const { responses } = await client.request(api.fetch, 12, { topics });
    return [...batches(responses[0]!.partitions[0]!.records!)]
      .flatMap((each) => (each.isControl ? [] : [...records(each)]))
      .map(({ key, value, headers }) => ({ key, value, headers: headers.filter((each) => each.key === 'trace') }));
  };
  await expect.poll(async () => (await delivered()).length).toBe(4);
  expect(await delivered()).toEqual([...MESSAGES, ...MESSAGES]);
});
