/** Any certificate in a truststore is a trust anchor, as in Java. What OpenSSL still rejects is named in the log. */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { tlsOptions } from '../../../src/common/platform/network/node-network.ts';
import { trialHandshake } from '../../../src/common/platform/network/trial-handshake.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { authority, type IssuedCertificate } from '../../support/certificates.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const root = authority('root');
const issuing = authority('issuing', 'issuing', { parent: root });
const broker = issuing.issue({ CN: 'broker' });
const alice = issuing.issue({ CN: 'alice' });
const bob = issuing.issue({ CN: 'bob' });

const pem = (text: string): string => text.replaceAll('\r\n', '\n');
const withChain = ({ cert, key }: IssuedCertificate) => ({ key, cert: cert + issuing.cert + root.cert });

/** @param trusted PEM text, or the settings of another kind of truststore */
async function start(trusted: string | Record<string, string>, own = broker) {
  const lines: string[] = [];
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
    'ssl.client.auth': 'required',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.certificate.chain': pem(own.cert),
    'ssl.keystore.key': pem(own.key),
    ...(typeof trusted === 'string'
      ? { 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': pem(trusted) }
      : trusted),
  };
  const samsa = await startTestBroker(settings, undefined, lines);
  const { port } = samsa.broker.boundListeners.find(({ name }) => name === 'SSL')!;

  async function connects(identity: IssuedCertificate | undefined, ca = issuing.cert): Promise<boolean> {
    const tls = { ...identity, ca, verifiesHostName: true };
    const config = { clientId: 'a', sasl: undefined, tls, requestTimeoutMs: NEVER_MS, connectTimeoutMs: NEVER_MS };
    const ports = { clock: new SystemClock(), random: systemRandom };
    const connection = await BrokerConnection.open({ host: 'localhost', port }, config, ports).catch(() => undefined);
    connection?.close();
    return connection !== undefined;
  }

  const logged = (start: string): string[] => lines.filter((line) => line.startsWith(start));
  return { samsa, connects, logged };
}

describe('a truststore without a root CA', () => {
  test('trusts the certificates of an issuing CA, and no others of its root', async () => {
    const { connects, logged } = await start(issuing.cert);
    expect(await connects(alice)).toBe(true);
    expect(await connects(withChain(alice))).toBe(true);

    const { cert, key } = root.issue({ CN: 'alice' });
    expect(await connects({ cert: cert + root.cert, key })).toBe(false);
    expect(logged('certificate problem')).toEqual([]);
  });

  test("trusts a client's own certificate, and no others of its CA", async () => {
    const { connects } = await start(alice.cert);
    expect(await connects(alice)).toBe(true);
    expect(await connects(withChain(alice))).toBe(true);
    expect(await connects(withChain(bob))).toBe(false);
  });

  test('does not make a trusted client a CA', async () => {
    const { connects } = await start(alice.cert);
    const { cert, key } = authority('bob', 'root', { parent: alice });
    expect(await connects({ cert: cert + alice.cert, key })).toBe(false);
  });

  test("lets a client trust the broker's own certificate", async () => {
    const { connects } = await start(issuing.cert, withChain(broker));
    expect(await connects(alice, broker.cert)).toBe(true);
    expect(await connects(alice, bob.cert)).toBe(false);
  });

  test('works after a reload', async () => {
    const { samsa, connects } = await start(alice.cert);
    const configs = [
      { name: 'listener.name.ssl.ssl.truststore.certificates', configOperation: 0, value: pem(bob.cert) },
    ];
    const admin = await samsa.connect('PLAINTEXT');
    await admin.request(api.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    await expect.poll(() => connects(bob)).toBe(true);
    expect(await connects(alice)).toBe(false);
  });

  test('passes the trial handshake that guards a renewal', async () => {
    const tls = { ...broker, ca: issuing.cert, verifiesHostName: true };
    expect(await trialHandshake(tls)).toEqual({ server: undefined, client: undefined });
  });
});

test.each([
  ['kafka-0.kafka-headless', '*.kafka-headless', true],
  ['kafka-0.Kafka-Headless', '*.kafka-HEADLESS', true],
  ['kafka-0.other', '*.kafka-headless', false],
  ['a.kafka-0.kafka-headless', '*.kafka-headless', false],
  ['kafka-headless', '*.kafka-headless', false],
  ['kafka-0', '*', false],
])('with a truststore, whether the host %s matches %s is %s', (host, name, matches) => {
  const leaf = new X509Certificate(issuing.issue({ CN: '*.other' }, [name]).cert).toLegacyObject();
  const mismatch = (trust: { ca?: string }) =>
    tlsOptions(host, 1, { ...trust, verifiesHostName: true }).checkServerIdentity!(host, leaf);
  expect(mismatch({ ca: issuing.cert }) === undefined).toBe(matches);
  // A public CA must not cover a top-level domain.
  expect(mismatch({})).toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
});

describe('what Java accepts and OpenSSL rejects is logged at startup and at the handshake:', () => {
  const problem = (text: string) => [expect.stringContaining(`certificate problem on SSL: ${text}`)];
  const refusal = (code: string) => [expect.stringContaining(`certificate is not trusted: ${code} (`)];

  test('an expired CA', async () => {
    const expired = authority('old', 'root', { validity: { notBefore: new Date(0), notAfter: new Date(1000) } });
    const { connects, logged } = await start(expired.cert);
    expect(logged('certificate problem')).toEqual(problem('CN=old is in the truststore but has expired'));
    expect(await connects(expired.issue({ CN: 'alice' }))).toBe(false);
    await expect.poll(() => logged('TLS handshake failed')).toEqual(refusal('CERT_HAS_EXPIRED'));
  });

  test('two CAs with the same name', async () => {
    const next = authority('root', 'issuing');
    const { connects, logged } = await start(root.cert + next.cert);
    expect(logged('certificate problem')).toEqual(problem('CN=root is the name of several trusted CAs'));
    const outcomes = [await connects(root.issue({ CN: 'alice' })), await connects(next.issue({ CN: 'alice' }))];
    expect(outcomes.sort()).toEqual([false, true]);
    await expect.poll(() => logged('TLS handshake failed')).toEqual(refusal('CERT_SIGNATURE_FAILURE'));
  });

  test('a CA that is restricted to servers', async () => {
    const restricted = authority('servers', 'root', { usage: 'serverAuth' });
    const { connects, logged } = await start(restricted.cert);
    expect(logged('certificate problem')).toEqual(problem('CN=servers has extended key usages without clientAuth'));
    expect(await connects(restricted.issue({ CN: 'alice' }))).toBe(false);
    await expect.poll(() => logged('TLS handshake failed')).toEqual(refusal('INVALID_PURPOSE'));
  });

  test("a listener's certificate without the serverAuth usage", async () => {
    const { logged } = await start(issuing.cert, issuing.issue({ CN: 'broker' }, undefined, { usage: 'clientAuth' }));
    expect(logged('certificate problem')).toEqual(problem('CN=broker has extended key usages without serverAuth'));
  });

  test('a certificate with the same subject as its CA', async () => {
    const twin = root.issue({ CN: 'root' });
    expect((await start(root.cert, twin)).logged('certificate problem')).toEqual(
      problem('CN=root has the same subject as its CA'),
    );

    const { connects, logged } = await start(root.cert);
    expect(await connects(twin)).toBe(false);
    await expect.poll(() => logged('TLS handshake failed')).toEqual(refusal('DEPTH_ZERO_SELF_SIGNED_CERT'));
  });
});

describe('a trusted certificate with keyCertSign and no basic constraints is not a CA', () => {
  const signer = issuing.issue({ CN: 'signer' }, undefined, { keyUsage: ['digitalSignature', 'keyCertSign'] });
  const signed = authority('localhost', 'root', { parent: signer });
  const other = authority('other', 'root');

  test('but is trusted itself, by a listener', async () => {
    const { connects, logged } = await start(signer.cert + bob.cert);
    expect([await connects(signer), await connects(bob), await connects(signed)]).toEqual([true, true, false]);
    expect(logged('certificate problem')).toEqual([]);
  });

  test('but is trusted itself, by a client', async () => {
    expect(await (await start(issuing.cert, signer)).connects(alice, signer.cert)).toBe(true);

    const { connects } = await start(issuing.cert, signed);
    expect(await connects(alice, signed.cert)).toBe(true);
    expect(await connects(alice, signer.cert)).toBe(false);
    expect(await connects(alice, signer.cert + other.cert)).toBe(false);
  });

  test('and is ignored with a warning beside a CA', async () => {
    const ordinary = issuing.issue({ CN: 'ordinary' }, undefined, { keyUsage: ['digitalSignature'] });
    const { connects, logged } = await start(signer.cert + ordinary.cert + other.cert);
    expect(await connects(signed)).toBe(false);
    expect([await connects(ordinary), await connects(other.issue({ CN: 'carol' }))]).toEqual([true, true]);
    expect(logged('certificate problem')).toEqual([expect.stringContaining('CN=signer may sign certificates')]);
  });
});

describe('a truststore without trusted entries', () => {
  const withClientAuth = (clientAuth: string) => ({
    'ssl.client.auth': clientAuth,
    'ssl.truststore.location': join(import.meta.dirname, '../../golden/keystores/openssl-trust.p12'),
    'ssl.truststore.password': 'changeit',
  });

  test('does not matter to a listener that asks for no certificates', async () => {
    const { connects, logged } = await start(withClientAuth('none'));
    expect(await connects(undefined)).toBe(true);
    expect(logged('certificate problem')).toEqual([]);
  });

  test('admits only clients without a certificate if certificates are optional', async () => {
    const { connects, logged } = await start(withClientAuth('requested'));
    expect([await connects(undefined), await connects(alice)]).toEqual([true, false]);
    expect(logged('certificate problem')).toEqual([expect.stringContaining('no readable trusted certificate entry')]);
  });

  test('is refused if certificates are required', async () => {
    await expect(start(withClientAuth('required'))).rejects.toThrow('holds no trusted certificate entry');
  });
});
