import { createServer, type Server } from 'node:net';
import { join, resolve } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { generate } from 'selfsigned';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { diagnose } from '../../../src/cli/commands/diagnosis.ts';
import { type Address, clientConfig, parseAddress } from '../../../src/client/connection/client-config.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startCluster } from '../../../src/index.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';
import { cli } from './support.ts';

const MIB = 1024 * 1024;

async function listening(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

async function diagnosed(address: Address, lookup: (host: string) => Promise<string[]>): Promise<Finding[]> {
  const findings: Finding[] = [];
  const ports = { clock: new SystemClock(), random: systemRandom, network: { ...nodeNetwork, lookup } };
  const config = clientConfig(new Map(), () => '');
  for await (const finding of diagnose(address, config, ports)) if (!('code' in finding)) findings.push(finding);
  return findings;
}

/** Runs a diagnosis that is expected to find a problem, and returns its last finding. */
async function problem(port: number, ...properties: string[]): Promise<{ text: string; advice: string }> {
  const flags = properties.flatMap((property) => ['-X', property]);
  const { stdout, code } = await cli(port, ['doctor', '--json', ...flags]);
  expect(code).toBe(1);
  const findings = JSON.parse(stdout);
  const found = findings.filter(({ status }: { status: string }) => status === 'problem');
  expect(found).toHaveLength(1);
  return found[0];
}

describe('samsa doctor', () => {
  test('reports no problems for a healthy broker', async () => {
    const { port } = await startTestBroker();
    const { stdout, code } = await cli(port, ['doctor', `localhost:${port}`]);
    expect(code).toBe(0);
    expect(stdout).toContain(`✓ broker 1 advertises 127.0.0.1:${port}, which responds`);
    expect(stdout).not.toContain('✗');
  });

  test.each([
    [{}, 'ok', /^broker 1 flushes records before it acknowledges them/],
    [{ 'samsa.durable': 'false' }, 'warning', /^broker 1 is the only broker and does not flush .* power failure/],
    [{ 'log.flush.interval.ms': '1000' }, 'ok', /^broker 1 flushes records before it acknowledges them/],
    [{ 'samsa.durable': 'false', 'log.flush.interval.ms': '0' }, 'warning', /^broker 1 .* does not flush/],
    [
      { 'samsa.durable': 'false', 'log.flush.interval.messages': '1' },
      'ok',
      /^broker 1 flushes records before it acknowledges them/,
    ],
  ])(
    'reports whether a single broker with the settings %o protects its records against a power failure',
    async (settings, status, text) => {
      const { port } = await startTestBroker(settings);
      const { stdout, code } = await cli(port, ['doctor', '--json']);
      expect(code).toBe(0);
      const findings: Finding[] = JSON.parse(stdout);
      expect(findings.filter((finding) => /flush/.test(finding.text))).toMatchObject([
        { status, text: expect.stringMatching(text) },
      ]);
    },
  );

  test('distinguishes between missing, wrong and correct credentials on a SASL listener', async () => {
    const { port } = await startTestBroker({
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
    });
    expect((await problem(port)).advice).toMatch(/^A listener with SASL closes the connection here/);
    const sasl = (mechanism: string, password: string) => [
      'security.protocol=SASL_PLAINTEXT',
      `sasl.mechanism=${mechanism}`,
      `sasl.jaas.config=any.Module required username="alice" password="${password}";`,
    ];
    expect(await problem(port, ...sasl('PLAIN', 'wrong'))).toMatchObject({
      text: 'SASL_AUTHENTICATION_FAILED: Authentication failed: Invalid username or password',
      advice: 'Correct the username and password in sasl.jaas.config.',
      commands: [{ command: 'samsa user add NAME' }],
    });
    expect((await problem(port, ...sasl('SCRAM-SHA-256', 'secret'))).text).toContain('only PLAIN');
    const flags = sasl('PLAIN', 'secret').flatMap((property) => ['-X', property]);
    const { stdout, code } = await cli(port, ['doctor', ...flags]);
    expect(stdout).toContain('authenticated with PLAIN');
    expect(code).toBe(0);
  });

  test('reports that nothing is listening on the port', async () => {
    const port = await freePort();
    expect((await problem(port)).advice).toContain(`Nothing is listening on local port ${port}: start the broker`);
  });

  test('reports a host name that does not resolve', async () => {
    const lookup = async (): Promise<string[]> => {
      throw Object.assign(new Error('getaddrinfo'), { code: 'ENOTFOUND' });
    };
    expect(await diagnosed({ host: 'kafka-1', port: 9092 }, lookup)).toMatchObject([
      { status: 'problem', text: 'kafka-1 does not resolve (ENOTFOUND)' },
    ]);
  });

  test('detects an HTTP server on the port', async () => {
    const port = await listening(
      createServer((socket) => {
        socket.on('error', () => {});
        socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
      }),
    );
    expect((await problem(port)).advice).toMatch(/^An HTTP server responded/);
  });

  test('detects a non-Kafka server, whether it sends a response or closes the connection', async () => {
    const other = await listening(
      createServer((socket) => {
        socket.on('error', () => {});
        socket.end('SSH-2.0-OpenSSH_9.2\r\n');
      }),
    );
    expect((await problem(other)).advice).toContain(
      'A different program responded (the response started with 5353482d',
    );
    const silent = await listening(createServer((socket) => socket.on('error', () => {}).end()));
    expect((await problem(silent)).advice).toMatch(/^The connection was accepted, then closed/);
  });

  test('suggests that a broker that resets connections may still be starting', async () => {
    const port = await listening(createServer((socket) => socket.resetAndDestroy()));
    expect((await problem(port)).advice).toContain('may still be starting');
  });

  test('suggests that an unresponsive broker may still be starting', async () => {
    const port = await listening(createServer((socket) => socket.on('error', () => {}).resume()));
    const short = ['request.timeout.ms=100', 'socket.connection.setup.timeout.ms=100'];
    expect((await problem(port, ...short)).advice).toMatch(/^The broker may be hung or still starting.* Its log shows/);
  });

  test('detects that the address belongs to a controller listener', async () => {
    const { broker } = await startTestBroker(WITH_CONTROLLER);
    const { port } = broker.boundListeners.find(({ name }) => name === 'CONTROLLER')!;
    expect((await problem(port)).text).toContain('is a controller listener');
  });

  describe('TLS', () => {
    let certificate: { private: string; cert: string };
    beforeAll(async () => {
      certificate = await generate([{ name: 'commonName', value: 'kafka.example' }]);
    });
    const tlsServer = () =>
      listening(
        createTlsServer({ key: certificate.private, cert: certificate.cert }, (socket) => {
          socket.on('error', () => {});
        }).on('tlsClientError', () => {}),
      );

    test('detects a listener that requires TLS', async () => {
      const port = await tlsServer();
      expect(await problem(port)).toEqual({
        status: 'problem',
        text: `127.0.0.1:${port} requires TLS`,
        advice: 'Set security.protocol=SSL (or SASL_SSL), and ssl.truststore.location to the certificate of its CA.',
      });
    });

    test('reports an untrusted certificate or a host name mismatch', async () => {
      const port = await tlsServer();
      expect((await problem(port, 'security.protocol=SSL')).advice).toMatch(/^The certificate is self-signed/);
      const trusted = ['security.protocol=SSL', `ssl.truststore.certificates=${certificate.cert}`];
      expect((await problem(port, ...trusted)).advice).toContain('for the address 127.0.0.1');
    });

    test('other commands report a rejected certificate and suggest samsa doctor', async () => {
      const { stderr } = await cli(await tlsServer(), ['cluster', '-X', 'security.protocol=SSL']);
      expect(stderr).toContain("The broker's certificate was rejected. Run `samsa doctor HOST:PORT`");
    });

    test("other commands suggest TLS if Samsa's own TLS listener closes the connection", async () => {
      const { port } = await startTestBroker({
        listeners: 'SSL://127.0.0.1:0',
        'inter.broker.listener.name': 'SSL',
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.key': certificate.private,
        'ssl.keystore.certificate.chain': certificate.cert,
      });
      const { stderr } = await cli(port, ['topic', 'list']);
      expect(stderr).toContain('closed the connection. If it requires TLS or SASL, use -X or --command-config.');
    });

    test('accepts Java truststores and keystores', { tags: 'long' }, async () => {
      const store = (name: string) => join(import.meta.dirname, '../../golden/keystores', name);
      const known = { 'ssl.truststore.location': store('rsa-trust.jks'), 'ssl.truststore.password': 'changeit' };
      const own = { 'ssl.keystore.location': store('rsa.p12'), 'ssl.keystore.password': 'changeit' };
      const { port } = await startTestBroker({
        ...known,
        ...own,
        listeners: 'SSL://localhost:0',
        'ssl.client.auth': 'required',
        'ssl.truststore.type': 'JKS',
        'ssl.keystore.type': 'PKCS12',
        'inter.broker.listener.name': 'SSL',
      });
      const flags = (properties: object) =>
        Object.entries(properties).flatMap(([key, value]) => ['-X', `${key}=${value}`]);
      const list = (properties: object) =>
        cli(port, ['topic', 'list', '-b', `localhost:${port}`, '-X', 'security.protocol=SSL', ...flags(properties)]);
      expect(await list({ ...known, ...own })).toMatchObject({ code: 0, stderr: '' });
      const wrong = await list({ ...known, 'ssl.truststore.password': 'wrong' });
      expect(wrong).toMatchObject({ code: 2 });
      expect(wrong.stderr).toContain('rsa-trust.jks cannot be used');
    });

    test('detects that the client is configured for TLS but the broker is not', async () => {
      const { port } = await startTestBroker();
      expect((await problem(port, 'security.protocol=SSL')).text).toContain("speaks Kafka's protocol, but without TLS");
    });
  });

  test('detects that the client is configured for SASL but the listener is not', async () => {
    const { port } = await startTestBroker();
    const sasl = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', 'sasl.username=a', 'sasl.password=b'];
    expect((await problem(port, ...sasl)).advice).toContain('This listener does not use SASL');
  });

  test('reports unreachable advertised addresses', async () => {
    const closedPort = await freePort();
    const closed = await startTestBroker({ 'advertised.listeners': `PLAINTEXT://127.0.0.1:${closedPort}` });
    const found = await problem(closed.port);
    expect(found.text).toContain(`broker 1 advertises 127.0.0.1:${closedPort}, but no connection`);
    expect(found.advice).toContain(`Set advertised.listeners of broker 1 to an address this machine can reach`);
  });

  test('reports a nearly full log directory even though the broker is responsive', async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const { config } = loadBrokerConfig({ set: ['listeners=PLAINTEXT://127.0.0.1:0', 'log.dirs=/data'] });
    const broker = await Broker.start({ config, logger: silentLogger, fs });
    onTestFinished(() => broker.stop());
    const { port } = broker.boundListeners[0]!;
    expect(await cli(port, ['doctor'])).toMatchObject({ code: 0 });
    await expect.poll(() => fs.exists('/data/.samsa-reserve')).toBe(true);
    // Simulate other programs filling the disk. The broker's free-space reserve is 5% of the disk.
    await fs.writeFile('/other', Buffer.alloc((await fs.space('/')).usableBytes - MIB));
    const found = await problem(port);
    expect(found.text).toBe(
      `the disk of ${resolve('/data')} on broker 1 is nearly full: writes are being rejected, or soon will be`,
    );
    expect(found.advice).toMatch(/^Delete topics/);
  });

  test('reports an advertised host name that does not resolve', async () => {
    const { port } = await startTestBroker({ 'advertised.listeners': 'PLAINTEXT://kafka:9092' });
    const lookup = async (host: string): Promise<string[]> => {
      if (host === '127.0.0.1') return [host];
      throw Object.assign(new Error('getaddrinfo'), { code: 'ENOTFOUND' });
    };
    const findings = await diagnosed({ host: '127.0.0.1', port }, lookup);
    expect(findings.at(-1)).toMatchObject({
      status: 'problem',
      text: 'broker 1 advertises kafka:9092, which does not resolve here (ENOTFOUND)',
    });
  });

  test("does not advise an unreachable broker to advertise another broker's address", async () => {
    const cluster = await startCluster();
    onTestFinished(() => cluster.close());
    const { address } = cluster.brokers[0]!;
    let lookups = 0;
    const onlyOnce = async (host: string) => (lookups++ === 0 ? [host] : Promise.reject(new Error('getaddrinfo')));
    const findings = await diagnosed(parseAddress(address), onlyOnce);
    const { advice } = findings.find(({ text }) => text.startsWith('broker 2 advertises'))!;
    expect(advice).toContain('If broker 2 is running, set its advertised.listeners');
    expect(advice).not.toContain(address);
  });

  test('reports an advertised address that belongs to another cluster', async () => {
    const other = await startTestBroker();
    const confused = await startTestBroker({ 'advertised.listeners': `PLAINTEXT://127.0.0.1:${other.port}` });
    expect((await problem(confused.port)).text).toContain('which belongs to another cluster');
  });

  test('reports that remote clients cannot use an advertised localhost address', async () => {
    const { port } = await startTestBroker({ 'advertised.listeners': 'PLAINTEXT://localhost:9092' });
    // Connecting to 0.0.0.0 reaches this machine, but the diagnosis does not treat it as a local address.
    const findings = await diagnosed({ host: '0.0.0.0', port }, async () => ['127.0.0.1']);
    expect(findings.at(-1)!.text).toContain('which is a local address, although you connected through 0.0.0.0');
  });
});
