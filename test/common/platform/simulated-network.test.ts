import { expect, test } from 'vitest';
import type { Socket } from '../../../src/common/platform/network/network.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedNetwork } from '../../../src/common/platform/simulation/simulated-network.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

/** Creates two connected hosts, one of which runs an echo server on port 9092. */
async function world() {
  const time = new VirtualTime();
  const network = new SimulatedNetwork({ clock: time, random: seededRandom(7), delayMs: [1, 5] });
  const a = network.host('a');
  const b = network.host('b');
  const servers: Socket[] = [];
  await b.listen({
    port: 9092,
    pauseOnConnect: false,
    onError: () => {},
    onConnection(socket) {
      servers.push(socket);
      socket.on('error', () => {});
      socket.on('data', (bytes: Buffer) => socket.write(bytes));
    },
  });
  const dial = (host = 'b', port = 9092) => {
    const log: string[] = [];
    const note = (text: string) => log.push(`${text} at ${Math.round(time.monotonic())}`);
    const socket = a.connect({ host, port }, () => note('connected'));
    socket.on('data', (bytes: Buffer) => note(String(bytes)));
    socket.on('error', (error: NodeJS.ErrnoException) => note(error.code ?? 'error'));
    socket.on('end', () => note('end'));
    return { socket, log };
  };
  return { time, network, a, b, servers, dial };
}

test('the simulated network delays TCP segments in both directions', async () => {
  const { time, dial } = await world();
  const { socket, log } = dial();
  socket.write('hello');
  await time.advance(100);
  expect(log).toHaveLength(2);
  const [connectedMs, echoedMs] = log.map((line) => Number(line.split(' at ')[1]));
  expect(connectedMs).toBeGreaterThanOrEqual(2);
  expect(connectedMs).toBeLessThanOrEqual(10);
  expect(echoedMs! - connectedMs!).toBeGreaterThanOrEqual(2);
  expect(echoedMs! - connectedMs!).toBeLessThanOrEqual(10);
});

test('data sent while a link is down arrives once the link is restored', async () => {
  const { time, network, dial } = await world();
  const { socket, log } = dial();
  await time.advance(100);
  network.cut('a', 'b');
  socket.write('one ');
  socket.write('two');
  await time.advance(60_000);
  expect(log).toHaveLength(1);
  network.heal();
  await time.advance(100);
  expect(
    log
      .slice(1)
      .map((line) => line.split(' at ')[0])
      .join(''),
  ).toBe('one two');
});

test('a link that is down in one direction still delivers data in the other', async () => {
  const { time, network, servers, dial } = await world();
  const { socket, log } = dial();
  await time.advance(100);
  network.cut('a', 'b', { isOneWay: true });
  socket.write('unheard');
  servers[0]!.write('heard');
  await time.advance(100);
  expect(log[1]).toMatch(/^heard/);
  expect(log).toHaveLength(2);
});

test('connecting over a link that is down succeeds once the link is restored, or fails with ETIMEDOUT after two minutes, as on Linux', async () => {
  const { time, network, dial } = await world();
  network.cut('a', 'b');
  const patient = dial();
  await time.advance(4_000);
  expect(patient.log).toEqual([]);
  network.heal();
  await time.advance(4_000);
  expect(patient.log[0]).toMatch(/^connected at 7\d{3}/);
  network.isolate('b');
  const late = dial();
  await time.advance(200_000);
  expect(late.log[0]).toMatch(/^ETIMEDOUT at 13\d{4}/);
});

test('killing a process closes its connections, and its port refuses new connections', async () => {
  const { time, b, dial } = await world();
  const open = dial();
  await time.advance(100);
  b.killed();
  await time.advance(100);
  expect(open.log[1]).toMatch(/^end/);
  const refused = dial();
  await time.advance(100);
  expect(refused.log[0]).toMatch(/^ECONNREFUSED/);
});

test('a powered-off host does not respond, and resets stale connections after it restarts', async () => {
  const { time, b, dial } = await world();
  const { socket, log } = dial();
  await time.advance(100);
  b.powerOff();
  socket.write('is anybody there');
  await time.advance(60_000);
  expect(log).toHaveLength(1);
  b.powerOn();
  await time.advance(100);
  expect(log[1]).toMatch(/^ECONNRESET/);
});

test.each(['killed', 'powerOff'] as const)(
  'a process that handles one last event after %s() cannot reconnect, even once its host restarts',
  async (stop) => {
    const { time, network, a, servers, dial } = await world();
    const { socket } = dial();
    await time.advance(100);
    let reconnected: string[] | undefined;
    socket.on('error', () => {
      reconnected = dial().log;
    });
    // The error event is already queued when the process stops.
    network.reset('a', 'b');
    a[stop]();
    await time.advance(100);
    a.powerOn();
    await time.advance(10_000);
    network.reset('a', 'b');
    await time.advance(100);
    expect(reconnected).toEqual([]);
    expect(servers).toHaveLength(1);
    const { log } = dial();
    await time.advance(100);
    expect(log[0]).toMatch(/^connected/);
  },
);

test('a connection reset is reported at both ends', async () => {
  const { time, network, servers, dial } = await world();
  const { log } = dial();
  await time.advance(100);
  const closed = new Promise((resolve) => servers[0]!.once('close', resolve));
  network.reset('a', 'b');
  await time.advance(100);
  expect(log[1]).toMatch(/^ECONNRESET/);
  await closed;
});

test('an unknown host fails with ENOTFOUND', async () => {
  const { time, a, dial } = await world();
  const { log } = dial('nowhere');
  await time.advance(1);
  expect(log).toEqual(['ENOTFOUND at 0']);
  await expect(a.lookup('nowhere')).rejects.toMatchObject({ code: 'ENOTFOUND' });
});
