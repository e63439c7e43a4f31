import { expect, test } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { RequestSummary } from '../../../protocol/samsa/diagnostics.ts';
import type { RequestObserver } from '../../../src/broker/dispatch/observation.ts';
import * as apis from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

async function observedBroker(...others: RequestObserver[]) {
  const summaries: RequestSummary[] = [];
  const lines: string[] = [];
  const observer: RequestObserver = { completed: (request) => void summaries.push(request.summary()) };
  const started = await startTestBroker({}, undefined, lines, { observers: [...others, observer] });
  const client = await started.connect();
  const { topics } = await client.request(apis.createTopics, 7, {
    topics: [{ name: 'orders', numPartitions: 2, replicationFactor: 1 }],
    timeoutMs: 30_000,
  });
  const last = (api: string) => summaries.findLast((summary) => summary.api === api);
  return { client, topicId: topics[0]!.topicId, last, lines };
}

const batchOf = (count: number) =>
  buildBatch(Array.from({ length: count }, () => ({ key: null, value: Buffer.from('secret'), timestamp: Date.now() })));

test('summarizes the client, offsets and errors of Produce and Fetch, with topic IDs resolved', async () => {
  const { client, topicId, last } = await observedBroker();
  await client.request(apis.apiVersions, 3, { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2.16.0' });
  const produce = (index: number, records: Buffer) =>
    client.request(
      apis.produce,
      13,
      { acks: -1, topicData: [{ topicId, partitionData: [{ index, records }] }] },
      'shop',
    );
  const first = batchOf(2);
  const second = batchOf(3);
  await produce(1, first);
  await produce(1, second);
  expect(last('Produce')).toMatchObject({
    client: { clientId: 'shop', softwareName: 'librdkafka', principal: 'User:ANONYMOUS', host: '127.0.0.1' },
    topics: ['orders'],
    partitions: [{ topic: 'orders', partition: 1, offset: 2, endOffset: 5, records: 3, bytes: second.length }],
    outcome: 'completed',
    error: null,
  });

  const partitions = [
    { partition: 0, fetchOffset: 7, partitionMaxBytes: 1000 },
    { partition: 1, fetchOffset: 1, partitionMaxBytes: 1000 },
  ];
  await client.request(apis.fetch, 13, { topics: [{ topicId, partitions }] });
  expect(last('Fetch')).toMatchObject({
    partitions: [
      { partition: 0, offset: 7, endOffset: null, records: 0, error: 'OFFSET_OUT_OF_RANGE' },
      { partition: 1, offset: 1, endOffset: 5, records: 5, bytes: first.length + second.length, error: null },
    ],
    error: 'OFFSET_OUT_OF_RANGE',
  });
  expect(JSON.stringify([last('Produce'), last('Fetch')])).not.toContain('secret');
});

test('summarizes groups, members and transactional IDs', async () => {
  const { client, last } = await observedBroker();
  await client.request(apis.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['billing'] });
  expect(last('FindCoordinator')).toMatchObject({ groupId: 'billing', transactionalId: null });
  await client.request(apis.findCoordinator, 3, { keyType: 1, key: 'payments' });
  expect(last('FindCoordinator')).toMatchObject({ groupId: null, transactionalId: 'payments' });

  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 1, committedOffset: 9 }] }];
  await client.request(apis.offsetCommit, 8, { groupId: 'billing', topics });
  expect(last('OffsetCommit')).toMatchObject({ groupId: 'billing', partitions: [{ partition: 1, offset: 9 }] });
  await client.request(apis.offsetFetch, 8, { groups: [{ groupId: 'billing', topics: null }] });
  expect(last('OffsetFetch')).toMatchObject({ groupId: 'billing', topics: ['orders'], partitions: [{ offset: 9 }] });
  await client.request(apis.heartbeat, 4, { groupId: 'billing', memberId: 'm-1' });
  expect(last('Heartbeat')).toMatchObject({ groupId: 'billing', memberId: 'm-1', error: 'UNKNOWN_MEMBER_ID' });
  await client.request(apis.metadata, 12, { topics: null });
  expect(last('Metadata')).toMatchObject({ topics: [], partitions: [] });
});

test('reports a request that closes its connection', async () => {
  const { client, last } = await observedBroker();
  const topicData = [{ name: 'missing', partitionData: [{ index: 0, records: batchOf(1) }] }];
  await expect(client.request(apis.produce, 9, { acks: 0, topicData })).rejects.toThrow('connection closed');
  expect(last('Produce')).toMatchObject({ outcome: 'closed', topics: ['missing'] });
});

test('the summary of a huge request is bounded', async () => {
  const { client, last } = await observedBroker();
  const partitionIndexes = Array.from({ length: 20_000 }, (_, i) => i);
  await client.request(apis.offsetFetch, 7, { groupId: 'g', topics: [{ name: 'orders', partitionIndexes }] });
  expect(last('OffsetFetch')!.isTruncated).toBe(true);
  expect(last('OffsetFetch')!.partitions.length).toBeLessThanOrEqual(10_000);
});

test('an observer that throws affects neither the request nor other observers', async () => {
  const fail = () => {
    throw new Error('broken observer');
  };
  const { topicId, last, lines } = await observedBroker({ received: fail, completed: fail });
  expect(topicId).not.toBe('AAAAAAAAAAAAAAAAAAAAAA');
  expect(last('CreateTopics')).toMatchObject({ topics: ['orders'], error: null });
  expect(lines.join('\n')).toContain('an observer failed on CreateTopicsRequest');
});
