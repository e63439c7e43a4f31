/** Tests certificates that Java 17, and therefore Apache Kafka, accepts but that OpenSSL rejects by default. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:https';
import { DEFAULT_CIPHERS, getCiphers, type PeerCertificate } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { Settings } from '../../../src/common/config/settings.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { oldCertificates, rejectedByJava } from '../../../src/common/platform/network/certificate-rules.ts';
import type { ClientTls } from '../../../src/common/platform/network/network.ts';
import { tlsOptions } from '../../../src/common/platform/network/node-network.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { nodeTls } from '../../../src/common/security/client-tls.ts';
import { startHttp } from '../../services/http/support.ts';
import * as api from '../../support/apis.ts';
import { authority, type IssuedCertificate } from '../../support/certificates.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const ca = authority();
const old = { digest: 'sha1', rsaBits: 1024 } as const;
const broker = ca.issue({ CN: 'broker' }, ['localhost'], old);
const alice = ca.issue({ CN: 'alice' }, ['localhost'], old);

const pem = (text: string): string => text.replaceAll('\r\n', '\n');
const stores = (shown: IssuedCertificate): Record<string, string> => ({
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.certificate.chain': pem(shown.cert),
  'ssl.keystore.key': pem(shown.key),
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.certificates': pem(ca.cert),
});

async function start(shown: IssuedCertificate, more: Record<string, string> = {}) {
  const lines: string[] = [];
  const settings = { listeners: 'SSL://127.0.0.1:0', ...stores(shown), 'ssl.client.auth': 'required', ...more };
  const { broker: started } = await startTestBroker(
    { ...settings, 'inter.broker.listener.name': 'SSL' },
    undefined,
    lines,
  );
  return { lines, port: started.boundListeners[0]!.port };
}

async function clusterIdAt(port: number, tls: ClientTls): Promise<string | null> {
  const connection = await BrokerConnection.open(
    { host: 'localhost', port },
    { clientId: 'old', sasl: undefined, tls, requestTimeoutMs: NEVER_MS, connectTimeoutMs: NEVER_MS },
    { clock: new SystemClock(), random: systemRandom },
  );
  onTestFinished(() => connection.close());
  return (await connection.send(api.metadata, { topics: [] })).clusterId;
}

test('a listener can use a legacy certificate, accepts legacy certificates from clients and other nodes, and logs why they are weak', async () => {
  const { port, lines } = await start(broker);
  const client = { ...alice, ca: ca.cert, verifiesHostName: true };
  expect(await clusterIdAt(port, client)).toEqual(expect.any(String));
  const node = await nodeTls(new Settings(new Map(Object.entries(stores(broker)))), 'SSL');
  expect(await clusterIdAt(port, node)).toEqual(expect.any(String));
  expect(lines.filter((line) => line.startsWith('weak certificates'))).toEqual([
    expect.stringContaining('CN=broker has a signature with SHA-1 and an RSA key of 1024 bits'),
  ]);
});

test('an HTTPS listener can use a legacy certificate', async () => {
  const { http } = await startHttp({
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'http.listeners': 'https://127.0.0.1:0',
    ...stores(broker),
  });
  const { port } = http.listeners[0]!;
  const asked = request({
    host: '127.0.0.1',
    port,
    path: '/ready',
    servername: 'localhost',
    ca: ca.cert,
    agent: false,
    ciphers: `${DEFAULT_CIPHERS}:@SECLEVEL=0`,
  });
  asked.end();
  const [response] = await once(asked, 'response');
  expect(response.resume().statusCode).toBe(200);
});

describe('a weak certificate', () => {
  test.each([
    ['is signed with MD5', { digest: 'md5' }],
    ['an RSA key of only 768 bits', { rsaBits: 768 }],
  ] as const)('is rejected, as it is in Java, with the reason "%s"', async (fault, strength) => {
    const weak = ca.issue({ CN: 'weak' }, ['localhost'], strength);
    const { port, lines } = await start(broker);
    await expect(clusterIdAt(port, { ...weak, ca: ca.cert, verifiesHostName: true })).rejects.toThrow();
    expect(lines).toContainEqual(expect.stringMatching(new RegExp(`^TLS handshake failed: .*not trusted.* ${fault}`)));
    const { port: weakPort } = await start(weak);
    const seen = clusterIdAt(weakPort, { ...alice, ca: ca.cert, verifiesHostName: false });
    await expect(seen).rejects.toMatchObject({ cause: { message: expect.stringContaining(fault) } });
  });
});

test('a certificate that OpenSSL accepts but that is not valid DER is rejected without an exception', () => {
  const { raw } = new X509Certificate(ca.cert);
  // Give the signed part BER's indefinite length.
  const end = 8 + raw.readUInt16BE(6);
  const parts = [raw.subarray(0, 5), Buffer.of(0x80), raw.subarray(8, end), Buffer.of(0, 0), raw.subarray(end)];
  const issuerCertificate = new X509Certificate(Buffer.concat(parts)).toLegacyObject();
  const leaf = { ...new X509Certificate(alice.cert).toLegacyObject(), issuerCertificate };
  expect(rejectedByJava(leaf, false)).toContain('cannot be parsed');
});

test("an exception in Node's host name check rejects the server", () => {
  const { checkServerIdentity } = tlsOptions('localhost', 1, { ca: ca.cert, verifiesHostName: true });
  const leaf: PeerCertificate = { ...new X509Certificate(alice.cert).toLegacyObject(), subjectaltname: 'DNS:"' };
  expect(checkServerIdentity!('localhost', leaf)).toMatchObject({ cause: { code: 'ERR_TLS_CERT_ALTNAME_FORMAT' } });
});

test.each([
  'TLS_AES_256_GCM_SHA384',
  'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
  // Some Node.js builds omit this cipher suite.
  ...(getCiphers().includes('dhe-rsa-aes256-gcm-sha384') ? ['TLS_DHE_RSA_WITH_AES_256_GCM_SHA384'] : []),
])('the cipher suite %s works when it is the only one configured', async (suite) => {
  const suites = { 'ssl.cipher.suites': suite };
  const { port } = await start(broker, suites);
  const client = { ...alice, ca: ca.cert, verifiesHostName: true };
  const settings = new Settings(new Map(Object.entries({ ...stores(alice), ...suites })));
  expect(await clusterIdAt(port, await nodeTls(settings, 'SSL'))).toEqual(expect.any(String));
  await expect(
    clusterIdAt(port, { ...client, ciphers: 'ECDHE-RSA-AES128-GCM-SHA256', maxVersion: 'TLSv1.2' }),
  ).rejects.toThrow();
});

test('no warning is logged for modern certificates, or for the signature algorithm of a root certificate', {
  tags: 'long',
}, () => {
  expect(oldCertificates([ca.cert, ca.issue({ CN: 'new' }).cert])).toEqual([]);
});
