import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { saltPassword, scramMechanism } from '../../../protocol/sasl/scram.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import type { SaslCredentials } from '../../../src/client/connection/client-config.ts';
import { type Clock, SystemClock } from '../../../src/common/platform/clock.ts';
import type { ClientTls } from '../../../src/common/platform/network/network.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { encodeFrame, RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const ALICE = { mechanism: 'PLAIN', username: 'alice', password: "alice's" } as const;
/** How long the broker delays its response to a wrong password. */
const DELAY_MS = 20;

async function startSasl(
  settings: Record<string, string> = {},
  lines: string[] = [],
  tls?: ClientTls,
  clock: Clock = new SystemClock(),
) {
  const started = await startTestBroker(
    {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL://127.0.0.1:0',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
      'listener.name.sasl.sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} user_alice="alice's" user_bob="bob's";`,
      'connection.failed.authentication.delay.ms': String(DELAY_MS),
      ...settings,
    },
    undefined,
    lines,
    { clock },
  );
  const { port } = started.broker.boundListeners.find(({ name }) => name === 'SASL')!;
  const login = async (sasl: SaslCredentials): Promise<BrokerConnection> => {
    const config = { clientId: 'sasl', tls, requestTimeoutMs: NEVER_MS, connectTimeoutMs: NEVER_MS, sasl };
    const connection = await BrokerConnection.open({ host: '127.0.0.1', port }, config, {
      clock: new SystemClock(),
      random: systemRandom,
    });
    onTestFinished(() => connection.close());
    return connection;
  };
  const raw = async (): Promise<RawClient> => {
    const client = await RawClient.connect(port);
    onTestFinished(() => client.close());
    return client;
  };
  const metric = async (name: string) => {
    const family = (await started.broker.metrics()).find((each) => each.name.endsWith(name));
    return [...(family?.samples ?? [])].find(({ labels }) => labels?.listener === 'SASL')?.value;
  };
  return { ...started, saslPort: port, login, raw, metric };
}

function plain(username: string, password: string) {
  return { authBytes: Buffer.from(`\0${username}\0${password}`) };
}

async function addScramUser(client: RawClient, name: string, password: string, iterations = 4096) {
  const upsertions = (['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const).map((mechanismName) => {
    const mechanism = scramMechanism(mechanismName);
    const salt = Buffer.from(`salt of ${mechanismName}`);
    const saltedPassword = saltPassword(mechanism, password, salt, iterations);
    return { name, mechanism: mechanism.type, iterations, salt, saltedPassword };
  });
  for (const upsertion of upsertions) {
    const body = { deletions: [], upsertions: [upsertion] };
    const { results } = await client.request(api.alterUserScramCredentials, 0, body);
    expect(results.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.NONE]);
  }
}

test.each([
  [0, '00000007 0000 0000 00000000'],
  [1, '00000007 0000 0000 00000000 0000000000000000'],
  [2, '00000007 00 0000 01 01 0000000000000000 00'],
])("the SaslAuthenticate response in version %d is byte-identical to Apache Kafka's", async (version, hex) => {
  const { raw } = await startSasl();
  const client = await raw();
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const response = await client.sendFrame(encodeFrame(api.saslAuthenticate[0], version, 7, plain('alice', "alice's")));
  expect(response.toString('hex')).toBe(hex.replaceAll(' ', ''));
});

test('PLAIN authenticates the users defined in the JAAS config', async () => {
  const { login, saslPort } = await startSasl();
  const { brokers } = await (await login(ALICE)).send(api.metadata, { topics: [] });
  expect(brokers.map(({ port }) => port)).toEqual([saslPort]);
});

test.each([
  ['SCRAM-SHA-256', 'SCRAM-SHA-256'],
  ['SCRAM-SHA-512', 'SCRAM-SHA-512'],
] as const)("%s authenticates a user only while the user's credential exists", async (_, mechanism) => {
  const { login, connect } = await startSasl();
  const admin = await connect('PLAINTEXT');
  const carol = { mechanism, username: 'c=a,rol', password: 'päss' } as const;
  await expect(login(carol)).rejects.toThrow('invalid credentials');
  await addScramUser(admin, carol.username, carol.password);
  await (await login(carol)).send(api.metadata, { topics: [] });
  await expect(login({ ...carol, password: 'other' })).rejects.toThrow(
    new RegExp(`^Authentication failed: invalid credentials.* ${mechanism} `),
  );
  const deletions = [{ name: carol.username, mechanism: scramMechanism(mechanism).type }];
  await admin.request(api.alterUserScramCredentials, 0, { deletions, upsertions: [] });
  await expect(login(carol)).rejects.toThrow('invalid credentials');
});

test("deleting a SCRAM user closes its idle connections, but a new password or a test broker's reset does not", async () => {
  const { login, connect, broker } = await startSasl();
  const admin = await connect('PLAINTEXT');
  const mechanism = 'SCRAM-SHA-512';
  for (const name of ['carol', 'dave']) await addScramUser(admin, name, 'one');
  const carol = await login({ mechanism, username: 'carol', password: 'one' });
  const dave = await login({ mechanism, username: 'dave', password: 'one' });

  await broker.reset();
  for (const password of ['one', 'two']) await addScramUser(admin, 'carol', password);
  await carol.send(api.metadata, { topics: [] });

  const deletions = [{ name: 'carol', mechanism: scramMechanism(mechanism).type }];
  await admin.request(api.alterUserScramCredentials, 0, { deletions, upsertions: [] });
  await addScramUser(admin, 'carol', 'one');
  await expect.poll(() => carol.isClosed).toBe(true);

  for (const open of [dave, await login({ mechanism, username: 'carol', password: 'one' })]) {
    expect((await open.send(api.metadata, { topics: [] })).brokers).toHaveLength(1);
  }
});

test('a deleted SCRAM user keeps its connections without the safeguard deleted-users', async () => {
  const { login, connect } = await startSasl({ 'samsa.disabled.safeguards': 'deleted-users' });
  const admin = await connect('PLAINTEXT');
  const carol = { mechanism: 'SCRAM-SHA-512', username: 'carol', password: 'one' } as const;
  await addScramUser(admin, carol.username, carol.password);
  const open = await login(carol);

  const deletions = [{ name: carol.username, mechanism: scramMechanism(carol.mechanism).type }];
  await admin.request(api.alterUserScramCredentials, 0, { deletions, upsertions: [] });
  await expect(login(carol)).rejects.toThrow('invalid credentials');

  expect((await open.send(api.metadata, { topics: [] })).brokers).toHaveLength(1);
});

test('an attempt with a wrong password gets a delayed response, is logged without the password, and ends with the connection being closed', async () => {
  const lines: string[] = [];
  const { raw, metric } = await startSasl({}, lines);
  const client = await raw();
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const askedMs = performance.now();
  const response = await client.request(api.saslAuthenticate, 2, plain('alice', 'hunter2'));
  expect(performance.now() - askedMs).toBeGreaterThanOrEqual(DELAY_MS - 1);
  expect(response).toMatchObject({
    errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED,
    errorMessage: 'Authentication failed: Invalid username or password',
  });
  await client.closed;
  expect(lines).toContain(
    'closing connection: SASL authentication failed: Authentication failed: Invalid username or password',
  );
  expect(lines.join()).not.toContain('hunter2');
  expect(await metric('_failed_authentication_total')).toBe(1);
  expect(await metric('_successful_authentication_total')).toBe(0);
});

test('a handshake for a disabled mechanism returns the enabled mechanisms and closes the connection', async () => {
  const { raw } = await startSasl();
  const client = await raw();
  expect(await client.request(api.saslHandshake, 1, { mechanism: 'GSSAPI' })).toEqual({
    errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
    // The mechanisms are listed in the order in which Apache Kafka returns them, not in the configured order.
    mechanisms: ['PLAIN', 'SCRAM-SHA-512', 'SCRAM-SHA-256'],
  });
  await client.closed;
});

test('one ApiVersions request is allowed before the SASL handshake; any other non-SASL request closes the connection', async () => {
  const { raw } = await startSasl();
  const client = await raw();
  const { apiKeys } = await client.request(api.apiVersions, 4, software);
  expect(apiKeys.filter(({ apiKey }) => apiKey === 17 || apiKey === 36)).toEqual([
    { apiKey: 17, minVersion: 0, maxVersion: 1 },
    { apiKey: 36, minVersion: 0, maxVersion: 2 },
  ]);
  await expect(client.request(api.metadata, 12, { topics: null })).rejects.toThrow('connection closed');
  const other = await raw();
  await other.request(api.apiVersions, 4, software);
  await expect(other.request(api.apiVersions, 4, software)).rejects.toThrow('connection closed');
  const third = await raw();
  await expect(third.request(api.saslAuthenticate, 2, plain('alice', "alice's"))).rejects.toThrow('connection closed');
});
const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };

test('the cluster ID and node ID that a client sends in ApiVersions are checked only after authentication', async () => {
  const { raw } = await startSasl();
  const client = await raw();
  const ofAnotherCluster = { ...software, clusterId: 'b3RoZXJvdGhlcm90aGVybw', nodeId: 1 };
  expect((await client.request(api.apiVersions, 5, ofAnotherCluster)).errorCode).toBe(ErrorCode.NONE);
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  await client.request(api.saslAuthenticate, 2, plain('alice', "alice's"));
  const { errorCode } = await client.request(api.apiVersions, 5, ofAnotherCluster);
  expect(errorCode).toBe(ErrorCode.REBOOTSTRAP_REQUIRED);
});

test('a request sent between the SASL handshake and the token fails with ILLEGAL_SASL_STATE and closes the connection', async () => {
  const { raw } = await startSasl();
  const client = await raw();
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const { errorCode } = await client.request(api.findCoordinator, 3, { key: 'g', keyType: 0 });
  expect(errorCode).toBe(ErrorCode.ILLEGAL_SASL_STATE);
  await client.closed;
});

test('an ApiVersions request with an unsupported version, sent after the SASL handshake, closes the connection', async () => {
  const { raw } = await startSasl();
  const client = await raw();
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  // ApiVersions v99. Apache Kafka responds with these bytes: the correlation ID, error 34 and an empty API list.
  const response = await client.sendFrame(
    Buffer.from('001200630000004d ffff 00000000000000000000'.replaceAll(' ', ''), 'hex'),
  );
  expect(response.toString('hex')).toBe('0000004d002200000000');
  await client.closed;
});

test('connections that send no valid SASL request are closed without delay and not counted as failed authentications', async () => {
  const { raw, metric } = await startSasl({ 'connection.failed.authentication.delay.ms': String(NEVER_MS) });
  for (const hex of ['00030000000000010000ffffffff', '03e7000000000001ffff', '6082014a06092a864886f712', '00', '']) {
    const client = await raw();
    await expect(client.sendFrame(Buffer.from(hex, 'hex'))).rejects.toThrow('connection closed');
  }
  expect(await metric('_failed_authentication_total')).toBe(0);
});

test('after a version 0 SASL handshake, tokens are exchanged as raw frames instead of Kafka requests', async () => {
  const { raw } = await startSasl();
  const client = await raw();
  await client.request(api.saslHandshake, 0, { mechanism: 'PLAIN' });
  expect(await client.sendFrame(plain('alice', "alice's").authBytes)).toHaveLength(0);
  expect((await client.request(api.metadata, 12, { topics: [] })).brokers).toHaveLength(1);
  const other = await raw();
  await other.request(api.saslHandshake, 0, { mechanism: 'PLAIN' });
  await expect(other.sendFrame(plain('alice', 'wrong').authBytes)).rejects.toThrow('connection closed');
});

test('a handshake is rejected with ILLEGAL_SASL_STATE after authentication and on listeners without SASL', async () => {
  const { login, connect } = await startSasl();
  for (const client of [await login(ALICE)]) {
    expect(await client.send(api.saslHandshake, { mechanism: 'PLAIN' })).toEqual({ errorCode: 34, mechanisms: [] });
    const { errorCode, errorMessage } = await client.send(api.saslAuthenticate, plain('alice', "alice's"));
    expect([errorCode, errorMessage]).toEqual([34, expect.stringContaining('no SASL exchange is in progress')]);
    await client.send(api.metadata, { topics: [] });
  }
  const open = await connect('PLAINTEXT');
  expect((await open.request(api.saslHandshake, 1, { mechanism: 'PLAIN' })).errorCode).toBe(34);
});

test('sasl.server.max.receive.size limits requests before authentication, but not after it', async () => {
  const { raw, login } = await startSasl({ 'sasl.server.max.receive.size': '1000' });
  const client = await raw();
  await expect(
    client.sendFrame(encodeFrame(api.saslHandshake[0], 1, 1, { mechanism: 'x'.repeat(1000) })),
  ).rejects.toThrow('connection closed');
  const names = Array.from({ length: 200 }, (_, index) => ({ name: `topic-${index}-${'x'.repeat(50)}` }));
  const { topics } = await (await login(ALICE)).send(api.metadata, { topics: names, allowAutoTopicCreation: false });
  expect(topics).toHaveLength(names.length);
});

test('ACLs apply to the authenticated user', async () => {
  const { login } = await startSasl({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:alice',
  });
  const create = async (connection: BrokerConnection, name: string) =>
    (
      await connection.send(api.createTopics, {
        topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
        timeoutMs: NEVER_MS,
      })
    ).topics[0]!.errorCode;
  const alice = await login(ALICE);
  const bob = await login({ mechanism: 'PLAIN', username: 'bob', password: "bob's" });
  expect(await create(bob, 'b')).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  expect(await create(alice, 'a')).toBe(ErrorCode.NONE);
  const entry = {
    resourceType: 2,
    resourceName: 'b',
    principal: 'User:bob',
    host: '*',
    operation: 5,
    permissionType: 3,
  };
  await alice.send(api.createAcls, { creations: [entry] });
  expect(await create(bob, 'b')).toBe(ErrorCode.NONE);
});

test('a session expires after connections.max.reauth.ms unless the same user re-authenticates with the same mechanism', async () => {
  const clock = new StoppedClock();
  const settings = {
    'listener.name.sasl.plain.connections.max.reauth.ms': '1100',
    'connection.failed.authentication.delay.ms': '0',
  };
  const { raw, metric } = await startSasl(settings, [], undefined, clock);
  const begin = async () => {
    const client = await raw();
    await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
    const { sessionLifetimeMs } = await client.request(api.saslAuthenticate, 2, plain('alice', "alice's"));
    expect(sessionLifetimeMs).toBe(1100);
    return client;
  };
  const clients = await Promise.all(Array.from({ length: 5 }, begin));
  const [again, idle, asOther, otherMechanism, oldToken] = clients as [
    RawClient,
    RawClient,
    RawClient,
    RawClient,
    RawClient,
  ];
  await again.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const authenticated = await again.request(api.saslAuthenticate, 2, plain('alice', "alice's"));
  expect(authenticated).toMatchObject({ errorCode: ErrorCode.NONE, sessionLifetimeMs: 1100 });
  // This attempt is rejected because it comes less than a second after the previous re-authentication.
  expect((await again.request(api.saslHandshake, 1, { mechanism: 'PLAIN' })).errorCode).toBe(34);

  await asOther.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  expect(await asOther.request(api.saslAuthenticate, 2, plain('bob', "bob's"))).toMatchObject({
    errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED,
    // KafkaJS applications match the words before the colon.
    errorMessage: expect.stringMatching(/^Cannot change principals during re-authentication: .*User:alice.*User:bob/),
  });
  await asOther.closed;

  expect((await otherMechanism.request(api.saslHandshake, 1, { mechanism: 'SCRAM-SHA-256' })).errorCode).toBe(0);
  await expect(otherMechanism.request(api.saslAuthenticate, 2, plain('alice', "alice's"))).rejects.toThrow('closed');

  await oldToken.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  expect((await oldToken.request(api.saslAuthenticate, 2, plain('alice', 'changed'))).errorCode).toBe(58);

  await clock.advance(1099);
  expect((await idle.request(api.metadata, 12, { topics: [] })).brokers).toHaveLength(1);
  await clock.advance(2);
  await expect(idle.request(api.metadata, 12, { topics: [] })).rejects.toThrow('connection closed');
  expect(await metric('_successful_authentication_total')).toBe(5);
  expect(await metric('_successful_reauthentication_total')).toBe(1);
  expect(await metric('_failed_reauthentication_total')).toBe(3);
  expect(await metric('_expired_connections_killed_count')).toBe(1);
});

test('a client can authenticate with a delegation token until it expires, but cannot use it to create more tokens', async () => {
  const { login } = await startSasl({ 'delegation.token.secret.key': 'secret' });
  const alice = await login(ALICE);
  const { hmac, tokenId, errorCode, expiryTimestampMs } = await alice.send(api.createDelegationToken, {
    renewers: [],
    maxLifetimeMs: NEVER_MS,
  });
  expect(errorCode).toBe(ErrorCode.NONE);
  expect(expiryTimestampMs).toBeGreaterThan(Date.now());
  for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
    const token = { mechanism, username: tokenId, password: hmac.toString('base64'), tokenAuth: true };
    const connection = await login(token);
    const created = await connection.send(api.createDelegationToken, { renewers: [], maxLifetimeMs: -1 });
    expect(created).toMatchObject({
      errorCode: ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
      principalName: 'alice',
    });
    await expect(login({ ...token, password: 'other' })).rejects.toThrow('invalid credentials');
    await expect(login({ ...token, tokenAuth: false })).rejects.toThrow('invalid credentials');
  }
  const expired = await alice.send(api.expireDelegationToken, { hmac, expiryTimePeriodMs: -1 });
  expect(expired.errorCode).toBe(ErrorCode.NONE);
  const token = { username: tokenId, password: hmac.toString('base64'), tokenAuth: true };
  await expect(login({ mechanism: 'SCRAM-SHA-256', ...token })).rejects.toThrow('invalid credentials');
});

test('SASL_SSL authenticates with SASL over TLS, and does not request client certificates', async () => {
  const ca = authority();
  const { cert, key } = ca.issue({ CN: 'broker' }, ['127.0.0.1', 'localhost']);
  const { login } = await startSasl(
    {
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_SSL',
      'ssl.client.auth': 'required',
      'listener.name.sasl.ssl.keystore.type': 'PEM',
      'listener.name.sasl.ssl.keystore.certificate.chain': cert.replaceAll('\r\n', '\n'),
      'listener.name.sasl.ssl.keystore.key': key.replaceAll('\r\n', '\n'),
      'delegation.token.secret.key': 'secret',
    },
    [],
    { ca: ca.cert, verifiesHostName: false, ...ca.issue({ CN: 'mallory' }) },
  );
  const alice = await login(ALICE);
  const { principalName } = await alice.send(api.createDelegationToken, { renewers: [], maxLifetimeMs: -1 });
  expect(principalName).toBe('alice');
  await expect(login({ ...ALICE, password: 'x' })).rejects.toThrow('Invalid username or password');
});

test('an in-process client needs no authentication', async () => {
  const { broker } = await startSasl();
  const client = broker.localClient({ listenerName: 'SASL' });
  const [topic] = await client.createTopics([{ name: 't' }]);
  expect(topic?.errorCode).toBe(ErrorCode.NONE);
});

test('a graceful shutdown sends pending authentication failure responses, and does not wait for idle connections', async () => {
  const lines: string[] = [];
  const { raw, stop, metric } = await startSasl({ 'connection.failed.authentication.delay.ms': '200' }, lines);
  const idle = await raw();
  await idle.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const refused = await raw();
  await refused.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const response = refused.request(api.saslAuthenticate, 2, plain('alice', 'x'));
  await expect.poll(() => metric('_failed_authentication_total'), { interval: 1 }).toBe(1);
  await Promise.all([stop(), refused.closed, idle.closed]);
  expect(await response).toMatchObject({ errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED });
  // The broker would log this line if connections were still open when the shutdown timeout expired.
  expect(lines).not.toContain('closed connections that still had in-flight requests at shutdown');
});

test('500 incomplete or failed authentications do not prevent other clients from authenticating', {
  tags: 'long',
}, async () => {
  const { raw, login, metric } = await startSasl();
  const clients = await Promise.all(Array.from({ length: 500 }, () => raw()));
  await Promise.all(
    clients.map(async (client, index) => {
      if (index % 2 === 0) {
        // Send the start of a frame, but never the rest.
        client.sendBytes(Buffer.from([0, 7, 0xff, 0xff, 0, 17]));
        return;
      }
      await client.request(api.saslHandshake, 1, { mechanism: 'SCRAM-SHA-256' });
      await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from('n,,n=nobody,r=x') });
      await client.closed;
    }),
  );
  await (await login(ALICE)).send(api.metadata, { topics: [] });
  expect(await metric('_failed_authentication_total')).toBe(250);
});

// As in Apache Kafka, `kafka-configs` can alter SASL configs without affecting authentication.
test('dynamically updated SASL configs appear in DescribeConfigs, and the broker logs that they have no effect', async () => {
  const lines: string[] = [];
  const samsa = await startSasl({}, lines);
  const client = await samsa.connect('PLAINTEXT');
  const name = 'listener.name.sasl.plain.sasl.jaas.config';
  const { responses } = await client.request(api.incrementalAlterConfigs, 1, {
    resources: [
      {
        resourceType: 4,
        resourceName: '1',
        configs: [{ name, configOperation: 0, value: `${PLAIN} user_alice="new";` }],
      },
    ],
  });
  expect(responses[0]?.errorCode).toBe(ErrorCode.NONE);
  const login = async (password: string) => {
    const raw = await samsa.raw();
    await raw.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
    return (await raw.request(api.saslAuthenticate, 2, plain('alice', password))).errorCode;
  };
  expect([await login("alice's"), await login('new')]).toEqual([ErrorCode.NONE, ErrorCode.SASL_AUTHENTICATION_FAILED]);
  expect(lines).toContain(
    `${name} was updated dynamically, which has no effect, as in Apache Kafka: set it in the static broker configuration and restart.`,
  );
});
