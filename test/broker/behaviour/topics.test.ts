import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { samsaApis } from '../../../protocol/samsa/schema/requests.ts';
import { brokerHandlers } from '../../../src/broker/handlers/table.ts';
import { NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { encodeFrame } from '../../support/raw-client.ts';
import { startTestBroker, startTestBrokerOn } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

describe('a Metadata request', () => {
  it('that auto-creates a topic returns the fully created topic', async () => {
    const client = await (await startTestBroker({ 'num.partitions': '3' })).connect();
    const { topics } = await client.request(api.metadata, 12, {
      topics: [{ name: 'new' }],
      allowAutoTopicCreation: true,
    });
    expect(topics[0]).toMatchObject({ errorCode: 0, name: 'new' });
    expect(topics[0]?.partitions.map(({ leaderId, errorCode }) => [leaderId, errorCode])).toEqual([
      [1, 0],
      [1, 0],
      [1, 0],
    ]);
  });

  it('creates the topic only once when many clients send it concurrently', async () => {
    const samsa = await startTestBroker();
    const clients = await Promise.all(Array.from({ length: 8 }, () => samsa.connect()));
    const responses = await Promise.all(
      clients.map((client) =>
        client.request(api.metadata, 12, { topics: [{ name: 'new' }], allowAutoTopicCreation: true }),
      ),
    );
    expect(new Set(responses.map(({ topics }) => topics[0]?.topicId)).size).toBe(1);
    expect(responses.every(({ topics }) => topics[0]?.errorCode === 0)).toBe(true);
  });

  it('does not create a topic if its name is invalid or allowAutoTopicCreation is false', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const ask = async (name: string, allowAutoTopicCreation: boolean) =>
      (await client.request(api.metadata, 12, { topics: [{ name }], allowAutoTopicCreation })).topics[0]?.errorCode;
    expect(await ask('missing', false)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    expect(await ask('bad name!', true)).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
    expect((await client.request(api.metadata, 12, { topics: null })).topics).toEqual([]);
  });

  describe('that may auto-create a deleted topic', () => {
    const create = { topics: [{ name: 'orders', numPartitions: 3, replicationFactor: 1 }] };

    async function withDeletedTopic() {
      const clock = new StoppedClock();
      const client = await (await startTestBrokerOn(clock)).connect();
      const remove = () => client.request(api.deleteTopics, 5, { topicNames: ['orders'], timeoutMs: NEVER_MS });
      const ask = async (allowAutoTopicCreation = true) =>
        (await client.request(api.metadata, 12, { topics: [{ name: 'orders' }], allowAutoTopicCreation })).topics[0]!;
      await client.request(api.createTopics, 7, create);
      await remove();
      return { clock, client, ask, remove };
    }

    it('reports it as unknown, and creates it afterwards, as Kafka does', async () => {
      const { clock, ask } = await withDeletedTopic();
      await clock.advance(2000);
      // librdkafka sends two requests for one lookup.
      expect((await ask()).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      expect((await ask()).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      await clock.advance(1000);
      await expect.poll(async () => (await ask(false)).partitions.length).toBe(1);
    });

    it('does not bring it back if it has been created and deleted again in the meantime', async () => {
      const { clock, client, ask, remove } = await withDeletedTopic();
      await ask();
      await client.request(api.createTopics, 7, create);
      expect((await ask()).partitions).toHaveLength(3);
      await remove();
      await clock.advance(1000);
      expect((await client.request(api.createTopics, 7, create)).topics[0]!.errorCode).toBe(ErrorCode.NONE);
    });
  });

  it('never returns older metadata than the previous response on the same connection', async () => {
    const samsa = await startTestBroker();
    const [client, other] = await Promise.all([samsa.connect(), samsa.connect()]);
    const create = (name: string) =>
      other.request(api.createTopics, 7, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }] });
    await create('orders');
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }];
    const waiting = { maxWaitMs: NEVER_MS, minBytes: 1, sessionEpoch: -1, topics: [{ topic: 'orders', partitions }] };
    const fetched = client.request(api.fetch, 12, waiting);
    const asked = client.request(api.metadata, 12, { topics: [{ name: 'later' }] });
    await create('later');
    await other.request(api.deleteTopics, 5, { topicNames: ['orders'] });
    await fetched;
    expect((await asked).topics).toMatchObject([{ name: 'later', errorCode: ErrorCode.NONE }]);
  });

  it('returns the port that the listener is bound to', async () => {
    const samsa = await startTestBroker();
    const { brokers } = await (await samsa.connect()).request(api.metadata, 12, { topics: [] });
    expect(brokers).toMatchObject([{ nodeId: 1, host: '127.0.0.1', port: samsa.port }]);
  });
});

describe('topics', () => {
  it('go offline if their logs cannot be created, but the broker keeps running', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    await writeFile(join(samsa.directory, 'orders-0'), 'in the way');
    await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
    const { responses } = await client.request(api.fetch, 12, {
      maxWaitMs: 0,
      sessionEpoch: -1,
      topics: [{ topic: 'orders', partitions: [{ partition: 0, partitionMaxBytes: 1 << 20 }] }],
    });
    expect(responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
    const { topics } = await client.request(api.metadata, 12, { topics: null });
    expect(topics.map(({ name }) => name)).toEqual(['orders']);
  });

  it('can be deleted by a request that also names unknown topics, each of which gets its own error', async () => {
    const client = await (await startTestBroker()).connect();
    const names = ['a', 'b', 'c'];
    const made = await client.request(api.createTopics, 7, {
      topics: names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 })),
    });
    const { topicId } = made.topics.find(({ name }) => name === 'c')!;
    const { responses } = await client.request(api.deleteTopics, 6, {
      topics: [{ name: 'a' }, { name: 'b' }, { name: 'b' }, { name: 'c', topicId }, { name: null }],
    });
    // Error messages match Kafka's ControllerApis.
    expect(responses.map(({ name, errorCode, errorMessage }) => [name, errorCode, errorMessage])).toEqual([
      ['c', ErrorCode.INVALID_REQUEST, expect.stringMatching(/topic c .* by name and by ID/)],
      ['b', ErrorCode.INVALID_REQUEST, expect.stringMatching(/'b' more than once/)],
      [null, ErrorCode.INVALID_REQUEST, expect.stringMatching(/its name or its ID/)],
      ['a', ErrorCode.NONE, null],
    ]);
    const { topics } = await client.request(api.metadata, 12, { topics: null });
    expect(topics.map(({ name }) => name)).toEqual(['b', 'c']);
  });

  it('that are internal reject DeleteRecords requests', async () => {
    const client = await (await startTestBroker()).connect();
    const { topics } = await client.request(api.deleteRecords, 2, {
      topics: [{ name: '__consumer_offsets', partitions: [{ partitionIndex: 0, offset: -1 }] }],
    });
    expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
  });

  it('can have their configs described immediately after they are created', async () => {
    const client = await (await startTestBroker()).connect();
    const { topics } = await client.request(api.createTopics, 7, {
      topics: [
        {
          name: 'orders',
          numPartitions: 2,
          replicationFactor: -1,
          configs: [{ name: 'retention.ms', value: '12345' }],
        },
      ],
    });
    expect(topics[0]).toMatchObject({ errorCode: 0, numPartitions: 2, replicationFactor: 1 });
    expect(topics[0]?.configs?.find(({ name }) => name === 'retention.ms')?.value).toBe('12345');
    const { results } = await client.request(api.describeConfigs, 4, {
      resources: [{ resourceType: 2, resourceName: 'orders', configurationKeys: ['retention.ms'] }],
    });
    expect(results[0]?.configs).toMatchObject([{ name: 'retention.ms', value: '12345', configSource: 1 }]);
  });

  it('keep their ID, partitions and configs across a restart', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const created = await client.request(api.createTopics, 7, {
      topics: [
        { name: 'orders', numPartitions: 2, replicationFactor: 1, configs: [{ name: 'retention.ms', value: '12345' }] },
      ],
    });
    const again = await (await samsa.restart()).connect();
    const { topics, clusterId } = await again.request(api.metadata, 12, { topics: null });
    expect(clusterId).toBe(samsa.broker.clusterId);
    expect(topics).toMatchObject([{ name: 'orders', topicId: created.topics[0]?.topicId }]);
    expect(topics[0]?.partitions).toHaveLength(2);
    const { results } = await again.request(api.describeConfigs, 4, {
      resources: [{ resourceType: 2, resourceName: 'orders', configurationKeys: ['retention.ms'] }],
    });
    expect(results[0]?.configs[0]?.value).toBe('12345');
  });

  it.each([
    ['a name with a space', { name: 'a b', numPartitions: 1, replicationFactor: 1 }, 'INVALID_TOPIC_EXCEPTION'],
    ['zero partitions', { name: 'a', numPartitions: 0, replicationFactor: 1 }, 'INVALID_PARTITIONS'],
    ['more replicas than brokers', { name: 'a', numPartitions: 1, replicationFactor: 3 }, 'INVALID_REPLICATION_FACTOR'],
    [
      'an unknown config',
      { name: 'a', numPartitions: 1, replicationFactor: 1, configs: [{ name: 'nope', value: '1' }] },
      'INVALID_CONFIG',
    ],
  ] as const)('cannot be created with %s', async (_what, topic, error) => {
    const client = await (await startTestBroker()).connect();
    const { topics } = await client.request(api.createTopics, 7, { topics: [topic] });
    expect(topics[0]?.errorCode).toBe(ErrorCode[error]);
  });
});

describe('coordinators', () => {
  it('are available the first time they are used on a new broker', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const found = await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
    expect(found.coordinators).toMatchObject([{ key: 'g', errorCode: 0, nodeId: 1, port: samsa.port }]);
    const joined = await client.request(api.joinGroup, 3, {
      groupId: 'g',
      sessionTimeoutMs: NEVER_MS,
      rebalanceTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.from('m') }],
    });
    expect(joined).toMatchObject({ errorCode: 0, generationId: 1, protocolName: 'range' });
  });

  it('complete the first rebalance without the 3 s initial delay', async () => {
    const client = await (await startTestBrokerOn(new StoppedClock())).connect();
    await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
    const joined = await client.request(api.joinGroup, 3, {
      groupId: 'g',
      sessionTimeoutMs: NEVER_MS,
      rebalanceTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.from('m') }],
    });
    expect(joined).toMatchObject({ errorCode: 0, generationId: 1 });
  });

  it('keep offset commit metadata across a restart', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
    await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
    const committed = await client.request(api.offsetCommit, 8, {
      groupId: 'g',
      topics: [
        {
          name: 'orders',
          partitions: [
            { partitionIndex: 0, committedOffset: 7, committedLeaderEpoch: 0, committedMetadata: 'where I was' },
          ],
        },
      ],
    });
    expect(committed.topics[0]?.partitions[0]?.errorCode).toBe(0);
    const restarted = await samsa.restart();
    const again = await restarted.connect();
    const { groups } = await again.request(api.offsetFetch, 8, {
      groups: [{ groupId: 'g', topics: [{ name: 'orders', partitionIndexes: [0] }] }],
    });
    expect(groups[0]?.topics[0]?.partitions[0]).toMatchObject({
      committedOffset: 7,
      metadata: 'where I was',
      errorCode: 0,
    });
  });
});

describe('ApiVersions', () => {
  it('lists the supported APIs, and omits the telemetry APIs if there is no client metrics subscription', async () => {
    const client = await (await startTestBroker()).connect();
    const { apiKeys, finalizedFeatures, supportedFeatures } = await client.request(api.apiVersions, 4, {
      clientSoftwareName: 'raw',
      clientSoftwareVersion: '1',
    });
    const listed = new Set(apiKeys.map(({ apiKey }) => apiKey));
    const hidden = brokerHandlers.filter(({ request }) => !listed.has(request.apiKey!));
    expect(hidden.map(({ request }) => request.name)).toEqual([
      // Samsa brokers accept Envelope requests from each other, whereas Apache Kafka accepts them only on controllers.
      'EnvelopeRequest',
      'GetTelemetrySubscriptionsRequest',
      'PushTelemetryRequest',
      ...samsaApis.map(({ request }) => request.name),
    ]);
    expect(apiKeys.find(({ apiKey }) => apiKey === 0)).toMatchObject({ minVersion: 0, maxVersion: 13 });
    expect(apiKeys.find(({ apiKey }) => apiKey === 22)).toMatchObject({ minVersion: 0, maxVersion: 5 });
    const finalized = new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
    expect(finalized.get('metadata.version')).toBe(NEW_CLUSTER_VERSION);
    expect(finalized.get('transaction.version')).toBe(2);
    expect(finalized.get('group.version')).toBe(1);
    expect(supportedFeatures.map(({ name }) => name)).toContain('transaction.version');
  });

  it('omits features with a minimum level of 0 before ApiVersions version 4 (KAFKA-17492)', async () => {
    const client = await (await startTestBroker()).connect();
    const software = { clientSoftwareName: 'raw', clientSoftwareVersion: '1' };
    const { supportedFeatures } = await client.request(api.apiVersions, 3, software);
    expect(supportedFeatures.every(({ minVersion }) => minVersion > 0)).toBe(true);
  });

  // The expected bytes are Apache Kafka 4.4.0's response to the same frame.
  it('responds to an unsupported version with a version 0 response that lists the supported range', async () => {
    const client = await (await startTestBroker()).connect();
    const response = await client.sendFrame(Buffer.from('0012000900000001ffff00', 'hex'));
    expect(response.toString('hex')).toBe('00000001002300000001001200000005');
  });

  it.each([
    ['a request with an unknown API key', '03e7000000000001ffff'],
    ['a request for an unsupported API', '0007000000000001ffff'],
    ['a request version that is too new', '0000000e00000001ffff00'],
    ['a removed request version', '0001000300000001ffff'],
  ])('%s makes the broker close only the connection on which it was sent', async (_what, hex) => {
    const samsa = await startTestBroker();
    const other = await samsa.connect();
    await expect((await samsa.connect()).sendFrame(Buffer.from(hex, 'hex'))).rejects.toThrow('connection closed');
    const alive = await other.sendFrame(encodeFrame(api.apiVersions[0], 0, 5, {}));
    expect(alive.readInt32BE(0)).toBe(5);
  });
});
