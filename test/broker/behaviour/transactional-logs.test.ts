/**
 * Protocol-level tests of transactions in partitions: markers, isolation, and the first batch of a transaction
 * (KIP-890).
 */
import { describe, expect, it } from 'vitest';
import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import { batches, records } from '../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch } from '../../../protocol/records/builder.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { sharedBrokers, type TestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

/** Up to Produce version 11, the client adds the partition to the transaction; from version 12, the broker does. */
const ADDED_BEFORE = 11;
const ADDED_BY_BROKER = 12;

const startBroker = sharedBrokers();

async function withTopic(settings: Record<string, string> = {}) {
  const samsa = await startBroker({ 'transaction.state.log.num.partitions': '1', ...settings });
  const client = await samsa.connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 2, replicationFactor: 1 }] });
  return { samsa, client };
}

interface Produced extends BatchOptions {
  readonly partition?: number;
  readonly transactionalId?: string | null;
  readonly version?: number;
}

/** Produces a transactional record with producer ID 7. */
async function produce(client: RawClient, value: string, options: Produced = {}): Promise<string> {
  const { partition = 0, transactionalId = 'tx', version = ADDED_BEFORE, ...more } = options;
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true, ...more };
  const batch = buildBatch([{ timestamp: 1000, key: null, value: Buffer.from(value) }], producer);
  const { responses } = await client.request(api.produce, version, {
    transactionalId,
    acks: -1,
    timeoutMs: NEVER_MS,
    topicData: [{ name: 'orders', partitionData: [{ index: partition, records: batch }] }],
  });
  return errorName(responses[0]!.partitionResponses[0]!.errorCode);
}

/** Initializes a new producer, which fences the previous one. */
async function initProducer(client: RawClient) {
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['tx'] });
  const { errorCode, producerId, producerEpoch } = await client.request(api.initProducerId, 5, {
    transactionalId: 'tx',
    transactionTimeoutMs: 60_000,
  });
  expect(errorCode).toBe(ErrorCode.NONE);
  return { producerId, producerEpoch };
}

interface Marker {
  readonly producerId?: number;
  readonly producerEpoch: number;
  readonly committed?: boolean;
  readonly coordinatorEpoch?: number;
  readonly transactionVersion?: number;
  readonly topic?: string;
  readonly partition?: number;
}

/** Writes a transaction marker, as the coordinator would. */
async function end(client: RawClient, options: Marker, version = 2): Promise<string> {
  const { topic = 'orders', partition = 0, committed: transactionResult = true, ...marker } = options;
  const defaults = { producerId: 7, coordinatorEpoch: 0, ...(version < 2 ? {} : { transactionVersion: 2 }) };
  const { markers } = await client.request(api.writeTxnMarkers, version, {
    markers: [{ ...defaults, ...marker, transactionResult, topics: [{ name: topic, partitionIndexes: [partition] }] }],
  });
  return errorName(markers[0]!.topics[0]!.partitions[0]!.errorCode);
}

async function endOffset(client: RawClient, isolationLevel: number): Promise<number> {
  const { topics } = await client.request(api.listOffsets, 7, {
    replicaId: -1,
    isolationLevel,
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1n }] }],
  });
  return topics[0]!.partitions[0]!.offset;
}

/** Returns the fetched values, and the response fields that a consumer uses to skip aborted records. */
async function consume(client: RawClient, isolationLevel: number, wait = { minBytes: 0, maxWaitMs: 0 }) {
  const { responses } = await client.request(api.fetch, 12, {
    ...wait,
    isolationLevel,
    sessionEpoch: -1,
    topics: [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }],
  });
  const { records: found, abortedTransactions, lastStableOffset } = responses[0]!.partitions[0]!;
  const values = [...batches(found ?? Buffer.alloc(0))]
    .filter(({ isControl }) => !isControl)
    .flatMap((batch) => [...records(batch)].map(({ value }) => String(value)));
  return { values, abortedTransactions, lastStableOffset };
}

async function producers(client: RawClient, name = 'orders') {
  const { topics } = await client.request(api.describeProducers, 0, { topics: [{ name, partitionIndexes: [0] }] });
  return topics[0]!.partitions[0]!;
}

async function lateTransactions({ broker }: TestBroker): Promise<number | undefined> {
  const name = 'kafka_server_replicamanager_partitionswithlatetransactionscount';
  const family = (await broker.metrics()).find((each) => each.name === name);
  return [...(family?.samples ?? [])][0]?.value;
}

describe('a partition with an open transaction', () => {
  it("hides the transaction's records from read_committed consumers until it commits", async () => {
    const { client } = await withTopic({ 'transaction.partition.verification.enable': 'false' });
    expect(await produce(client, 'a')).toBe('NONE');
    expect(await produce(client, 'b', { producerId: 8 })).toBe('NONE');
    expect([await endOffset(client, 0), await endOffset(client, 1)]).toEqual([2, 0]);
    expect(await consume(client, 0)).toMatchObject({ values: ['a', 'b'], abortedTransactions: null });
    expect(await consume(client, 1)).toMatchObject({ values: [], lastStableOffset: 0 });

    expect(await end(client, { producerId: 8, producerEpoch: 1, committed: false })).toBe('NONE');
    expect(await endOffset(client, 1)).toBe(0);
    expect(await end(client, { producerEpoch: 1 })).toBe('NONE');
    expect(await endOffset(client, 1)).toBe(4);
    expect(await consume(client, 1)).toEqual({
      values: ['a', 'b'],
      abortedTransactions: [{ producerId: 8, firstOffset: 1 }],
      lastStableOffset: 4,
    });
  });

  it('wakes read_committed consumers when the transaction ends, even with a large minBytes', async () => {
    const { samsa, client } = await withTopic({ 'transaction.partition.verification.enable': 'false' });
    await produce(client, 'x'.repeat(5000));
    const consuming = consume(await samsa.connect(), 1, { minBytes: 3000, maxWaitMs: NEVER_MS });
    // A round trip on another connection ensures that the broker has received the fetch and is waiting for records.
    await producers(client);
    await end(client, { producerEpoch: 1 });
    expect((await consuming).values).toHaveLength(1);
  });

  it('lists its producers in DescribeProducers', async () => {
    const { samsa, client } = await withTopic({ 'transaction.partition.verification.enable': 'false' });
    await produce(client, 'a', { producerEpoch: 3, baseSequence: 0 });
    const producer = { producerId: 7, producerEpoch: 3, lastSequence: 0, lastTimestamp: 1000 };
    expect(await producers(client)).toMatchObject({
      errorCode: ErrorCode.NONE,
      activeProducers: [{ ...producer, coordinatorEpoch: -1, currentTxnStartOffset: 0 }],
    });
    // The transaction is counted as overdue because its record timestamps are from 1970.
    expect(await lateTransactions(samsa)).toBe(1);
    await end(client, { producerEpoch: 4, coordinatorEpoch: 6 });
    expect(await lateTransactions(samsa)).toBe(0);
    const { activeProducers } = await producers(client);
    expect(activeProducers).toMatchObject([
      { producerId: 7, producerEpoch: 4, lastSequence: -1, coordinatorEpoch: 6, currentTxnStartOffset: -1 },
    ]);
    expect((await producers(client, 'missing')).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    expect((await producers(client, 'a/b')).errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
  });

  it("rejects transaction markers with a stale epoch, using the rules of the marker's transaction version", async () => {
    const { client } = await withTopic({ 'transaction.partition.verification.enable': 'false' });
    await produce(client, 'a', { producerEpoch: 3 });
    expect(await end(client, { producerEpoch: 3 })).toBe('INVALID_PRODUCER_EPOCH');
    expect(await end(client, { producerEpoch: 2, transactionVersion: 0 })).toBe('INVALID_PRODUCER_EPOCH');
    expect(await end(client, { producerEpoch: 4, coordinatorEpoch: 2 })).toBe('NONE');
    expect(await end(client, { producerEpoch: 4, coordinatorEpoch: 2 })).toBe('NONE');
    expect(await end(client, { producerEpoch: 5, coordinatorEpoch: 1 })).toBe('TRANSACTION_COORDINATOR_FENCED');
    // WriteTxnMarkers version 1 has no transaction version field.
    await produce(client, 'b', { producerEpoch: 5 });
    expect(await end(client, { producerEpoch: 5, coordinatorEpoch: 2 }, 1)).toBe('NONE');
    expect(await end(client, { producerEpoch: 5, topic: 'missing' })).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    expect(await end(client, { producerEpoch: 5, partition: 9 })).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  });
});

describe('a transactional batch', () => {
  it('is rejected if the request has no transactional ID or contains batches from more than one producer', async () => {
    const { client } = await withTopic();
    expect(await produce(client, 'a', { transactionalId: null })).toBe('TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
    const of = (producerId: number) =>
      buildBatch([{ timestamp: 1000, key: null, value: null }], {
        producerId,
        producerEpoch: 0,
        baseSequence: 0,
        isTransactional: true,
      });
    const { responses } = await client.request(api.produce, ADDED_BEFORE, {
      transactionalId: 'tx',
      acks: -1,
      timeoutMs: NEVER_MS,
      topicData: [
        {
          name: 'orders',
          partitionData: [
            { index: 0, records: of(7) },
            { index: 1, records: of(8) },
          ],
        },
      ],
    });
    expect(responses[0]!.partitionResponses.map(({ errorCode }) => errorName(errorCode))).toEqual([
      'INVALID_PRODUCER_ID_MAPPING',
      'INVALID_PRODUCER_ID_MAPPING',
    ]);
  });

  it('from a newer client implicitly adds its partition to the transaction', async () => {
    const { client } = await withTopic();
    let producer = await initProducer(client);
    for (const value of ['a', 'b', 'c']) {
      // The markers of the previous transaction may still be in flight.
      expect(await produce(client, value, { ...producer, version: ADDED_BY_BROKER })).toBe('NONE');
      expect(await produce(client, `${value}2`, { ...producer, baseSequence: 1, version: ADDED_BY_BROKER })).toBe(
        'NONE',
      );
      const { errorCode, ...next } = await client.request(api.endTxn, 5, {
        ...producer,
        transactionalId: 'tx',
        committed: value !== 'b',
      });
      expect(errorCode).toBe(ErrorCode.NONE);
      expect(next).toMatchObject({ producerId: producer.producerId, producerEpoch: producer.producerEpoch + 1 });
      producer = next;
    }
    // This write has to wait for the markers of the previous transaction.
    expect(await produce(client, 'd', { ...producer, version: ADDED_BY_BROKER })).toBe('NONE');
    expect(await consume(client, 1)).toEqual({
      values: ['a', 'a2', 'b', 'b2', 'c', 'c2'],
      abortedTransactions: [{ producerId: producer.producerId, firstOffset: 3 }],
      lastStableOffset: 9,
    });
  });

  it('stays in order relative to other pipelined batches from the same producer', async () => {
    const { client } = await withTopic();
    let producer = await initProducer(client);
    for (const round of [1, 2, 3]) {
      const values = Array.from({ length: 5 }, (_, index) => `${round}-${index}`);
      const sent = values.map((value, baseSequence) =>
        produce(client, value, { ...producer, baseSequence, version: ADDED_BY_BROKER }),
      );
      expect(await Promise.all(sent)).toEqual(values.map(() => 'NONE'));
      expect((await consume(client, 0)).values.slice(-5)).toEqual(values);
      producer = await client.request(api.endTxn, 5, { ...producer, transactionalId: 'tx', committed: true });
    }
  });

  it('from an older client is rejected if the partition was not added to the transaction', async () => {
    const { client } = await withTopic();
    const producer = await initProducer(client);
    const refusal = (version: number, producerEpoch = producer.producerEpoch) =>
      produce(client, 'a', { ...producer, producerEpoch, version });
    expect(await refusal(10)).toBe('INVALID_TXN_STATE');
    expect(await refusal(11)).toBe('TRANSACTION_ABORTABLE');
    await initProducer(client);
    expect(await refusal(11)).toBe('INVALID_PRODUCER_EPOCH');
    expect(await refusal(ADDED_BY_BROKER)).toBe('INVALID_PRODUCER_EPOCH');
    expect(await endOffset(client, 0)).toBe(0);
  });

  it('is counted in metrics if its verification fails', async () => {
    const { samsa, client } = await withTopic();
    const counts = async () => {
      const families = (await samsa.broker.metrics()).filter(({ name }) => name.includes('addpartitionstotxnmanager'));
      const [failures = 0, times = 0] = families.map(({ samples }) => [...samples].at(-1)?.value);
      return { failures, times };
    };
    const producer = await initProducer(client);
    const before = await counts();
    expect(await produce(client, 'not added', producer)).toBe('TRANSACTION_ABORTABLE');
    expect(await produce(client, 'added', { ...producer, version: ADDED_BY_BROKER })).toBe('NONE');
    expect(await counts()).toEqual({ failures: before.failures + 1, times: before.times + 2 });
  });

  it('is rejected with a retriable error if no transaction coordinator is available', async () => {
    const { client } = await withTopic();
    for (const version of [9, ADDED_BEFORE, ADDED_BY_BROKER]) {
      expect(await produce(client, 'a', { version })).toBe('NOT_ENOUGH_REPLICAS');
    }
    expect(await endOffset(client, 0)).toBe(0);
  });
});
