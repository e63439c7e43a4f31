import { createECDH, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { type ConnectionOptions, connect as connectTls, rootCertificates, type TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { certificateFields } from '../../../src/common/platform/der.ts';
import { isOnlyHello, LISTENER_GROUPS } from '../../../src/common/platform/network/client-hello.ts';
import { type ListenerTls, TlsFront } from '../../../src/common/platform/network/tls-front.ts';
import { authority } from '../../support/certificates.ts';
import { clientHello, emptyAuthorities, extension, hex, vector } from '../../support/client-hello.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const ca = authority();
const own = ca.issue({ CN: 'broker' });
const CHANGE_CIPHER_SPEC = hex('140303000101');
/** The start of a HelloRetryRequest's random bytes (RFC 8446, section 4.1.3). */
const RETRY = hex('cf21ad74e59a6111');

/** Starts a listener that sends each client whether Node reads its TCP connection natively. */
async function listen(clientAuth: ListenerTls['clientAuth']) {
  const tls: ListenerTls = { ...own, ca: [ca.cert], minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', clientAuth };
  const front = new TlsFront(tls, new SimulatedClock());
  const server = createServer((tcp) =>
    front.begin(tcp, {
      done: (secured) => void secured.end(Reflect.get(secured, '_parent') === tcp ? 'native' : 'screened'),
      failed: (reason) => void server.emit('refused', reason),
    }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const raw = connect(address).on('error', () => {});
  onTestFinished(() => void raw.destroy());
  const outcomeOf = ([bytes]: Buffer[]): string =>
    bytes![0] !== 22 ? 'alert' : bytes!.includes(RETRY) ? 'HelloRetryRequest' : 'ServerHello';
  return {
    send(...parts: Buffer[]): Promise<string> {
      raw.write(Buffer.concat(parts));
      return Promise.race([once(raw, 'data').then(outcomeOf), once(server, 'refused').then(String)]);
    },
    connect: (options: ConnectionOptions): TLSSocket =>
      connectTls({ ...address, rejectUnauthorized: false, ...options }),
  };
}

const authorities = (...names: Buffer[]): Buffer => extension(47, vector(...names.map((name) => vector(name))));
const der = (tag: string, content: Buffer): Buffer => Buffer.concat([hex(`${tag}82`), vector(content)]);
const publicNames = rootCertificates.map((pem) => certificateFields(new X509Certificate(pem).raw).subject.whole);
const ATTRIBUTE = '300706022a030c0141';
const TOO_MANY = 'more than 1024 names and attributes';
const attributes = hex(ATTRIBUTE.repeat(1024));
const responders = extension(5, hex('01'), vector(hex('0004a1023000'.repeat(200))), vector());

describe.each(['none', 'required'] as const)('with client authentication %s', (clientAuth) => {
  describe.each([
    ['the first hello', undefined],
    ['the second hello', hex('')],
    ['the second hello after a ChangeCipherSpec', CHANGE_CIPHER_SPEC],
  ])('%s', (_, afterRetry) => {
    test.each([
      ['all public CAs', clientHello(authorities(...publicNames)), 'ServerHello'],
      ['1,024 empty names', clientHello(emptyAuthorities(1024)), 'ServerHello'],
      ['1,025 empty names', clientHello(emptyAuthorities(1025)), TOO_MANY],
      ['the same in small records', clientHello(emptyAuthorities(1025), { recordBytes: 100 }), TOO_MANY],
      ['many RDNs', clientHello(authorities(der('30', hex(`3109${ATTRIBUTE}`.repeat(1024))))), TOO_MANY],
      ['many attributes in an RDN', clientHello(authorities(der('30', der('31', attributes)))), TOO_MANY],
      ['a name in BER', clientHello(authorities(hex('30800000'))), 'encoded as BER'],
      ['many OCSP responders', clientHello(responders), 'extension 5 of'],
      ['many groups', clientHello(hex(''), { groups: `001d${'7777'.repeat(512)}` }), 'extension 10 of'],
      ['a large unknown extension', clientHello(extension(0x7777, Buffer.alloc(30_000))), 'ServerHello'],
      ['a length of 32,769 bytes', hex('160303000401008001'), 'more than 32768 bytes'],
    ])('with %s', async (_, hello, outcome) => {
      const { send } = await listen(clientAuth);
      if (afterRetry) expect(await send(clientHello(hex(''), { shares: '' }))).toBe('HelloRetryRequest');
      expect(await send(afterRetry ?? hex(''), hello)).toContain(outcome);
    });
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('a %s session can be resumed', async (maxVersion) => {
    const listener = await listen(clientAuth);
    const [session] = await once(listener.connect({ ...own, maxVersion }).resume(), 'session');
    const resumed = listener.connect({ ...own, maxVersion, session });
    expect(String(await once(resumed, 'data'))).toBe(clientAuth === 'none' ? 'native' : 'screened');
    expect(resumed.isSessionReused()).toBe(true);
  });
});

test.each(LISTENER_GROUPS.split(':'))('a client that uses %s needs no screen after its hello', async (ecdhCurve) => {
  const client = (await listen('none')).connect({ ecdhCurve, minVersion: 'TLSv1.3' });
  expect(String(await once(client, 'data'))).toBe('native');
});

test('a client that must repeat its hello is served through the screen', async () => {
  const client = (await listen('none')).connect({ ecdhCurve: 'X448:X25519' });
  expect(String(await once(client, 'data'))).toBe('screened');
});

test('a listener does not ask for a better key share, which would bypass the screen', async () => {
  const shares = extension(0x17, createECDH('prime256v1').generateKeys()).toString('hex');
  const hello = clientHello(hex(''), { groups: '11ec001d00180017', shares });
  expect(isOnlyHello(hello)).toBe(true);
  expect(await (await listen('none')).send(hello)).toBe('ServerHello');
});

test('a listener finds a key share after hundreds of unknown ones', async () => {
  const unknown = Array.from({ length: 500 }, (_, at) => (0x7000 + at).toString(16));
  const share = extension(0x17, createECDH('prime256v1').generateKeys()).toString('hex');
  const shares = unknown.map((group) => `${group}000100`).join('') + share;
  const hello = clientHello(hex(''), { groups: `001d${unknown.join('')}0017`, shares });
  expect(isOnlyHello(hello)).toBe(true);
  expect(await (await listen('none')).send(hello)).toBe('ServerHello');
});

test('a hello needs the screen until it is complete', () => {
  const hello = clientHello();
  expect(isOnlyHello(hello)).toBe(true);
  for (let end = 0; end < hello.length; end++) expect(isOnlyHello(hello.subarray(0, end))).toBe(false);
  expect(isOnlyHello(clientHello(hex(''), { recordBytes: 50 }))).toBe(false);
});
