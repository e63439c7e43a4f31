import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import type { ClientTls } from '../../../src/common/platform/network/network.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { authority, type IssuedCertificate } from '../../support/certificates.ts';
import { eventually } from '../../support/eventually.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const ca = authority();
const broker = ca.issue({ CN: 'broker' });
const alice = ca.issue({ C: 'DE', O: 'Example', CN: 'alice' });
const untrusted = authority('another authority').issue({ CN: 'mallory' });
const BROKER = 4;

async function keystoreFile(...stores: IssuedCertificate[]): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-tls-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const location = join(directory, 'keystore.pem');
  await writeFile(location, stores.map(({ key, cert }) => key + cert).join(''));
  return location;
}

async function startTls(settings: Record<string, string> = {}, lines: string[] = []) {
  const location = await keystoreFile(broker);
  const started = await startTestBroker(
    {
      listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
      'listener.name.ssl.ssl.keystore.type': 'PEM',
      'listener.name.ssl.ssl.keystore.location': location,
      'listener.name.ssl.ssl.truststore.type': 'PEM',
      'listener.name.ssl.ssl.truststore.certificates': ca.cert.replaceAll('\r\n', '\n'),
      ...settings,
    },
    undefined,
    lines,
  );
  const port = started.broker.boundListeners.find(({ name }) => name === 'SSL')!.port;
  const open = async (shown?: IssuedCertificate, tls: Partial<ClientTls> = {}): Promise<BrokerConnection> => {
    const connection = await BrokerConnection.open(
      { host: 'localhost', port },
      {
        clientId: 'tls',
        sasl: undefined,
        requestTimeoutMs: NEVER_MS,
        connectTimeoutMs: NEVER_MS,
        tls: { ca: ca.cert, ...shown, verifiesHostName: true, ...tls },
      },
      { clock: new SystemClock(), random: systemRandom },
    );
    onTestFinished(() => connection.close());
    return connection;
  };
  return { ...started, port, open, location };
}

/** Sets the keystore location as a dynamic config. Passing null reverts to the statically configured keystore. */
async function alterKeystore(admin: RawClient, location: string | null) {
  const configOperation = location === null ? 1 : 0;
  // Kafka's tools delete a config by setting it to an empty value.
  const value = location ?? '';
  const configs = [{ name: 'listener.name.ssl.ssl.keystore.location', configOperation, value }];
  const { responses } = await admin.request(api.incrementalAlterConfigs, 1, {
    resources: [{ resourceType: BROKER, resourceName: '1', configs }],
  });
  return responses[0]!;
}

function serialShown(port: number, rejectUnauthorized = true): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, ca: ca.cert, servername: 'localhost', rejectUnauthorized };
    const socket = connect(options, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

test('a client can connect over TLS, and receives the advertised addresses of the listener that it connected to', async () => {
  const { open, port } = await startTls();
  const connection = await open();
  const { brokers } = await connection.send(api.metadata, { topics: [] });
  expect(brokers.map((each) => each.port)).toEqual([port]);
});

test('the broker logs no warning for supported TLS configs that have a listener prefix', async () => {
  const { warnings } = loadBrokerConfig({
    set: [
      'listeners=SSL://localhost:0',
      'listener.name.ssl.ssl.keystore.location=/k',
      'listener.name.ssl.ssl.keymanager.algorithm=PKIX',
    ],
  });
  expect(warnings).toEqual(['Samsa recognizes listener.name.ssl.ssl.keymanager.algorithm, but does not use it yet.']);
});

test('startup fails with a clear message if there is no certificate', async () => {
  await expect(startTestBroker({ listeners: 'SSL://127.0.0.1:0' })).rejects.toThrow(
    'TLS needs a certificate: set listener.name.ssl.ssl.keystore.location',
  );
});

test('concurrent responses larger than a TLS record arrive intact', { tags: 'long' }, async () => {
  const { open } = await startTls();
  const connection = await open();
  const names = Array.from({ length: 3000 }, (_, index) => `topic-${'x'.repeat(60)}-${index}`);
  const asked = Array.from({ length: 20 }, () =>
    connection.send(api.metadata, { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false }),
  );
  for (const { topics } of await Promise.all(asked)) expect(topics).toHaveLength(names.length);
});

test('the subject of the client certificate is used as the principal for ACLs', async () => {
  const { open } = await startTls({
    'listener.name.ssl.ssl.client.auth': 'requested',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:CN=alice,O=Example,C=DE;User:ANONYMOUS-NOT',
    'early.start.listeners': 'SSL',
  });
  const create = async (connection: BrokerConnection) =>
    (
      await connection.send(api.createTopics, {
        topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }],
        timeoutMs: NEVER_MS,
      })
    ).topics[0]!.errorCode;
  expect(await create(await open())).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  expect(await create(await open(alice))).toBe(ErrorCode.NONE);
});

test.each(['required', 'requested'])(
  'an untrusted certificate is rejected if client authentication is %s',
  async (clientAuth) => {
    const lines: string[] = [];
    const { open } = await startTls({ 'listener.name.ssl.ssl.client.auth': clientAuth }, lines);
    await expect(open(untrusted)).rejects.toThrow();
    // The broker may log the failure only when its socket has closed, which the client can notice first.
    const failures = () => lines.filter((line) => line.startsWith('TLS handshake failed'));
    await eventually(() => expect(failures()).not.toEqual([]));
    await open(alice);
    expect(failures()).toHaveLength(1);
  },
);

test('a client without a certificate is rejected if client authentication is required', async () => {
  const lines: string[] = [];
  const { open } = await startTls({ 'listener.name.ssl.ssl.client.auth': 'required' }, lines);
  await expect(open()).rejects.toThrow();
  expect(lines).toContain('TLS handshake failed: the client presented no certificate, and ssl.client.auth is required');
});

test('sending plaintext to a TLS listener closes the connection, and the failure is counted', async () => {
  const lines: string[] = [];
  const { broker: running, port } = await startTls({}, lines);
  const socket = connectTcp({ host: '127.0.0.1', port });
  socket.on('error', () => {});
  socket.resume();
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.write(Buffer.from('00000014001200030000000100036b6166', 'hex'));
  await closed;
  await eventually(() =>
    expect(lines).toContainEqual(
      expect.stringContaining('the client does not speak TLS; a Kafka client needs security.protocol=SSL'),
    ),
  );
  const failed = (await running.metrics()).find(({ name }) => name === 'samsa_network_tls_handshakes_failed_total');
  expect([...(failed?.samples ?? [])].find(({ labels }) => labels?.listener === 'SSL')?.value).toBe(1);
});

test('shutdown does not wait for a stalled TLS handshake', async () => {
  const { stop, port } = await startTls();
  const socket = connectTcp({ host: '127.0.0.1', port });
  socket.on('error', () => {});
  await new Promise((resolve) => socket.once('connect', resolve));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  await stop();
  await closed;
});

test('only the enabled protocols and cipher suites are negotiated', async () => {
  const { port } = await startTls({
    'listener.name.ssl.ssl.enabled.protocols': 'TLSv1.2',
    'listener.name.ssl.ssl.cipher.suites': 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  });
  const socket: TLSSocket = connect({ host: '127.0.0.1', port, ca: ca.cert, servername: 'localhost' });
  onTestFinished(() => void socket.destroy());
  await new Promise((resolve, reject) => socket.once('secureConnect', resolve).once('error', reject));
  expect([socket.getProtocol(), socket.getCipher().name]).toEqual(['TLSv1.2', 'ECDHE-RSA-AES128-GCM-SHA256']);
});

test('a dynamic config update reloads the keystore file for new connections, and rejects an invalid file', async () => {
  const { open, location, connect: plain, port } = await startTls();
  const admin = await plain('PLAINTEXT');
  const old = await open();
  const shown = () => serialShown(port);
  const alter = () => alterKeystore(admin, location);
  const before = await shown();
  const renewed = ca.issue({ CN: 'broker' });
  await writeFile(location, renewed.key + renewed.cert);
  expect(await shown()).toBe(before);
  expect((await alter()).errorCode).toBe(ErrorCode.NONE);
  await eventually(async () => expect(await shown()).not.toBe(before));
  const after = await shown();

  await writeFile(location, 'no certificate');
  expect((await alter()).errorCode).toBe(ErrorCode.INVALID_REQUEST);
  const another = ca.issue({ CN: 'another' });
  await writeFile(location, another.key + another.cert);
  const refused = await alter();
  expect(refused.errorCode).toBe(ErrorCode.INVALID_REQUEST);
  expect(refused.errorMessage).toContain('ssl.allow.dn.changes');
  expect(await shown()).toBe(after);
  // Existing connections are unaffected.
  await old.send(api.metadata, { topics: [] });
});

describe('a dynamically updated certificate', () => {
  const more = ca.issue({ CN: 'broker' }, ['localhost', 'kafka.example']);
  const fewer = ca.issue({ CN: 'broker' }, ['kafka.example']);
  const another = ca.issue({ CN: 'another' });

  test.each([
    ['may add SANs', {}, more, null],
    ['must not remove SANs', {}, fewer, 'ssl.allow.san.changes'],
    ['may remove SANs with ssl.allow.san.changes', { 'ssl.allow.san.changes': 'true' }, fewer, null],
    ['must not change the subject', {}, another, 'ssl.allow.dn.changes'],
    ['may change the subject with ssl.allow.dn.changes', { 'ssl.allow.dn.changes': 'true' }, another, null],
    [
      'may change the subject with a listener-prefixed ssl.allow.dn.changes',
      { 'listener.name.ssl.ssl.allow.dn.changes': 'true' },
      another,
      null,
    ],
    ['may change the letter case of the subject', {}, ca.issue({ CN: 'BROKER' }), null],
  ])('%s', async (_what, settings: Record<string, string>, certificate, refusal) => {
    const { connect: plain, port } = await startTls(settings);
    const before = await serialShown(port);
    const { errorCode, errorMessage } = await alterKeystore(await plain('PLAINTEXT'), await keystoreFile(certificate));
    if (refusal === null) {
      expect([errorCode, errorMessage]).toEqual([ErrorCode.NONE, null]);
      const { serialNumber } = new X509Certificate(certificate.cert);
      // Skip verification, because the new certificate may not match the host name.
      await eventually(async () => expect(await serialShown(port, false)).toBe(serialNumber));
    } else {
      expect(errorCode).toBe(ErrorCode.INVALID_REQUEST);
      expect(errorMessage).toContain(refusal);
      expect(await serialShown(port)).toBe(before);
    }
  });
});

test('deleting the dynamic keystore config reverts to the static keystore', async () => {
  const lines: string[] = [];
  const { connect: plain, port } = await startTls({}, lines);
  const admin = await plain('PLAINTEXT');
  const before = await serialShown(port);
  expect((await alterKeystore(admin, await keystoreFile(ca.issue({ CN: 'broker' })))).errorCode).toBe(ErrorCode.NONE);
  await eventually(async () => expect(await serialShown(port)).not.toBe(before));
  const response = await alterKeystore(admin, null);
  expect([response.errorCode, response.errorMessage]).toEqual([ErrorCode.NONE, null]);
  await eventually(async () => expect(await serialShown(port)).toBe(before));
});

test('a dynamically updated keystore stays in effect after a restart', async () => {
  const { connect: plain, restart } = await startTls();
  const renewed = ca.issue({ CN: 'broker' });
  const { errorCode } = await alterKeystore(await plain('PLAINTEXT'), await keystoreFile(renewed));
  expect(errorCode).toBe(ErrorCode.NONE);
  const { broker: again } = await restart();
  const { port } = again.boundListeners.find(({ name }) => name === 'SSL')!;
  await eventually(async () => expect(await serialShown(port)).toBe(new X509Certificate(renewed.cert).serialNumber));
});

test('a dynamic ssl.client.auth stays in effect after a restart, even if a dynamic keystore is missing', async () => {
  const {
    connect: plain,
    restart,
    open,
  } = await startTls({
    listeners: `PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:${await freePort()}`,
  });
  const admin = await plain('PLAINTEXT');
  const location = await keystoreFile(ca.issue({ CN: 'broker' }));
  expect((await alterKeystore(admin, location)).errorCode).toBe(ErrorCode.NONE);
  const configs = [{ name: 'listener.name.ssl.ssl.client.auth', configOperation: 0, value: 'required' }];
  const { responses } = await admin.request(api.incrementalAlterConfigs, 1, {
    resources: [{ resourceType: BROKER, resourceName: '1', configs }],
  });
  expect(responses[0]!.errorCode).toBe(ErrorCode.NONE);

  await rm(location);
  const { broker: again } = await restart();
  await expect(open()).rejects.toThrow();
  await open(alice);
  expect(again.problems()).toEqual([expect.stringContaining('TLS files of listener SSL were refused')]);
});

test('a dynamic ssl.client.auth also applies to a client that connects while the broker is starting', async () => {
  const controller = `127.0.0.1:${await freePort()}`;
  const port = await freePort();
  const first = await startTestBroker({
    ...WITH_CONTROLLER,
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
  });
  const second = await startTls({
    'node.id': '2',
    'process.roles': 'broker',
    listeners: `PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:${port}`,
    'controller.listener.names': 'CONTROLLER',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT',
    'controller.quorum.bootstrap.servers': controller,
  });
  const configs = [{ name: 'listener.name.ssl.ssl.client.auth', configOperation: 0, value: 'required' }];
  const admin = await second.connect('PLAINTEXT');
  const { responses } = await admin.request(api.incrementalAlterConfigs, 1, {
    resources: [{ resourceType: BROKER, resourceName: '2', configs }],
  });
  expect(responses[0]!.errorCode).toBe(ErrorCode.NONE);
  await second.stop();
  await first.stop();

  // Without its controller, the broker listens but cannot load the dynamic configs.
  const starting = second.restart();
  const early = await eventually(async () => {
    const socket = connect({ host: '127.0.0.1', port, ca: ca.cert, servername: 'localhost' });
    await once(socket, 'secureConnect');
    return socket;
  });
  onTestFinished(() => void early.destroy());
  const outcome = new Promise((resolve) => {
    early
      .on('data', () => resolve('served'))
      .on('close', () => resolve('closed'))
      .on('error', () => {});
  });
  // An ApiVersions request of version 0, without a client ID.
  early.write(Buffer.from('0000000a0012000000000001ffff', 'hex'));

  await first.restart();
  const restarted = await starting;
  expect(await outcome).toBe('closed');
  await second.open(alice);
  await restarted.stop();
});
