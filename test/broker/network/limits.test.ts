import { describe, expect, test } from 'vitest';
import { READ_BYTES } from '../../../src/broker/network/request-memory.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { echo, framed, HeldRequests, NotedPool, plaintext, startServer, TestClient } from './support.ts';

/** Makes many round trips to the server, so that any pending work on other connections has had time to complete. */
async function turns(port: number, count = 100): Promise<void> {
  const client = await TestClient.connect(port);
  for (let turn = 0; turn < count; turn++) {
    client.send(framed('turn'));
    expect(await client.text()).toBe('turn');
  }
  client.socket.destroy();
}

describe('backpressure', () => {
  test('reading pauses while a client does not consume its responses, and resumes when it does', async () => {
    const response = Buffer.alloc(100_000, 1);
    let started = 0;
    const { port } = await startServer(
      (frame) => {
        if (frame.toString() === 'turn') return [frame];
        started++;
        return Promise.resolve([response]);
      },
      { limits: { writeHighWaterBytes: 200_000, maxInFlightPerConnection: { requests: 4, bytes: 1_000_000 } } },
    );
    const client = await TestClient.connect(port);
    client.socket.pause();
    const requests = 1500;
    client.send(Buffer.concat(new Array<Buffer>(requests).fill(framed(Buffer.alloc(1000)))));
    await turns(port);
    const startedUnread = started;
    await turns(port);
    expect(started).toBe(startedUnread);
    // The kernel buffers absorb only a small part of the 150 MB.
    expect(startedUnread).toBeLessThan(requests / 5);
    client.socket.resume();
    for (let index = 0; index < requests; index++) expect((await client.frame()).length).toBe(100_000);
    expect(started).toBe(requests);
  });

  test('reading pauses when a connection reaches its in-flight request limit', async () => {
    const held = new HeldRequests();
    const { port, server } = await startServer(
      (frame) => (frame.toString() === 'turn' ? [frame] : held.handler(frame)),
      { limits: { maxInFlightPerConnection: { requests: 2, bytes: 1_000_000 } } },
    );
    const client = await TestClient.connect(port);
    const bodies = Array.from({ length: 500 }, (_, index) => String(index).padEnd(10_000, '.'));
    client.send(Buffer.concat(bodies.map(framed)));
    await held.started(2);
    await turns(port);
    expect(held.bodies.length).toBe(2);
    expect(server.queuedRequestBytes).toBeLessThanOrEqual(2 * READ_BYTES);
    for (const [index, body] of bodies.entries()) {
      await held.started(index + 1);
      held.response(body, 'done');
      expect(await client.text()).toBe('done');
    }
    expect(server.queuedRequestBytes).toBe(0);
  });

  test('queued.max.request.bytes limits request memory across all connections', async () => {
    const held = new HeldRequests();
    const limit = 1_000_000;
    const connections = 8;
    const { port, server } = await startServer(held.handler, {
      limits: { queuedMaxRequestBytes: limit, socketRequestMaxBytes: 200_000 },
    });
    const clients = await Promise.all(Array.from({ length: connections }, () => TestClient.connect(port)));
    const bodies = clients.map((_, client) =>
      Array.from({ length: 10 }, (_, index) => `${client}/${index}`.padEnd(150_000, '.')),
    );
    for (const [index, client] of clients.entries()) client.send(Buffer.concat(bodies[index]!.map(framed)));
    const elsewhere = await startServer(echo);
    let highest = 0;
    for (let responded = 0; responded < 80; responded++) {
      await held.started(responded + 1);
      if (responded % 10 === 0) await turns(elsewhere.port);
      highest = Math.max(highest, server.queuedRequestBytes);
      held.response(held.bodies[responded]!, 'done');
    }
    for (const client of clients) for (let index = 0; index < 10; index++) expect(await client.text()).toBe('done');
    // The memory in use must stay within this bound, which is far below the 12 MB that the clients sent.
    expect(highest).toBeLessThanOrEqual(limit + 200_000 + (connections + 1) * READ_BYTES);
    expect(highest).toBeGreaterThanOrEqual(limit);
    expect(server.queuedRequestBytes).toBe(0);
  });

  test('partially received requests still complete when together they exhaust the request memory', async () => {
    const { port, server } = await startServer(echo, {
      limits: { queuedMaxRequestBytes: 300_000, socketRequestMaxBytes: 400_000 },
    });
    const clients = await Promise.all(Array.from({ length: 6 }, () => TestClient.connect(port)));
    const frame = framed(Buffer.alloc(400_000, 5));
    await Promise.all(clients.map((client) => client.sent(frame.subarray(0, 200_000))));
    for (const client of clients) client.send(frame.subarray(200_000));
    for (const client of clients) expect((await client.frame()).length).toBe(400_000);
    expect(server.queuedRequestBytes).toBe(0);
  });

  test('a connection is closed if its partial request stalls while memory is exhausted', async () => {
    const clock = new SimulatedClock();
    const { port, server, warnings } = await startServer(echo, {
      clock,
      limits: { queuedMaxRequestBytes: 100_000, socketRequestMaxBytes: 4_000_000 },
    });
    const stalled = await TestClient.connect(port);
    await stalled.sent(framed(Buffer.alloc(4_000_000)).subarray(0, 150_000));
    while (server.queuedRequestBytes < 150_000) await new Promise((resolve) => setImmediate(resolve));
    const waiting = await TestClient.connect(port);
    const body = Buffer.alloc(3_000_000, 3);
    waiting.send(framed(body));
    while (server.queuedRequestBytes < 150_001) await new Promise((resolve) => setImmediate(resolve));
    await clock.advance(5_000);
    await stalled.closed;
    expect((await waiting.frame()).equals(body)).toBe(true);
    expect(warnings()).toEqual([
      'closing connection: a partial request stalled while queued.max.request.bytes is exhausted',
    ]);
  });

  test('a request that arrives very slowly while request memory is exhausted times out after 30 seconds', async () => {
    const clock = new SimulatedClock();
    const { port, server, warnings } = await startServer(echo, {
      clock,
      limits: { queuedMaxRequestBytes: 100_000, socketRequestMaxBytes: 4_000_000 },
    });
    const received = async (bytes: number) => {
      while (server.queuedRequestBytes < bytes) await new Promise((resolve) => setImmediate(resolve));
    };
    const trickling = await TestClient.connect(port);
    await trickling.sent(framed(Buffer.alloc(4_000_000)).subarray(0, 150_000));
    await received(150_000);
    const waiting = await TestClient.connect(port);
    const body = Buffer.alloc(3_000_000, 3);
    waiting.send(framed(body));
    await received(150_001);
    for (let seconds = 1; seconds < 30; seconds++) {
      const before = server.queuedRequestBytes;
      await trickling.sent(Buffer.alloc(1));
      await received(before + 1);
      await clock.advance(1000);
    }
    expect(warnings()).toEqual([]);
    await clock.advance(1000);
    await trickling.closed;
    expect((await waiting.frame()).equals(body)).toBe(true);
    expect(warnings()).toEqual([
      'closing connection: a request is still incomplete after 30000 ms while queued.max.request.bytes is exhausted',
    ]);
  });

  test('incomplete large requests do not delay other requests, and their connections are closed one at a time', async () => {
    const clock = new SimulatedClock();
    const largest = 8 * 1024 * 1024;
    const { port, server } = await startServer(echo, {
      clock,
      // With these limits, this client address's fair share of the request memory is `largest` bytes.
      limits: { queuedMaxRequestBytes: 1.25 * largest, socketRequestMaxBytes: largest },
    });
    const part = framed(Buffer.alloc(largest)).subarray(0, 0.95 * largest);
    const stalled: TestClient[] = [];
    for (const expectedBytes of [part.length, 2 * part.length, 2 * part.length + 1]) {
      const client = await TestClient.connect(port);
      client.send(part);
      stalled.push(client);
      while (server.queuedRequestBytes < expectedBytes) await new Promise((resolve) => setImmediate(resolve));
    }
    const other = await TestClient.connect(port);
    for (const bytes of [100, 1024 * 1024, 100]) {
      other.send(framed(Buffer.alloc(bytes, 3)));
      expect((await other.frame()).length).toBe(bytes);
    }
    await clock.advance(5_000);
    await stalled[0]!.closed;
  });

  test('a partially received request uses little memory until more of its bytes arrive', { tags: 'long' }, async () => {
    const buffers = new NotedPool();
    const { port, server } = await startServer(() => [Buffer.from('done')], { buffers });
    const large = framed(Buffer.alloc(2 * 1024 * 1024));
    const begin = async (count: number): Promise<TestClient[]> => {
      const clients: TestClient[] = [];
      while (clients.length < count) {
        const client = await TestClient.connect(port);
        client.send(large);
        expect(await client.text()).toBe('done');
        clients.push(client);
      }
      buffers.taken.length = 0;
      for (const client of clients) client.send(large.subarray(0, 100));
      while (server.queuedRequestBytes < 100 * count) await new Promise((resolve) => setImmediate(resolve));
      return clients;
    };
    const clients = await begin(50);
    expect(buffers.takenBytes).toBeLessThanOrEqual(50 * 4096);
    for (const client of clients) client.send(large.subarray(100));
    for (const client of clients) expect(await client.text()).toBe('done');
  });

  test('a closed connection releases its memory', async () => {
    const held = new HeldRequests();
    const { port, server } = await startServer(held.handler);
    const client = await TestClient.connect(port);
    client.send(Buffer.concat([framed('a'), framed(Buffer.alloc(500_000)).subarray(0, 100_000)]));
    while (server.queuedRequestBytes < 100_000) await new Promise((resolve) => setImmediate(resolve));
    client.socket.resetAndDestroy();
    while (server.connectionCount > 0) await new Promise((resolve) => setImmediate(resolve));
    expect(server.queuedRequestBytes).toBe(5);
    held.response('a');
    await new Promise((resolve) => setImmediate(resolve));
    expect(server.queuedRequestBytes).toBe(0);
  });
});

describe('request size validation:', () => {
  const size = (bytes: number): Buffer => {
    const buffer = Buffer.alloc(4);
    buffer.writeInt32BE(bytes);
    return buffer;
  };

  test.each([
    [1001, 'frame of 1001 bytes exceeds the limit of 1000'],
    [2 ** 31 - 1, 'frame of 2147483647 bytes exceeds the limit of 1000'],
    [-1, 'frame of negative size -1'],
    [-(2 ** 31), 'frame of negative size -2147483648'],
  ])('a frame with a declared size of %d is logged, and only its connection is closed', async (bytes, line) => {
    const { port, warnings } = await startServer(echo, { limits: { socketRequestMaxBytes: 1000 } });
    const hostile = await TestClient.connect(port);
    const other = await TestClient.connect(port);
    hostile.send(Buffer.concat([framed('before'), size(bytes)]));
    expect(await hostile.text()).toBe('before');
    await hostile.closed;
    expect(warnings()).toEqual([`closing connection: ${line}`]);
    other.send(framed(Buffer.alloc(1000)));
    expect((await other.frame()).length).toBe(1000);
  });
});

describe('idle connections', () => {
  test('are closed once no data has been received and no response has been sent for connections.max.idle.ms', async () => {
    const clock = new SimulatedClock();
    const { port, server } = await startServer(echo, { clock, limits: { connectionsMaxIdleMs: 10_000 } });
    const idle = await TestClient.connect(port);
    const active = await TestClient.connect(port);
    idle.send(framed('x'));
    await idle.frame();
    await clock.advance(6_000);
    active.send(framed('y'));
    expect(await active.text()).toBe('y');
    await clock.advance(3_999);
    expect(server.connectionCount).toBe(2);
    await clock.advance(1);
    await idle.closed;
    active.send(framed('z'));
    expect(await active.text()).toBe('z');
    await clock.advance(10_010);
    await active.closed;
  });

  test('stay open while a request is in flight', async () => {
    const clock = new SimulatedClock();
    const held = new HeldRequests();
    const { port } = await startServer(held.handler, { clock, limits: { connectionsMaxIdleMs: 1_000 } });
    const client = await TestClient.connect(port);
    client.send(framed('long poll'));
    await held.started(1);
    await clock.advance(100_000);
    held.response('long poll');
    expect(await client.text()).toBe('response to long poll');
    await clock.advance(1_010);
    await client.closed;
  });

  test('are never closed if connections.max.idle.ms is negative', async () => {
    const clock = new SimulatedClock();
    const { port } = await startServer(echo, { clock, limits: { connectionsMaxIdleMs: -1 } });
    const client = await TestClient.connect(port);
    await clock.advance(1e12);
    client.send(framed('still here'));
    expect(await client.text()).toBe('still here');
  });
});

describe('connections', () => {
  test('beyond max.connections.per.ip are rejected until an existing one closes', async () => {
    const { port, server, warnings } = await startServer(echo, { limits: { maxConnectionsPerIp: 2 } });
    const first = await TestClient.connect(port);
    const second = await TestClient.connect(port);
    const third = await TestClient.connect(port);
    await third.closed;
    expect(warnings()).toEqual(['connection was rejected: max.connections.per.ip of 2 is reached']);
    first.socket.destroy();
    while (server.connectionCount > 1) await new Promise((resolve) => setImmediate(resolve));
    const fourth = await TestClient.connect(port);
    for (const client of [second, fourth]) {
      client.send(framed('hello'));
      expect(await client.text()).toBe('hello');
    }
  });

  test('from an address in max.connections.per.ip.overrides have their own limit', async () => {
    const { port } = await startServer(echo, {
      limits: { maxConnectionsPerIp: 0, maxConnectionsPerIpOverrides: new Map([['127.0.0.1', 1]]) },
    });
    const allowed = await TestClient.connect(port);
    allowed.send(framed('hello'));
    expect(await allowed.text()).toBe('hello');
    await (await TestClient.connect(port)).closed;
  });

  test('beyond max.connections are rejected, except on a privileged listener', async () => {
    const { bound } = await startServer(echo, {
      limits: { maxConnections: 1 },
      listeners: [plaintext, { ...plaintext, name: 'INTERNAL', isPrivileged: true }],
    });
    const [client, internal] = bound.map(({ port }) => port);
    await TestClient.connect(client!);
    await (await TestClient.connect(client!)).closed;
    const broker = await TestClient.connect(internal!);
    broker.send(framed('hello'));
    expect(await broker.text()).toBe('hello');
  });
});
