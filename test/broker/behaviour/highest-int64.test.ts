/** Tests the maximum int64 value, 2^63 − 1, which clients and configs use to mean "no limit". */
import { expect, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { brokerKeys } from '../../../src/common/config/catalogue/broker.ts';
import type { ConfigKey } from '../../../src/common/config/catalogue/key.ts';
import { topicKeys } from '../../../src/common/config/catalogue/topic.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const HIGHEST = 2n ** 63n - 1n;

/** Returns settings that give every config of type `long` in the catalogue its maximum value. */
function withoutLimits(catalogue: Readonly<Record<string, ConfigKey>>): Record<string, string> {
  const longs = Object.entries(catalogue).filter(([, { type }]) => type === 'LONG');
  return Object.fromEntries(longs.map(([name]) => [name, String(HIGHEST)]));
}

test('every broker and topic config of type long can be set to the maximum int64, after which records with timestamps in nanoseconds are accepted', async () => {
  const samsa = await startTestBroker(withoutLimits(brokerKeys));
  const client = await samsa.connect();
  const configs = Object.entries(withoutLimits(topicKeys)).map(([name, value]) => ({ name, value }));
  expect(configs.length).toBeGreaterThan(10);
  const { topics } = await client.request(api.createTopics, 7, {
    topics: [
      { name: 'orders', numPartitions: 1, replicationFactor: 1, configs },
      { name: 'by-broker', numPartitions: 1, replicationFactor: 1 },
    ],
  });
  expect(topics).toMatchObject([{ errorCode: 0 }, { errorCode: 0 }]);
  const exactTimestamp = BigInt(Date.now()) * 1_000_000n + 1n;
  for (const name of ['orders', 'by-broker']) {
    const records = buildBatch([{ timestamp: 0, exactTimestamp, key: null, value: Buffer.from('v') }]);
    const produced = await client.request(api.produce, 9, {
      acks: -1,
      timeoutMs: NEVER_MS,
      topicData: [{ name, partitionData: [{ index: 0, records }] }],
    });
    expect(produced.responses[0]?.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: 0 });
    const found = await client.request(api.listOffsets, 7, {
      replicaId: -1,
      topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: exactTimestamp }] }],
    });
    expect(found.topics[0]?.partitions[0]).toMatchObject({ offset: 0, timestamp: exactTimestamp });
  }
});

test('a request for the maximum int64 offset is rejected as out of range', async () => {
  const samsa = await startTestBroker();
  const client = await samsa.connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
  const highest = Number(HIGHEST);
  const fetched = await client.request(api.fetch, 12, {
    maxWaitMs: 0,
    minBytes: 1,
    sessionEpoch: -1,
    topics: [
      {
        topic: 'orders',
        partitions: [{ partition: 0, fetchOffset: highest, currentLeaderEpoch: -1, partitionMaxBytes: 9 }],
      },
    ],
  });
  expect(fetched.responses[0]?.partitions[0]?.errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
  const deleted = await client.request(api.deleteRecords, 2, {
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: highest }] }],
    timeoutMs: NEVER_MS,
  });
  expect(deleted.topics[0]?.partitions[0]?.errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
});
