import { createServer } from 'node:net';
import { describe, expect, test } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { echo, framed, HeldRequests, plaintext, startServer, TestClient } from './support.ts';

describe('listeners', () => {
  test('each have their own port and name', async () => {
    const { bound } = await startServer((_, connection) => [Buffer.from(connection.listenerName)], {
      listeners: [plaintext, { ...plaintext, name: 'CONTROLLER' }],
    });
    expect(new Set(bound.map(({ port }) => port)).size).toBe(2);
    for (const { port, name } of bound) {
      const client = await TestClient.connect(port);
      client.send(framed(''));
      expect(await client.text()).toBe(name);
    }
  });

  test("on an IPv6 address report client addresses in Java's format", async () => {
    const { port } = await startServer((_, connection) => [Buffer.from(connection.clientHost)], {
      listeners: [{ ...plaintext, host: '::1' }],
    });
    const client = await TestClient.connect(port, '::1');
    client.send(framed(''));
    expect(await client.text()).toBe('0:0:0:0:0:0:0:1');
  });

  test.each(['', null])('without a host (%j) bind all IPv4 and IPv6 addresses', async (host) => {
    const { port } = await startServer((_, connection) => [Buffer.from(connection.clientHost)], {
      listeners: [{ ...plaintext, host }],
    });
    for (const [address, shown] of [
      ['127.0.0.1', '127.0.0.1'],
      ['::1', '0:0:0:0:0:0:0:1'],
    ] as const) {
      const client = await TestClient.connect(port, address);
      client.send(framed(''));
      expect(await client.text()).toBe(shown);
    }
  });

  test('on localhost are reachable by that name', async () => {
    const { port } = await startServer(echo, { listeners: [{ ...plaintext, host: 'localhost' }] });
    const client = await TestClient.connect(port, 'localhost');
    client.send(framed('hello'));
    expect(await client.text()).toBe('hello');
  });

  test('fail startup with a clear error if the port is in use, and leave no port open', async () => {
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
    const address = taken.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    const port = await freePort();
    const listeners = [
      { ...plaintext, port },
      { ...plaintext, name: 'SECOND', port: address.port },
    ];
    await expect(startServer(echo, { listeners })).rejects.toThrow(
      `listener SECOND://127.0.0.1:${address.port}: the port is in use; stop the process using it, or choose another in \`listeners\``,
    );
    await expect(TestClient.connect(port)).rejects.toThrow('ECONNREFUSED');
    await new Promise((resolve) => taken.close(resolve));
  });

  test('fail startup with a clear error if the host is not a local address', async () => {
    const listeners = [{ ...plaintext, host: '192.0.2.77' }];
    await expect(startServer(echo, { listeners })).rejects.toThrow('the host is not an address of this machine');
  });

  test('fail startup with a clear error if the host name cannot be resolved, whether or not a DNS server is available', async () => {
    const listeners = [{ ...plaintext, host: 'kafka.invalid' }];
    await expect(startServer(echo, { listeners })).rejects.toThrow('the host cannot be resolved');
  });
});

describe('stop()', () => {
  test('completes accepted requests, stops reading, and closes the connections', async () => {
    const held = new HeldRequests();
    const { port, server } = await startServer(held.handler, {
      limits: { maxInFlightPerConnection: { requests: 1, bytes: 1_000_000 } },
    });
    const busy = await TestClient.connect(port);
    const idle = await TestClient.connect(port);
    // Request `b` is received in full but has to wait for request `a`. The third request is never completed.
    busy.send(Buffer.concat([framed('a'), framed('b'), framed('third').subarray(0, 6)]));
    await held.started(1);
    const stopped = server.stop(60_000);
    await idle.closed;
    await expect(TestClient.connect(port)).rejects.toThrow('ECONNREFUSED');
    busy.send(framed('later'));
    held.response('a');
    expect(await busy.text()).toBe('response to a');
    await held.started(2);
    held.response('b');
    expect(await busy.text()).toBe('response to b');
    await busy.closed;
    await stopped;
    expect(held.bodies).toEqual(['a', 'b']);
    expect(server.connectionCount).toBe(0);
  });

  test('sends a large response in full to a slow client', async () => {
    const response = Buffer.alloc(20_000_000, 9);
    const { port, server } = await startServer(() => [response]);
    const client = await TestClient.connect(port);
    client.socket.pause();
    client.send(framed('big'));
    while (server.queuedRequestBytes > 0 || client.socket.bytesRead === 0) {
      await new Promise((resolve) => setImmediate(resolve));
      client.socket.read(0);
    }
    const stopped = server.stop(60_000);
    client.socket.resume();
    expect((await client.frame()).equals(response)).toBe(true);
    await stopped;
  });

  test('closes connections with unfinished requests after the grace period', async () => {
    const clock = new SimulatedClock();
    const held = new HeldRequests();
    const { port, server, warnings } = await startServer(held.handler, { clock });
    const client = await TestClient.connect(port);
    client.send(framed('stuck'));
    await held.started(1);
    const stopped = server.stop(3_000);
    await clock.advance(2_999);
    expect(server.connectionCount).toBe(1);
    await clock.advance(1);
    await stopped;
    await client.closed;
    expect(warnings()).toEqual(['closed connections that still had in-flight requests at shutdown']);
    held.response('stuck');
  });

  test('on one listener does not affect the others', async () => {
    const { bound, server } = await startServer(echo, { listeners: [plaintext, { ...plaintext, name: 'OTHER' }] });
    const [stopping, other] = await Promise.all(bound.map(({ port }) => TestClient.connect(port)));
    await server.stop(60_000, ['PLAINTEXT']);
    await stopping!.closed;
    await expect(TestClient.connect(bound[0]!.port)).rejects.toThrow('ECONNREFUSED');
    for (const client of [other!, await TestClient.connect(bound[1]!.port)]) {
      client.send(framed('still here'));
      expect(await client.text()).toBe('still here');
    }
    await server.stop(60_000);
    await other!.closed;
    expect(server.connectionCount).toBe(0);
  });

  test('is idempotent', async () => {
    const { server } = await startServer(echo);
    await Promise.all([server.stop(0), server.stop(1000)]);
    await server.stop(0);
  });
});

describe('closing a connection', () => {
  test('calls each onClose listener once, including listeners that are added after the connection has closed', async () => {
    const calls: string[] = [];
    let closed = (): void => {};
    const told = new Promise<void>((resolve) => {
      closed = resolve;
    });
    const { port } = await startServer((_, connection) => {
      connection.onClose(() => {
        calls.push('first');
        connection.onClose(() => {
          calls.push('late');
          closed();
        });
      });
      const takeBack = connection.onClose(() => calls.push('taken back'));
      takeBack();
      return null;
    });
    const client = await TestClient.connect(port);
    client.send(framed(''));
    client.socket.end();
    await told;
    await client.closed;
    expect(calls).toEqual(['first', 'late']);
  });

  test('from within a handler sends the earlier responses first', async () => {
    const { port } = await startServer((frame, connection) => {
      if (frame.toString() !== 'quit') return [frame];
      connection.close('the client asked for it');
      return null;
    });
    const client = await TestClient.connect(port);
    client.send(Buffer.concat(['a', 'quit', 'b'].map(framed)));
    expect(await client.text()).toBe('a');
    await expect(client.frame()).rejects.toThrow('closed');
  });

  test('with pending responses does not affect other connections', async () => {
    const held = new HeldRequests();
    const { port } = await startServer(held.handler);
    const leaving = await TestClient.connect(port);
    const staying = await TestClient.connect(port);
    leaving.send(framed('leaving'));
    await held.started(1);
    staying.send(framed('staying'));
    await held.started(2);
    leaving.socket.resetAndDestroy();
    await leaving.closed;
    held.response('leaving');
    held.response('staying');
    expect(await staying.text()).toBe('response to staying');
  });
});
