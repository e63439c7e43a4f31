/** A renewal tool replaces the TLS files of a running node (ADR 0220). */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { startHttp } from '../../services/http/support.ts';
import { authority } from '../../support/certificates.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { isWindows } from '../../support/platform.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';

const ca = authority();
const old = ca.issue({ CN: 'broker' });
const renewed = ca.issue({ CN: 'broker' });
const serialOf = (pem: string): string => new X509Certificate(pem).serialNumber;
const validUntil = (ms: number) =>
  ca.issue({ CN: 'broker' }, undefined, { validity: { notBefore: new Date(0), notAfter: new Date(ms) } });

async function tlsFiles({ key, cert } = old) {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const write = (name: string, text: string) => writeFile(join(directory, name), text);
  await write('node.pem', key + cert);
  await write('ca.pem', ca.cert);
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(directory, 'node.pem'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(directory, 'ca.pem'),
  };
  const clock = new StoppedClock(Date.now());
  /** Polls `read` while time passes on the broker's clock. */
  const inTime = <T>(read: () => T) => expect.poll(() => clock.advance(5000).then(read));
  return { directory, write, settings, clock, inTime };
}

async function presentedOn(port: number): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, servername: 'localhost', ca: ca.cert });
  await once(socket, 'secureConnect');
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

function presentedBy({ broker }: TestBroker): Promise<string> {
  return presentedOn(broker.boundListeners.find(({ name }) => name === 'SSL')!.port);
}

test('the Kafka and HTTPS listeners load a rewritten keystore', async () => {
  const { write, settings, clock, inTime } = await tlsFiles();
  const node = await startHttp({ ...settings, 'http.listeners': 'https://127.0.0.1:0' }, { brokerClock: clock });
  await write('node.pem', renewed.key + renewed.cert);
  await inTime(() => presentedBy(node)).toBe(serialOf(renewed.cert));
  await inTime(() => presentedOn(node.httpPort)).toBe(serialOf(renewed.cert));
});

// Creating a symbolic link needs a privilege on Windows.
test.skipIf(isWindows)('a certificate and a separate key are loaded after a symlink swap', async () => {
  const { directory, write, settings, clock, inTime } = await tlsFiles();
  const mount = async (version: string, { cert, key } = old): Promise<void> => {
    await mkdir(join(directory, version));
    await write(`${version}/tls.crt`, cert);
    await write(`${version}/tls.key`, key);
    await symlink(version, join(directory, '..next'));
    await rename(join(directory, '..next'), join(directory, '..data'));
  };
  await mount('1');
  const mounted = {
    'ssl.keystore.location': join(directory, '..data', 'tls.crt'),
    'ssl.key.location': join(directory, '..data', 'tls.key'),
  };
  const node = await startTestBroker({ ...settings, ...mounted }, undefined, undefined, { clock });
  await mount('2', renewed);
  await inTime(() => presentedBy(node)).toBe(serialOf(renewed.cert));
});

test.each([
  ['a half-written certificate', 'node.pem', renewed.key + renewed.cert.slice(0, 500)],
  ['a half-written chain', 'node.pem', renewed.key + renewed.cert + ca.cert.slice(0, 500)],
  ['a half-written truststore', 'ca.pem', old.cert + ca.cert.slice(0, 500)],
  ['a certificate without its key', 'node.pem', ca.key + renewed.cert],
  ['an expired certificate', 'node.pem', old.key + validUntil(1000).cert],
  ['a certificate for another principal', 'node.pem', old.key + ca.issue({ CN: 'other' }).cert],
])('%s is ignored with a warning, until the file is corrected', async (_, name, text) => {
  const { write, settings, clock, inTime } = await tlsFiles();
  const lines: string[] = [];
  const node = await startTestBroker(settings, undefined, lines, { clock });
  await write(name, text);
  await inTime(() => lines.join('\n')).toContain('keeping the previous');
  expect(await presentedBy(node)).toBe(serialOf(old.cert));
  await write('ca.pem', ca.cert);
  await write('node.pem', renewed.key + renewed.cert);
  await inTime(() => presentedBy(node)).toBe(serialOf(renewed.cert));
});

test('an expired certificate degrades health until it is renewed, but fails no probe', async () => {
  const { write, settings, clock, inTime } = await tlsFiles(validUntil(Date.now() + 20_000));
  const { call } = await startHttp(settings, { brokerClock: clock });
  const problems = [expect.stringContaining('listener SSL expired')];
  await inTime(() => call('GET', '/health')).toMatchObject({ status: 200, body: { status: 'degraded', problems } });
  await inTime(() => call('GET', '/ready')).toMatchObject({ status: 200 });
  await write('node.pem', renewed.key + renewed.cert);
  await inTime(() => call('GET', '/health')).toMatchObject({ body: { status: 'ok' } });
});

test('a certificate that is not valid yet is loaded once it is', async () => {
  const { write, settings } = await tlsFiles();
  // OpenSSL uses the real time, so the broker starts in the past.
  const clock = new StoppedClock(Date.now() - 3_600_000);
  const node = await startHttp({ ...settings, 'http.listeners': 'https://127.0.0.1:0' }, { brokerClock: clock, clock });
  const validity = { notBefore: new Date(clock.now() + 600_000), notAfter: new Date(Date.now() + 3_600_000) };
  const early = ca.issue({ CN: 'broker' }, undefined, { validity });
  await write('node.pem', early.key + early.cert);
  const presented = async () => {
    await clock.advance(20_000);
    const serials = [await presentedBy(node), await presentedOn(node.httpPort)];
    if (clock.now() < validity.notBefore.getTime() - 1000) expect(serials).not.toContain(serialOf(early.cert));
    return serials;
  };
  while ((await presented()).includes(serialOf(old.cert)));
});

test("a client listener loads a public certificate, which has no clientAuth usage and is not from the clients' CA", async () => {
  const { write, settings, clock, inTime } = await tlsFiles();
  const lines: string[] = [];
  await startTestBroker({ ...settings, 'ssl.client.auth': 'required' }, undefined, lines, { clock });
  const { key, cert } = authority('public').issue({ CN: 'broker' }, undefined, { usage: 'serverAuth' });
  await write('node.pem', key + cert);
  await inTime(() => lines.join('\n')).toContain('reloaded the listener certificates');
});

test('a single node loads a renewed self-signed certificate on its inter-broker listener', async () => {
  const first = authority('localhost');
  const second = authority('localhost', 'renewed key');
  const { write, settings, clock, inTime } = await tlsFiles(first);
  await write('ca.pem', first.cert);
  const lines: string[] = [];
  await startTestBroker({ ...settings, 'inter.broker.listener.name': 'SSL' }, undefined, lines, { clock });

  await write('node.pem', second.key + second.cert);
  await write('ca.pem', second.cert);
  await inTime(() => lines.join('\n')).toMatch(/reloaded the listener certificates|keeping the previous/);
  expect(lines.join('\n')).not.toContain('keeping the previous');
});
