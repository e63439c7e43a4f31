import { describe, expect, it } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../../protocol/schema/09-offset-fetch.ts';
import { DESCRIBE_GROUPS } from '../../../protocol/schema/15-describe-groups.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../protocol/schema/65-describe-transactions.ts';
import { CONSUMER_GROUP_DESCRIBE } from '../../../protocol/schema/69-consumer-group-describe.ts';
import { DESCRIBE_TOPIC_PARTITIONS } from '../../../protocol/schema/75-describe-topic-partitions.ts';
import { SHARE_GROUP_DESCRIBE } from '../../../protocol/schema/77-share-group-describe.ts';
import { STREAMS_GROUP_DESCRIBE } from '../../../protocol/schema/89-streams-group-describe.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { handleLarge } from '../../../src/broker/dispatch/large-requests.ts';
import { offsetFetch } from '../../../src/broker/handlers/09-offset-fetch.ts';
import { describeConfigs } from '../../../src/broker/handlers/32-describe-configs.ts';
import { describeTopicPartitions } from '../../../src/broker/handlers/75-describe-topic-partitions.ts';
import type { BrokerContext } from '../../../src/broker/handlers/context.ts';
import type { Handler } from '../../../src/broker/handlers/handler.ts';
import type { RequestContext } from '../../../src/broker/handlers/request-context.ts';
import { emptyImage } from '../../../src/broker/metadata/image/image.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const numbers = Array.from({ length: 30_000 }, (_, i) => i);
const orders = { topics: [{ name: 'orders', numPartitions: 3, replicationFactor: 1 }] };

describe('a request with thousands of entries', () => {
  it('gets the same response as if it were processed in one piece, and does not block other clients', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const other = await samsa.connect();
    await client.request(api.createTopics, 7, orders);
    const topics = [
      { name: 'missing', partitions: [{ partitionIndex: 0, timestamp: -1n }] },
      { name: 'orders', partitions: numbers.map((partitionIndex) => ({ partitionIndex, timestamp: -1n })) },
      ...numbers.slice(0, 1000).map((i) => ({ name: `missing-${i}`, partitions: [] })),
    ];
    const events: string[] = [];
    const listed = client.request(api.listOffsets, 7, { replicaId: -1, topics });
    const done = listed.then(() => events.push('large'));
    await other.request(api.metadata, 12, { topics: [] });
    events.push('small');
    await done;
    expect(events).toEqual(['small', 'large']);
    const response = await listed;
    expect(response.topics.map(({ name }) => name)).toEqual(topics.map(({ name }) => name));
    const { partitions } = response.topics[1]!;
    expect(partitions.map(({ partitionIndex }) => partitionIndex)).toEqual(numbers);
    expect(partitions.slice(0, 4).map(({ errorCode }) => errorCode)).toEqual([0, 0, 0, 3]);
  });

  it('may exceed 100,000 elements for DescribeProducers and WriteTxnMarkers, which are also processed in chunks', {
    tags: 'long',
  }, async () => {
    const client = await (await startTestBroker()).connect();
    const topics = [{ name: 'missing', partitionIndexes: Array.from({ length: 100_001 }, (_, i) => i) }];
    const described = await client.request(api.describeProducers, 0, { topics });
    const written = await client.request(api.writeTxnMarkers, 1, { markers: [{ producerId: 1, topics }] });
    for (const responses of [described.topics, written.markers.flatMap((marker) => marker.topics)]) {
      expect(responses.map(({ partitions }) => partitions.length)).toEqual([100_001]);
      expect(responses[0]!.partitions.at(-1)).toMatchObject({
        partitionIndex: 100_000,
        errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      });
    }
  });

  it('takes effect before the next request on its connection', async () => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.createTopics, 7, orders);
    const records = buildBatch([{ timestamp: 1, key: null, value: Buffer.from('value') }]);
    const produce = (indexes: readonly number[]) =>
      client.request(api.produce, 9, {
        acks: 1,
        timeoutMs: NEVER_MS,
        topicData: [{ name: 'orders', partitionData: indexes.map((index) => ({ index, records })) }],
      });
    const results = await Promise.all([produce(numbers.slice(0, 5000).reverse()), produce([0])]);
    const offsets = results.map(({ responses }) => responses[0]!.partitionResponses.at(-1));
    expect(offsets).toMatchObject([
      { index: 0, errorCode: ErrorCode.NONE, baseOffset: 0 },
      { index: 0, errorCode: ErrorCode.NONE, baseOffset: 1 },
    ]);
  });

  it('may exceed the fetch size limits by one batch for the whole request, not by one batch per chunk', {
    tags: 'long',
  }, async () => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.createTopics, 7, orders);
    const records = buildBatch([{ timestamp: 1, key: null, value: Buffer.alloc(10_000) }]);
    await client.request(api.produce, 9, {
      acks: 1,
      timeoutMs: NEVER_MS,
      topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
    });
    const partitions = numbers.map(() => ({ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }));
    const { responses } = await client.request(api.fetch, 11, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1,
      topics: [{ topic: 'orders', partitions }],
    });
    const filled = responses[0]!.partitions.filter((each) => Buffer.concat([each.records ?? []].flat()).length > 0);
    expect(filled).toHaveLength(1);
  });

  it('gets a response with one entry per group and topic, even if they span several chunks', async () => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.findCoordinator, 3, { key: 'first', keyType: 0 });
    const topics = [
      { name: 'a', partitionIndexes: numbers.slice(0, 1200) },
      { name: 'b', partitionIndexes: numbers.slice(0, 1300) },
    ];
    const { groups } = await client.request([offsetFetchRequest, offsetFetchResponse], 8, {
      groups: [
        { groupId: 'first', topics },
        { groupId: 'second', topics },
      ],
    });
    const sizes = groups.map(({ groupId, topics }) => [
      groupId,
      ...topics.map(({ name, partitions }) => `${name} ${partitions.length}`),
    ]);
    expect(sizes).toEqual([
      ['first', 'a 1200', 'b 1300'],
      ['second', 'a 1200', 'b 1300'],
    ]);
  });

  it('gets a group-level error in its response even if the error occurs after the first chunk has been processed', async () => {
    let calls = 0;
    const handler = {
      ...offsetFetch,
      handle: ({ groups }: Decoded<typeof offsetFetchRequest>) => ({
        groups: groups.map(({ groupId, topics }) =>
          ++calls === 3
            ? { groupId, errorCode: ErrorCode.UNKNOWN_SERVER_ERROR }
            : { groupId, topics: topics!.map(({ name }) => ({ name, partitions: [{ partitionIndex: 0 }] })) },
        ),
      }),
    };
    const topics = [{ name: 'orders', partitionIndexes: numbers.slice(0, 3000) }];
    const response = await handleLarge(
      handler as unknown as Handler,
      { groups: [{ groupId: 'group', topics }] },
      3002,
      new TimeBudget(new SystemClock()).slices(),
      {} as RequestContext,
      {} as BrokerContext,
    );
    expect(response).toEqual({ groups: [{ groupId: 'group', errorCode: ErrorCode.UNKNOWN_SERVER_ERROR }] });
  });

  it('is not blocked by another large request that is waiting for records', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const other = await samsa.connect();
    await client.request(api.createTopics, 7, orders);
    // Together, the topic names take up more than a megabyte.
    const names = numbers.slice(0, 5000).map((i) => `${i}`.padStart(240, 'x'));
    const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 };
    const fetched = client.request(api.fetch, 11, {
      replicaId: -1,
      maxWaitMs: NEVER_MS,
      minBytes: 1,
      maxBytes: 1000,
      sessionEpoch: -1,
      topics: [{ topic: 'orders', partitions: [partition] }],
      forgottenTopicsData: names.map((topic) => ({ topic, partitions: [] })),
    });
    for (let i = 0; i < 50; i++) await other.request(api.metadata, 12, { topics: [] });
    const { topics } = await other.request(api.metadata, 12, { topics: names.map((name) => ({ name })) });
    expect(topics).toHaveLength(names.length);
    const records = buildBatch([{ timestamp: 1, key: null, value: Buffer.from('value') }]);
    await other.request(api.produce, 9, {
      acks: 1,
      timeoutMs: NEVER_MS,
      topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
    });
    expect((await fetched).responses).toHaveLength(1);
  });

  it('is rejected as a whole if it would change too much metadata', async () => {
    const client = await (await startTestBroker()).connect();
    const topics = [...numbers, ...numbers].map((i) => ({ name: `t${i}`, numPartitions: 1, replicationFactor: 1 }));
    const created = await client.request(api.createTopics, 7, { topics });
    expect(new Set(created.topics.map(({ errorCode }) => errorCode))).toEqual(new Set([ErrorCode.POLICY_VIOLATION]));
    expect((await client.request(api.metadata, 12, { topics: null })).topics).toEqual([]);
  });
});

describe('a large request that cannot be split', () => {
  it('is refused with an error for each entry', async () => {
    const client = await (await startTestBroker()).connect();
    const names = Array.from({ length: 100_001 }, (_, i) => `t${i}`);
    const { topics } = await client.request(DESCRIBE_TOPIC_PARTITIONS, 0, { topics: names.map((name) => ({ name })) });
    expect(topics.map(({ name }) => name).join()).toBe(names.join());
    expect(new Set(topics.map(({ errorCode }) => errorCode))).toEqual(new Set([ErrorCode.POLICY_VIOLATION]));
  });

  it.each<[string, Handler, string, string]>([
    ['DescribeConfigs', describeConfigs, 'resources', 'resourceName'],
    ['DescribeTopicPartitions', describeTopicPartitions, 'topics', 'name'],
  ])('does not have its refusal built in one step: %s', (_, handler, field, nameField) => {
    let reads = 0;
    const entry = Object.defineProperty({}, nameField, { get: () => `t${reads++}` });
    const error = new KafkaError('POLICY_VIOLATION', 'too large');
    const response = handler.failed({ [field]: numbers.map(() => entry) }, error, {} as RequestContext);
    expect(reads).toBe(0);
    const [entries] = Object.values(response).map((value) => [...Object(value)]);
    expect(entries).toHaveLength(numbers.length);
    expect(entries![7]).toMatchObject({ [nameField]: 't7', errorCode: ErrorCode.POLICY_VIOLATION });
  });

  it('has its topic names sorted in time slices', async () => {
    const events: string[] = [];
    const slices = { isOver: true, begin: () => slices, pause: async () => events.push('pause') };
    const broker = {
      authorizer: null,
      image: () => emptyImage('cluster'),
      config: { maxRequestPartitionSizeLimit: 10 },
      timeBudget: { slices: () => slices },
      topics: { isValidName: () => events.push('describe') },
    };
    const topics = [...'dbcad'].map((name) => ({ name }));
    const response = await describeTopicPartitions.handle(
      { topics, cursor: { topicName: 'b', partitionIndex: 0 }, responsePartitionLimit: 10 },
      {} as RequestContext,
      // The mock has only what the handler needs for unknown topics.
      broker as unknown as BrokerContext,
    );
    expect(response?.topics?.map(({ name }) => name)).toEqual(['b', 'c', 'd']);
    expect(events.indexOf('describe')).toBeGreaterThanOrEqual(topics.length);
  });
});

describe('a request that repeats what it asks to have described', () => {
  // The last request is large enough to be split.
  it.each([
    [2, 2],
    [100, 3],
    [2500, 3],
  ])('%i times gets %i descriptions, and one of everything else', async (times, expected) => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.createTopics, 7, orders);
    await client.request(api.findCoordinator, 3, { key: 'a', keyType: 0 });
    const repeated = <T>(entry: T, other: T): T[] => [...Array.from({ length: times }, () => entry), other];
    const groupIds = repeated('a', 'b');
    const topic = (name: string, partitionIndexes: number[]) => ({ name, partitionIndexes });
    const partitionsOf = ({ topics }: { topics: readonly { partitions: readonly unknown[] }[] }) =>
      topics.flatMap(({ partitions }) => partitions);
    const producers = (topics: ReturnType<typeof topic>[]) => client.request(api.describeProducers, 0, { topics });
    const offsets = [offsetFetchRequest, offsetFetchResponse] as const;
    const groups = groupIds.map((groupId, at) => ({ groupId, memberEpoch: at, topics: null }));
    const topics = [topic('orders', repeated(0, 1))];
    const described = {
      partitions: partitionsOf(await producers(topics)),
      topics: partitionsOf(await producers(repeated(topic('orders', [0]), topic('other', [0])))),
      metadata: (await client.request(api.metadata, 12, { topics: repeated({ name: 'orders' }, { name: '!' }) }))
        .topics,
      offsets: partitionsOf(await client.request(offsets, 7, { groupId: 'a', topics })),
      allOffsets: (await client.request(offsets, 9, { groups })).groups,
      shareOffsets: (await client.request(DESCRIBE_SHARE_GROUP_OFFSETS, 0, { groups })).groups,
      classic: (await client.request(DESCRIBE_GROUPS, 5, { groups: groupIds })).groups,
      consumer: (await client.request(CONSUMER_GROUP_DESCRIBE, 0, { groupIds })).groups,
      share: (await client.request(SHARE_GROUP_DESCRIBE, 1, { groupIds })).groups,
      streams: (await client.request(STREAMS_GROUP_DESCRIBE, 0, { groupIds })).groups,
      transactions: (await client.request(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: groupIds })).transactionStates,
    };
    for (const [name, entries] of Object.entries(described)) expect(entries.length, name).toBe(expected + 1);
  });
});
