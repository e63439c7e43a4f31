/**
 * Whatever a client can create has a limit (ADR 0078). Each API is called with ever new IDs, on a broker with the limits
 * of a tiny heap. The heap must stop growing, unless the API has a listed reason.
 */
import { randomBytes } from 'node:crypto';
import { getHeapSpaceStatistics } from 'node:v8';
import { expect, test } from 'vitest';
import { buildBatch } from '../../protocol/records/builder.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../protocol/schema/76-share-group-heartbeat.ts';
import { SHARE_FETCH } from '../../protocol/schema/78-share-fetch.ts';
import { type Fields, inVersions } from '../../protocol/schema/table.ts';
import { servedApis } from '../../src/broker/dispatch/dispatcher.ts';
import { brokerHandlers } from '../../src/broker/handlers/table.ts';
import type { LimitName } from '../../src/common/metrics/limits.ts';
import * as api from '../support/apis.ts';
import { collectGarbage } from '../support/garbage.ts';
import type { RawClient } from '../support/raw-client.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { NEVER_MS } from '../support/timeouts.ts';

const SMALL_LIMITS = {
  'samsa.coordinator.max.state.bytes': '102400',
  'samsa.producer.max.state.bytes': '102400',
  'samsa.scheduler.max.messages': '200',
  'max.incremental.fetch.session.cache.slots': '100',
  'group.share.max.share.sessions': '200',
};

const ADMINISTERED = 'only an administrator creates it, and it must never expire';
const FROM_BROKERS = 'only brokers send it, on behalf of state that has a limit';
/**
 * The APIs whose state has no limit, and why. Besides these, a group's members have no limit by default, as in Kafka,
 * because each lasts only as long as its heartbeats.
 */
const UNLIMITED: Readonly<Record<string, string>> = {
  CreateTopics: ADMINISTERED,
  CreatePartitions: ADMINISTERED,
  CreateAcls: ADMINISTERED,
  AlterConfigs: ADMINISTERED,
  IncrementalAlterConfigs: ADMINISTERED,
  AlterClientQuotas: ADMINISTERED,
  AlterUserScramCredentials: ADMINISTERED,
  CreateDelegationToken: 'an administrator must enable tokens, and each expires',
  WriteTxnMarkers: FROM_BROKERS,
  InitializeShareGroupState: FROM_BROKERS,
  WriteShareGroupState: FROM_BROKERS,
};

/** Sends requests with IDs that the broker has never seen. */
type Drive = (client: RawClient, id: number, topicId: string) => Promise<unknown>;

function produce(client: RawClient, records: Buffer, transactionalId: string | null = null) {
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
  return client.request(api.produce, 11, { transactionalId, acks: -1, timeoutMs: NEVER_MS, topicData });
}

function batchOf(producerId: number, { isTransactional = false, isDelayed = false } = {}): Buffer {
  const headers = isDelayed ? [{ key: 'samsa-delay-ms', value: Buffer.from('60000') }] : [];
  const record = { timestamp: Date.now(), key: null, value: Buffer.from('a'), headers };
  return buildBatch([record], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional });
}

function commit(client: RawClient, groupId: string) {
  const topics = [{ name: 'orders', partitions: [0, 1, 2, 3, 4].map((partitionIndex) => ({ partitionIndex })) }];
  return client.request(api.offsetCommit, 9, { groupId, generationIdOrMemberEpoch: -1, topics });
}

const joining = (id: number) => ({ groupId: `group-${id}`, memberId: 'a', rebalanceTimeoutMs: 60_000 });

/** Valid requests that create state, each with its limit, or null for that of a private cache. */
const STATEFUL: [string, LimitName | null, Drive][] = [
  ['idempotent producers', 'producers', (client, id) => produce(client, batchOf(id))],
  ['delayed messages', 'delayed-messages', (client, id) => produce(client, batchOf(id, { isDelayed: true }))],
  [
    'batches outside their transactions',
    null,
    (client, id) => produce(client, batchOf(id, { isTransactional: true }), 'unknown'),
  ],
  [
    'transactional IDs',
    'transactional-ids',
    (client, id) =>
      client.request(api.initProducerId, 4, { transactionalId: `id-${id}`, transactionTimeoutMs: 60_000 }),
  ],
  ['committed offsets', 'offsets', (client, id) => commit(client, `group-${id}`)],
  [
    'classic groups',
    'groups',
    (client, id) => {
      const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
      const request = { ...joining(id), memberId: '', sessionTimeoutMs: 60_000, protocolType: 'test', protocols };
      return client.request(api.joinGroup, 5, request);
    },
  ],
  [
    'consumer groups',
    'groups',
    (client, id) => {
      const request = { ...joining(id), subscribedTopicNames: [`topic-${id}`], topicPartitions: [] };
      return client.request(api.consumerGroupHeartbeat, 1, request);
    },
  ],
  [
    'streams groups',
    'groups',
    (client, id) => {
      const topology = { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'] }] };
      const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
      return client.request(api.streamsGroupHeartbeat, 1, { ...joining(id), topology, ...tasks });
    },
  ],
  [
    'share groups',
    'groups',
    (client, id) => client.request(SHARE_GROUP_HEARTBEAT, 1, { ...joining(id), subscribedTopicNames: ['orders'] }),
  ],
  [
    'fetch sessions',
    'fetch-sessions',
    (client) => {
      const topics = [{ topic: 'orders', partitions: [{ partition: 0 }] }];
      return client.request(api.fetch, 12, { sessionEpoch: 0, topics });
    },
  ],
  [
    'share sessions',
    'share-sessions',
    (client, id, topicId) => {
      const topics = [{ topicId, partitions: [{ partitionIndex: 0 }] }];
      return client.request(SHARE_FETCH, 1, { groupId: `group-${id}`, memberId: newUuid(), topics });
    },
  ],
];

function newUuid(): string {
  return randomBytes(16).toString('base64url');
}

/** A request in which each name and ID is new, and each array has one element. */
function bodyOf(fields: Fields, version: number, id: number): object {
  const newValue = (kind: string | Fields | undefined): unknown => {
    if (typeof kind === 'object') return bodyOf(kind, version, id);
    return { string: `name-${id}`, uuid: newUuid(), int64: id }[kind ?? ''];
  };
  const entries = Object.entries(fields).flatMap(([name, { kind, versions, element, fields: nested }]) => {
    const value = newValue(kind === 'array' ? element : (nested ?? kind));
    if (value === undefined || !inVersions(versions, version)) return [];
    return [[name, kind === 'array' ? [value] : value]];
  });
  return { ...Object.fromEntries(entries), ...('acks' in fields && { acks: 1 }) };
}

async function heapBytes(): Promise<number> {
  await collectGarbage();
  // The other spaces hold compiled code, which keeps changing.
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => /^(old|new|large_object)_/.test(space_name));
  return spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}

/** Less than an entry in a map with its key. */
const MAX_BYTES_PER_ID = 48;

/** Returns whether the heap stays level during two consecutive rounds, before `maxIds` have been used. */
async function levelsOff(send: (id: number) => Promise<unknown>, idsPerRound = 500, maxIds = 10_000) {
  let before = await heapBytes();
  let levelRounds = 0;
  for (let first = 0; first < maxIds && levelRounds < 2; first += idsPerRound) {
    await Promise.all(Array.from({ length: idsPerRound }, (_, at) => send(first + at)));
    const after = await heapBytes();
    levelRounds = after - before < idsPerRound * MAX_BYTES_PER_ID ? levelRounds + 1 : 0;
    before = after;
  }
  return levelRounds === 2;
}

async function start(settings: Record<string, string> = {}) {
  const { broker, connect } = await startTestBroker({
    ...SMALL_LIMITS,
    'samsa.durable': 'false',
    'auto.create.topics.enable': 'false',
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    ...settings,
  });
  const client = await connect();
  const orders = { name: 'orders', numPartitions: 5, replicationFactor: 1 };
  const { topics } = await client.request(api.createTopics, 7, { topics: [orders] });
  for (const keyType of [0, 1]) await client.request(api.findCoordinator, 4, { keyType, coordinatorKeys: ['g'] });
  return { broker, client, topicId: topics[0]!.topicId };
}

test.each(STATEFUL)('the memory of %s has a limit', async (_state, limit, drive) => {
  const { broker, client, topicId } = await start();

  expect(await levelsOff((id) => drive(client, id, topicId))).toBe(true);

  if (limit === null) return;
  const [used, max] = broker.limits
    .metrics()
    .map(({ samples }) => [...samples].find(({ labels }) => labels?.limit === limit)!.value);
  // This shows that the requests have created state. One client gets only a share of some limits.
  expect(used).toBeGreaterThan(max! / 4);
});

test('no API keeps ever new names and IDs, unless it has a listed reason', { tags: ['long'] }, async () => {
  const { client } = await start();
  const names = brokerHandlers.map(({ request }) => request.name.replace(/Request$/, ''));
  expect(names).toEqual(expect.arrayContaining(Object.keys(UNLIMITED)));
  const served = servedApis(brokerHandlers);
  const driven = brokerHandlers.filter((_, at) => !(names[at]! in UNLIMITED));

  const callAll = (id: number) =>
    Promise.all(
      driven.map(({ request, response }) => {
        const version = served.find(({ apiKey }) => apiKey === request.apiKey)!.maxVersion;
        return client.request([request, response], version, bodyOf(request.fields, version, id), `client-${id}`);
      }),
    );

  expect(await levelsOff(callAll, 200, 3000)).toBe(true);
});

test('the memory of telemetry instances has a limit', { tags: ['long'] }, async () => {
  const { client } = await start();

  expect(await levelsOff(() => client.request(api.getTelemetrySubscriptions, 0, {}), 2000, 30_000)).toBe(true);
});

test('the check fails for state without a limit', async () => {
  const { client } = await start({ 'samsa.producer.max.state.bytes': String(2 ** 40) });

  expect(await levelsOff((id) => produce(client, batchOf(id)), 500, 3000)).toBe(false);
});
