/**
 * Tests `ResponseSlot.pause`. A client that exceeds its quota receives its response immediately, and the server then
 * stops reading from the connection for a while.
 */
import { expect, test } from 'vitest';
import type { FrameHandler } from '../../../src/common/net/connection.ts';
import type { NetLimits } from '../../../src/common/net/limits.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { framed, HeldRequests, startServer, TestClient, type TestServer } from './support.ts';

interface Fixture extends TestServer {
  readonly clock: SimulatedClock;
  readonly held: HeldRequests;
  readonly started: string[];
  /** Resolves after another connection has been served many times, so that all pending work has settled. */
  turns(): Promise<void>;
}

/**
 * Starts a server that echoes requests. The request `pause N` pauses the connection for N ms. A request that starts
 * with `held` sets a 100 ms pause and stays pending until the test responds to it.
 */
async function start(limits: Partial<NetLimits> = {}): Promise<Fixture> {
  const clock = new SimulatedClock();
  const held = new HeldRequests();
  const started: string[] = [];
  const handler: FrameHandler = (frame, _connection, slot) => {
    const [command, ms] = frame.toString().split(' ');
    if (command === 'turn') return [frame];
    started.push(frame.toString('latin1', 0, 20));
    if (command === 'pause' || command === 'silent') slot.pause(Number(ms));
    if (command === 'silent') return null;
    if (command !== 'held') return [frame];
    slot.pause(100);
    return held.handler(frame);
  };
  const server = await startServer(handler, { clock, limits });
  const turns = async (): Promise<void> => {
    const other = await TestClient.connect(server.port);
    for (let turn = 0; turn < 50; turn++) {
      other.send(framed('turn'));
      expect(await other.text()).toBe('turn');
    }
    other.socket.destroy();
  };
  return { ...server, clock, held, started, turns };
}

test('a throttled response is sent immediately, and the next request starts after the pause', async () => {
  const { port, clock, started, turns } = await start();
  const client = await TestClient.connect(port);
  client.send(Buffer.concat(['pause 1000', 'next'].map(framed)));
  expect(await client.text()).toBe('pause 1000');
  await clock.advance(999);
  await turns();
  expect(started).toEqual(['pause 1000']);
  await clock.advance(1);
  expect(await client.text()).toBe('next');
});

test('the connection is not read during the pause, and no data is lost', async () => {
  const { port, server, clock, turns } = await start();
  const client = await TestClient.connect(port);
  client.send(framed('pause 1000'));
  await client.text();
  const large = Buffer.alloc(20_000_000, 7);
  client.send(framed(large));
  await turns();
  expect(server.queuedRequestBytes).toBe(0);
  await clock.advance(1000);
  expect((await client.frame()).equals(large)).toBe(true);
});

test('the pause begins when the response is sent, and no further request starts while the response is pending', async () => {
  const { port, clock, held, started, turns } = await start();
  const client = await TestClient.connect(port);
  client.send(Buffer.concat(['held', 'next'].map(framed)));
  await held.started(1);
  await clock.advance(5000);
  held.response('held');
  expect(await client.text()).toBe('response to held');
  await clock.advance(99);
  await turns();
  expect(started).toEqual(['held']);
  await clock.advance(1);
  expect(await client.text()).toBe('next');
});

test('a throttled request pauses the connection even if it has no response', async () => {
  const { port, clock, started, turns } = await start();
  const client = await TestClient.connect(port);
  client.send(Buffer.concat(['silent 1000', 'next'].map(framed)));
  await turns();
  expect(started).toEqual(['silent 1000']);
  await clock.advance(1000);
  expect(await client.text()).toBe('next');
});

test('if two requests each trigger a pause, the longer pause applies, and in-flight requests still complete while the connection is paused', async () => {
  const clock = new SimulatedClock();
  const turnOf = new Map<string, (ms: number) => void>();
  const held = new HeldRequests();
  const { port } = await startServer(
    (frame, _connection, slot) => {
      turnOf.set(frame.toString(), (ms) => slot.pause(ms));
      return frame.toString() === 'next' ? [frame] : held.handler(frame);
    },
    { clock },
  );
  const client = await TestClient.connect(port);
  client.send(Buffer.concat(['a', 'b', 'c'].map(framed)));
  await held.started(3);
  turnOf.get('a')!(1000);
  held.response('a');
  expect(await client.text()).toBe('response to a');
  turnOf.get('b')!(100);
  held.response('b');
  expect(await client.text()).toBe('response to b');
  client.send(framed('next'));
  await clock.advance(999);
  held.response('c');
  expect(await client.text()).toBe('response to c');
  expect(turnOf.has('next')).toBe(false);
  await clock.advance(1);
  expect(await client.text()).toBe('next');
});

test('stop() does not wait for the pause, and completes the requests already received', async () => {
  const { port, server } = await start();
  const client = await TestClient.connect(port);
  client.send(Buffer.concat(['pause 1000000', 'pause 2000000', 'next'].map(framed)));
  expect(await client.text()).toBe('pause 1000000');
  const stopped = server.stop(60_000);
  expect([await client.text(), await client.text()]).toEqual(['pause 2000000', 'next']);
  client.socket.end();
  await stopped;
  expect(server.connectionCount).toBe(0);
});

test('connections.max.idle.ms still closes a connection that is paused', async () => {
  const { port, clock } = await start({ connectionsMaxIdleMs: 10_000 });
  const client = await TestClient.connect(port);
  client.send(framed('pause 1000000'));
  await client.text();
  await clock.advance(10_010);
  await client.closed;
});

test('a client that disconnects during its pause is cleaned up when the pause ends', async () => {
  const { port, server, clock } = await start();
  const client = await TestClient.connect(port);
  client.send(framed('pause 1000'));
  await client.text();
  client.socket.destroy();
  await clock.advance(1000);
  while (server.connectionCount > 0) await new Promise((resolve) => setImmediate(resolve));
});
