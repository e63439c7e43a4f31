import { expect, it, onTestFinished } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const WITH_ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
};

async function audited(settings: Record<string, string> = WITH_ACLS) {
  const lines: string[] = [];
  const { broker } = await startTestBroker(settings, undefined, lines);
  const as = (name: string) =>
    broker.localClient({ principal: { type: 'User', name, tokenAuthenticated: false }, clientHost: '192.0.2.7' });
  const admin = as('admin');
  const alice = as('alice');
  await admin.createTopics(
    ['orders', 'secret-orders'].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 })),
  );
  /** Returns the lines logged since the last call. */
  const take = () => lines.splice(0).filter((line) => line.includes('192.0.2.7'));
  return { admin, alice, take };
}

const acl = (permissionType: number, operation: number, resourceName: string) => ({
  resourceType: ResourceType.TOPIC,
  resourcePatternType: PatternType.PREFIXED,
  principal: 'User:alice',
  host: '*',
  permissionType,
  operation,
  resourceName,
});

it('an administrative change is logged once, with the user and the affected resources but without config values', async () => {
  const { admin, take } = await audited();
  expect(take()).toEqual([expect.stringMatching(/CreateTopics .* of User:admin at 192\.0\.2\.7/)]);
  const configs = [{ name: 'retention.ms', configOperation: 0, value: '987654321' }];
  await admin.request(api.incrementalAlterConfigs, 1, {
    resources: [{ resourceType: 2, resourceName: 'orders', configs }],
  });
  const [line, ...others] = take();
  expect(others).toEqual([]);
  for (const part of ['"orders","retention.ms"', 'is allowed by super.users']) expect(line).toContain(part);
  expect(line).not.toContain('987654321');
});

it("the record of a forwarded request names the client's listener", async () => {
  const records: object[] = [];
  const logger: Logger = { ...silentLogger, debug: (fields) => void records.push(fields), child: () => logger };
  const { connect } = await startTestBroker({ 'samsa.log.level': 'debug' }, undefined, undefined, { logger });
  const client = await connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1 }] });
  expect(records.filter((each) => 'decisions' in each)).toMatchObject([{ api: 'CreateTopics', listener: 'PLAINTEXT' }]);
});

it('a repeated authorization failure is logged once per minute, with the ACL that denied access or a note that no ACL matched', async () => {
  const { admin, alice, take } = await audited();
  const creations = [
    acl(AclPermission.ALLOW, AclOperation.ALL, 'secret'),
    acl(AclPermission.DENY, AclOperation.WRITE, 'secret-'),
  ];
  await admin.request(api.createAcls, 3, { creations });
  take();
  for (let i = 0; i < 3; i++) await alice.produce('secret-orders', [{ value: 'x' }]);
  expect(take()).toEqual([
    expect.stringMatching(
      /Produce of User:alice .* was denied: WRITE on TOPIC .*denied by the ACL DENY User:alice from \* WRITE on PREFIXED/,
    ),
  ]);
  await alice.deleteTopics(['orders']);
  expect(take()).toEqual([
    expect.stringMatching(/DeleteTopics \["orders"\] of User:alice .* was denied: no ACL allows DELETE on TOPIC/),
  ]);
  await alice.deleteTopics(['secret-orders']);
  expect(take()).toEqual([
    expect.stringMatching(/DELETE on TOPIC .* is allowed by the ACL ALLOW User:alice from \* ALL/),
  ]);
});

it('a denied transactional write is logged even with acks=0', async () => {
  const lines: string[] = [];
  const client = await (await startTestBroker(WITH_ACLS, undefined, lines)).connect();
  const records = buildBatch([{ timestamp: 1000, key: null, value: null }], {
    producerId: 1,
    producerEpoch: 0,
    baseSequence: 0,
    isTransactional: true,
  });
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
  client.request(api.produce, 9, { transactionalId: 'billing', acks: 0, timeoutMs: 0, topicData }).catch(() => {});
  await client.closed;
  expect(lines.join('\n')).toMatch(/Produce of User:ANONYMOUS .* no ACL allows WRITE on TRANSACTIONAL_ID/);
});

it('an authorization failure is logged even if the HTTP route sends no Kafka request', async () => {
  const lines: string[] = [];
  const { broker } = await startTestBroker(WITH_ACLS, undefined, lines);
  const set = Object.entries({ ...WITH_ACLS, 'http.listeners': 'http://127.0.0.1:0' }).map((pair) => pair.join('='));
  const { config } = loadBrokerConfig({ set });
  const http = await HttpServer.start({ config, broker: createFacade(broker, config), logger: silentLogger });
  onTestFinished(() => http.stop());
  expect((await fetch(`http://127.0.0.1:${http.listeners[0]!.port}/metrics`)).status).toBe(403);
  expect(lines.join('\n')).toContain(
    'GET /metrics of User:ANONYMOUS at 127.0.0.1 was denied: no ACL allows DESCRIBE on CLUSTER',
  );
});

it('a validate-only change is not logged', async () => {
  const { admin, take } = await audited();
  take();
  await admin.request(api.createTopics, 7, {
    topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1 }],
    validateOnly: true,
  });
  expect(take()).toEqual([]);
});

it('topics that are merely filtered out of a listing are not logged', async () => {
  const { alice, take } = await audited();
  take();
  expect((await alice.metadata(null)).topics).toEqual([]);
  expect(take()).toEqual([]);
});

it('by default, a broker that does not use ACLs does not log administrative changes', async () => {
  expect((await audited({})).take()).toEqual([]);
});

it('a denial is logged even if thousands of authorized entries precede it in the request', async () => {
  const { admin, alice, take } = await audited();
  await admin.request(api.createAcls, 3, { creations: [acl(AclPermission.ALLOW, AclOperation.ALL, 'orders')] });
  take();
  const partitions = Array.from({ length: 6000 }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1n }));
  const topics = [
    { name: 'orders', partitions },
    { name: 'secret-orders', partitions: partitions.slice(0, 1) },
  ];
  await alice.request(api.listOffsets, 7, { replicaId: -1, topics });
  expect(take()).toEqual([expect.stringMatching(/ListOffsets of User:alice .* was denied: .* "secret-orders"/)]);
});
