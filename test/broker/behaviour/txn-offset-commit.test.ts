/**
 * Protocol-level tests of every TxnOffsetCommit version: how the group is added to the transaction, and which errors
 * clients get.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { sharedBrokers, startTestBroker } from '../../support/test-broker.ts';

const sharedBroker = sharedBrokers();

const settings = { 'transaction.state.log.num.partitions': '1', 'offsets.topic.num.partitions': '1' };
const ADDS_GROUP = 5;
const UNKNOWN_ID = 'bWlzc2luZ21pc3NpbmdtaQ';

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

let client: RawClient;
let topicId: string;
beforeEach(async () => {
  client = await (await sharedBroker(settings)).connect();
  await prepare();
});

async function prepare(): Promise<void> {
  const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }];
  ({ topicId } = (await client.request(api.createTopics, 7, { topics })).topics[0]!);
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['billing'] });
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['tx'] });
}

async function newProducer(): Promise<Producer> {
  const request = { transactionalId: 'tx', transactionTimeoutMs: 60_000 };
  const { errorCode, producerId, producerEpoch } = await client.request(api.initProducerId, 5, request);
  expect(errorCode).toBe(ErrorCode.NONE);
  return { producerId, producerEpoch };
}

/** Sets both the topic name and the topic ID; each version encodes only one of them. */
async function commit(
  producer: Producer,
  version: number,
  offset = 5,
  member: object = {},
  place = { name: 'orders', topicId, partitionIndex: 0 },
): Promise<string> {
  const { partitionIndex, ...topic } = place;
  const { topics } = await client.request(api.txnOffsetCommit, version, {
    transactionalId: 'tx',
    groupId: 'billing',
    ...producer,
    ...member,
    topics: [{ ...topic, partitions: [{ partitionIndex, committedOffset: offset, committedMetadata: null }] }],
  });
  return errorName(topics[0]!.partitions[0]!.errorCode);
}

async function addGroup(producer: Producer): Promise<void> {
  const request = { transactionalId: 'tx', groupId: 'billing', ...producer };
  const { errorCode } = await client.request(api.addOffsetsToTxn, 4, request);
  expect(errorCode).toBe(ErrorCode.NONE);
}

/** Sends EndTxn twice, because the first response arrives before the group has applied the marker. */
async function end(producer: Producer, version: number, committed = true): Promise<void> {
  for (let i = 0; i < 2; i++) {
    const response = await client.request(api.endTxn, version, { transactionalId: 'tx', ...producer, committed });
    expect(response.errorCode).toBe(ErrorCode.NONE);
  }
}

/** Returns the group's committed offset, or the error that a client gets when it requires a stable offset. */
async function committed(from = client): Promise<number | string> {
  const topics = [{ name: 'orders', partitionIndexes: [0] }];
  const response = await from.request(api.offsetFetch, 7, { groupId: 'billing', topics, requireStable: true });
  const { committedOffset, errorCode } = response.topics[0]!.partitions[0]!;
  return errorCode === ErrorCode.NONE ? committedOffset : errorName(errorCode);
}

describe('TxnOffsetCommit', () => {
  it.each([0, 1, 2, 3, 4, 5, 6])('version %i commits offsets when the transaction commits', async (version) => {
    const producer = await newProducer();
    if (version < ADDS_GROUP) await addGroup(producer);
    expect(await commit(producer, version)).toBe('NONE');
    expect(await committed()).toBe('UNSTABLE_OFFSET_COMMIT');
    await end(producer, version < ADDS_GROUP ? 4 : 5);
    expect(await committed()).toBe(5);
  });

  it('requires a prior AddOffsetsToTxn in older versions, and returns an error code that the request version supports', async () => {
    const producer = await newProducer();
    expect(await commit(producer, 3)).toBe('INVALID_TXN_STATE');
    expect(await commit(producer, 4)).toBe('TRANSACTION_ABORTABLE');
    expect(await committed()).toBe(-1);
  });

  it('is rejected if a newer producer has fenced the sender', async () => {
    const zombie = await newProducer();
    const producer = await newProducer();
    expect(await commit(zombie, 5)).toBe('INVALID_PRODUCER_EPOCH');
    expect(await commit(producer, 5, 6)).toBe('NONE');
    expect(await commit(zombie, 5)).toBe('INVALID_PRODUCER_EPOCH');
    await end(producer, 5);
    expect(await committed()).toBe(6);
  });

  it('is rejected for unknown members, unknown topics and an empty group ID', async () => {
    const producer = await newProducer();
    const member = { generationIdOrMemberEpoch: 3, memberId: 'm' };
    expect(await commit(producer, 5, 5, member)).toBe('ILLEGAL_GENERATION');
    expect(await commit(producer, 6, 5, member)).toBe('GROUP_ID_NOT_FOUND');
    expect(await commit(producer, 5, 5, { groupId: '' })).toBe('INVALID_GROUP_ID');
    await client.request(api.deleteTopics, 6, { topics: [{ name: 'orders' }] });
    expect(await commit(producer, 5)).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    expect(await commit(producer, 6)).toBe('UNKNOWN_TOPIC_ID');
  });

  it('writes the offsets of a very large request in pieces', async () => {
    const producer = await newProducer();
    const partitions = Array.from({ length: 2500 }, (_, committedOffset) => ({
      partitionIndex: 0,
      committedOffset,
      // Together they exceed the size of one batch.
      committedMetadata: 'm'.repeat(500),
    }));
    const { topics } = await client.request(api.txnOffsetCommit, ADDS_GROUP, {
      transactionalId: 'tx',
      groupId: 'billing',
      ...producer,
      topics: [{ name: 'orders', partitions }],
    });
    expect(topics[0]!.partitions.filter(({ errorCode }) => errorCode === ErrorCode.NONE)).toHaveLength(2500);
    await end(producer, 5);
    expect(await committed()).toBe(2499);
  });

  it('version 6 looks up topics by ID only', async () => {
    const producer = await newProducer();
    const commitAt = (id: string, partitionIndex: number) =>
      commit(producer, 6, 5, {}, { name: 'orders', topicId: id, partitionIndex });
    expect(await commitAt(UNKNOWN_ID, 0)).toBe('UNKNOWN_TOPIC_ID');
    expect(await commitAt(topicId, 7)).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    expect(await commitAt(topicId, 0)).toBe('NONE');
  });

  it('keeps the offsets pending until the transaction ends, even across a broker restart', async () => {
    const samsa = await startTestBroker(settings);
    client = await samsa.connect();
    await prepare();
    const producer = await newProducer();
    await commit(producer, 5);
    const restarted = await samsa.restart();
    client = await restarted.connect();
    expect(await committed()).toBe('UNSTABLE_OFFSET_COMMIT');
    await end(producer, 5);
    expect(await committed()).toBe(5);
  });
});
