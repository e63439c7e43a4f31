import { Socket } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SyncPromise } from '../../../src/common/async/sync-promise.ts';
import type { FrameHandler } from '../../../src/common/net/connection.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { echo, framed, HeldRequests, startServer, TestClient } from './support.ts';

describe('requests', () => {
  test('are handled regardless of how they are split into chunks', async () => {
    const { port } = await startServer(echo);
    const client = await TestClient.connect(port);
    const random = seededRandom(7);
    const bodies = Array.from({ length: 60 }, (_, index) => random.bytes(index === 30 ? 400_000 : index * 50));
    const stream = Buffer.concat(bodies.map(framed));
    for (let at = 0; at < stream.length;) {
      const end = at + 1 + Math.floor(random.float() * (random.float() < 0.5 ? 7 : 20_000));
      await client.sent(stream.subarray(at, end));
      at = end;
    }
    for (const body of bodies) expect((await client.frame()).equals(body)).toBe(true);
  });

  test('on one connection start in order without waiting for earlier ones, and get their responses in order', async () => {
    const held = new HeldRequests();
    const { port } = await startServer(held.handler);
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'b', 'c'].map(framed)));
    await held.started(3);
    expect(held.bodies).toEqual(['a', 'b', 'c']);
    held.response('c');
    held.response('b');
    held.response('a');
    expect([await client.text(), await client.text(), await client.text()]).toEqual([
      'response to a',
      'response to b',
      'response to c',
    ]);
  });

  test('that complete in the same event loop iteration have their responses sent in one write', async () => {
    const write = vi.spyOn(Socket.prototype, 'write');
    onTestFinished(() => write.mockRestore());
    const handler: FrameHandler = (frame) => {
      const response = new SyncPromise<Buffer[]>();
      response.resolve([frame]);
      return response;
    };
    // The simulated clock is frozen, so the connection's time slice is long enough even on a busy machine.
    const { port } = await startServer(handler, { clock: new SimulatedClock() });
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'b', 'c'].map(framed)));
    expect([await client.text(), await client.text(), await client.text()]).toEqual(['a', 'b', 'c']);
    const writes = write.mock.contexts.filter((socket) => socket !== client.socket);
    expect(writes).toHaveLength(1);
  });

  test('that complete immediately do not get their response until all earlier responses have been sent', async () => {
    const held = new HeldRequests();
    const { port } = await startServer((frame) => (frame.toString() === 'slow' ? held.handler(frame) : [frame]));
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['fast 1', 'slow', 'fast 2'].map(framed)));
    expect(await client.text()).toBe('fast 1');
    held.response('slow');
    expect([await client.text(), await client.text()]).toEqual(['response to slow', 'fast 2']);
  });

  test('that need no response do not affect the order of the other responses', async () => {
    const held = new HeldRequests();
    const { port } = await startServer(held.handler);
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'acks=0', 'b'].map(framed)));
    await held.started(3);
    held.response('b');
    held.response('acks=0', null);
    held.response('a');
    expect([await client.text(), await client.text()]).toEqual(['response to a', 'response to b']);
  });

  test('are not blocked by requests on another connection', async () => {
    const held = new HeldRequests();
    const { port } = await startServer((frame) => (frame.toString() === 'long' ? held.handler(frame) : [frame]));
    const busy = await TestClient.connect(port);
    const quick = await TestClient.connect(port);
    busy.send(framed('long'));
    await held.started(1);
    quick.send(framed('small'));
    expect(await quick.text()).toBe('small');
    held.response('long');
    expect(await busy.text()).toBe('response to long');
  });

  test('from a flooding client are interleaved with those of another connection', async () => {
    const order: string[] = [];
    const { port } = await startServer((frame) => {
      order.push(frame.toString());
      return [frame];
    });
    const flood = await TestClient.connect(port);
    const quick = await TestClient.connect(port);
    const tiny = framed('f');
    flood.send(Buffer.concat(new Array<Buffer>(12_000).fill(tiny)));
    quick.send(framed('quick'));
    expect(await quick.text()).toBe('quick');
    for (let responses = 0; responses < 12_000; responses++) await flood.frame();
    expect(order.indexOf('quick')).toBeLessThan(12_000);
  });

  test('that exceed the in-flight limit start when an earlier one completes', async () => {
    const held = new HeldRequests();
    const { port, server } = await startServer(held.handler, {
      limits: { maxInFlightPerConnection: { requests: 2, bytes: 1_000_000 } },
    });
    const client = await TestClient.connect(port);
    const other = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'b', 'c', 'd'].map(framed)));
    await held.started(2);
    other.send(framed('x'));
    await held.started(3);
    expect(held.bodies).toEqual(['a', 'b', 'x']);
    held.response('b');
    await held.started(4);
    held.response('a');
    await held.started(5);
    expect(held.bodies).toEqual(['a', 'b', 'x', 'c', 'd']);
    for (const body of ['c', 'd', 'x']) held.response(body);
    for (const body of ['a', 'b', 'c', 'd']) expect(await client.text()).toBe(`response to ${body}`);
    expect(server.queuedRequestBytes).toBe(0);
  });

  test('are limited by their total in-flight bytes, but one request may always start, whatever its size', async () => {
    const held = new HeldRequests();
    const { port } = await startServer(held.handler, {
      limits: { maxInFlightPerConnection: { requests: 100, bytes: 1000 } },
    });
    const client = await TestClient.connect(port);
    const first = '1'.repeat(5000);
    const second = '2'.repeat(5000);
    client.send(Buffer.concat([framed(first), framed(second)]));
    await held.started(1);
    held.response(first, 'one');
    expect(await client.text()).toBe('one');
    await held.started(2);
    held.response(second, 'two');
    expect(await client.text()).toBe('two');
  });

  test('that fail cause the connection to be closed, but only after the earlier responses have been sent', async () => {
    const held = new HeldRequests();
    const { port, warnings } = await startServer(held.handler);
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'bad', 'c'].map(framed)));
    await held.started(3);
    held.response('c');
    held.fail('bad', new Error('no such thing'));
    held.response('a');
    expect(await client.text()).toBe('response to a');
    await expect(client.frame()).rejects.toThrow('closed');
    expect(warnings()).toEqual(['closing connection: a request failed: no such thing']);
  });

  test('that keep failing as a client reconnects are logged only once per minute', async () => {
    const clock = new SimulatedClock();
    const refuse = async (): Promise<never> => {
      throw new Error('no login');
    };
    const { port, warnings, logger } = await startServer(refuse, { clock });
    const request = async (): Promise<void> => {
      const client = await TestClient.connect(port);
      client.send(framed('a'));
      await client.closed;
    };
    for (let attempt = 0; attempt < 3; attempt++) await request();
    expect(warnings()).toEqual(['closing connection: a request failed: no login']);
    await clock.advance(60_000);
    await request();
    expect(warnings()).toHaveLength(2);
    expect(logger.lines.findLast(({ level }) => level === 'warn')?.fields).toMatchObject({ leftOut: 2 });
  });

  test('whose response exceeds the maximum frame size cause the connection to be closed', async () => {
    const part = Buffer.alloc(2 ** 20);
    const { port, warnings } = await startServer(async () => Array.from({ length: 2 ** 11 }, () => part));
    const client = await TestClient.connect(port);
    client.send(framed('a'));
    await client.closed;
    expect(warnings()).toEqual([
      'closing connection: a request failed: RangeError: the response has 2147483648 bytes, which exceeds the limit of 2147483647',
    ]);
  });

  test("do not start after an earlier request's handler has thrown", async () => {
    const started: string[] = [];
    const { port } = await startServer((frame) => {
      started.push(frame.toString());
      if (frame.toString() === 'bad') throw new Error('thrown');
      return [frame];
    });
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'bad', 'c'].map(framed)));
    expect(await client.text()).toBe('a');
    await client.closed;
    expect(started).toEqual(['a', 'bad']);
  });

  test('received before the client half-closed still get responses, and onClose is called', async () => {
    const held = new HeldRequests();
    let gone = 0;
    const { port } = await startServer((frame, connection) => {
      connection.onClose(() => gone++);
      return held.handler(frame);
    });
    const client = await TestClient.connect(port);
    client.socket.end(Buffer.concat(['a', 'b'].map(framed)));
    await held.started(2);
    held.response('a');
    held.response('b');
    expect([await client.text(), await client.text()]).toEqual(['response to a', 'response to b']);
    await client.closed;
    expect(gone).toBe(2);
  });

  test('are passed to the handler along with the details of their connection', async () => {
    const { port } = await startServer((_, connection) => [
      Buffer.from(
        JSON.stringify([connection.listenerName, connection.clientHost, connection.clientPort, connection.id]),
      ),
    ]);
    const client = await TestClient.connect(port);
    client.send(framed(''));
    expect(JSON.parse(await client.text())).toEqual([
      'PLAINTEXT',
      '127.0.0.1',
      client.localPort,
      `127.0.0.1:${port}-127.0.0.1:${client.localPort}-0-0`,
    ]);
  });

  test('can get large responses made of several buffers, which arrive intact and in order', async () => {
    const parts = [Buffer.alloc(3, 1), Buffer.alloc(5000, 2), Buffer.alloc(2_000_000, 3), Buffer.alloc(9, 4)];
    const { port } = await startServer((frame) => (frame.toString() === 'many' ? parts : [frame]));
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['x', 'many', 'y', 'many', 'z'].map(framed)));
    expect(await client.text()).toBe('x');
    expect((await client.frame()).equals(Buffer.concat(parts))).toBe(true);
    expect(await client.text()).toBe('y');
    expect((await client.frame()).equals(Buffer.concat(parts))).toBe(true);
    expect(await client.text()).toBe('z');
  });

  test('wait until an earlier large request, which is handled in time slices, has finished', async () => {
    const held = new HeldRequests();
    const { port } = await startServer((frame, _connection, slot) => {
      if (frame.toString() === 'large') slot.holdNext();
      return held.handler(frame);
    });
    const client = await TestClient.connect(port);
    const other = await TestClient.connect(port);
    client.send(Buffer.concat(['small', 'large', 'next'].map(framed)));
    await held.started(2);
    other.send(framed('other'));
    await held.started(3);
    held.response('small');
    expect(await client.text()).toBe('response to small');
    expect(held.bodies).toEqual(['small', 'large', 'other']);
    held.response('large');
    await held.started(4);
    held.response('next');
    expect([await client.text(), await client.text()]).toEqual(['response to large', 'response to next']);
  });

  test('from different clients get a fair share of the event loop, however long each request takes', async () => {
    const order: string[] = [];
    const { port } = await startServer((frame) => {
      order.push(frame.toString());
      const endMs = performance.now() + 1;
      while (performance.now() < endMs);
      return [frame];
    });
    const clients = [await TestClient.connect(port), await TestClient.connect(port)];
    for (const [i, client] of clients.entries()) {
      client.send(Buffer.concat(new Array<Buffer>(50).fill(framed(String(i)))));
    }
    for (const client of clients) for (let i = 0; i < 50; i++) await client.frame();
    // Once requests from both clients have arrived, the server alternates between the two clients.
    const both = order.slice(order.indexOf('1'), order.lastIndexOf('0'));
    expect(both.length).toBeGreaterThan(50);
    expect(both.join('')).toMatch(/^1?(01)*0?$/);
  });

  test('of a deep pipeline start 16 per event loop iteration, and do not wait for responses', async () => {
    const startedPerIteration: number[] = [];
    const responses: (() => void)[] = [];
    let started = 0;
    const handler: FrameHandler = (frame) => {
      const response = new SyncPromise<Buffer[]>();
      responses.push(() => response.resolve([Buffer.from(frame)]));
      if (started++ > 0) return response;
      setImmediate(() => {
        startedPerIteration.push(started);
        started = 0;
        if (responses.length === 40) for (const respond of responses) respond();
      });
      return response;
    };
    // The simulated clock is frozen, so no time slice ends.
    const { port } = await startServer(handler, { clock: new SimulatedClock() });
    const client = await TestClient.connect(port);
    const bodies = Array.from({ length: 40 }, (_, index) => `${index}`);

    client.send(Buffer.concat(bodies.map(framed)));

    for (const body of bodies) expect(await client.text()).toBe(body);
    expect(startedPerIteration).toEqual([16, 16, 8]);
  });

  test('are allowed to build their response once all earlier requests have completed, and their handler is notified when the response has been sent', async () => {
    const held = new HeldRequests();
    const events: string[] = [];
    const { port } = await startServer(async (frame, _connection, slot) => {
      if (frame.toString() !== 'large') return held.handler(frame);
      slot.onSent(() => events.push('sent'));
      events.push(`is next: ${await slot.whenNext()}`);
      return [Buffer.from('the large response')];
    });
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['first', 'large', 'last'].map(framed)));
    await held.started(2);
    held.response('last');
    expect(events).toEqual([]);
    held.response('first');
    expect(await client.text()).toBe('response to first');
    expect(await client.text()).toBe('the large response');
    expect(events).toEqual(['is next: true', 'sent']);
    expect(await client.text()).toBe('response to last');
  });

  test('may build their response immediately if no earlier request is pending', async () => {
    const turns: unknown[] = [];
    const { port } = await startServer((frame, _connection, slot) => {
      turns.push(slot.whenNext());
      return [frame];
    });
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'b'].map(framed)));
    expect(await client.text()).toBe('a');
    expect(await client.text()).toBe('b');
    expect(turns).toEqual([true, true]);
  });

  test('are not allowed to build their response until the client has read the earlier responses', async () => {
    const large = Buffer.alloc(32 * 1024 * 1024, 7);
    let turns = 0;
    const { port } = await startServer(async (_frame, _connection, slot) => {
      await slot.whenNext();
      turns++;
      return [large];
    });
    const client = await TestClient.connect(port);
    client.socket.pause();
    client.send(Buffer.concat(['a', 'b', 'c'].map(framed)));
    const other = await TestClient.connect(port);
    other.send(framed('x'));
    expect((await other.frame()).length).toBe(large.length);
    expect(turns).toBe(2);
    client.socket.resume();
    for (let i = 0; i < 3; i++) expect((await client.frame()).length).toBe(large.length);
    expect(turns).toBe(4);
  });

  test('have their handler notified if the connection closes while they are waiting to respond', async () => {
    const told: unknown[] = [];
    let settled: () => void = () => {};
    const all = new Promise<void>((resolve) => {
      settled = resolve;
    });
    const held = new HeldRequests();
    const { port } = await startServer(async (frame, _connection, slot) => {
      if (frame.toString() === 'first') return held.handler(frame);
      slot.onSent(() => {
        told.push('not sent any more');
        settled();
      });
      told.push(await slot.whenNext());
      return null;
    });
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['first', 'second'].map(framed)));
    await held.started(1);
    client.socket.resetAndDestroy();
    await all;
    await Promise.resolve();
    expect(told.sort()).toEqual([false, 'not sent any more']);
  });
});
