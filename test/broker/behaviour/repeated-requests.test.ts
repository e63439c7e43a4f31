/** Requests that a producer has repeated or given up on, and batches that only look like retries. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { errorName } from '../../../protocol/errors.ts';
import { batches, type NewRecord, records } from '../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch } from '../../../protocol/records/builder.ts';
import * as api from '../../support/apis.ts';
import { eventually } from '../../support/eventually.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { sharedBrokers, type TestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const OUT_OF_ORDER = 'OUT_OF_ORDER_SEQUENCE_NUMBER';
const NOW_MS = Date.now();

const startBroker = sharedBrokers();

/** Connects as a client library that reports this `NAME` or `NAME VERSION`, or nothing. */
async function connectAs(samsa: TestBroker, software: string | null): Promise<RawClient> {
  const client = await samsa.connect();
  if (software === null) return client;
  const [clientSoftwareName = '', clientSoftwareVersion = '1'] = software.split(' ');
  await client.request(api.apiVersions, 3, { clientSoftwareName, clientSoftwareVersion });
  return client;
}

interface Setup {
  readonly software?: string | null;
  /** `samsa.disabled.safeguards` */
  readonly disabled?: string;
}

async function withTopic(configs: Record<string, string> = {}, { software = 'librdkafka', disabled = '' }: Setup = {}) {
  const samsa = await startBroker({
    'samsa.disabled.safeguards': disabled,
    'transaction.state.log.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
  });
  const client = await connectAs(samsa, software);
  const entries = Object.entries(configs).map(([name, value]) => ({ name, value }));
  await client.request(api.createTopics, 7, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1, configs: entries }],
  });
  return { samsa, client };
}

function record(value: string, more: Partial<NewRecord> = {}): NewRecord {
  return { timestamp: NOW_MS, key: Buffer.from('ada'), value: Buffer.from(value), ...more };
}

/** Returns the base offset, or the name of the error. */
async function produce(client: RawClient, sent: NewRecord[], options: BatchOptions = {}): Promise<number | string> {
  const batch = buildBatch(sent, { producerId: 7, producerEpoch: 0, baseSequence: 0, ...options });
  const { responses } = await client.request(api.produce, 9, {
    transactionalId: options.isTransactional ? 'shop' : null,
    acks: -1,
    timeoutMs: NEVER_MS,
    topicData: [{ name: 'orders', partitionData: [{ index: 0, records: batch }] }],
  });
  const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
  return errorCode === 0 ? baseOffset : errorName(errorCode);
}

describe('a batch with the sequence numbers of a stored one', () => {
  const large = randomBytes(100_000).toString('hex');

  it.each([
    ['uncompressed', 'none', 'producer', 'tea'],
    ['compressed', 'gzip', 'producer', 'tea'],
    ['recompressed by the topic', 'gzip', 'lz4', 'tea'],
    ['too large for the event loop', 'gzip', 'producer', large],
  ] as const)('is acknowledged only if it has the same records: %s', async (_, compression, stored, value) => {
    const { client } = await withTopic({ 'compression.type': stored });
    const send = (last: NewRecord) => produce(client, [record(value), last], { compression });
    expect(await send(record('jam'))).toBe(0);

    expect(await send(record('jam'))).toBe(0);
    expect(await send(record('jam', { timestamp: NOW_MS + 500 }))).toBe(0);
    expect(await send(record('ham'))).toBe(OUT_OF_ORDER);
    expect(await send(record('jam', { key: Buffer.from('bob') }))).toBe(OUT_OF_ORDER);
    expect(await send(record('jam', { headers: [{ key: 'from', value: null }] }))).toBe(OUT_OF_ORDER);
    expect(await produce(client, [record('next')], { baseSequence: 2 })).toBe(2);
  });

  it('is compared without its delayed records', async () => {
    const { client } = await withTopic();
    const timestamp = NOW_MS + 500;
    const headers = [{ key: 'samsa-delay-ms', value: Buffer.from('600000') }];
    expect(await produce(client, [record('later', { headers }), record('tea')])).toBe(0);

    expect(await produce(client, [record('later', { headers, timestamp }), record('tea', { timestamp })])).toBe(0);
    expect(await produce(client, [record('later', { headers }), record('jam')])).toBe(OUT_OF_ORDER);
    expect(await produce(client, [record('now', { timestamp }), record('tea', { timestamp })])).toBe(OUT_OF_ORDER);
  });

  it('is acknowledged unseen, as in Kafka, without the safeguard duplicate-records', async () => {
    const { client } = await withTopic({}, { disabled: 'duplicate-records' });
    await produce(client, [record('tea')]);

    expect(await produce(client, [record('jam')])).toBe(0);
  });

  it('is judged by its timestamp once the stored one has been deleted', async () => {
    const { client } = await withTopic();
    await produce(client, [record('tea')]);
    await client.request(api.deleteRecords, 2, {
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }],
      timeoutMs: NEVER_MS,
    });

    expect(await produce(client, [record('tea')])).toBe(0);
    expect(await produce(client, [record('jam', { timestamp: NOW_MS + 500 })])).toBe(OUT_OF_ORDER);
  });
});

it('a first batch that has only delayed records starts the sequence', async () => {
  const { client } = await withTopic({}, { software: 'apache-kafka-java' });
  const headers = [{ key: 'samsa-delay-ms', value: Buffer.from('600000') }];
  await produce(client, [record('later', { headers })]);

  expect(await produce(client, [record('tea')], { baseSequence: 1 })).toBe(1);
});

describe("a request on a connection that its producer has replaced stays out of the producer's next transaction", () => {
  /** `old` has begun a transaction with one record, and `next` is a connection that was opened later. */
  async function transaction({ software = 'librdkafka', disabled = '' }: Setup = {}) {
    const { samsa, client: old } = await withTopic({}, { software, disabled });
    await old.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['shop'] });
    await old.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['billing'] });
    const { producerId, producerEpoch } = await old.request(api.initProducerId, 4, {
      transactionalId: 'shop',
      transactionTimeoutMs: 600_000,
    });
    const producer = { transactionalId: 'shop', producerId, producerEpoch };

    const begin = (client: RawClient) =>
      eventually(async () => {
        const { resultsByTopicV3AndBelow } = await client.request(api.addPartitionsToTxn, 3, {
          v3AndBelowTransactionalId: 'shop',
          v3AndBelowProducerId: producerId,
          v3AndBelowProducerEpoch: producerEpoch,
          v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
        });
        expect(resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode).toBe(0);
      });
    const write = (client: RawClient, value: string, baseSequence: number) =>
      produce(client, [record(value)], { producerId, producerEpoch, baseSequence, isTransactional: true });
    const end = async (client: RawClient, committed: boolean) =>
      errorName((await client.request(api.endTxn, 3, { ...producer, committed })).errorCode);

    await begin(old);
    await write(old, 'first', 0);
    return { samsa, old, next: await connectAs(samsa, software), producer, begin, write, end };
  }

  /** Waits for the markers of two transactions, and returns the records of the committed ones. */
  function committedValues(client: RawClient): Promise<string[]> {
    return eventually(async () => {
      const { responses } = await client.request(api.fetch, 12, {
        isolationLevel: 1,
        topics: [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100_000 }] }],
      });
      const { records: bytes, abortedTransactions } = responses[0]!.partitions[0]!;
      const all = [...batches(bytes!)];
      expect(all.filter(({ isControl }) => isControl)).toHaveLength(2);
      const aborted = abortedTransactions!.map(({ firstOffset }) => firstOffset);
      return all
        .filter(({ isControl, baseOffset }) => !isControl && !aborted.includes(baseOffset))
        .flatMap((batch) => Array.from(records(batch), ({ value }) => String(value)));
    });
  }

  it.each([
    ['a commit', true, ['first']],
    ['an abort', false, ['second']],
  ])('%s', async (_, committed, visible) => {
    const { old, next, begin, write, end } = await transaction();
    expect(await end(next, committed)).toBe('NONE');
    await begin(next);
    await write(next, 'second', 1);

    await expect(end(old, committed)).rejects.toThrow('closed');

    expect(await end(next, !committed)).toBe('NONE');
    expect(await committedValues(next)).toEqual(visible);
  });

  it('records', async () => {
    const { old, next, begin, write, end } = await transaction();
    await end(next, false);
    await begin(next);
    await write(next, 'second', 1);

    await expect(write(old, 'delayed', 2)).rejects.toThrow('closed');

    await end(next, true);
    expect(await committedValues(next)).toEqual(['second']);
  });

  it('offsets', async () => {
    const { old, next, producer } = await transaction();
    const commit = (client: RawClient, committedOffset: number) =>
      client.request(api.txnOffsetCommit, 3, {
        ...producer,
        groupId: 'billing',
        topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset }] }],
      });
    await next.request(api.addOffsetsToTxn, 3, { ...producer, groupId: 'billing' });
    await commit(next, 2);

    await expect(commit(old, 1)).rejects.toThrow('closed');
  });

  it.each([
    'apache-kafka-java',
    'confluent-kafka-python',
    'kgo',
    'sarama',
    'kafka-python',
    'ClickHouse',
    'my-service 2.16.0-rdkafka-2.16.0',
    'karafka v2.5.0-rdkafka-ruby-v0.22.0-librdkafka-v2.8.0',
  ])('from %s', async (software) => {
    const { old, next, begin, end } = await transaction({ software });
    await end(next, true);
    await begin(next);

    await expect(end(old, true)).rejects.toThrow('closed');
  });

  it.each<[string, Setup]>([
    ['a library without a name', { software: null }],
    ['an unknown library', { software: 'pooling-client' }],
    ['librdkafka behind a proxy, without the safeguard replaced-connections', { disabled: 'replaced-connections' }],
  ])('but %s may take each connection from a pool', async (_, setup) => {
    const { old, next, begin, write, end } = await transaction(setup);
    expect(await end(next, true)).toBe('NONE');
    await begin(old);
    await write(next, 'second', 1);
    await write(old, 'third', 2);

    expect(await end(old, true)).toBe('NONE');
    expect(await committedValues(old)).toEqual(['first', 'second', 'third']);
  });

  it.each([
    ['', OUT_OF_ORDER],
    ['duplicate-records', 0],
  ])('and its sequence numbers, with the disabled safeguards "%s", yield %s', async (disabled, result) => {
    const { old, begin, write, end } = await transaction({ disabled });
    await end(old, false);
    await begin(old);

    expect(await write(old, 'first', 0)).toBe(result);
  });

  it('but a producer may use one connection for its records, and a newer one for its coordinator', async () => {
    const { old, next, begin, write, end } = await transaction();
    await end(next, true);
    await begin(next);

    await write(old, 'second', 1);

    await end(next, true);
    expect(await committedValues(old)).toEqual(['first', 'second']);
  });
});
