import { once } from 'node:events';
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import type { ListenerTls } from '../../../src/common/platform/network/tls-front.ts';
import { TlsFront } from '../../../src/common/platform/network/tls-front.ts';
import { authority } from '../../support/certificates.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const { cert, key } = authority().issue({ CN: 'broker' });
const tls: ListenerTls = { cert, key, minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', clientAuth: 'none' };

const ports = (clock = new SimulatedClock()) => ({ clock, timeBudget: new TimeBudget(clock) });

/** A minimal TLS 1.3 ClientHello with an X25519 key share. */
const HELLO = Buffer.from(
  `16030100720100006e0303${'11'.repeat(32)}000002130101000043000a00040002001d000d0006000404030804` +
    `002b0003020304003300260024001d002009${'00'.repeat(31)}`,
  'hex',
);

/** Creates an accepted connection that has the given endpoints and never receives any data. */
function accepted(ends: { remotePort: number }): Socket {
  const silent = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  return Object.assign(silent, { remoteAddress: '10.0.0.1', localAddress: '10.0.0.2', ...ends }) as unknown as Socket;
}

test('a new connection gets its own TLS handshake even if it uses the same ports as a connection that is still closing', async () => {
  const clock = new SimulatedClock();
  const front = new TlsFront(tls, ports(clock));
  const told: string[] = [];
  const begin = (socket: Socket, name: string): void =>
    front.begin(socket, { done: () => {}, failed: (reason) => void told.push(`${name}: ${reason}`) });
  const first = accepted({ remotePort: 5000 });
  begin(first, 'first');
  await clock.advance(6_000);
  begin(accepted({ remotePort: 5000 }), 'second');
  first.destroy();
  await new Promise(setImmediate);
  expect(told).toEqual(['first: the client closed the connection']);
  await clock.advance(59_999);
  expect(told).toHaveLength(1);
  await clock.advance(1);
  expect(told).toEqual(['first: the client closed the connection', 'second: timed out after 60000 ms']);
});

test('stalled handshakes do not prevent connections from other addresses', async () => {
  const front = new TlsFront(tls, ports(), 2);
  const told: string[] = [];
  const standing = Array.from({ length: 9 }, (_, index) => accepted({ remotePort: 5000 + index }));
  for (const socket of standing) {
    front.begin(socket, { done: () => {}, failed: (reason) => void told.push(`${socket.remotePort}: ${reason}`) });
  }
  const server = createServer((socket) =>
    front.begin(socket, {
      done: (secured) => void secured.end('served'),
      failed: (reason) => void told.push(reason),
    }),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const served = await new Promise<string>((resolve, reject) => {
    const client = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
    client.on('data', (text) => resolve(text.toString()));
    client.on('error', reject);
    onTestFinished(() => void client.destroy());
  });
  expect(served).toBe('served');
  expect(told).toEqual([]);
  front.stop();
});

test('waiting handshakes start in separate event loop iterations, even if many others end at once', async () => {
  const clock = new SimulatedClock();
  const front = new TlsFront(tls, ports(clock), 20);
  onTestFinished(() => front.stop());
  // Each handshake sets its timeout when it starts.
  const { calls: started } = vi.spyOn(clock, 'after').mock;
  const sockets = Array.from({ length: 40 }, (_, index) => accepted({ remotePort: 5000 + index }));
  for (const socket of sockets) front.begin(socket, { done: () => {}, failed: () => {} });
  expect(started).toHaveLength(20);
  for (const socket of sockets.slice(0, 20)) socket.destroy();
  let turns = 0;
  for (; started.length < 40; turns++) await new Promise(setImmediate);
  expect(turns).toBeGreaterThanOrEqual(20);
});

/** Opens a connection that the listener has not started to read. */
async function connected(): Promise<[client: Socket, tcp: Socket]> {
  const server = createServer({ pauseOnConnect: true, allowHalfOpen: true });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connectTcp((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void client.destroy());
  const [[tcp]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  server.close();
  return [client, tcp];
}

describe.each(['end', 'resetAndDestroy'] as const)('clients that call %s() are closed and reported', (hangUp) => {
  test.each([
    ['nothing', Buffer.alloc(0)],
    ['part of a hello', HELLO.subarray(0, 20)],
    ['a hello', HELLO],
  ])('after sending %s', async (_, bytes) => {
    const front = new TlsFront(tls, ports(), 1);
    // The later connections end while they wait for the first one's handshake.
    const pairs = await Promise.all(Array.from({ length: 5 }, connected));
    for (const [client] of pairs) await new Promise((written) => client.write(bytes, written));
    const outcomes = pairs.map(([client, tcp]) => {
      const outcome = new Promise((failed) => front.begin(tcp, { done: () => failed('secured'), failed }));
      client[hangUp]();
      return new Promise((closed) => tcp.once('close', () => closed(outcome)));
    });
    expect(await Promise.all(outcomes)).toEqual(pairs.map(() => 'the client closed the connection'));
  });
});

test('a connection that has sent nothing yet survives a change of certificate', async () => {
  const front = new TlsFront(tls, ports());
  const [socket, tcp] = await connected();
  front.begin(tcp, { done: (secured) => void secured.end('served'), failed: () => {} });
  front.update({ ...tls, ...authority().issue({ CN: 'renewed' }) });
  expect(String(await once(connect({ socket, rejectUnauthorized: false }), 'data'))).toBe('served');
});

// Only Node's own handshake understands everything that its OpenSSL offers, such as compressed certificates (RFC 8879).
test("a listener that requires certificates leaves the whole handshake to Node's TLS", async () => {
  const ca = authority();
  const front = new TlsFront({ ...tls, ca: [ca.cert], clientAuth: 'required' }, ports());
  const [socket, tcp] = await connected();
  const outcome = new Promise((done) => front.begin(tcp, { done, failed: done }));
  connect({ socket, rejectUnauthorized: false, ...ca.issue({ CN: 'client' }) }).on('error', () => {});
  expect(Reflect.get(Object(await outcome), '_parent') === tcp).toBe(true);
});
