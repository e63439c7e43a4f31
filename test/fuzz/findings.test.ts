/**
 * Regression tests for bugs found by the fuzzer, each reduced to a minimal input. The tests do not use seeds, because
 * the input that a seed produces changes whenever the generators change.
 */
import { expect, test } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { batches } from '../../protocol/records/batch.ts';
import { buildBatch } from '../../protocol/records/builder.ts';
import {
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '../../protocol/schema/76-share-group-heartbeat.ts';
import { acquire } from '../../src/broker/share/acquisition.ts';
import { RecordState, Window } from '../../src/broker/share/window.ts';
import { sharedHttp } from '../services/http/support.ts';
import * as api from '../support/apis.ts';
import { NEVER_MS } from '../support/timeouts.ts';

const start = sharedHttp();
const LONGEST = 'x'.repeat(0x7fff);
const joining = { groupId: 'g', sessionTimeoutMs: NEVER_MS, rebalanceTimeoutMs: 30_000, protocolType: 'consumer' };

async function withTopic() {
  const groupId = 'g';
  const samsa = await start();
  await samsa.call('POST', '/topics', { name: 't' });
  const client = await samsa.connect();
  await client.request(api.findCoordinator, 3, { key: groupId });
  await expect.poll(async () => (await client.request(api.offsetFetch, 7, { groupId })).errorCode).toBe(0);
  return { samsa, client };
}

test('an error message that quotes a maximum-length string is truncated to fit the response', async () => {
  const { client } = await withTopic();
  // Most other topic configs are refused for their length, without being quoted.
  const configs = [{ name: 'leader.replication.throttled.replicas', value: LONGEST }];
  const topics = [{ name: 'u', numPartitions: 1, replicationFactor: 1, configs }];
  const [topic] = (await client.request(api.createTopics, 7, { topics, timeoutMs: NEVER_MS })).topics;
  expect(topic).toMatchObject({ errorCode: ErrorCode.INVALID_CONFIG, errorMessage: expect.stringContaining('xxxx') });
});

test('a member with a maximum-length instance ID gets a usable member ID', async () => {
  const { client } = await withTopic();
  const join = { ...joining, groupInstanceId: 'x'.repeat(4096), protocols: [{ name: 'range' }] };
  const { errorCode, generationId, memberId } = await client.request(api.joinGroup, 9, join);
  expect([errorCode, generationId]).toEqual([0, 1]);
  expect((await client.request(api.syncGroup, 3, { groupId: 'g', generationId, memberId })).errorCode).toBe(0);
});

test('a subscription with a negative version is treated as malformed', async () => {
  const { client } = await withTopic();
  const member = { memberId: 'm', rebalanceTimeoutMs: 30_000, subscribedTopicNames: ['t'], topicPartitions: [] };
  await client.request(api.consumerGroupHeartbeat, 1, { groupId: 'g', ...member });
  const protocols = [{ name: 'range', metadata: Buffer.from('885c', 'hex') }];
  const { errorCode } = await client.request(api.joinGroup, 3, { ...joining, protocols });
  expect(errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
});

test('offsets can be committed with the maximum retention time', async () => {
  const { client } = await withTopic();
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  const commit = { groupId: 'g', generationIdOrMemberEpoch: -1, retentionTimeMs: 2 ** 63, topics };
  expect((await client.request(api.offsetCommit, 3, commit)).topics[0]!.partitions[0]!.errorCode).toBe(0);
});

test('an HTTP request with a name too long for a protocol string is rejected as invalid', async () => {
  const { samsa } = await withTopic();
  expect((await samsa.call('POST', '/topics', { name: 'u', configs: { [`${LONGEST}x`]: '1' } })).status).toBe(400);
});

test('an HTTP transaction that commits offsets for a share group fails with status 409', async () => {
  const { samsa, client } = await withTopic();
  const member = { groupId: 'g', memberId: 'm', subscribedTopicNames: ['t'] };
  await client.request([shareGroupHeartbeatRequest, shareGroupHeartbeatResponse], 1, member);
  const consumed = [{ group: 'g', topic: 't', partition: 0, offset: 1 }];
  const { status } = await samsa.call('POST', '/transaction', { records: [{ topic: 't', value: 'v' }], consumed });
  expect(status).toBe(409);
});

test('a REST Proxy consumer does not wait for a nonexistent topic', async () => {
  const { samsa } = await withTopic();
  const post = async (path: string, body: object) => {
    const headers = { 'content-type': 'application/vnd.kafka.v2+json' };
    const url = `${samsa.url}/consumers/g${path}`;
    return (await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })).status;
  };
  await post('', { name: 'i' });
  const missing = { topic: 'missing', partition: 0 };
  expect(await post('/instances/i/offsets', { offsets: [{ ...missing, offset: 1 }] })).toBe(404);
  expect(await post('/instances/i/positions/beginning', { partitions: [missing] })).toBe(409);
});

test('Metadata rejects a null topic name in versions that require a name', async () => {
  const { client } = await withTopic();
  const { topics } = await client.request(api.metadata, 10, { topics: [{ name: null }] });
  expect(topics).toMatchObject([{ name: '', errorCode: ErrorCode.INVALID_REQUEST }]);
});

test('the REST Proxy rejects an empty group ID', async () => {
  const { samsa } = await withTopic();
  const path = `/v3/clusters/${samsa.broker.clusterId}/consumer-groups//lags/t/partitions/0`;
  expect((await samsa.call('GET', path)).status).toBe(400);
});

test('a stored delivery count at the int16 maximum does not overflow', () => {
  const stored = { firstOffset: 0, lastOffset: 0, deliveryState: RecordState.AVAILABLE, deliveryCount: 0x7fff };
  const view = [...batches(buildBatch([{ timestamp: 0, key: null, value: null }]))][0]!;
  const found = [{ firstOffset: 0, lastOffset: 0, view, isDeliverable: true }];
  const demand = { memberId: 'm', maxRecords: 1, batchSize: 1, isStrict: false };
  const settings = { maxRecordLocks: 100, deliveryCountLimit: 5, deadLetters: undefined };
  const { acquired } = acquire(new Window(0, [stored]), { fetchOffset: 0, found }, demand, settings, 1000);
  expect(acquired).toEqual([{ firstOffset: 0, lastOffset: 0, deliveryCount: 0x7fff }]);
});
