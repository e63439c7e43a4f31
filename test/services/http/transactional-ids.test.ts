/** With the ACLs that the HTTP guide recommends, the transactions of `/transaction` belong to their sender alone. */
import { once } from 'node:events';
import { request } from 'node:http';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { TransactionalIds, transactionalIdPrefix } from '../../../src/services/http/produce/transactional-ids.ts';
import * as api from '../../support/apis.ts';
import { hasSecondAddress } from '../../support/platform.ts';
import { RawClient } from '../../support/raw-client.ts';
import { ask, basic, PLAIN, startSasl } from './logins.ts';
import type { TestHttp } from './support.ts';

const USERS = ['ann', 'ann-1', 'anna'];
const ADMIN = { type: 'User', name: 'admin', tokenAuthenticated: false };
const BODY = { records: [{ topic: 'bills', value: '12 EUR' }] };

interface Grant {
  readonly user: string;
  readonly host: string;
  readonly prefix: string;
}

/** Starts a broker on which everyone may write to `bills`, and each grant allows Write on its transactional IDs. */
async function startWith(grants: readonly Grant[], settings: Record<string, string> = {}): Promise<TestHttp> {
  const http = await startSasl({
    'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} ${USERS.map((user) => `user_${user}="pw"`).join(' ')};`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'transaction.state.log.num.partitions': '1',
    ...settings,
  });
  const admin = http.broker.localClient({ principal: ADMIN });
  await admin.createTopics([{ name: 'bills', numPartitions: 1 }]);

  const write = {
    operation: AclOperation.WRITE,
    permissionType: AclPermission.ALLOW,
    resourcePatternType: PatternType.PREFIXED,
  };
  const creations = [
    { ...write, resourceType: ResourceType.TOPIC, resourceName: 'bills', principal: 'User:*', host: '*' },
    ...grants.map(({ user, host, prefix }) => ({
      ...write,
      resourceType: ResourceType.TRANSACTIONAL_ID,
      resourceName: prefix,
      principal: `User:${user}`,
      host,
    })),
  ];
  await admin.request(api.createAcls, 3, { creations });
  return http;
}

/** Checks that each client sees one transactional ID, and can neither describe, end nor fence those of the others. */
async function expectSeparateIds(clients: readonly Pick<RawClient, 'request'>[]): Promise<void> {
  const visible = [];
  for (const client of clients) {
    const { transactionStates } = await client.request(api.listTransactions, 0, {});
    expect(transactionStates).toHaveLength(1);
    visible.push(transactionStates[0]!);
  }

  for (const [owner, { transactionalId, producerId }] of visible.entries()) {
    for (const other of clients.filter((_, at) => at !== owner)) {
      const described = await other.request(api.describeTransactions, 0, { transactionalIds: [transactionalId] });
      const ended = await other.request(api.endTxn, 5, { transactionalId, producerId, producerEpoch: 1 });
      const fenced = await other.request(api.initProducerId, 4, { transactionalId, transactionTimeoutMs: 1000 });
      for (const { errorCode } of [described.transactionStates[0]!, ended, fenced]) {
        expect(errorCode).toBe(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
      }
    }
  }
}

test('each user has its own transactional IDs, even if its name starts with that of another', async () => {
  const http = await startWith(USERS.map((user) => ({ user, host: '*', prefix: `samsa-http-${user}:` })));
  const clients = [];
  for (const user of USERS) {
    expect((await ask(http, '/transaction', basic(user, 'pw'), BODY)).status).toBe(200);

    const client = await http.connect('SASL');
    await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
    await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from(`\0${user}\0pw`) });
    clients.push(client);
  }
  await expectSeparateIds(clients);
});

test('each anonymous address has its own transactional IDs', async ({ skip }) => {
  skip(!hasSecondAddress, 'needs 127.0.0.2');
  const hosts = ['127.0.0.1', '127.0.0.2'];
  const grants = hosts.map((host) => ({ user: 'ANONYMOUS', host, prefix: `samsa-http-ANONYMOUS:${host}:` }));
  const http = await startWith(grants, { 'http.authentication.method': 'NONE' });
  const clients = [];
  for (const localAddress of hosts) {
    const headers = { 'content-type': 'application/json' };
    const sent = request(`${http.url}/transaction`, { method: 'POST', localAddress, headers });
    const [response] = await once(sent.end(JSON.stringify(BODY)), 'response');
    expect(response.resume().statusCode).toBe(200);

    const client = await RawClient.connect(http.port, '127.0.0.1', localAddress);
    onTestFinished(() => client.close());
    clients.push(client);
  }
  await expectSeparateIds(clients);
});

test('a user without the ACL is told which prefix it needs', async () => {
  const http = await startWith([{ user: 'ann', host: '*', prefix: 'samsa-http-anna:' }]);
  const { status, body } = await ask(http, '/transaction', basic('ann', 'pw'), BODY);
  expect([status, body.error]).toEqual([403, 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED']);
  expect(body.detail).toContain('Write on the transactional ID prefix "samsa-http-ann:"');
});

test("a node takes only its own earlier runs' transactional IDs for abandoned", () => {
  const idOf = (nodeId: number, run: string, user = 'ann') =>
    `${new TransactionalIds(nodeId, run).newPool(transactionalIdPrefix(user, '::1'))}-0`;
  const ids = new TransactionalIds(1, 'now');

  const abandoned = [idOf(1, 'before'), idOf(1, 'before', 'ANONYMOUS'), 'samsa-http-ann:1-0'];
  const others = [idOf(1, 'now'), idOf(11, 'before'), idOf(2, 'before', 'x:1-'), 'billing:1-0', '1-0'];
  expect([...abandoned, ...others].filter((id) => ids.isOfEarlierRun(id))).toEqual(abandoned);
});

test("no user's prefix starts with another's, whatever characters the names have", async () => {
  const part = fc.string({ unit: fc.constantFrom('a', ':', '%', '%3A', '%25', '-', '1'), maxLength: 3 });
  await fc.assert(
    fc.property(part, part, part, (common, first, second) => {
      fc.pre(first !== second);
      const prefix = transactionalIdPrefix(common + first, '127.0.0.1');
      return !transactionalIdPrefix(common + second, '127.0.0.1').startsWith(prefix);
    }),
    { numRuns: 5000 },
  );
});
