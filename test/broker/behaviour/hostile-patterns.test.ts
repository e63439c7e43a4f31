/**
 * Checks that every API that accepts a regular expression runs it in the broker's sandbox. These tests use real worker
 * threads (ADR 0076).
 */
import { expect, test } from 'vitest';
import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { ALTER_CONFIGS } from '../../../protocol/schema/33-alter-configs.ts';
import { matchTopics } from '../../../src/admin/topic-patterns.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { ALICE, allowAlice, ask, startSasl, WITH_ACLS } from '../../services/http/logins.ts';
import { startHttp } from '../../services/http/support.ts';
import * as api from '../../support/apis.ts';

/** Builds a pattern that is slow to compile: RE2 merges the copies of the Unicode letters, at 60 ms per 1,000. */
const manyClasses = (count: number): string => `[${'\\pL'.repeat(count)}]`;
/**
 * This pattern compiles to 1.4 million RE2 instructions. Its quoted parenthesis could make a naive size estimate far
 * too low.
 */
const QUOTED_PARENTHESIS = `(?:${'a'.repeat(1390)}\\Q(\\E){1000}`;
/** Fits the length limit of a search, and compiles to a million instructions. */
const SHORT_AND_LARGE = `(?:${'a'.repeat(980)}){1000}`;

/** Starts a broker whose sandbox tasks time out long before these patterns could finish on any machine. */
async function startWithShortTimeout() {
  const http = await startHttp({ 'offsets.topic.num.partitions': '1' });
  const { sandbox } = http.broker;
  const run = sandbox.run.bind(sandbox);
  sandbox.run = (task, input, options) => run(task, input, { ...options, timeoutMs: 1 });
  await http.call('POST', '/topics', { name: 't' });
  return http;
}

test.each([
  ['many character classes', manyClasses(5000)],
  ['a quoted parenthesis', QUOTED_PARENTHESIS],
])('a subscription pattern with %s is rejected', async (_, subscribedTopicRegex) => {
  const client = await (await startWithShortTimeout()).connect();
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
  const join = { groupId: 'g', memberId: 'm', rebalanceTimeoutMs: 60_000, subscribedTopicRegex, topicPartitions: [] };
  expect(await client.request(api.consumerGroupHeartbeat, 1, join)).toMatchObject({
    errorCode: ErrorCode.INVALID_REGULAR_EXPRESSION,
    errorMessage: expect.stringMatching(/it takes more than 1 ms|pattern is too large/),
  });
});

test('ListTransactions, client metrics, searches and the REST Proxy reject an expensive pattern', async () => {
  const { call, connect } = await startWithShortTimeout();
  const client = await connect();
  const pattern = manyClasses(5000);
  const listed = await client.request(api.listTransactions, 2, { transactionalIdPattern: pattern });
  expect(listed.errorCode).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION);

  const configs = [{ name: 'match', value: `client_id=${pattern}` }];
  const resources = [{ resourceType: ConfigResourceType.CLIENT_METRICS, resourceName: 's', configs }];
  for (const altered of [
    await client.request(api.incrementalAlterConfigs, 1, { resources }),
    await client.request(ALTER_CONFIGS, 2, { resources }),
  ]) {
    expect(altered.responses).toMatchObject([{ errorCode: ErrorCode.INVALID_CONFIG }]);
  }

  const searched = await call('GET', `/consume?topic=t&search=${encodeURIComponent(`/${SHORT_AND_LARGE}/`)}`);
  expect([searched.status, JSON.stringify(searched.body)]).toEqual([400, expect.stringContaining('more than 1 ms')]);

  await call('POST', '/consumers/g', { name: 'i' });
  expect(await call('POST', '/consumers/g/instances/i/subscription', { topic_pattern: pattern })).toMatchObject({
    status: 422,
    body: { message: expect.stringContaining('more than 1 ms') },
  });
});

test('ListTransactions matches a pattern against the whole transactional ID, and rejects an invalid pattern', async () => {
  const client = await (await startHttp({ 'transaction.state.log.num.partitions': '1' })).connect();
  await client.request(api.findCoordinator, 4, { keyType: 1, coordinatorKeys: ['a'] });
  for (const transactionalId of ['ab-1', 'b-2']) {
    await client.request(api.initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 });
  }
  const list = (transactionalIdPattern: string) => client.request(api.listTransactions, 2, { transactionalIdPattern });
  expect((await list('b-.*')).transactionStates).toMatchObject([{ transactionalId: 'b-2' }]);
  expect((await list('')).transactionStates).toHaveLength(2);
  expect((await list('(')).errorCode).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION);
});

test('searches and REST Proxy subscriptions check the READ permission before compiling a pattern', async () => {
  const http = await startSasl(WITH_ACLS);
  await (await http.connect('PLAINTEXT')).request(api.metadata, 12, { topics: [{ name: 't' }] });
  await allowAlice(http, [[ResourceType.TOPIC, 't', AclOperation.DESCRIBE]]);
  await ask(http, '/consumers/g', ALICE, { name: 'i' });
  const statuses = async () => [
    (await ask(http, '/consume?topic=t&search=/(/', ALICE)).status,
    (await ask(http, '/consumers/g/instances/i/subscription', ALICE, { topic_pattern: '(' })).status,
  ];
  expect(await statuses()).toEqual([403, 403]);
  await allowAlice(http, [
    [ResourceType.TOPIC, 't', AclOperation.READ],
    [ResourceType.GROUP, 'g', AclOperation.READ],
  ]);
  expect(await statuses()).toEqual([400, 422]);
});

test('ListTransactions does not compile the pattern if the user cannot describe any transactional ID', async () => {
  const http = await startSasl(WITH_ACLS);
  const client = await http.connect('SASL');
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from("\0alice\0alice's") });
  const list = () => client.request(api.listTransactions, 2, { transactionalIdPattern: '(' });
  expect(await list()).toMatchObject({ errorCode: ErrorCode.NONE, transactionStates: [] });
  await allowAlice(http, [[ResourceType.TRANSACTIONAL_ID, 'a', AclOperation.DESCRIBE]]);
  expect((await list()).errorCode).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION);
});

test('an admin request may have at most 100 topic patterns', async () => {
  const topics = Array.from({ length: 101 }, (_, index) => `t${index}*`);
  await expect(matchTopics({} as Cluster, topics)).rejects.toThrow('at most 100 topic patterns');
});
