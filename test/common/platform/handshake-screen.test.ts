import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { Duplex } from 'node:stream';
import { connect, createServer as createTlsServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { SourceGuard } from '../../../src/broker/mirroring/source-guard.ts';
import { Scheduler } from '../../../src/common/async/scheduler.ts';
import { elements } from '../../../src/common/platform/der.ts';
import { HandshakeScreen } from '../../../src/common/platform/network/handshake-screen.ts';
import type { Socket, TlsGuard } from '../../../src/common/platform/network/network.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';
import { screenClients } from '../../../src/common/platform/network/screen-clients.ts';
import { TlsFront } from '../../../src/common/platform/network/tls-front.ts';
import { nextTurn } from '../../../src/common/platform/real-time.ts';
import { authority } from '../../support/certificates.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const ca = authority();
const own = ca.issue({ CN: 'peer' });
const unlimited: TlsGuard = { pace: async (work) => work(), handshakeBytes: () => {} };

const hex = (text: string): Buffer => Buffer.from(text, 'hex');
function der(tag: number, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, 0x82, body.length >> 8, body.length & 255), body]);
}
const extension = (oid: string, ...entries: Buffer[]): Buffer =>
  der(0xa3, der(0x30, der(0x30, hex(`0603${oid}`), der(0x04, der(0x30, ...entries)))));

/** A copy of the CA's certificate in which some signed fields are replaced. */
function altered(changes: { key?: Buffer; extensions?: Buffer }): string {
  const partsOf = (bytes: Buffer) => elements(elements(bytes)[0]!.value).map(({ whole }) => whole);
  const [signed, ...signature] = partsOf(new X509Certificate(ca.cert).raw);
  const byPosition: Record<number, Buffer | undefined> = { 6: changes.key, 7: changes.extensions };
  const fields = partsOf(signed!).map((field, at) => byPosition[at] ?? field);
  return new X509Certificate(der(0x30, der(0x30, ...fields), ...signature)).toString();
}

/** The key is on P-256, given by its parameters instead of its name. */
function withExplicitCurve(): string {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256', paramEncoding: 'explicit' });
  return altered({ key: publicKey.export({ type: 'spki', format: 'der' }) });
}

const withDistributionPoints = (...points: string[]): string =>
  altered({ extensions: extension('551d1f', ...points.map(hex)) });
/** A distribution point with the full name `a`, which is a URI. */
const FULL_NAME = '3007a005a003860161';
const withConstraints = (count: number): string =>
  altered({ extensions: extension('551d1e', der(0xa1, hex('3003820161'.repeat(count)))) });

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function connectToSource(peer: SecureContextOptions, serve = (socket: TLSSocket) => void socket.end('served')) {
  const port = await listen(createTlsServer({ ...own, ...peer }, (socket) => serve(socket.on('error', () => {}))));
  const tls = { ca: ca.cert, verifiesHostName: false, ...(peer.ciphers ? { ciphers: peer.ciphers } : {}) };
  const socket = nodeNetwork.connect({ host: '127.0.0.1', port, tls, guard: unlimited }, () => {});
  onTestFinished(() => void socket.destroy());
  return once(socket, 'data').then(String, String);
}

async function acceptClient(peer: SecureContextOptions): Promise<string> {
  const versions = { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3' } as const;
  const ciphers = peer.ciphers ? { ciphers: peer.ciphers } : {};
  const front = new TlsFront(
    { ...own, ...versions, ...ciphers, ca: [ca.cert], clientAuth: 'required' },
    new SimulatedClock(),
  );
  const server = createServer({ pauseOnConnect: true });
  const client = connect({ host: '127.0.0.1', port: await listen(server), rejectUnauthorized: false, ...own, ...peer });
  client.on('error', () => {}).end('served');
  onTestFinished(() => void client.destroy());
  const [socket] = await once(server, 'connection');
  onTestFinished(() => void socket.destroy());
  return new Promise((resolve) =>
    front.begin(socket, { done: (secured) => resolve(once(secured, 'data').then(String)), failed: resolve }),
  );
}

describe.each([
  ['a source', connectToSource],
  ['a client', acceptClient],
])('%s', (_, outcomeOf) => {
  describe.each(['TLSv1.2', 'TLSv1.3'] as const)('with %s', (maxVersion) => {
    const large = ca.issue({ CN: 'large' }, ['x'.repeat(17_000)]).cert;
    test.each([
      ['10 certificates', ca.cert.repeat(9), 'served'],
      ['a chain that spans records', large, 'served'],
      ['11 certificates', ca.cert.repeat(10), 'more than 10 certificates'],
      ['an enormous chain', large.repeat(2), 'more than 32768 bytes'],
      ['explicit curve parameters', large + withExplicitCurve(), 'explicit curve parameters'],
      ['many distribution points', withDistributionPoints(FULL_NAME.repeat(500)), 'served'],
      ['a relative distribution point', withDistributionPoints(FULL_NAME, '3004a002a100'), 'relative CRL'],
      ['the same with a primitive tag', withDistributionPoints('3004a0028100'), 'relative CRL'],
      ['an extension in pieces', altered({ extensions: hex('a30f300d300b0603551d1f240404023000') }), 'encoded as BER'],
      ['many name constraints', withConstraints(1000), 'served'],
      ['name constraints with many names', large + withConstraints(1000), 'too many names'],
      ['extensions of indefinite length', altered({ extensions: hex('a38030000000') }), 'encoded as BER'],
      ['extensions with a multi-byte tag', altered({ extensions: hex('bf03023000') }), 'encoded as BER'],
    ])('that sends %s', async (_, chain, outcome) => {
      expect(await outcomeOf({ maxVersion, cert: own.cert + chain })).toContain(outcome);
    });
  });

  test.each([
    'TLS_AES_128_GCM_SHA256',
    'TLS_CHACHA20_POLY1305_SHA256',
    'TLS_AES_128_CCM_SHA256',
    'TLS_AES_128_CCM_8_SHA256',
  ])('can use %s', async (suite) => {
    expect(await outcomeOf({ ciphers: `${suite}:HIGH:@SECLEVEL=0` })).toBe('served');
  });
});

test('a source that asks for a second hello is screened too', async () => {
  expect(await connectToSource({ ecdhCurve: 'P-384' })).toBe('served');
  expect(await connectToSource({ ecdhCurve: 'P-384', cert: own.cert + withExplicitCurve() })).toContain('explicit');
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'the reason for refusing a client is still reported with %s',
  async (maxVersion) => {
    expect(await acceptClient({ maxVersion, ...authority('other').issue({ CN: 'peer' }) })).toContain(
      'not signed by a CA',
    );
    expect(await acceptClient({ maxVersion, cert: '', key: '' })).toContain('presented no certificate');
  },
);

test('a source cannot renegotiate', async () => {
  const outcome = await connectToSource({ maxVersion: 'TLSv1.2' }, (socket) => {
    socket.on('error', () => socket.destroy()).resume();
    socket.renegotiate({}, () => socket.end('renegotiated'));
  });
  expect(outcome).toContain('handshake failure');
});

test('nothing that the screen cannot read reaches OpenSSL', () => {
  const pass = (bytes: string) => [...new HandshakeScreen('CLIENT').pass(hex(bytes))];
  expect(() => pass('140303000101170303000100')).toThrow('unexpected encrypted record');
  expect(() => pass('1403030000')).toThrow('empty ChangeCipherSpec');
  expect(() => pass('160303000419000000')).toThrow('compressed');
  expect(() => pass('1603030000'.repeat(257))).toThrow('more than 256 records');
  expect(pass('802e0103031603030000')).toEqual([hex('802e010303')]);
});

test.each([true, false])('the handshakes of clients take turns, with requestCert %s', async (requestCert) => {
  const hello = await new Promise<Buffer>((write) => connect({ socket: new Duplex({ read: () => {}, write }) }));
  const server = createTlsServer({ ...own, requestCert });
  screenClients(server, new SimulatedClock(), requestCert);
  let responses = 0;
  for (let i = 0; i < 20; i++) {
    // Only the first write of each connection is counted, because it never completes.
    const client = new Duplex({ read: () => {}, write: () => void responses++ });
    onTestFinished(() => void client.destroy());
    server.emit('connection', client);
    client.push(hello);
  }
  const steps: number[] = [];
  for (let before = 0; before < 20; before = responses) {
    await nextTurn();
    steps.push(responses - before);
  }
  expect(Math.max(...steps)).toBe(1);
});

test.each(['TLSv1.2', 'TLSv1.3'] as const)('the handshakes of a source have one limit, with %s', async (maxVersion) => {
  const clock = new SimulatedClock();
  const guard = new SourceGuard({ clock, scheduler: new Scheduler(clock) });
  const cert = ca.issue({ CN: 'large' }, ['x'.repeat(30_000)]).cert;
  const port = await listen(
    createTlsServer({ ...own, cert, maxVersion }, (k) => k.on('error', () => {}).write('served')),
  );
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((socket) => void socket.destroy()));
  const open = (): Promise<string> => {
    const tls = { ca: ca.cert, verifiesHostName: false };
    sockets.push(nodeNetwork.connect({ host: '127.0.0.1', port, tls, guard }, () => {}));
    return once(sockets.at(-1)!, 'data').then(String, String);
  };
  let outcome = 'served';
  while (outcome === 'served' && sockets.length < 75) outcome = await open();
  expect(outcome).toContain('2 MiB of TLS handshakes');
  expect(sockets.length).toBeGreaterThan(60);
  await once(sockets[0]!.destroy(), 'close');
  expect(await open()).toBe('served');
});

test('a connection closes when the source ends it, after the last bytes have been read', async () => {
  const port = await listen(createTlsServer(own, (socket) => socket.on('error', () => {}).end('served')));
  const tls = { ca: ca.cert, verifiesHostName: false };
  const socket = nodeNetwork.connect({ host: '127.0.0.1', port, tls, guard: unlimited }, () => {});
  onTestFinished(() => void socket.destroy());
  const [[bytes]] = await Promise.all([once(socket, 'data'), once(socket, 'close')]);
  expect(String(bytes)).toBe('served');
});
