import { describe, expect, onTestFinished, test } from 'vitest';
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../protocol/acls.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import { startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { ALICE, allowAlice, ask, BOB, sharedSasl, WITH_ACLS } from './logins.ts';
import { sharedHttp } from './support.ts';

const startHttp = sharedHttp();
const startSasl = sharedSasl();

/** The size of a batch with one record that has a one-byte value: the header plus eight bytes. */
const BATCH_BYTES = 61 + 8;

describe('GET /topics?sizes=true', () => {
  test('returns each topic’s offset count, sum of latest offsets, and size', async () => {
    const { call, connect } = await startHttp();
    await call('POST', '/topics', { name: 'empty', partitions: 3 });
    await call('POST', '/topics', { name: 'full', partitions: 2 });
    for (const partition of [0, 0, 0, 1]) await call('POST', '/produce', { topic: 'full', value: 'x', partition });
    const admin = await connect();
    await admin.request(api.deleteRecords, 2, {
      topics: [{ name: 'full', partitions: [{ partitionIndex: 0, offset: 2 }] }],
      timeoutMs: NEVER_MS,
    });
    const { topics } = (await call('GET', '/topics?sizes=true')).body;
    expect(topics).toMatchObject([
      { name: 'empty', partitions: 3, offsets: 0, written: 0, bytes: 0 },
      { name: 'full', partitions: 2, offsets: 2, written: 4, bytes: 4 * BATCH_BYTES },
    ]);
    expect((await call('GET', '/topics')).body.topics[0]).not.toHaveProperty('offsets');
  });

  test('omits information that the user is not authorized to see', async () => {
    const http = await startSasl(WITH_ACLS);
    for (const name of ['hers', 'his']) await ask(http, '/topics', BOB, { name, partitions: 1 });
    await allowAlice(http, [[ResourceType.TOPIC, 'hers', AclOperation.DESCRIBE]]);
    const sizes = async () => (await ask(http, '/topics?sizes=true', ALICE)).body.topics;
    // Kafka reports log sizes only to users with DESCRIBE on the cluster.
    expect(await sizes()).toMatchObject([{ name: 'hers', offsets: 0, written: 0, bytes: null }]);
    await allowAlice(http, [[ResourceType.CLUSTER, CLUSTER_NAME, AclOperation.DESCRIBE]]);
    expect(await sizes()).toMatchObject([{ name: 'hers', offsets: 0, written: 0, bytes: 0 }]);
  });
});

test('GET /topics/{name} requires only the DESCRIBE permission, but includes the configs only if the user also has DESCRIBE_CONFIGS', async () => {
  const http = await startSasl(WITH_ACLS);
  await ask(http, '/topics', BOB, { name: 'hers', partitions: 1, configs: { 'retention.ms': 5000 } });
  await allowAlice(http, [[ResourceType.TOPIC, 'hers', AclOperation.DESCRIBE]]);
  expect((await ask(http, '/topics/hers', ALICE)).body).toMatchObject({ partitions: [{ latest: 0 }], configs: null });
  await allowAlice(http, [[ResourceType.TOPIC, 'hers', AclOperation.DESCRIBE_CONFIGS]]);
  expect((await ask(http, '/topics/hers', ALICE)).body.configs).toEqual({ 'retention.ms': '5000' });
});

test.each([
  ['NOT_LEADER_OR_FOLLOWER', 'a new leader'],
  ['UNKNOWN_TOPIC_OR_PARTITION', 'a new partition'],
] as const)('GET /topics/{name} retries after %s, as for %s', async (error, _) => {
  const broker = await startBroker({ topics: { t: 1 }, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  await broker.produce('t', { value: 'a' });
  broker.faults.inject({ api: 'ListOffsets', error, count: 1 });
  const response = await fetch(`${broker.httpUrl}/topics/t`);
  expect(await response.json()).toMatchObject({ partitions: [{ earliest: 0, latest: 1 }] });
});

test.each([
  { api: '/topics', body: { name: 'late', partitions: 2 }, expected: { partitions: 2, replicationFactor: 1 } },
  { api: 'REST v3', body: { topic_name: 'late', partitions_count: 2 }, expected: { partitions_count: 2 } },
])('$api reports a new topic that the broker learns of late, as under a Kafka controller', async (each) => {
  let staleResponses = 2;
  const onClient = (client: LocalClient): void => {
    const topicMetadata = client.topicMetadata.bind(client);
    client.topicMetadata = (name, options) => topicMetadata(staleResponses-- > 0 ? 'unknown' : name, options);
  };
  const { call, broker } = await startHttp({}, { onClient });
  const path = each.api === '/topics' ? each.api : `/v3/clusters/${broker.clusterId}/topics`;

  expect(await call('POST', path, each.body)).toMatchObject({ status: 201, body: each.expected });
  expect(staleResponses).toBeLessThan(0);
});
