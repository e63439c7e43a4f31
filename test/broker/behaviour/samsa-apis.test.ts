/** Samsa's own APIs (ADR 0200): who sees them, who may use them, and what survives their encoding. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { AclOperation, AclPermission, CLUSTER_NAME, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { decodeWhole, encodeWhole } from '../../../protocol/codec.ts';
import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import type { BrokerReports } from '../../../protocol/samsa/broker-reports.ts';
import { ACCEPT_LOSS } from '../../../protocol/samsa/schema/accept-loss.ts';
import {
  DESCRIBE_BROKER_STATUS,
  statusFromWire,
  statusToWire,
} from '../../../protocol/samsa/schema/describe-broker-status.ts';
import { DESCRIBE_CLIENTS } from '../../../protocol/samsa/schema/describe-clients.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import { READ_TRACE } from '../../../protocol/samsa/schema/read-trace.ts';
import { samsaApis } from '../../../protocol/samsa/schema/requests.ts';
import { evidenceFromWire } from '../../../src/broker/diagnostics/leader-evidence.ts';
import { readReport } from '../../../src/client/samsa/reports.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

test("ApiVersions lists them only for Samsa's own clients", async () => {
  const client = await (await startTestBroker()).connect();
  const listedFor = async (clientSoftwareName: string) => {
    const { apiKeys } = await client.request(api.apiVersions, 3, { clientSoftwareName, clientSoftwareVersion: '1' });
    return apiKeys.map(({ apiKey }) => apiKey).filter((apiKey) => apiKey > 1000);
  };
  expect(await listedFor('apache-kafka-java')).toEqual([]);
  expect(await listedFor('samsa')).toEqual([
    29000, 29001, 29002, 29003, 29004, 29005, 29006, 29007, 29008, 29009, 29010, 29011,
  ]);
});

// DescribeFindings refuses nobody. `diagnostics.test.ts` checks that it hides what the user may not describe.
test('each needs exactly its permission', async () => {
  const { broker, connect } = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  });
  const admin = broker.localClient({ principal: { type: 'User', name: 'admin', tokenAuthenticated: false } });
  await admin.createTopics([{ name: 'jobs' }]);
  const client = await connect();
  const topics = [{ name: 'jobs', partitionIndexes: [0] }];
  const allowedWith = async (operation: keyof typeof AclOperation, topic?: string) => {
    const acl = {
      resourceType: topic === undefined ? ResourceType.CLUSTER : ResourceType.TOPIC,
      operation: AclOperation[operation],
      permissionType: AclPermission.ALLOW,
    };
    const resourceName = topic ?? CLUSTER_NAME;
    const principal = 'User:ANONYMOUS';
    await admin.request(api.createAcls, 3, {
      creations: [{ ...acl, resourceName, principal, host: '*', resourcePatternType: PatternType.LITERAL }],
    });
    const responses = Object.entries({
      DescribeBrokerStatus: await client.request(DESCRIBE_BROKER_STATUS, 0, { reports: ['version'] }),
      AcceptLoss: await client.request(ACCEPT_LOSS, 0, { topic: 'jobs' }),
      DescribeDelayedMessages: (await client.request(DESCRIBE_DELAYED_MESSAGES, 0, { topics })).topics[0]!
        .partitions[0]!,
      DescribeClients: await client.request(DESCRIBE_CLIENTS, 0, {}),
      ReadTrace: await client.request(READ_TRACE, 0, {}),
      ReadEvidence: await client.request(READ_EVIDENCE, 0, { topics: ['jobs'] }),
    });
    await admin.request(api.deleteAcls, 3, {
      filters: [
        {
          ...acl,
          resourceTypeFilter: acl.resourceType,
          resourceNameFilter: resourceName,
          principalFilter: principal,
          hostFilter: '*',
        },
      ],
    });
    for (const [, { errorCode }] of responses) expect(errorName(errorCode)).toMatch(/^NONE$|_AUTHORIZATION_FAILED$/);
    return responses.filter(([, { errorCode }]) => errorCode === ErrorCode.NONE).map(([name]) => name);
  };
  expect(await allowedWith('DESCRIBE', 'other')).toEqual([]);
  expect(await allowedWith('DESCRIBE', 'jobs')).toEqual(['DescribeDelayedMessages']);
  expect(await allowedWith('DESCRIBE_CONFIGS')).toEqual(['DescribeBrokerStatus']);
  expect(await allowedWith('DESCRIBE')).toEqual(['DescribeClients']);
  // In Kafka, ALTER implies DESCRIBE.
  expect(await allowedWith('ALTER')).toEqual(['AcceptLoss', 'DescribeClients', 'ReadTrace']);
  expect(await allowedWith('CLUSTER_ACTION')).toEqual(['ReadEvidence']);
});

test('a report of a megabyte arrives in full', async () => {
  const { broker } = await startTestBroker();
  const losses = Array.from({ length: 5000 }, (_, partition) => ({
    topic: 'orders',
    partition,
    effect: 'x'.repeat(200),
  }));
  broker.report('losses', () => losses);
  expect(await readReport(broker.localClient().cluster, 1, 'losses')).toEqual(losses);
});

test('status reports keep their unknown, absent and fractional values', () => {
  const mirror = { name: 'm', source: 'a:1', problem: null, partitions: 2, lag: null, topics: [], sync: null };
  const summary = { copied: { groups: 1, acls: 2, subjects: 3, delayedMessages: 4 }, notCopied: ['users'] };
  const reports = {
    limits: [
      { status: 'ok', text: 'a' },
      { status: 'problem', text: 'b', advice: 'c', topics: [], cause: 'd', isConsequence: true },
      { status: 'warning', text: 'e', advice: 'f', commands: [{ description: 'g', command: 'samsa cluster' }] },
    ],
    mirrors: [mirror, { ...mirror, lag: 0, topics: [{ topic: 't', lag: null, problem: 'p' }], summary }],
    tier: {
      remoteBytes: [['t', 2 ** 40]],
      failure: { partitions: 1, topics: ['t'], sinceMs: 0.5, reason: 'r', waitingBytes: 0 },
    },
  } satisfies Partial<BrokerReports>;
  const [, response] = DESCRIBE_BROKER_STATUS;
  const { limits, mirrors, tier } = statusFromWire(
    decodeWhole(response, 0, encodeWhole(response, 0, statusToWire(reports))),
  );
  expect({ limits, mirrors, tier }).toEqual(reports);
});

test("another broker's times are converted to this broker's clock, but its durations are not", () => {
  const [, response] = READ_EVIDENCE;
  const reads = [{ firstMs: 100, closedMs: Number.NaN, rewind: { atMs: 900, intervalMs: 50 } }];
  const sent = encodeWhole(response, 0, { nowMs: 1000, partitions: [{ reads }] });
  expect(evidenceFromWire(decodeWhole(response, 0, sent), 61_000).partitions[0]!.reads).toMatchObject([
    { firstMs: 60_100, closedMs: null, rewind: { atMs: 60_900, intervalMs: 50 } },
  ]);
});

test('docs/maintainers/extensions.md lists every API with its key and versions', () => {
  const page = readFileSync(new URL('../../../docs/maintainers/extensions.md', import.meta.url), 'utf8');
  const rows = samsaApis.map(
    ({ request }) => `| ${request.apiKey} | ${request.name.replace(/Request$/, '')} | ${request.versions}`,
  );
  expect(page.match(/^\| \d+ \| \w+ \| \S+/gm)).toEqual(rows);
});
