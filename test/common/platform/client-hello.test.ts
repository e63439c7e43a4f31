import { createECDH, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import nodeTls, { type ConnectionOptions, connect as connectTls, rootCertificates, type TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { certificateFields } from '../../../src/common/platform/der.ts';
import { isOnlyHello } from '../../../src/common/platform/network/client-hello.ts';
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

/** Changes the groups of new TLS contexts, as `Groups` in `openssl.cnf` does. */
function setHostGroups(groups: string): void {
  const before = nodeTls.DEFAULT_ECDH_CURVE;
  nodeTls.DEFAULT_ECDH_CURVE = groups;
  onTestFinished(() => {
    nodeTls.DEFAULT_ECDH_CURVE = before;
  });
}

test('a client with the default groups needs no screen after its hello', async () => {
  expect(String(await once((await listen('none')).connect({}), 'data'))).toBe('native');
});

const GROUPS = ['X25519', 'P-256', 'X448', 'P-384', 'P-521', 'ffdhe2048'];
test.each([...GROUPS, 'X25519:P-256'])('a client that uses %s needs no screen after its hello', async (ecdhCurve) => {
  setHostGroups(GROUPS.join(':'));
  const client = (await listen('none')).connect({ ecdhCurve, minVersion: 'TLSv1.3' });
  expect(String(await once(client, 'data'))).toBe('native');
});

const MAY_RANK_GROUPS = process.versions.openssl.localeCompare('3.5', 'en', { numeric: true }) >= 0;
test.each([
  ['X25519', 'handshake failure'],
  ['X25519:P-384', 'screened'],
  ['P-384:X25519', 'native'],
  ['P-256:P-384', MAY_RANK_GROUPS ? 'screened' : 'native'],
])('a listener keeps to the groups of its host: a client with %s', async (ecdhCurve, outcome) => {
  setHostGroups('P-384:P-256');
  const client = (await listen('none')).connect({ ecdhCurve });
  expect(await once(client, 'data').then(String, String)).toContain(outcome);
});

test('a client that must repeat its hello is served through the screen', async () => {
  setHostGroups('X25519');
  const client = (await listen('none')).connect({ ecdhCurve: 'X448:X25519' });
  expect(String(await once(client, 'data'))).toBe('screened');
});

describe('if the first hello has a key share, no second hello bypasses the limits', () => {
  const P256 = extension(0x17, createECDH('prime256v1').generateKeys()).toString('hex');
  const SECP256K1 = extension(0x16, createECDH('secp256k1').generateKeys()).toString('hex');
  const unknown = Array.from({ length: 500 }, (_, at) => (0x7000 + at).toString(16));
  const unknownShares = unknown.map((group) => `${group}000100`).join('');

  // Whether OpenSSL asks for a second hello in these cases depends on its version.
  test.each([
    ['for a less preferred group', MAY_RANK_GROUPS ? 'X25519/P-256' : 'X25519:P-256', '001d0017', P256],
    ['after hundreds of unknown ones', 'P-256:X25519', `001d${unknown.join('')}0017`, unknownShares + P256],
    ['for a group that only TLS 1.2 has', 'secp256k1:X25519', '0016001d', SECP256K1],
    ['for a group that the host has disabled', 'X25519', '0017001d', P256],
  ])('%s', async (_, hostGroups, groups, shares) => {
    setHostGroups(hostGroups);
    const { send } = await listen('none');
    const response = await send(clientHello(hex(''), { groups, shares }));
    if (response === 'HelloRetryRequest') expect(await send(clientHello(emptyAuthorities(1025)))).toContain(TOO_MANY);
    else expect(response).toMatch(/ServerHello|bad key share/);
  });

  test.each([
    [128, 16, true],
    [129, 16, false],
    [128, 17, false],
  ])('with %i groups and %i shares, since OpenSSL may ignore the last', (groupCount, shareCount, isOnly) => {
    const groups = `${unknown.slice(0, groupCount - 1).join('')}0017`;
    const shares = unknownShares.slice(0, 10 * (shareCount - 1)) + P256;
    expect(isOnlyHello(clientHello(hex(''), { groups, shares }), [0x17])).toBe(isOnly);
  });
});

test('a hello needs the screen until it is complete', () => {
  const hello = clientHello();
  expect(isOnlyHello(hello, [0x1d])).toBe(true);
  for (let end = 0; end < hello.length; end++) expect(isOnlyHello(hello.subarray(0, end), [0x1d])).toBe(false);
  expect(isOnlyHello(clientHello(hex(''), { recordBytes: 50 }), [0x1d])).toBe(false);
});
