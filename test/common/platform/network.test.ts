/** Verifies that the real and simulated networks agree on all behaviour that the broker relies on. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import type { Network, Socket } from '../../../src/common/platform/network/network.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedNetwork } from '../../../src/common/platform/simulation/simulated-network.ts';

const simulated = () => new SimulatedNetwork({ clock: new SystemClock(), random: seededRandom(1) }).host('one');
const networks: [string, () => Network][] = [
  ["the system's", () => nodeNetwork],
  ['a simulated', simulated],
];

interface Pair {
  readonly client: Socket;
  readonly server: Socket;
}

/** Opens a connection and returns both of its ends. The server end stays paused until `resume` is called. */
async function connected(network: Network): Promise<Pair> {
  let accept: (socket: Socket) => void;
  const accepted = new Promise<Socket>((resolve) => {
    accept = resolve;
  });
  const listening = await network.listen({
    host: '127.0.0.1',
    port: 0,
    pauseOnConnect: true,
    onConnection: (socket) => accept(socket),
    onError: (error) => expect.unreachable(error.message),
  });
  const client = await new Promise<Socket>((resolve) => {
    const socket = network.connect({ host: '127.0.0.1', port: listening.port }, () => resolve(socket));
  });
  const server = await accepted;
  onTestFinished(async () => {
    client.destroy();
    server.destroy();
    await listening.close();
  });
  return { client, server };
}

async function allOf(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).resume();
  await once(socket, 'end');
  return Buffer.concat(chunks);
}

async function errorOf(socket: Socket): Promise<unknown> {
  const [error] = await once(socket, 'error');
  return error.code;
}

test.each(networks)('%s network carries bytes both ways, in order', async (_name, create) => {
  const { client, server } = await connected(create());
  client.write('one ');
  client.end('two');
  expect((await allOf(server)).toString()).toBe('one two');
  // The connection is only half-closed, so the server can still send data.
  server.end('three');
  expect((await allOf(client)).toString()).toBe('three');
});

test.each(networks)('%s network reports the peer address at each end', async (_name, create) => {
  const { client, server } = await connected(create());
  expect([server.remoteAddress, server.remotePort]).toEqual([client.localAddress, client.localPort]);
  expect([client.remoteAddress, client.remotePort]).toEqual([server.localAddress, server.localPort]);
});

test.each(networks)('%s network applies backpressure to the writer', async (_name, create) => {
  const { client, server } = await connected(create());
  const piece = Buffer.alloc(1024 * 1024, 'x');
  let taken = 0;
  for (let i = 0; i < 32; i++) client.write(piece, () => taken++);
  client.end();
  await new Promise<void>((resolve) => new SystemClock().after(50, resolve));
  expect(taken).toBeLessThan(32);
  expect((await allOf(server)).length).toBe(32 * piece.length);
  expect(taken).toBe(32);
});

test.each(networks)('%s network refuses a connection to a port with no listener', async (_name, create) => {
  const network = create();
  const onConnection = () => expect.unreachable();
  const listening = await network.listen({
    host: '127.0.0.1',
    port: 0,
    pauseOnConnect: true,
    onConnection,
    onError: onConnection,
  });
  await listening.close();
  const socket = network.connect({ host: '127.0.0.1', port: listening.port }, onConnection);
  expect(await errorOf(socket)).toBe('ECONNREFUSED');
});

test.each(networks)('%s network fails to listen on a port that is in use', async (_name, create) => {
  const network = create();
  const options = { host: '127.0.0.1', pauseOnConnect: true, onConnection: () => {}, onError: () => {} };
  const first = await network.listen({ ...options, port: 0 });
  onTestFinished(() => first.close());
  await expect(network.listen({ ...options, port: first.port })).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test.each(networks)('%s network resets a connection that is closed with unread data', async (_name, create) => {
  const { client, server } = await connected(create());
  const failed = errorOf(client);
  await new Promise((resolve) => client.write(Buffer.alloc(100_000), resolve));
  await new Promise<void>((resolve) => new SystemClock().after(20, resolve));
  server.destroy();
  expect(await failed).toBe('ECONNRESET');
});

test.each(networks)(
  '%s network invokes the callback of a pending write when the connection closes',
  async (_name, create) => {
    const { client } = await connected(create());
    const written = new Promise<unknown>((resolve) => client.write(Buffer.alloc(32 * 1024 * 1024), resolve));
    client.destroy();
    await written;
  },
);

// Only Linux lists the timers of its sockets.
test.skipIf(process.platform !== 'linux').each([
  ['plaintext', undefined],
  ['TLS', { verifiesHostName: false }],
])('an idle outbound %s connection sends a keepalive within a minute', async (_, tls) => {
  const { client, server } = await connected({
    ...nodeNetwork,
    connect: (options, onConnect) => nodeNetwork.connect({ ...options, tls }, () => {}).once('connect', onConnect),
  });
  // The server never completes a TLS handshake.
  client.on('error', () => {});
  const port = server.remotePort!.toString(16).toUpperCase().padStart(4, '0');
  // State 01 is "established", and timer 02 is the keepalive timer, in hundredths of a second.
  const timer = new RegExp(`: 0100007F:${port} \\S+ 01 \\S+ 02:(\\w+)`);
  const dueInSeconds = async () => Number(`0x${timer.exec(await readFile('/proc/net/tcp', 'utf8'))?.[1]}`) / 100;
  await expect.poll(dueInSeconds).toBeLessThan(60);
});
