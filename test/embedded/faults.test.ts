import { describe, expect, onTestFinished, test } from 'vitest';
import { buildBatch } from '../../protocol/records/builder.ts';
import { type EmbeddedBroker, type Fault, startBroker } from '../../src/index.ts';
import { fetch, findCoordinator, initProducerId, metadata, offsetCommit, produce } from '../support/apis.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';

async function started(storage: 'memory' | 'temporary' = 'memory'): Promise<EmbeddedBroker> {
  const broker = await startBroker({ storage });
  onTestFinished(() => broker.close());
  await broker.createTopic('t');
  await broker.createTopic('u');
  return broker;
}

async function connected(broker: EmbeddedBroker): Promise<RawClient> {
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  return client;
}

const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('x') }]);

async function produceTo(client: RawClient, topic: string, clientId?: string): Promise<number> {
  const body = { acks: -1, timeoutMs: NEVER_MS, topicData: [{ name: topic, partitionData: [{ index: 0, records }] }] };
  const { responses } = await client.request(produce, 9, body, clientId);
  return responses[0]!.partitionResponses[0]!.errorCode;
}

describe('faults', () => {
  test('an error fault fires the given number of times and reports how often it fired', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = broker.faults.inject({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', count: 2 });
    expect(fault.fired).toBe(0);
    expect([await produceTo(client, 't'), await produceTo(client, 't'), await produceTo(client, 't')]).toEqual([
      6, 6, 0,
    ]);
    expect(fault.fired).toBe(2);
    expect(await broker.records('t')).toHaveLength(1);
  });

  test('a fault affects only requests that match its API, client and topic, even if they identify the topic by ID', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = broker.faults.inject({ topic: 'u', clientId: 'struck', error: 'KAFKA_STORAGE_ERROR' });
    expect(await produceTo(client, 'u', 'other')).toBe(0);
    expect(await produceTo(client, 't', 'struck')).toBe(0);
    expect(await produceTo(client, 'u', 'struck')).toBe(56);
    const { topics } = await client.request(metadata, 12, { topics: [{ name: 'u' }] });
    const wanted = [{ topicId: topics[0]!.topicId, partitions: [{ partition: 0, partitionMaxBytes: 100 }] }];
    const { responses } = await client.request(fetch, 13, { topics: wanted }, 'struck');
    expect(responses).toMatchObject([{ topicId: topics[0]!.topicId, partitions: [{ errorCode: 56 }] }]);
    expect(fault.fired).toBe(2);
    fault.remove();
    expect(await produceTo(client, 'u', 'struck')).toBe(0);
  });

  test('a disconnect fault closes only the affected connection', async () => {
    const broker = await started();
    const client = await connected(broker);
    const other = await connected(broker);
    const fault = broker.faults.inject({ api: 'Produce', disconnect: true, count: 1 });
    await expect(produceTo(client, 't')).rejects.toThrow('connection closed');
    await fault.whenFired();
    expect(await produceTo(other, 't')).toBe(0);
  });

  test('a delay fault uses the broker clock and preserves request order on the connection', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = broker.faults.inject({ api: 'Produce', topic: 't', delayMs: 3_600_000, count: 1 });
    const delayed = produceTo(client, 't');
    const after = produceTo(client, 'u');
    await fault.whenFired();
    // A request on another connection goes through, even though the first two requests are still waiting.
    expect(await produceTo(await connected(broker), 't')).toBe(0);
    expect(await broker.records('u')).toEqual([]);
    await broker.clock.advance(3_600_000);
    expect(await Promise.all([delayed, after])).toEqual([0, 0]);
    expect(await broker.records('u')).toHaveLength(1);
  });

  test('a barrier holds requests until it is removed and preserves per-connection order', async () => {
    const broker = await started();
    const client = await connected(broker);
    const barrier = broker.faults.inject({ api: 'Produce', topic: 't', barrier: true, count: 1 });
    const held = produceTo(client, 't');
    const after = produceTo(client, 'u');
    await barrier.whenFired();
    expect(await produceTo(await connected(broker), 't')).toBe(0);
    expect(await broker.records('u')).toEqual([]);
    expect(barrier.fired).toBe(1);
    barrier.remove();
    expect(await Promise.all([held, after])).toEqual([0, 0]);
    expect([(await broker.records('t')).length, (await broker.records('u')).length]).toEqual([2, 1]);
  });

  test('clear() releases delayed requests and closes the connections affected by a blackHole fault', async () => {
    const broker = await started();
    const delayed = await connected(broker);
    const swallowed = await connected(broker);
    const delay = broker.faults.inject({ api: 'Produce', topic: 't', delayMs: 3_600_000, count: 1 });
    const late = produceTo(delayed, 't');
    await delay.whenFired();
    const hole = broker.faults.inject({ api: 'Produce', blackHole: true, count: 1 });
    const lost = produceTo(swallowed, 't');
    await hole.whenFired();
    broker.faults.clear();
    expect(await late).toBe(0);
    await expect(lost).rejects.toThrow('connection closed');
    expect(await broker.records('t')).toHaveLength(1);
  });

  test('remove() acts like clear() for a single fault', async () => {
    const broker = await started();
    const one = await connected(broker);
    const other = await connected(broker);
    const first = broker.faults.inject({ topic: 't', delayMs: 3_600_000, count: 1 });
    const late = produceTo(one, 't');
    await first.whenFired();
    const second = broker.faults.inject({ topic: 'u', barrier: true });
    let isHeld = true;
    const held = produceTo(other, 'u').finally(() => {
      isHeld = false;
    });
    await second.whenFired();
    first.remove();
    expect(await late).toBe(0);
    expect(isHeld).toBe(true);
    second.remove();
    expect(await held).toBe(0);
  });

  test.each([{ barrier: true }, { delayMs: 3_600_000 }, { blackHole: true }] as const)(
    'a reset discards requests held by %j and closes their connections',
    async (effect) => {
      const broker = await started();
      const client = await connected(broker);
      const other = await connected(broker);
      const fault = broker.faults.inject({ api: 'Produce', ...effect, count: 1 });
      const held = produceTo(client, 't').catch(String);
      const after = produceTo(client, 'u').catch(String);
      await fault.whenFired();
      await broker.reset();
      expect(await held).toContain('connection closed');
      expect(await after).toContain('connection closed');
      expect(await broker.topics()).toEqual([]);
      expect(await produceTo(other, 'never-made')).toBe(3);
    },
  );

  test('a broker stops even while a barrier holds requests', async () => {
    const broker = await started();
    const client = await connected(broker);
    const barrier = broker.faults.inject({ api: 'Produce', barrier: true });
    const held = produceTo(client, 't').catch(String);
    await barrier.whenFired();
    await broker.close();
    expect(await held).toContain('connection closed');
  });

  test("the built-in client still works after a reset has aborted the client's pending requests", async () => {
    const broker = await started();
    const barrier = broker.faults.inject({ clientId: 'samsa-embedded', api: 'Produce', barrier: true });
    const held = broker.produce('t', { value: 'before' }).catch(String);
    await barrier.whenFired();
    await broker.reset();
    expect(await held).toContain('the connection was closed: the request was dropped while an injected fault held it');
    await broker.produce('t', { value: 'after' });
    expect((await broker.records('t')).map(({ value }) => String(value))).toEqual(['after']);
  });

  test('whenFired rejects once the fault can no longer fire', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = broker.faults.inject({ api: 'Produce', topic: 't', error: 'NOT_LEADER_OR_FOLLOWER' });
    const twice = expect(fault.whenFired(2)).rejects.toThrow(
      'the fault {"api":"Produce","topic":"t","error":"NOT_LEADER_OR_FOLLOWER"} has ended: it fired 1 time, not 2',
    );
    await produceTo(client, 't');
    fault.remove();
    await twice;
    await fault.whenFired();
    await expect(fault.whenFired(3)).rejects.toThrow('it fired 1 time, not 3');
    const counted = broker.faults.inject({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', count: 2, optional: true });
    await expect(counted.whenFired(3)).rejects.toThrow('its count is 2');
    const never = expect(counted.whenFired()).rejects.toThrow('it fired 0 times, not 1');
    await broker.reset();
    await never;
  });

  test('a blackHole fault accepts requests without responding and does not delay shutdown', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = broker.faults.inject({ api: 'Produce', blackHole: true, count: 1 });
    const outcomes: unknown[] = [];
    const settled = [produceTo(client, 't'), produceTo(client, 't')].map((request) =>
      request.then(
        (code) => outcomes.push(code),
        () => outcomes.push('closed'),
      ),
    );
    await fault.whenFired();
    expect(await produceTo(await connected(broker), 't')).toBe(0);
    expect(outcomes).toEqual([]);
    expect(await broker.records('t')).toHaveLength(1);
    await broker.close();
    await Promise.all(settled);
    expect(outcomes).toEqual(['closed', 'closed']);
  });

  test('a refuseWrites fault makes disk writes for the given topic fail', async () => {
    const broker = await started();
    const fault = broker.faults.inject({ refuseWrites: 'ENOSPC', topic: 't', count: 1 });
    await expect(broker.produce('t', { value: 'a' })).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(fault.fired).toBe(1);
  });

  test('refuseWrites applies only to the given client and API', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = broker.faults.inject({ refuseWrites: 'ENOSPC', api: 'Produce', clientId: 'struck', topic: 't' });
    expect(await produceTo(client, 't', 'other')).toBe(0);
    await broker.produce('t', { value: 'own' });
    expect(await produceTo(client, 'u', 'struck')).toBe(0);
    expect(fault.fired).toBe(0);
    expect(await produceTo(client, 't', 'struck')).toBe(56);
    expect(fault.fired).toBe(1);
  });

  test('a refuseWrites fault no longer affects writes once it has been removed or has fired the given number of times', async () => {
    const broker = await started();
    const client = await connected(broker);
    broker.faults.inject({ refuseWrites: 'EIO', clientId: 'struck', optional: true }).remove();
    expect(await produceTo(client, 't', 'struck')).toBe(0);
    broker.faults.inject({ refuseWrites: 'EIO', clientId: 'struck', count: 1 });
    expect(await produceTo(client, 't', 'struck')).toBe(56);
    await broker.reset();
    await broker.createTopic('t');
    expect(await produceTo(await connected(broker), 't', 'struck')).toBe(0);
  });

  test('options set to undefined are ignored', async () => {
    const broker = await started();
    const client = await connected(broker);
    const fault = { api: 'Produce', topic: undefined, error: 'NOT_LEADER_OR_FOLLOWER', delayMs: undefined };
    broker.faults.inject(fault as unknown as Fault);
    expect(await produceTo(client, 't')).toBe(6);
  });

  test('a reset restores the broker on the same port after a failed disk write', async () => {
    const broker = await started();
    const { bootstrapServers } = broker;
    broker.faults.inject({ refuseWrites: 'EIO', topic: 't' });
    await expect(broker.produce('t', { value: 'a' })).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await expect(broker.produce('other', { value: 'a' })).rejects.toThrow();
    await broker.reset();
    expect(broker.bootstrapServers).toBe(bootstrapServers);
    expect(await broker.topics()).toEqual([]);
    expect(await produceTo(await connected(broker), 'u')).toBe(3);
    expect(await broker.produce('t', { value: 'b' })).toMatchObject({ offset: 0 });
    // Faults can also be injected into the disk that replaced the failed one.
    const fault = broker.faults.inject({ refuseWrites: 'ENOSPC', topic: 't' });
    await expect(broker.produce('t', { value: 'c' })).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(fault.fired).toBe(1);
  });

  test('faults affect the built-in client only if they specify its client ID, and a reset removes them', async () => {
    const broker = await started();
    broker.faults.inject({ error: 'UNKNOWN_SERVER_ERROR', optional: true });
    await broker.produce('t', { value: 'a' });
    const fault = broker.faults.inject({ clientId: 'samsa-embedded', api: 'Produce', error: 'NOT_ENOUGH_REPLICAS' });
    await expect(broker.produce('t', { value: 'a' })).rejects.toMatchObject({ error: 'NOT_ENOUGH_REPLICAS' });
    await broker.reset();
    await broker.produce('t', { value: 'a' });
    expect(fault.fired).toBe(1);
  });

  test('a fault with after: true drops the response, but the record is still written', async () => {
    const broker = await started();
    const client = await connected(broker);
    const lost = broker.faults.inject({ api: 'Produce', topic: 't', after: true, disconnect: true, count: 1 });
    await expect(produceTo(client, 't')).rejects.toThrow('connection closed');
    expect(lost.fired).toBe(1);
    expect(await broker.records('t')).toHaveLength(1);

    const again = await connected(broker);
    broker.faults.inject({ api: 'Produce', topic: 't', after: true, error: 'REQUEST_TIMED_OUT', count: 1 });
    expect([await produceTo(again, 't'), await produceTo(again, 't')]).toEqual([7, 0]);
    expect(await broker.records('t')).toHaveLength(3);
  });

  test('after a lost response, a retrying producer writes duplicates unless it is idempotent', async () => {
    const broker = await started();
    const send = async (topic: string, batch: Buffer): Promise<number> => {
      const client = await connected(broker);
      const body = {
        acks: -1,
        timeoutMs: NEVER_MS,
        topicData: [{ name: topic, partitionData: [{ index: 0, records: batch }] }],
      };
      const { responses } = await client.request(produce, 9, body);
      return responses[0]!.partitionResponses[0]!.errorCode;
    };
    const { producerId, producerEpoch } = await (await connected(broker)).request(initProducerId, 4, {
      transactionalId: null,
      transactionTimeoutMs: 1_000,
    });
    const record = { timestamp: 1, key: null, value: Buffer.from('x') };
    const idempotent = buildBatch([record], { producerId, producerEpoch, baseSequence: 0 });
    for (const [topic, batch, copies] of [
      ['t', records, 2],
      ['u', idempotent, 1],
    ] as const) {
      broker.faults.inject({ api: 'Produce', topic, after: true, disconnect: true, count: 1 });
      await expect(send(topic, batch)).rejects.toThrow('connection closed');
      expect(await send(topic, batch)).toBe(0);
      expect(await broker.records(topic)).toHaveLength(copies);
    }
  });

  test('faults with after: true also apply to topic creation, offset commits and transactions', async () => {
    const broker = await started();
    const own = { clientId: 'samsa-embedded', after: true } as const;
    broker.faults.inject({ ...own, api: 'CreateTopics', error: 'REQUEST_TIMED_OUT', count: 1 });
    await expect(broker.createTopic('new')).rejects.toMatchObject({ error: 'REQUEST_TIMED_OUT' });
    expect((await broker.getTopicMetadata('new')).partitions).toHaveLength(1);

    // The client retries EndTxn, and the coordinator recognizes that the transaction is already committed.
    const ended = broker.faults.inject({ ...own, api: 'EndTxn', disconnect: true, count: 1 });
    await broker.transaction((open) => open.send('t', { value: 'once' }));
    expect(ended.fired).toBe(1);
    expect(await broker.records('t')).toHaveLength(1);

    const client = await connected(broker);
    await client.request(findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
    const commit = {
      groupId: 'g',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }],
    };
    broker.faults.inject({ api: 'OffsetCommit', after: true, disconnect: true, count: 1 });
    await expect(client.request(offsetCommit, 8, commit)).rejects.toThrow('connection closed');
    expect(await broker.committedOffsets('g')).toMatchObject([{ topic: 't', partition: 0, offset: 1 }]);
  });

  test('a barrier with after: true holds the response while later requests are processed', async () => {
    const broker = await started();
    const client = await connected(broker);
    const barrier = broker.faults.inject({ api: 'Produce', topic: 't', after: true, barrier: true, count: 1 });
    let isAnswered = false;
    const held = produceTo(client, 't').finally(() => {
      isAnswered = true;
    });
    await barrier.whenFired();
    const later = produceTo(client, 'u');
    await broker.waitFor(async () => (await broker.records('u')).length === 1, POLL_TIMEOUT_MS);
    expect(await broker.records('t')).toHaveLength(1);
    expect(isAnswered).toBe(false);
    barrier.remove();
    expect(await Promise.all([held, later])).toEqual([0, 0]);
  });

  test.each<[object, string]>([
    [{ refuseWrites: 'EIO', after: true }, 'remove after'],
    [{ disconnect: true, after: false }, 'after must be true or absent, not false'],
    [{ after: true }, 'needs exactly one of'],
    [{ api: 'Prodcue', disconnect: true }, 'there is no API Prodcue'],
    [{ error: 'NOT_A_LEADER' }, 'unknown Kafka error NOT_A_LEADER'],
    [{ error: 'NONE' }, 'unknown Kafka error NONE'],
    [{ api: 'Produce' }, 'needs exactly one of'],
    [{ disconnect: true, delayMs: 1 }, 'disconnect and delayMs'],
    [{ delay: 1 }, 'unknown fault option delay'],
    [{ delayMs: -1 }, 'delayMs'],
    [{ disconnect: true, count: 0 }, 'count'],
    [{ disconnect: false }, 'disconnect must be true or absent, not false'],
    [{ barrier: 0 }, 'barrier must be true or absent, not 0'],
    [{ blackHole: null }, 'blackHole must be true or absent, not null'],
    [{ delayMs: '5' }, 'delayMs'],
    [{ delayMs: Number.NaN }, 'delayMs'],
    [{ refuseWrites: 'ENOENT' }, 'refuseWrites must be ENOSPC or EIO, not ENOENT'],
    [{ disconnect: true, partition: 0 }, 'partition needs topic'],
    [{ disconnect: true, seed: 1 }, 'seed needs probability'],
    [{ disconnect: true, hasRecords: true }, 'hasRecords needs after'],
    [{ disconnect: true, nth: 0 }, 'nth must be an integer of at least 1, not 0'],
    [{ disconnect: true, probability: 10 }, 'probability must be above 0 and at most 1, not 10'],
    [{ disconnect: true, group: 1 }, 'group must be a string'],
    [{ callback: 'run' }, 'callback must be a function'],
    [{ error: undefined }, 'needs exactly one of'],
  ])('%j is rejected with a descriptive error', async (fault, sentence) => {
    const broker = await started();
    expect(() => broker.faults.inject(fault as Fault)).toThrow(sentence);
  });

  test('a broker on a real disk rejects refuseWrites faults', async () => {
    const broker = await started('temporary');
    expect(() => broker.faults.inject({ refuseWrites: 'EIO' })).toThrow('only in-memory brokers support disk faults');
  });
});
