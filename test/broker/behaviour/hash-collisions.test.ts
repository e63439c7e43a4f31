/**
 * Clients must not be able to cause hash collisions in a map (ADR 0075). V8 hashes strings longer than 16,383
 * characters by their length alone, so all such strings of equal length collide. Instead of measuring time, these tests
 * observe which keys are added to maps and sets.
 */

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { encodeWhole } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { consumerProtocolSubscription } from '../../../protocol/schema/records/consumer-protocol.ts';
import { apis } from '../../../protocol/schema/requests.ts';
import { type Field, type Fields, inVersions, versionRange } from '../../../protocol/schema/table.ts';
import { ListenerApi } from '../../../src/broker/dispatch/running-request.ts';
import { sharedHttp } from '../../services/http/support.ts';
import { Client } from '../../services/http/websocket-client.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const start = sharedHttp();
const LONG = 'x'.repeat(16_400);
const isUnhashed = (key: unknown): boolean => typeof key === 'string' && key.length > 16_383;

/** Runs `work` and returns the call sites that added a matching key to a Map or Set. */
async function keysAdded(work: () => Promise<unknown>, matches = isUnhashed): Promise<string[]> {
  const places = new Set<string>();
  const { set } = Map.prototype;
  const { add } = Set.prototype;
  const note = (key: unknown): void => {
    if (matches(key)) add.call(places, new Error().stack!.split('\n').slice(3, 6).join());
  };
  // Avoid `vi.spyOn`, which uses maps itself and retains all arguments.
  Map.prototype.set = function (key, value) {
    note(key);
    return set.call(this, key, value);
  };
  Set.prototype.add = function (key) {
    note(key);
    return add.call(this, key);
  };
  try {
    await work();
  } finally {
    Map.prototype.set = set;
    Set.prototype.add = add;
  }
  return [...places];
}

/** Builds a request in which every array has one element and every string field is set to `text`. */
function filled(fields: Fields, version: number, text: string): Record<string, unknown> {
  const valueFor = ({ kind, element, fields: inner }: Field): unknown => {
    if (kind === 'string') return text;
    if (kind === 'struct') return filled(inner!, version, text);
    if (element === 'string') return [text];
    return typeof element === 'object' ? [filled(element, version, text)] : undefined;
  };
  const present = Object.entries(fields).filter(([, field]) => inVersions(field.versions, version));
  return Object.fromEntries(present.map(([name, field]) => [name, name === 'acks' ? 1 : valueFor(field)]));
}

async function withTopic() {
  const samsa = await start();
  await samsa.call('POST', '/topics', { name: 't' });
  const client = await samsa.connect();
  await client.request(api.findCoordinator, 3, { key: 'g' });
  await expect.poll(async () => (await client.request(api.offsetFetch, 7, { groupId: 'g' })).errorCode).toBe(0);
  const produce = async (records: Buffer) => {
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
    const { responses } = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
    return responses[0]!.partitionResponses[0]!;
  };
  return { samsa, client, produce };
}

describe('hash collision defenses in the Kafka protocol', () => {
  test('no API uses a long string as a Map or Set key', async () => {
    const { client } = await withTopic();
    const { apiKeys } = await client.request(api.apiVersions, 0, {});
    expect(apiKeys.length).toBeGreaterThan(60);
    const places = await keysAdded(async () => {
      for (const { apiKey, minVersion, maxVersion } of apiKeys) {
        const { request, response } = apis.find((each) => each.request.apiKey === apiKey)!;
        for (const version of [Math.max(minVersion, versionRange(request.versions).low), maxVersion]) {
          const body = filled(request.fields, version, LONG);
          if (JSON.stringify(body).includes(LONG)) await client.request([request, response], version, body);
        }
      }
    });
    expect(places).toEqual([]);
  });

  test('a name may have up to 4,096 characters; the error for a longer name identifies the field', async () => {
    const { client } = await withTopic();
    const heartbeat = (groupId: string) =>
      client.request(api.consumerGroupHeartbeat, 1, { groupId, memberId: 'm', memberEpoch: 1 });
    await expect.poll(() => heartbeat('é'.repeat(4096))).toMatchObject({ errorCode: ErrorCode.GROUP_ID_NOT_FOUND });
    expect(await heartbeat('é'.repeat(4097))).toMatchObject({
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: 'ConsumerGroupHeartbeatRequest.groupId has 4097 characters, which exceeds the limit of 4096',
    });
  });

  test.for([1, 3000])('a long name or client ID is rejected in a request with %i topics', async (length) => {
    const { client } = await withTopic();
    const topics = Array.from({ length }, (_, i) => ({ name: `t${i}` }));
    const request = { topics, allowAutoTopicCreation: false };
    const longName = await client.request(api.metadata, 12, { ...request, topics: [...topics, { name: LONG }] });
    const longClientId = await client.request(api.metadata, 12, request, LONG);
    expect(longName.topics[0]!.errorCode).toBe(ErrorCode.INVALID_REQUEST);
    expect(longClientId.topics[0]!.errorCode).toBe(ErrorCode.INVALID_REQUEST);
  });

  test('a request with megabytes of long names is decoded in time slices, and its response is encoded in time slices', async () => {
    const { client } = await withTopic();
    const decode = vi.spyOn(ListenerApi.prototype, 'decodeInSlices');
    const encode = vi.spyOn(ListenerApi.prototype, 'encodeInSlices');
    onTestFinished(() => void vi.restoreAllMocks());
    const topics = Array.from({ length: 400 }, (_, i) => ({ name: LONG + i }));
    expect((await client.request(api.metadata, 12, { topics })).topics).toHaveLength(400);
    expect([decode.mock.calls.length, encode.mock.calls.length]).toEqual([1, 1]);
  });

  test('composite map keys built from several names stay short and do not collide', async () => {
    const { client } = await withTopic();
    // JSON escapes each of these control characters as six characters.
    const escaped = '\x01'.repeat(4000);
    const places = await keysAdded(async () => {
      const entries = ['a', 'b'].map((last) => ({
        entity: [{ entityType: 'client-id', entityName: escaped + last }],
        ops: [{ key: 'producer_byte_rate', value: 1000 }],
      }));
      const altered = await client.request(api.alterClientQuotas, 1, { entries });
      expect(altered.entries.map(({ errorCode }) => errorCode)).toEqual([0, 0]);
      const subscribedTopicNames = Array.from({ length: 100 }, (_, i) => `${i}`.padEnd(200, 'x'));
      const member = { groupId: 'g', memberId: 'm', rebalanceTimeoutMs: 30_000, topicPartitions: [] };
      const joined = await client.request(api.consumerGroupHeartbeat, 1, { ...member, subscribedTopicNames });
      expect(joined.errorCode).toBe(0);
    });
    expect(places).toEqual([]);
  });

  test("a classic member's subscription with a long topic name is treated as malformed", async () => {
    const { client } = await withTopic();
    const metadata = Buffer.concat([Buffer.alloc(2), encodeWhole(consumerProtocolSubscription, 0, { topics: [LONG] })]);
    const join = { sessionTimeoutMs: NEVER_MS, rebalanceTimeoutMs: 30_000, protocolType: 'consumer' };
    const member = { memberId: 'm', rebalanceTimeoutMs: 30_000, subscribedTopicNames: ['t'], topicPartitions: [] };
    const places = await keysAdded(async () => {
      await client.request(api.consumerGroupHeartbeat, 1, { groupId: 'g', ...member });
      const protocols = [{ name: 'range', metadata }];
      const { errorCode } = await client.request(api.joinGroup, 3, { groupId: 'g', ...join, protocols });
      expect(errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    });
    expect(places).toEqual([]);
  });

  test('a request may contain at most 500 distinct large partition indexes', async () => {
    const { client } = await withTopic();
    const errorCode = async (length: number) => {
      const partitions = Array.from({ length }, (_, i) => ({ partitionIndex: 2 ** 30 + i, timestamp: -1n }));
      const { topics } = await client.request(api.listOffsets, 7, {
        replicaId: -1,
        topics: [{ name: 't', partitions }],
      });
      return topics[0]!.partitions[0]!.errorCode;
    };
    expect(await errorCode(500)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    expect(await errorCode(501)).toBe(ErrorCode.INVALID_REQUEST);
  });

  test('a large producer ID is not used as a numeric Map key, and duplicate batches are still detected', async () => {
    const { produce } = await withTopic();
    const producerId = 2 ** 30 + 12_345;
    const batch = () =>
      buildBatch([{ timestamp: 1, key: null, value: null }], { producerId, producerEpoch: 0, baseSequence: 0 });
    const twice = async () => {
      expect(await produce(batch())).toMatchObject({ errorCode: 0, baseOffset: 0 });
      expect(await produce(batch())).toMatchObject({ errorCode: 0, baseOffset: 0 });
    };
    expect(await keysAdded(twice, (key) => key === producerId)).toEqual([]);
  });
});

describe('hash collision defenses in the HTTP API', () => {
  const V2 = 'application/vnd.kafka.v2+json';
  const JSON_TYPE = 'application/json';

  test.for([
    ['/produce', JSON_TYPE, { topic: 't', value: { json: { [LONG]: 1 } } }],
    ['/produce', JSON_TYPE, { topic: 't', headers: { [LONG]: 'v' } }],
    ['/transaction', JSON_TYPE, { records: [{ topic: LONG }] }],
    ['/topics/t', 'application/vnd.kafka.json.v2+json', { records: [{ value: { [LONG]: 1 } }] }],
    ['/consumers/g', V2, { name: LONG }],
    ['/v3/clusters/ID/topics/t/records', JSON_TYPE, { value: { type: 'JSON', data: { [LONG]: 1 } } }],
    ['/v3/clusters/ID/topics', JSON_TYPE, { topic_name: 'u', configs: [{ name: LONG, value: 'v' }] }],
    ['/v3/clusters/ID/topics/t/records:batch', JSON_TYPE, { entries: [{ id: LONG }] }],
    ['/subjects/s/versions', JSON_TYPE, { schema: '"int"', references: [{ name: LONG, subject: 's', version: 1 }] }],
    ['/subjects/s/versions', JSON_TYPE, { schema: '"int"', metadata: { properties: { [LONG]: 'v' } } }],
  ] as const)('POST %s rejects an overlong name (case %#)', async ([path, type, body]) => {
    const { samsa } = await withTopic();
    const url = samsa.url + path.replace('ID', samsa.broker.clusterId);
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': type },
      body: JSON.stringify(body),
    });
    expect([400, 422]).toContain(response.status);
    expect(await response.text()).toContain('has 16400 characters; the limit is 16000');
  });

  test('a WebSocket rejects an overlong JSON property name', async () => {
    const { samsa } = await withTopic();
    const socket = await Client.open(`${samsa.url}/topics/t/produce/ws`);
    socket.send({ id: 1, value: { json: { [LONG]: 1 } } });
    expect(JSON.stringify(await socket.next())).toContain('a property name has 16400 characters');
  });

  test('keys, values and header values may be long', async () => {
    const { samsa } = await withTopic();
    const quoted = `${LONG}":\\`;
    const message = { key: quoted, value: { json: { text: [LONG] } }, headers: { h: [LONG, LONG] } };
    expect((await samsa.call('POST', '/produce', { topic: 't', ...message })).status).toBe(200);
    expect((await samsa.call('GET', '/consume?topic=t&offset=0&format=json')).body.messages).toMatchObject([message]);
  });

  test('stored JSON with a long property name is shown as text', async () => {
    const { samsa } = await withTopic();
    const value = `{"${LONG}" : 1}`;
    await samsa.call('POST', '/produce', { topic: 't', value });
    expect((await samsa.call('GET', '/consume?topic=t&offset=0&format=json')).body.messages).toMatchObject([{ value }]);
  });

  test.for(['none', 'gzip'] as const)(
    'a record with a long header key is rejected with compression %s',
    async (compression) => {
      const { samsa, produce } = await withTopic();
      const headers = [
        { key: 'a', value: null },
        { key: 'b', value: Buffer.from('v') },
        { key: LONG, value: null },
      ];
      await produce(buildBatch([{ timestamp: 1, key: null, value: null, headers }], { compression }));
      expect(await samsa.call('GET', '/consume?topic=t&offset=0')).toMatchObject({
        status: 413,
        body: { detail: expect.stringContaining('offset 0 has a header key of 16400 bytes') },
      });
    },
  );
});
