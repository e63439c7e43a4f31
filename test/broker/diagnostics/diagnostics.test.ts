/** What diagnostics may reveal and change on a broker with production defaults, and how much they keep. */
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { describe, expect, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { TraceFilter } from '../../../protocol/samsa/diagnostics.ts';
import { DESCRIBE_CLIENTS } from '../../../protocol/samsa/schema/describe-clients.ts';
import { DESCRIBE_FINDINGS } from '../../../protocol/samsa/schema/describe-findings.ts';
import { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import { READ_TRACE, tracedFromWire } from '../../../protocol/samsa/schema/read-trace.ts';
import { DESCRIBE_GROUPS } from '../../../protocol/schema/15-describe-groups.ts';
import { SHARE_FETCH } from '../../../protocol/schema/78-share-fetch.ts';
import { SHARE_ACKNOWLEDGE } from '../../../protocol/schema/79-share-acknowledge.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { writeAssignment, writeSubscription } from '../../../src/client/groups/consumer-protocol.ts';
import * as apis from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';

async function start(settings: Record<string, string> = {}) {
  const clock: StoppedClock = new StoppedClock();
  const lines: string[] = [];
  const started = await startTestBroker(settings, undefined, lines, { clock });
  const admin = started.broker.localClient({ principal: { type: 'User', name: 'admin', tokenAuthenticated: false } });
  await admin.createTopics(['orders', 'salaries'].map((name) => ({ name, configs: { 'max.message.bytes': '200' } })));
  return { ...started, clock, lines, admin, client: await started.connect() };
}

const findingsFor = async (client: RawClient) => (await client.request(DESCRIBE_FINDINGS, 0, {})).findings;
const clientsFor = async (client: RawClient) => (await client.request(DESCRIBE_CLIENTS, 0, {})).clients;

async function readTrace(client: RawClient, filter: TraceFilter = {}) {
  const page = await client.request(READ_TRACE, 0, filter);
  return { ...page, requests: page.requests.map(tracedFromWire) };
}

function produce(client: RawClient, name: string, value: string, clientId = 'shop') {
  const records = buildBatch([{ key: null, value: Buffer.from(value), timestamp: 0 }]);
  return client.request(
    apis.produce,
    9,
    { acks: 1, topicData: [{ name, partitionData: [{ index: 0, records }] }] },
    clientId,
  );
}

function fetchOrders(client: RawClient, fetchOffset: number) {
  const topics = [{ topic: 'orders', partitions: [{ fetchOffset, partitionMaxBytes: 1 }] }];
  return client.request(apis.fetch, 12, { topics });
}

/** Starts a classic group with one member. The coordinator validates neither its topics nor its partitions. */
async function form(client: RawClient, groupId: string, topics: string[], partitions: TopicPartition[] = []) {
  await client.request(apis.findCoordinator, 3, { key: groupId });
  const { memberId, generationId } = await client.request(apis.joinGroup, 3, {
    groupId,
    sessionTimeoutMs: 45_000,
    rebalanceTimeoutMs: 45_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: writeSubscription(topics) }],
  });
  const assignments = [{ memberId, assignment: writeAssignment(partitions) }];
  const synced = await client.request(apis.syncGroup, 2, { groupId, memberId, generationId, assignments });
  expect(synced.errorCode).toBe(ErrorCode.NONE);
  return { memberId, generationIdOrMemberEpoch: generationId };
}

test("a group's trace has a new member's first fetch, and reports a gap only if it has lost a member's", async () => {
  const { client, connect } = await start();
  const reader = await connect();
  const read = (after: number, clientId: string) => {
    const fetchers = [{ clientId, host: '127.0.0.1', topic: 'orders' }];
    return reader.request(READ_TRACE, 0, { groupId: 'billing', api: 'Fetch', after, fetchers });
  };
  const { next } = await readTrace(reader, { groupId: 'billing', api: 'Fetch' });
  await fetchOrders(client, 0);
  expect((await read(next, 'other')).requests).toEqual([]);
  const page = await read(next, 'raw');
  expect(page).toMatchObject({ requests: [{ api: 'Fetch' }], hasGaps: false });

  await read(page.next, 'other');
  await Promise.all(Array.from({ length: 501 }, () => fetchOrders(client, 0)));
  expect(await read(page.next, 'other')).toMatchObject({ requests: [], hasGaps: false });
  await fetchOrders(client, 0);
  expect(await read(page.next, 'raw')).toMatchObject({ hasGaps: true });
});

test('a client that keeps creating producers is named, unless it pauses', async () => {
  const { client, clock, connect } = await start();
  const create = async (count: number, clientId: string) => {
    const connection = await connect();
    const request = { transactionalId: null, producerId: -1, producerEpoch: -1 };
    await Promise.all(
      Array.from({ length: count }, () => connection.request(apis.initProducerId, 4, request, clientId)),
    );
  };
  await create(600, 'deployment');
  await clock.advance(60_000);
  await create(600, 'deployment');
  await create(1000, 'checkout');

  const text = expect.stringMatching(/checkout.* 1000 so far/);
  expect(await findingsFor(client)).toMatchObject([{ code: 'short-lived-producers', text }]);
});

test('a broker whose clock is behind reports both times, and names the clock', async () => {
  const { client, clock } = await start();
  const nowMs = clock.now();
  const timestamp = clock.now() + 8 * 3_600_000;
  const records = buildBatch([{ key: null, value: Buffer.from('x'), timestamp }]);
  await client.request(apis.produce, 9, {
    acks: 1,
    topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
  });
  const times = `clock shows ${new Date(nowMs).toISOString()}, and the record's timestamp is ${new Date(timestamp).toISOString()}`;
  expect(await findingsFor(client)).toMatchObject([
    { text: expect.stringContaining(times), advice: expect.stringContaining('Correct the clock') },
  ]);
});

test('findings, clients and traces respect ACLs', async () => {
  const { client, admin, clock } = await start({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  });
  const acl = (permissionType: number, operation: number, resourceType: number, resourceName: string) => {
    const who = { principal: 'User:ANONYMOUS', host: '*', resourcePatternType: PatternType.LITERAL };
    return admin.request(apis.createAcls, 3, {
      creations: [{ ...who, permissionType, operation, resourceType, resourceName }],
    });
  };
  await acl(AclPermission.ALLOW, AclOperation.WRITE, ResourceType.TOPIC, '*');
  for (const topic of ['orders', 'salaries']) await produce(client, topic, 'small');
  for (const topic of ['orders', 'salaries']) await produce(client, topic, 'x'.repeat(300));
  expect(await findingsFor(client)).toHaveLength(2);
  await acl(AclPermission.DENY, AclOperation.ALL, ResourceType.TOPIC, 'salaries');
  await clock.advance(1000);
  expect(await findingsFor(client)).toMatchObject([{ code: 'record-rejected', topic: 'orders' }]);

  expect(errorName((await client.request(DESCRIBE_CLIENTS, 0, {})).errorCode)).toBe('CLUSTER_AUTHORIZATION_FAILED');
  await acl(AclPermission.ALLOW, AclOperation.DESCRIBE, ResourceType.CLUSTER, 'kafka-cluster');
  await acl(AclPermission.ALLOW, AclOperation.DESCRIBE_CONFIGS, ResourceType.CLUSTER, 'kafka-cluster');
  expect(await clientsFor(client)).toContainEqual(
    expect.objectContaining({
      clientId: 'shop',
      produces: ['orders'],
      errors: [expect.objectContaining({ count: 2 })],
    }),
  );
  expect(errorName((await readTrace(client)).errorCode)).toBe('CLUSTER_AUTHORIZATION_FAILED');
  expect(errorName((await client.request(READ_EVIDENCE, 0, { topics: ['salaries'] })).errorCode)).toBe(
    'CLUSTER_AUTHORIZATION_FAILED',
  );
  await acl(AclPermission.ALLOW, AclOperation.ALTER, ResourceType.CLUSTER, 'kafka-cluster');
  expect(await readTrace(client)).toMatchObject({ errorCode: ErrorCode.NONE, requests: [] });
});

describe('a trace', () => {
  test('contains neither record contents nor credentials', async () => {
    const { client } = await start();
    const { next: after } = await readTrace(client);
    const secret = 'hunter2-hunter2';
    await produce(client, 'orders', secret);
    await client.request(apis.fetch, 12, { topics: [{ topic: 'orders', partitions: [{ partitionMaxBytes: 1000 }] }] });
    await client.request(apis.saslAuthenticate, 2, { authBytes: Buffer.from(secret) });
    const configs = [{ name: 'ssl.key.password', value: secret }];
    await client.request(apis.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    await client.request(apis.createTopics, 7, { topics: [{ name: 't', configs }] });
    const { requests } = await readTrace(client, { after });
    expect(requests.map(({ api, request }) => `${api} ${request !== null}`)).toEqual([
      'Produce true',
      'Fetch true',
      'SaslAuthenticate false',
      'IncrementalAlterConfigs false',
      'CreateTopics false',
    ]);
    expect(requests[0]!.request).toMatchObject({ topicData: [{ partitionData: [{ recordsSizeInBytes: 83 }] }] });
    for (const form of [secret, [...Buffer.from(secret)].join()]) expect(JSON.stringify(requests)).not.toContain(form);
  });

  test("counts the console's lookups as idle, but not an application's", async () => {
    const { client, admin } = await start();
    const { next: after } = await readTrace(client);
    await admin.request(apis.metadata, 12, { topics: [{ name: 'orders' }] });
    await admin.request(DESCRIBE_GROUPS, 5, { groups: ['g'] });
    await client.request(apis.metadata, 12, { topics: [] });
    const traced = async (skipsIdle: boolean) =>
      (await readTrace(client, { after, skipsIdle })).requests.map((each) => each.client.clientId);
    expect(await traced(false)).toHaveLength(3);
    expect(await traced(true)).toEqual(['raw']);
  });

  test('records only while it is being read', async () => {
    const { client, clock } = await start();
    await produce(client, 'orders', 'before');
    await readTrace(client);
    await produce(client, 'orders', 'during');
    const offsets = async () =>
      (await readTrace(client, { after: 0 })).requests.map(({ partitions }) => partitions[0]?.offset);
    expect(await offsets()).toEqual([1]);
    await clock.advance(10_000);
    await produce(client, 'orders', 'after');
    expect(await offsets()).toEqual([]);
  });

  test('is logged by kafka.request.logger at DEBUG, but not because the root logger is', async () => {
    const { client, lines } = await start({ 'samsa.log.level': 'debug' });
    const logged = () => lines.filter((line) => line.includes('Completed request:') && line.includes('PRODUCE'));
    await produce(client, 'orders', 'a');
    expect(logged()).toEqual([]);
    const configs = [{ name: 'kafka.request.logger', value: 'DEBUG' }];
    await client.request(apis.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 8, resourceName: '1', configs }],
    });
    await produce(client, 'orders', 'b');
    // The names are those of Kafka's RequestConvertToJson.
    expect(logged().map((line) => JSON.parse(line.slice(line.indexOf('{'), line.lastIndexOf('}') + 1)))).toMatchObject([
      {
        isForwarded: false,
        requestHeader: { requestApiKey: 0, requestApiVersion: 9, clientId: 'shop', requestApiKeyName: 'PRODUCE' },
        request: { acks: 1, topicData: [{ name: 'orders', partitionData: [{ index: 0, recordsSizeInBytes: 69 }] }] },
        response: { responses: [{ partitionResponses: [{ baseOffset: 1 }] }] },
        totalTimeMs: 0,
        securityProtocol: 'PLAINTEXT',
        principal: 'User:ANONYMOUS',
        listener: 'PLAINTEXT',
        clientInformation: { softwareName: 'unknown', softwareVersion: 'unknown' },
      },
    ]);
  });
});

test('a misspelled topic clears when its client restarts with the right one', async () => {
  const { connect, broker, clock } = await start();
  const lookUp = (client: RawClient, name: string) =>
    client.request(apis.metadata, 12, { topics: [{ name }], allowAutoTopicCreation: false });
  const first = await connect();
  for (let i = 0; i < 3; i++) await lookUp(first, 'odrers');
  await clock.advance(6000);
  expect(await broker.diagnostics.findings()).toMatchObject([{ code: 'missing-topic' }]);
  first.close();
  await eventually(() =>
    expect(broker.diagnostics.clients()).toContainEqual(expect.objectContaining({ clientId: 'raw', connections: 0 })),
  );
  await fetchOrders(await connect(), 0);
  expect(await broker.diagnostics.findings()).toEqual([]);
});

test('a busy producer has all its requests counted, and its first rejected record reported', async () => {
  const { client, broker } = await start();
  for (let i = 0; i < 99; i++) await produce(client, 'orders', 'tea');
  await produce(client, 'orders', 'x'.repeat(300));
  expect(broker.diagnostics.clients()).toContainEqual(
    expect.objectContaining({ clientId: 'shop', requestsPerSecond: 100 }),
  );
  expect(await broker.diagnostics.findings()).toMatchObject([{ code: 'record-rejected' }]);
});

test('a client that invents a new ID for each request cannot grow the client table or the findings', async () => {
  const { client, broker } = await start();
  await Promise.all(
    Array.from({ length: 1500 }, (_, i) => produce(client, 'orders', 'x'.repeat(300), `${i}`.padEnd(1000, 'x'))),
  );
  expect(broker.diagnostics.clients().length).toBeLessThan(510);
  expect(await broker.diagnostics.findings()).toHaveLength(50);
  expect((await clientsFor(client)).length).toBeGreaterThan(499);
});

describe('a member whose connection has closed', () => {
  const ON = { 'samsa.group.remove.disconnected.members': 'true' };
  const protocols = [{ name: 'range', metadata: writeSubscription(['orders']) }];
  const join = (client: RawClient, groupInstanceId: string | null = null) =>
    client.request(apis.joinGroup, groupInstanceId === null ? 3 : 5, {
      groupId: 'g',
      groupInstanceId,
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 300_000,
      protocolType: 'consumer',
      protocols,
    });

  /** Starts a group with one member, whose connection then closes. */
  async function abandoned(settings: Record<string, string>, groupInstanceId: string | null = null, reads = true) {
    const test = await start(settings);
    await test.client.request(apis.findCoordinator, 3, { key: 'g' });
    const first = await test.connect();
    const joining = join(first, groupInstanceId);
    const { memberId, generationId } = await joining;
    await first.request(apis.syncGroup, 2, { groupId: 'g', memberId, generationId });
    await first.request(apis.offsetFetch, 5, { groupId: 'g', topics: [{ name: 'orders', partitionIndexes: [0] }] });
    if (reads) await fetchOrders(first, 0);
    const connections = () => test.broker.diagnostics.clients().find(({ clientId }) => clientId === 'raw')?.connections;
    first.close();
    await eventually(() => expect(connections()).toBe(1));
    const heartbeat = async () =>
      (await (await test.connect()).request(apis.heartbeat, 2, { groupId: 'g', memberId, generationId })).errorCode;
    /** Lets a second member join, and returns the first one's next heartbeat error. */
    const heartbeatAfterJoin = async () => {
      join(test.client).catch(() => {});
      await eventually(async () => {
        const { groups } = await test.admin.request(DESCRIBE_GROUPS, 5, { groups: ['g'] });
        expect(groups[0]!.members.some((member) => member.memberId !== memberId)).toBe(true);
      });
      return heartbeat();
    };
    return { ...test, memberId, heartbeat, heartbeatAfterJoin };
  }

  test('is removed when another joins, with a note on what production would do', async () => {
    const { clock, client, lines } = await abandoned(ON);
    await clock.advance(2000);
    expect(await join(client)).toMatchObject({ errorCode: 0, members: [{}] });
    await eventually(() => expect(lines.join('\n')).toContain('its successor would have waited another 43 s'));
  });

  test('is removed after a second if its successor was faster', async () => {
    const { clock, client, admin } = await abandoned(ON);
    await clock.advance(100);
    const joining = join(client);
    await eventually(async () =>
      expect((await admin.request(DESCRIBE_GROUPS, 5, { groups: ['g'] })).groups[0]!.members).toHaveLength(2),
    );
    await clock.advance(1000);
    expect(await joining).toMatchObject({ errorCode: 0, members: [{}] });
  });

  test('stays if the join is denied', async () => {
    const { clock, client, admin } = await abandoned({
      ...ON,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'super.users': 'User:admin',
    });
    const acl = {
      principal: 'User:ANONYMOUS',
      host: '*',
      operation: AclOperation.READ,
      permissionType: AclPermission.DENY,
    };
    const group = { resourceType: ResourceType.GROUP, resourceName: 'g', resourcePatternType: PatternType.LITERAL };
    await admin.request(apis.createAcls, 3, { creations: [{ ...acl, ...group }] });
    await clock.advance(20_000);
    expect((await join(client)).errorCode).toBe(ErrorCode.GROUP_AUTHORIZATION_FAILED);
    expect((await admin.request(DESCRIBE_GROUPS, 5, { groups: ['g'] })).groups[0]!.members).toHaveLength(1);
  });

  test('stays if nobody joins, and if it has reconnected by then', async () => {
    const { clock, heartbeat, heartbeatAfterJoin } = await abandoned(ON);
    await clock.advance(5000);
    expect(await heartbeat()).toBe(ErrorCode.NONE);
    await clock.advance(5000);
    expect(await heartbeatAfterJoin()).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  test('stays if it is fetching again, although its next heartbeat is not due yet', async () => {
    const { clock, connect, heartbeatAfterJoin } = await abandoned(ON);
    await clock.advance(100);
    await fetchOrders(await connect(), 0);
    await clock.advance(2000);
    expect(await heartbeatAfterJoin()).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  test('stays if it has come back with a request that was not a heartbeat', async () => {
    const { clock, connect, memberId, heartbeatAfterJoin } = await abandoned(ON);
    await (await connect()).request(apis.syncGroup, 2, { groupId: 'g', memberId, generationId: 1 });
    await clock.advance(2000);
    expect(await heartbeatAfterJoin()).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  test('stays if it fetches nothing and has another connection', async () => {
    const { clock, heartbeatAfterJoin } = await abandoned(ON, null, false);
    await clock.advance(2000);
    expect(await heartbeatAfterJoin()).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  test("is removed if the fetches are those of its successor's other group", async () => {
    const { clock, connect, heartbeatAfterJoin } = await abandoned(ON);
    await clock.advance(2000);
    const successor = await connect();
    await form(successor, 'other', ['orders']);
    await fetchOrders(successor, 0);
    expect(await heartbeatAfterJoin()).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
  });

  test.each([
    ['by default', {}, null],
    ['if it is static', ON, 'instance-1'],
  ])('stays %s', async (_, settings, groupInstanceId) => {
    const { clock, heartbeatAfterJoin } = await abandoned(settings, groupInstanceId);
    await clock.advance(5000);
    expect(await heartbeatAfterJoin()).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });
});

describe('groups with huge subscriptions or assignments', () => {
  const numbers = (length: number) => Array.from({ length }, (_, at) => at);

  test('are not examined, and do not hide the findings of other groups', async () => {
    const { client, broker, clock } = await start();
    const manyTopics = numbers(90_000).map((at) => `t${at}`);
    const manyPartitions = numbers(90_000).map((partition) => ({ topic: 'orders', partition }));
    await form(client, 'subscribes', manyTopics);
    await form(client, 'assigns', ['missing'], manyPartitions);
    await form(client, 'billing', ['odrers']);
    await clock.advance(6000);
    expect((await broker.diagnostics.findings()).map(({ groupId }) => groupId)).toEqual(['billing']);
  });

  test('are left out if they have too many reads to examine', async () => {
    const { client, broker, clock, admin } = await start();
    await admin.createTopics([{ name: 'wide', numPartitions: 20 }]);
    const topics = [{ topic: 'wide', partitions: numbers(20).map((partition) => ({ partition })) }];
    // Each client ID adds 20 reads, and each group counts all 4,000. The limit is 100,000.
    await Promise.all(numbers(200).map((at) => client.request(apis.fetch, 12, { topics }, `reader${at}`)));
    const partitions = numbers(20).map((partition) => ({ topic: 'wide', partition }));
    for (const at of numbers(30)) await form(client, `g${at}`, ['odrers'], partitions);
    await form(client, 'billing', ['odrers']);
    await clock.advance(6000);
    const examined = (await broker.diagnostics.findings()).map(({ groupId }) => groupId);
    expect(examined).toHaveLength(26);
    expect(examined).toContain('billing');
  });

  test('get few findings if they are just small enough', async () => {
    const { client, broker, clock } = await start();
    await form(
      client,
      'subscribes',
      numbers(39_000).map((at) => `t${at}`),
    );
    await clock.advance(6000);
    expect(await broker.diagnostics.findings()).toHaveLength(10);
  });
});

test('records that are deleted count as missed only if the consumer had not gone back for them', async () => {
  const { client, broker, admin } = await start();
  const groupId = 'billing';
  const topics = [{ name: 'orders', partitionIndexes: [0] }];
  const fetchFrom = (offset: number) => fetchOrders(client, offset);
  const deleteUpTo = (offset: number) =>
    admin.request(apis.deleteRecords, 2, { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset }] }] });
  const losses = async () => (await broker.diagnostics.findings()).filter(({ code }) => code === 'deleted-before-read');
  for (let i = 0; i < 8; i++) await produce(client, 'orders', 'tea');
  await form(client, groupId, ['orders'], [{ topic: 'orders', partition: 0 }]);
  await client.request(apis.offsetFetch, 5, { groupId, topics });
  for (const offset of [0, 1, 2, 3]) await fetchFrom(offset);
  await deleteUpTo(3);
  // An application that replays its topic often seeks to 0 instead of the log start offset.
  await fetchFrom(0);
  expect(await losses()).toEqual([]);
  await fetchFrom(3);
  await deleteUpTo(7);
  await fetchFrom(4);
  expect(await losses()).toMatchObject([{ status: 'warning', text: expect.stringContaining('offsets 4 to 6') }]);
});

test('a reader without a group misses deleted records, unless it has gone back into a batch that it had received', async () => {
  const { client, connect, broker, admin } = await start();
  const records = buildBatch(Array.from({ length: 8 }, () => ({ key: null, value: null, timestamp: 0 })));
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
  for (let i = 0; i < 2; i++) await client.request(apis.produce, 9, { acks: 1, topicData });
  const slow = await connect();
  await fetchOrders(slow, 0);
  for (const offset of [0, 8, 16]) await fetchOrders(client, offset);
  const partitions = [{ partitionIndex: 0, offset: 16 }];
  await admin.request(apis.deleteRecords, 2, { topics: [{ name: 'orders', partitions }] });
  await fetchOrders(client, 10);
  expect(await broker.diagnostics.findings()).toEqual([]);
  await fetchOrders(slow, 8);
  expect(await broker.diagnostics.findings()).toMatchObject([
    { status: 'note', text: expect.stringContaining('raw has missed 8 records of orders-0 (offsets 8 to 15)') },
  ]);
});

test.each([
  ['a warning if it then commits', true, 'warning'],
  ['a note if it only joins again, as after unsubscribe()', false, 'note'],
])('a member that leaves after its poll interval is %s', async (_, commits, status) => {
  const { client, broker, clock } = await start();
  const groupId = 'billing';
  const join = () =>
    client.request(apis.joinGroup, 3, {
      groupId,
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 20_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: writeSubscription(['orders']) }],
    });
  await client.request(apis.findCoordinator, 3, { key: groupId });
  const { memberId, generationId } = await join();
  await client.request(apis.syncGroup, 2, { groupId, memberId, generationId });
  await clock.advance(20_000);
  await client.request(apis.leaveGroup, 1, { groupId, memberId });
  expect(await broker.diagnostics.findings()).toEqual([]);
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  if (commits) {
    await client.request(apis.offsetCommit, 7, { groupId, memberId, generationIdOrMemberEpoch: generationId, topics });
  }
  await join();
  expect(await broker.diagnostics.findings()).toMatchObject([{ code: 'slow-handler', status }]);
});

test('the connection of a cancellable in-process request is forgotten when the request ends', async () => {
  const { admin, client } = await start();
  const { signal } = new AbortController();
  for (let count = 0; count < 50; count++) await admin.request(apis.metadata, 12, { topics: [] }, signal);
  const clients = await clientsFor(client);
  expect(clients.filter(({ principal }) => principal === 'User:admin')).toMatchObject([{ connections: 1 }]);
});

describe("a client with a broker's client ID", () => {
  const ids = ({ broker }: Awaited<ReturnType<typeof start>>) =>
    broker.diagnostics.clients().map(({ clientId }) => clientId);
  const asSamsa = { clientSoftwareName: 'samsa', clientSoftwareVersion: '1' };

  test.each(['broker-1', 'broker-7-fetcher-0'])('is listed as %s', async (clientId) => {
    const started = await start();
    await produce(started.client, 'orders', 'tea', clientId);
    expect(ids(started)).toContain(clientId);
  });

  test.each([
    ['is listed unless it may act as a node', 'User:admin', true],
    ['is not listed if it is a broker', 'User:admin;User:ANONYMOUS', false],
  ])('%s', async (_, superUsers, isListed) => {
    const started = await start({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': superUsers,
    });
    await started.client.request(apis.apiVersions, 3, asSamsa, 'broker-1-users');
    expect(ids(started).includes('broker-1-users')).toBe(isListed);
  });
});

describe('a failed request', () => {
  const join = (client: RawClient, sessionTimeoutMs: number, name = 'range') =>
    client.request(apis.joinGroup, 5, {
      groupId: 'g',
      sessionTimeoutMs,
      rebalanceTimeoutMs: 45_000,
      protocolType: 'consumer',
      protocols: [{ name, metadata: writeSubscription(['orders']) }],
    });

  test('is a warning with the limits of the session timeout, and clears after a minute', async () => {
    const { client, broker, clock } = await start({ 'group.min.session.timeout.ms': '6000' });
    await client.request(apis.findCoordinator, 3, { key: 'g' });
    for (let i = 0; i < 2; i++) await join(client, 100);
    expect(await broker.diagnostics.findings()).toMatchObject([
      {
        code: 'request-failed',
        status: 'warning',
        groupId: 'g',
        text: expect.stringMatching(/INVALID_SESSION_TIMEOUT 2 times.*6000 to 1800000 ms/),
      },
    ]);
    await clock.advance(61_000);
    expect(await broker.diagnostics.findings()).toEqual([]);
  });

  test('is nothing if it belongs to normal operation', async () => {
    const { client, broker, clock } = await start();
    await client.request(apis.findCoordinator, 3, { key: 'g' });
    for (let i = 0; i < 10; i++) {
      expect((await join(client, 45_000)).errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED);
      await client.request(apis.createTopics, 7, {
        topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }],
      });
      await client.request(apis.describeConfigs, 4, { resources: [{ resourceType: 2, resourceName: 'a b' }] });
      await clock.advance(3000);
    }
    expect(await broker.diagnostics.findings()).toEqual([]);
  });

  test("names the topic that failed, with the broker's reason", async () => {
    const { client, broker } = await start();
    const topics = [1, 3].map((replicationFactor, at) => ({
      name: ['orders', 'wide'][at]!,
      numPartitions: 1,
      replicationFactor,
    }));
    await client.request(apis.createTopics, 7, { topics });
    expect(await broker.diagnostics.findings()).toMatchObject([
      {
        status: 'warning',
        topics: ['wide'],
        text: expect.stringMatching(/INVALID_REPLICATION_FACTOR.*but only 1 can/),
      },
    ]);
  });

  test.each([
    [3000, [{ code: 'missing-topic', status: 'note', topic: 'shipments' }]],
    [0, []],
  ])('for a missing topic, repeated every %i ms by a client without a group, causes %j', async (pauseMs, expected) => {
    const { client, broker, clock } = await start();
    for (let i = 0; i < 3; i++) {
      await client.request(apis.metadata, 12, { topics: [{ name: 'shipments' }], allowAutoTopicCreation: false });
      await clock.advance(pauseMs);
    }
    await clock.advance(6000);
    expect(await broker.diagnostics.findings()).toMatchObject(expected);
  });

  test.each(['ShareFetch', 'ShareAcknowledge'])('is reported for one partition of a %s', async (api) => {
    const { client, broker } = await start();
    const { topicId } = (await client.request(apis.metadata, 12, { topics: [{ name: 'orders' }] })).topics[0]!;
    const member = { groupId: 'jobs', memberId: 'AAAAAAAAAAAAAAAAAAAAAg' };
    await client.request(SHARE_FETCH, 1, { ...member, shareSessionEpoch: 0 });
    const acknowledgementBatches = [{ firstOffset: 5, lastOffset: 0, acknowledgeTypes: [1] }];
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
    for (const shareSessionEpoch of [1, 2, 3]) {
      const request = { ...member, shareSessionEpoch, topics };
      const response = await (api === 'ShareFetch'
        ? client.request(SHARE_FETCH, 1, request)
        : client.request(SHARE_ACKNOWLEDGE, 1, request));
      expect(response.errorCode).toBe(ErrorCode.NONE);
    }
    expect(await broker.diagnostics.findings()).toMatchObject([
      { groupId: 'jobs', text: expect.stringContaining(`INVALID_REQUEST 3 times from ${api} for orders`) },
    ]);
  });

  test('does not quote a config value of a broker', async () => {
    const { client, broker } = await start();
    const configs = [{ name: 'log.retention.ms', value: 'hunter2' }];
    await client.request(apis.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    await client.request(apis.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    await client.request(apis.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    const findings = await broker.diagnostics.findings();
    expect(findings).toMatchObject([{ code: 'request-failed' }]);
    expect(JSON.stringify(findings)).not.toContain('hunter2');
  });

  test('is a warning if Kafka 4 has removed its version', async () => {
    const { port, broker } = await start();
    // The header of Fetch v2 from the client "old", with its length.
    const socket = createConnection(port, '127.0.0.1').resume();
    socket.write(Buffer.from('0000000d000100020000000100036f6c64', 'hex'));
    await once(socket, 'close');
    expect(await broker.diagnostics.findings()).toMatchObject([
      { status: 'warning', clientId: 'old', text: expect.stringMatching(/UNSUPPORTED_VERSION.*version 2.*Kafka 4/) },
    ]);
  });
});

test.each([
  ['sarama', 'billing', 'sarama', 'Consumer.Group.Session.Timeout'],
  ['kafka-go', 'billing@laptop (github.com/segmentio/kafka-go)', null, 'SessionTimeout'],
  ['aiokafka', 'aiokafka-0.14.0', null, 'session_timeout_ms'],
  ['an unknown library', 'billing', 'kgo', 'the session timeout'],
])('%s is recognized', async (_, clientId, clientSoftwareName, term) => {
  const { client, broker } = await start();
  if (clientSoftwareName !== null) {
    await client.request(apis.apiVersions, 3, { clientSoftwareName, clientSoftwareVersion: '1' }, clientId);
  }
  await client.request(apis.findCoordinator, 3, { key: 'g' }, clientId);
  await client.request(
    apis.joinGroup,
    3,
    { groupId: 'g', sessionTimeoutMs: 2 ** 30, protocolType: 'consumer' },
    clientId,
  );
  expect((await broker.diagnostics.findings())[0]?.advice).toContain(`Set ${term} `);
});

test('a SASL client is listed once, with its principal and library', async () => {
  const { client, broker } = await start({
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";',
  });
  await client.request(apis.apiVersions, 0, {});
  await client.request(apis.saslHandshake, 1, { mechanism: 'PLAIN' });
  await client.request(apis.saslAuthenticate, 2, { authBytes: Buffer.from('\0app\0secret') });
  await client.request(apis.apiVersions, 3, {
    clientSoftwareName: 'apache-kafka-java',
    clientSoftwareVersion: '4.4.0',
  });
  const clients = broker.diagnostics.clients().filter(({ principal }) => principal !== 'User:admin');
  expect(clients).toMatchObject([{ principal: 'User:app', library: 'Java 4.4.0' }]);
});

test("a topic that one of Samsa's commands has only looked up is not missing", async () => {
  const { client, broker, clock } = await start();
  await client.request(apis.apiVersions, 3, { clientSoftwareName: 'samsa', clientSoftwareVersion: '1' });
  await client.request(apis.findCoordinator, 3, { key: 'emails' });
  await client.request(apis.metadata, 12, { topics: [{ name: 'dlq.emails.resolved' }], allowAutoTopicCreation: false });
  await clock.advance(6000);
  expect(await broker.diagnostics.findings()).toEqual([]);
});

test.each([
  [2, 'stalled-consumer'],
  [9, 'wrong-commit'],
  [91, 'wrong-commit'],
  [10, undefined],
])(
  'a member that has fetched ten records and stays at the committed offset %i has the finding %s',
  async (committedOffset, code) => {
    const { client, broker, clock } = await start();
    const groupId = 'billing';
    for (let i = 0; i < 10; i++) await produce(client, 'orders', 'tea');
    const member = await form(client, groupId, ['orders'], [{ topic: 'orders', partition: 0 }]);
    await client.request(apis.offsetFetch, 5, { groupId, topics: [{ name: 'orders', partitionIndexes: [0] }] });
    await fetchOrders(client, 0);
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset }] }];
    await client.request(apis.offsetCommit, 7, { groupId, ...member, topics });
    await clock.advance(31_000);
    await fetchOrders(client, 10);
    expect((await broker.diagnostics.findings()).map((each) => each.code)).toEqual(code === undefined ? [] : [code]);
  },
);

test('a client that gives every record the offset delta 0 is advised to send one record per batch', async () => {
  const { client } = await start();
  const send = async (count: number) => {
    const record = { key: null, value: Buffer.from('line'), timestamp: 0, offsetDelta: 0 };
    const records = buildBatch(Array(count).fill(record), { lastOffsetDelta: count - 1 });
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
    const { responses } = await client.request(apis.produce, 9, { acks: 1, topicData });
    return errorName(responses[0]!.partitionResponses[0]!.errorCode);
  };

  expect(await send(3)).toBe('INVALID_RECORD');
  expect(await findingsFor(client)).toMatchObject([{ advice: expect.stringContaining('one record per batch') }]);
  expect(await send(1)).toBe('NONE');
});

test('the finding for a denied request has the command that allows it', async () => {
  const { client, admin, clock } = await start({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  });
  await produce(client, 'orders', 'tea');
  await clock.advance(1000);
  const command = 'samsa acl add --principal User:ANONYMOUS --operation write --topic orders';
  expect((await admin.request(DESCRIBE_FINDINGS, 0, {})).findings).toMatchObject([{ commands: [{ command }] }]);
});
