/** Tests `queue()` over sockets: TLS, authentication, ACLs and unreachable brokers. */
import { once } from 'node:events';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { type ConnectionOptions, type QueueOptions, queue, Retry } from '../../../src/client/queue/index.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';

const ca = authority();
const ssl = { ca: Buffer.from(ca.cert) };
const login = (username: string, password = 'secret') => ({ mechanism: 'plain', username, password }) as const;

let broker: EmbeddedBroker;
beforeAll(async () => {
  const { cert, key } = ca.issue({ CN: 'broker' });
  const configs = {
    listeners: 'SASL_SSL://localhost:0',
    'sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER',
    'listener.name.sasl_ssl.oauthbearer.sasl.jaas.config':
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";',
    'listener.name.sasl_ssl.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret" user_alice="secret";',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.certificate.chain': cert,
    'ssl.keystore.key': key,
    'connection.failed.authentication.delay.ms': 0,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:admin',
  };
  broker = await startBroker({ configs });
});
afterAll(() => broker.close());

function open(name: string, options: QueueOptions & ConnectionOptions) {
  const opened = queue(name, { brokers: broker.bootstrapServers, ...options });
  onTestFinished(() => opened.close({ force: true }));
  return opened;
}

function failureOf(name: string, options: QueueOptions & ConnectionOptions): Promise<void> {
  return open(name, options)
    .process(() => {})
    .ready();
}

function letAliceRead(resourceType: number, resourceName: string): Promise<void> {
  return letAlice(AclOperation.READ, resourceType, resourceName);
}

async function letAlice(operation: number, resourceType: number, resourceName: string): Promise<void> {
  const rule = {
    resourcePatternType: PatternType.LITERAL,
    permissionType: AclPermission.ALLOW,
    operation,
  };
  const creations = [{ ...rule, resourceType, resourceName, principal: 'User:alice', host: '*' }];
  await broker.client.request(api.createAcls, 3, { creations });
}

test('a queue works with TLS and SASL, even across a broker reset', async () => {
  const jobs = open('jobs', { ssl, sasl: login('admin') });
  const worker = jobs.process((message) => message.json());
  const [[, first]] = await Promise.all([once(worker, 'completed'), jobs.add('before')]);
  await broker.reset();
  const [[, second]] = await Promise.all([once(worker, 'completed'), broker.produce('jobs', { value: '"after"' })]);
  expect([first, second]).toEqual(['before', 'after']);
});

test('a queue recovers if its OAuth token callback fails temporarily', async () => {
  const part = (json: object) => Buffer.from(JSON.stringify(json)).toString('base64url');
  let calls = 0;
  const token = async (): Promise<string> => {
    if (calls++ === 0) throw new Error('the identity provider is down');
    return `${part({ alg: 'none' })}.${part({ sub: 'admin', exp: Math.floor(Date.now() / 1000) + 3600 })}.`;
  };
  const worker = open('tokens', { ssl, sasl: { mechanism: 'oauthbearer', token } }).process(() => {});
  await Promise.all([once(worker, 'completed'), broker.produce('tokens', { value: 'v' })]);
  expect(calls).toBeGreaterThan(2);
});

test('a wrong password or an untrusted CA stops the worker with a fatal error', async () => {
  await expect(failureOf('jobs', { ssl, sasl: login('admin', 'wrong') })).rejects.toMatchObject({
    error: 'SASL_AUTHENTICATION_FAILED',
  });
  await expect(failureOf('jobs', { ssl: true, sasl: login('admin') })).rejects.toThrow('Set ssl: { ca }');
});

test('a missing ssl or sasl option, or an unreachable broker, triggers an immediate warning', async () => {
  const warningOf = async (options: ConnectionOptions) =>
    (
      await once(
        open('jobs', options).process(() => {}),
        'warning',
      )
    )[0].message;
  expect(await warningOf({})).toContain('The listener may need the option ssl or sasl.');
  expect(await warningOf({ brokers: '127.0.0.1:1' })).toContain('Nothing is listening on local port 1:');
});

test('Read permission on the group and topic is enough to use a queue without dead letters or custom settings', async () => {
  const asAlice = { ssl, sasl: login('alice') };
  await broker.createTopic('hers');
  await expect(failureOf('hers', asAlice)).rejects.toMatchObject({ error: 'GROUP_AUTHORIZATION_FAILED' });
  await letAliceRead(ResourceType.GROUP, 'hers');
  await expect(failureOf('hers', asAlice)).rejects.toMatchObject({ error: 'TOPIC_AUTHORIZATION_FAILED' });
  await letAliceRead(ResourceType.TOPIC, 'hers');
  await expect(failureOf('hers', { ...asAlice, attempts: 3 })).rejects.toThrow('DescribeConfigs and AlterConfigs');
  let isDone = false;
  await expect(failureOf('hers', asAlice)).rejects.toThrow(/AlterConfigs.*deadLetterTopic: ''/);
  const worker = open('hers', { ...asAlice, deadLetterTopic: '' }).process(() => (isDone = true));
  // A second warning follows, about the retry topic.
  worker.on('warning', () => {});
  const [warning] = await once(worker, 'warning');
  expect(warning.message).toContain("the new queue's defaults cannot be written");
  await expect.poll(async () => (await broker.produce('hers', { value: 'v' })) && isDone).toBe(true);
});

/** Lets Alice use a queue, but not its retry topic. Returns her connection options. */
async function withoutRetryTopic(name: string) {
  await broker.createTopic(name);
  for (const type of [ResourceType.GROUP, ResourceType.TOPIC]) await letAlice(AclOperation.ALL, type, name);
  return { ssl, sasl: login('alice') };
}

test('a worker with long retry delays does not start without the Read permission on the retry topic', async () => {
  const options = { ...(await withoutRetryTopic('long')), attempts: 100, deadLetterTopic: '' };
  const expected = { error: 'TOPIC_AUTHORIZATION_FAILED', message: expect.stringMatching(/Read.*samsa\.retry\.long/) };
  await expect(failureOf('long', options)).rejects.toMatchObject(expected);
  await letAliceRead(ResourceType.TOPIC, 'samsa.retry.long');
  await failureOf('long', options);
});

test('a worker reports the missing ACL if it lacks permission to read dead letters that are requeued for a retry', async () => {
  const options = { ...(await withoutRetryTopic('dead')), deadLetterTopic: 'dlq.dead' };
  await letAlice(AclOperation.ALL, ResourceType.TOPIC, 'dlq.dead');
  const worker = open('dead', options).process(() => {});
  const warnings: string[] = [];
  await worker.on('warning', ({ message }) => warnings.push(message)).ready();
  expect(warnings).toEqual([expect.stringMatching(/Read.*samsa\.retry\.dead/)]);
});

test('a worker that may not create the default dead-letter topic refuses to start until it has the documented ACLs', async () => {
  const options = await withoutRetryTopic('plain');
  await letAliceRead(ResourceType.TOPIC, 'samsa.retry.plain');
  const warningsAtStart = async () => {
    const warnings: string[] = [];
    const worker = open('plain', options).process(() => {});
    await worker.on('warning', ({ message }) => warnings.push(message)).ready();
    return warnings;
  };
  await expect(failureOf('plain', options)).rejects.toThrow(/lacks the permission .* dlq\.plain.*deadLetterTopic: ''/);
  for (const operation of [AclOperation.CREATE, AclOperation.DESCRIBE_CONFIGS]) {
    await letAlice(operation, ResourceType.TOPIC, 'dlq.plain');
  }
  expect(await warningsAtStart()).toEqual([]);
});

test('a worker never moves a message to a retry topic that it cannot read', async () => {
  const jobs = open('blind', { ...(await withoutRetryTopic('blind')), retryDelayMs: 0, deadLetterTopic: '' });
  for (const operation of [AclOperation.CREATE, AclOperation.WRITE]) {
    await letAlice(operation, ResourceType.TOPIC, 'samsa.retry.blind');
  }
  const warnings: string[] = [];
  const worker = jobs.process(({ deliveryCount }) => {
    if (deliveryCount === 1) throw new Retry('later', { delayMs: 1 });
  });
  worker.on('failed', () => {}).on('warning', ({ message }) => warnings.push(message));
  await Promise.all([once(worker, 'completed'), jobs.add(1)]);
  expect(warnings).toEqual([expect.stringMatching(/Read.*samsa\.retry\.blind/)]);
});

test.each<[object, string]>([
  [{ brokers: [] }, 'brokers is empty'],
  [{ ssl: { ca: './ca.pem' } }, 'ssl.ca must be the content of a PEM file, not its path'],
  [{ sasl: { mechanism: 'gssapi' } }, 'sasl.mechanism must be plain, scram-sha-256, scram-sha-512 or oauthbearer'],
  [{ sasl: { mechanism: 'plain', username: 'alice', password: undefined } }, 'sasl needs a username and a password'],
  [{ broker: 'localhost:9092' }, 'Did you mean brokers?'],
])('rejects the connection options %j', (options, sentence) => {
  expect(() => queue('jobs', options)).toThrow(sentence);
});
