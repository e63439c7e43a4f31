import { describe, expect, it } from 'vitest';
import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const ID = 'payments';
const ORDERS = [{ name: 'orders', partitions: [0, 1] }];

/** Starts a broker with the topic `orders` and the transaction state topic, and connects to it. */
async function ready(settings: Record<string, string> = {}): Promise<RawClient> {
  const client = await (await startTestBroker(settings)).connect();
  const topics = [{ name: 'orders', numPartitions: 2, replicationFactor: 1 }];
  await client.request(api.createTopics, 7, { topics });
  const { coordinators } = await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: [ID] });
  expect(coordinators).toMatchObject([{ key: ID, errorCode: ErrorCode.NONE, nodeId: 1 }]);
  return client;
}

async function init(client: RawClient, version = 5) {
  const response = await client.request(api.initProducerId, version, {
    transactionalId: ID,
    transactionTimeoutMs: 60_000,
  });
  expect(errorName(response.errorCode)).toBe('NONE');
  return { transactionalId: ID, producerId: response.producerId, producerEpoch: response.producerEpoch };
}

type Producer = Awaited<ReturnType<typeof init>>;

/** Sends AddPartitionsToTxn and returns the error of each partition. */
async function add(client: RawClient, producer: Producer, version = 3, topics = ORDERS) {
  const { resultsByTopicV3AndBelow } = await client.request(api.addPartitionsToTxn, version, {
    v3AndBelowTransactionalId: producer.transactionalId,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: topics,
  });
  return resultsByTopicV3AndBelow.flatMap(({ resultsByPartition }) =>
    resultsByPartition.map(({ partitionErrorCode }) => errorName(partitionErrorCode)),
  );
}

async function end(client: RawClient, producer: Producer, committed: boolean, version = 5) {
  const { errorCode, ...next } = await client.request(api.endTxn, version, { ...producer, committed });
  return { error: errorName(errorCode), producerId: next.producerId, producerEpoch: next.producerEpoch };
}

async function describeId(client: RawClient) {
  const { transactionStates } = await client.request(api.describeTransactions, 0, { transactionalIds: [ID] });
  return transactionStates[0]!;
}

describe('transactional requests', () => {
  it('can run several transactions in a row, each with a new producer epoch', async () => {
    const client = await ready();
    const first = await init(client);
    expect(await add(client, first)).toEqual(['NONE', 'NONE']);
    const group = { ...first, groupId: 'g' };
    await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
    expect(await client.request(api.addOffsetsToTxn, 4, group)).toMatchObject({ errorCode: ErrorCode.NONE });
    const { topics, ...open } = await describeId(client);
    expect(open).toMatchObject({ ...first, transactionState: 'Ongoing', transactionTimeoutMs: 60_000 });
    expect(topics.map(({ topic, partitions }) => [topic, partitions.length])).toEqual([
      ['orders', 2],
      ['__consumer_offsets', 1],
    ]);
    const second = { ...first, producerEpoch: first.producerEpoch + 1 };
    expect(await end(client, first, true)).toEqual({
      error: 'NONE',
      producerId: second.producerId,
      producerEpoch: second.producerEpoch,
    });
    expect(await add(client, second)).toEqual(['NONE', 'NONE']);
    expect(await end(client, second, false)).toMatchObject({ error: 'NONE', producerEpoch: 2 });
    const filter = { producerIdFilters: [first.producerId], stateFilters: [] };
    const { transactionStates } = await client.request(api.listTransactions, 2, filter);
    expect(transactionStates).toMatchObject([{ transactionalId: ID, producerId: first.producerId }]);
  });

  it('from an older client that has been fenced fail with an error code that the client supports', async () => {
    const client = await ready();
    const zombie = await init(client, 2);
    await init(client, 2);
    const current = { producerId: zombie.producerId, producerEpoch: zombie.producerEpoch };
    const continued = async (version: number) => {
      const body = { transactionalId: ID, transactionTimeoutMs: 60_000, ...current };
      return errorName((await client.request(api.initProducerId, version, body)).errorCode);
    };
    expect([await continued(3), await continued(4)]).toEqual(['INVALID_PRODUCER_EPOCH', 'PRODUCER_FENCED']);
    for (const [version, error] of [
      [1, 'INVALID_PRODUCER_EPOCH'],
      [2, 'PRODUCER_FENCED'],
    ] as const) {
      expect(await add(client, zombie, version)).toEqual([error, error]);
      expect(await end(client, zombie, true, version)).toMatchObject({ error, producerId: -1 });
      const offsets = await client.request(api.addOffsetsToTxn, version, { ...zombie, groupId: 'g' });
      expect(errorName(offsets.errorCode)).toBe(error);
    }
  });

  it('add no partitions to the transaction if any one of the partitions is rejected', async () => {
    const client = await ready();
    const producer = await init(client);
    const topics = [...ORDERS, { name: 'missing', partitions: [0] }, { name: '__consumer_offsets', partitions: [0] }];
    expect(await add(client, producer, 3, topics)).toEqual([
      'OPERATION_NOT_ATTEMPTED',
      'OPERATION_NOT_ATTEMPTED',
      'UNKNOWN_TOPIC_OR_PARTITION',
      'TOPIC_AUTHORIZATION_FAILED',
    ]);
    expect(await describeId(client)).toMatchObject({ transactionState: 'Empty', topics: [] });
  });

  it('from other brokers can verify several transactions in a single request', async () => {
    const client = await ready();
    const producer = await init(client);
    await add(client, producer, 3, [{ name: 'orders', partitions: [1] }]);
    const { resultsByTransaction } = await client.request(api.addPartitionsToTxn, 5, {
      transactions: [
        { ...producer, verifyOnly: true, topics: ORDERS },
        { ...producer, transactionalId: 'other', verifyOnly: false, topics: ORDERS },
      ],
    });
    const errors = resultsByTransaction.map(({ topicResults }) =>
      topicResults[0]!.resultsByPartition.map(({ partitionErrorCode }) => errorName(partitionErrorCode)),
    );
    expect(errors).toEqual([
      ['TRANSACTION_ABORTABLE', 'NONE'],
      ['INVALID_PRODUCER_ID_MAPPING', 'INVALID_PRODUCER_ID_MAPPING'],
    ]);
  });
});

it('the transaction state topic has the same configs as in Apache Kafka', async () => {
  // Without an explicit replication factor, `min.insync.replicas` depends on the number of brokers.
  const client = await ready({
    'transaction.state.log.num.partitions': '5',
    'transaction.state.log.replication.factor': '1',
  });
  const { topics } = await client.request(api.metadata, 12, { topics: [{ name: '__transaction_state' }] });
  expect(topics[0]).toMatchObject({ isInternal: true });
  expect(topics[0]!.partitions).toHaveLength(5);
  const resources = [{ resourceType: 2, resourceName: '__transaction_state', configurationKeys: null }];
  const { results } = await client.request(api.describeConfigs, 4, { resources });
  const ownSource = 1;
  const own = results[0]!.configs.filter(({ configSource }) => configSource === ownSource);
  expect(Object.fromEntries(own.map(({ name, value }) => [name, value]))).toEqual({
    'cleanup.policy': 'compact',
    'compression.type': 'uncompressed',
    'min.insync.replicas': '2',
    'segment.bytes': '104857600',
    'unclean.leader.election.enable': 'false',
  });
});
