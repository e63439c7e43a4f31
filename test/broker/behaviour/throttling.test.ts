/**
 * Tests quotas over the Kafka protocol and HTTP. The quota windows are one hour long, so that the results do not depend
 * on the speed of the machine.
 */
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { type Clock, SystemClock } from '../../../src/common/platform/clock.ts';
import { startHttp } from '../../services/http/support.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker, startTestBrokerOn } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const HOUR_MS = 3_600_000;
/** With these windows, a quota of 1 byte per second allows a burst of 3,600 bytes. */
const LONG_WINDOWS = { 'quota.window.num': '2', 'quota.window.size.seconds': '3600' };

async function setQuota(client: RawClient, entityType: string, entityName: string | null, key: string, value: number) {
  const entries = [{ entity: [{ entityType, entityName }], ops: [{ key, value, remove: false }] }];
  const response = await client.request(api.alterClientQuotas, 1, { entries }, 'admin');
  expect(response.entries[0]!.errorCode).toBe(0);
}

function create(client: RawClient, name: string, numPartitions: number, version = 7) {
  return client.request(api.createTopics, version, { topics: [{ name, numPartitions, replicationFactor: 1 }] });
}

function produce(client: RawClient, bytes: number, clientId?: string) {
  const records = buildBatch([{ timestamp: 1000, key: null, value: Buffer.alloc(bytes) }]);
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
  return client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData }, clientId);
}

async function withQuota(
  key: string,
  value: number,
  settings: Record<string, string> = LONG_WINDOWS,
  clock: Clock = new SystemClock(),
) {
  const samsa = await startTestBrokerOn(clock, settings);
  const admin = await samsa.connect();
  await create(admin, 'orders', 1);
  await setQuota(admin, 'client-id', 'raw', key, value);
  return { samsa, admin, client: await samsa.connect() };
}

describe('a producer over its quota', () => {
  it('gets its response immediately and has its next request delayed, without affecting other clients', async () => {
    const { samsa, admin, client } = await withQuota('producer_byte_rate', 1);
    const first = produce(client, 7200);
    produce(client, 1).catch(() => {});
    const { throttleTimeMs, responses } = await first;
    expect(responses[0]!.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: 0 });
    expect(throttleTimeMs / HOUR_MS).toBeCloseTo(1, 1);
    const other = await produce(admin, 100_000, 'other');
    expect(other).toMatchObject({ throttleTimeMs: 0, responses: [{ partitionResponses: [{ baseOffset: 1 }] }] });
    const metrics = await samsa.broker.metrics();
    expect([...metrics.find(({ name }) => name === 'samsa_quota_throttled_total')!.samples]).toEqual([
      { labels: { quota: 'producer_byte_rate', user: '', client_id: 'raw', ip: '' }, value: 1 },
    ]);
  });

  it('resumes after the throttle time', async () => {
    const { client } = await withQuota('producer_byte_rate', 10_000, {});
    const { throttleTimeMs } = await produce(client, 101_000);
    expect(throttleTimeMs).toBeGreaterThan(0);
    expect((await produce(client, 1)).responses[0]!.partitionResponses[0]!.baseOffset).toBe(1);
  });
});

describe('the fetch quota', () => {
  const partitions = (fetchOffset: number) => [
    { topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] },
  ];

  it('makes the broker send an empty response to a consumer that exceeds it, but leaves the fetch session open', async () => {
    const { samsa, admin, client } = await withQuota('consumer_byte_rate', 1);
    for (let i = 0; i < 2; i++) await produce(admin, 3000, 'other');
    const first = await client.request(api.fetch, 12, { maxWaitMs: 0, sessionEpoch: 0, topics: partitions(0) });
    // Together, the two batches exceed the burst that the quota allows.
    expect(first.responses[0]!.partitions[0]!.records!.length).toBeLessThan(3600);
    const { sessionId } = first;
    const next = (sessionEpoch: number) => ({ maxWaitMs: 0, sessionId, sessionEpoch, topics: partitions(1) });
    const second = await client.request(api.fetch, 12, next(1));
    expect(second).toMatchObject({ errorCode: 0, sessionId, responses: [] });
    expect(second.throttleTimeMs).toBeGreaterThan(HOUR_MS / 2);
    await setQuota(admin, 'client-id', 'raw', 'consumer_byte_rate', 1000);
    const third = await (await samsa.connect()).request(api.fetch, 12, next(2));
    expect(third.responses[0]!.partitions[0]!.records!.length).toBeGreaterThan(3000);
  });

  it('throttles consumers but not follower replicas', async () => {
    const { client, admin } = await withQuota('request_percentage', 1e-12);
    await produce(admin, 3000, 'other');
    const body = { maxWaitMs: 0, sessionEpoch: -1, topics: partitions(0) };
    expect((await client.request(api.fetch, 12, { ...body, replicaId: 7 })).throttleTimeMs).toBe(0);
    expect(await client.request(api.fetch, 12, body)).toMatchObject({ throttleTimeMs: HOUR_MS, responses: [] });
  });
});

describe('request_percentage', () => {
  it('does not apply to WriteTxnMarkers, or to OffsetForLeaderEpoch from a follower', async () => {
    const { client } = await withQuota('request_percentage', 1e-12);
    expect((await client.request(api.offsetForLeaderEpoch, 4, { replicaId: 7, topics: [] })).throttleTimeMs).toBe(0);
    // The WriteTxnMarkers response has no throttle time field, so check indirectly: if it were throttled, the
    // connection would be muted for an hour and the next request would hang.
    await client.request(api.writeTxnMarkers, 1, { markers: [] });
    expect((await client.request(api.offsetForLeaderEpoch, 4, { replicaId: -1, topics: [] })).throttleTimeMs).toBe(
      HOUR_MS,
    );
  });

  it('does not apply before authentication, when all clients would share the ANONYMOUS quota', async () => {
    const samsa = await startTestBroker({
      ...LONG_WINDOWS,
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    });
    const ops = [{ key: 'request_percentage', value: 1e-12, remove: false }];
    const entries = [{ entity: [{ entityType: 'user', entityName: null }], ops }];
    await samsa.broker.localClient().request(api.alterClientQuotas, 1, { entries });
    const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
    expect((await (await samsa.connect()).request(api.apiVersions, 3, software)).throttleTimeMs).toBe(0);
  });
});

describe('a client over its partition mutation quota', () => {
  // At this rate, the token bucket allows a burst of 1.1 partitions.
  const RATE = 0.1;

  it('gets an error from every API that creates or deletes partitions', async () => {
    const { samsa, client } = await withQuota('controller_mutation_rate', RATE, LONG_WINDOWS, new StoppedClock());
    expect(await create(client, 'large', 20)).toMatchObject({ throttleTimeMs: 0, topics: [{ errorCode: 0 }] });
    const refused = [{ errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED }];
    const created = await create(client, 'next', 1);
    expect(created.topics).toMatchObject(refused);
    expect(created.throttleTimeMs).toBeGreaterThan(100_000);
    const deleted = await (await samsa.connect()).request(api.deleteTopics, 5, { topicNames: ['large'] });
    expect(deleted.responses).toMatchObject(refused);
    const automatic = { topics: [{ name: 'automatic' }], allowAutoTopicCreation: true };
    const { topics } = await (await samsa.connect()).request(api.metadata, 9, automatic);
    expect(topics).toMatchObject([{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]);
  });

  it('is delayed rather than rejected if its request version does not support THROTTLING_QUOTA_EXCEEDED', async () => {
    const { client } = await withQuota('controller_mutation_rate', RATE, LONG_WINDOWS, new StoppedClock());
    expect(await create(client, 'large', 20, 5)).toMatchObject({ throttleTimeMs: 189_000, topics: [{ errorCode: 0 }] });
  });
});

describe('the HTTP API', () => {
  it('enforces user quotas, and tells a throttled client when to retry', async () => {
    const samsa = await startHttp(LONG_WINDOWS);
    await setQuota(await samsa.connect(), 'user', 'ANONYMOUS', 'producer_byte_rate', 1);
    const send = () =>
      fetch(`${samsa.url}/produce`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', connection: 'close' },
        body: JSON.stringify({ topic: 'orders', value: 'x'.repeat(7200) }),
      });
    expect((await send()).status).toBe(200);
    const refused = await send();
    expect(refused.status).toBe(429);
    expect(await refused.text()).toMatch(/exceeded its quota; retry in 3\d\d\d s/);
    const throttled = { broker: 1, user: 'ANONYMOUS', clientId: '', quota: 'producer_byte_rate', limit: 1 };
    expect((await samsa.call('GET', '/cluster/throttled')).body.clients).toMatchObject([throttled]);
  });

  it('shares the per-IP connection rate quota with the Kafka listeners', async () => {
    const samsa = await startHttp({ 'quota.window.num': '1' });
    await setQuota(await samsa.connect(), 'ip', null, 'connection_creation_rate', 1);
    await expect(fetch(`${samsa.url}/topics`)).rejects.toThrow();
    await (await samsa.connect()).closed;
  });
});
