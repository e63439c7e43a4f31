import { expect, it } from 'vitest';
import { decodeWhole } from '../../../protocol/codec.ts';
import { batches, records } from '../../../protocol/records/batch.ts';
import { offsetCommitValue } from '../../../protocol/schema/records/consumer-offsets.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const OFFSET_COMMIT = 1;

/** Returns the record format version and topic ID of each committed offset in `__consumer_offsets`. */
async function storedOffsets(client: RawClient): Promise<[version: number, topicId: string][]> {
  const partitions = [{ partition: 0, fetchOffset: 0, currentLeaderEpoch: -1, partitionMaxBytes: 1 << 20 }];
  const topics = [{ topic: '__consumer_offsets', partitions }];
  const response = await client.request(api.fetch, 12, { maxWaitMs: 0, minBytes: 1, sessionEpoch: -1, topics });
  const stored = [...batches(response.responses[0]!.partitions[0]!.records!)].flatMap((batch) => [...records(batch)]);
  return stored
    .filter(({ key }) => key!.readInt16BE(0) === OFFSET_COMMIT)
    .map(({ value }) => {
      const version = value!.readInt16BE(0);
      return [version, decodeWhole(offsetCommitValue, version, value!.subarray(2)).topicId];
    });
}

it('offsets are stored with the topic ID even if the client sends the topic name', async () => {
  const settings = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };
  const client = await (await startTestBroker(settings)).connect();
  const created = await client.request(api.createTopics, 7, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }],
  });
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['tx'] });
  const { topicId } = created.topics[0]!;
  const topics = [{ name: 'orders', topicId, partitions: [{ partitionIndex: 0, committedOffset: 5 }] }];

  for (const version of [2, 9, 10]) await client.request(api.offsetCommit, version, { groupId: 'g', topics });
  const transaction = { transactionalId: 'tx', transactionTimeoutMs: 60_000 };
  const { producerId, producerEpoch } = await client.request(api.initProducerId, 5, transaction);
  const commit = { transactionalId: 'tx', groupId: 'g', producerId, producerEpoch, topics };
  for (const version of [5, 6]) await client.request(api.txnOffsetCommit, version, commit);

  expect(await storedOffsets(client)).toEqual(Array(5).fill([4, topicId]));
});
