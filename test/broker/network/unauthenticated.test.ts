import { describe, expect, test } from 'vitest';
import type { FrameHandler, ListenerConfig } from '../../../src/common/net/connection.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { framed, plaintext, startServer, TestClient } from './support.ts';

const MIB = 1024 * 1024;
const saslListener: ListenerConfig = {
  ...plaintext,
  name: 'SASL',
  securityProtocol: 'SASL_PLAINTEXT',
  unauthenticatedFrameMaxBytes: MIB / 2,
};

/**
 * Echoes requests. A request that starts with `login` authenticates the connection immediately. The request `later`
 * authenticates it only once the response is ready.
 */
const loginHandler: FrameHandler = (frame, connection) => {
  const response = [Buffer.from(frame)];
  const text = frame.length < 100 ? frame.toString() : '';
  if (text.startsWith('login')) connection.admit();
  if (!text.endsWith('later')) return response;
  return new Promise((resolve) =>
    setImmediate(() => {
      if (text === 'later') connection.admit();
      resolve(response);
    }),
  );
};

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}

async function echoes(client: TestClient, body: Buffer | string): Promise<void> {
  client.send(framed(body));
  expect((await client.frame()).equals(Buffer.from(body))).toBe(true);
}

describe('unauthenticated clients', () => {
  test('do not prevent others from being served or from authenticating', { tags: 'long' }, async () => {
    const { server, bound, port, warnings } = await startServer(loginHandler, { listeners: [plaintext, saslListener] });
    const known = await TestClient.connect(port);
    await echoes(known, 'before');
    const part = framed(Buffer.alloc(MIB / 2)).subarray(0, MIB / 2 - 5000);
    const others = await Promise.all(Array.from({ length: 300 }, () => TestClient.connect(bound[1]!.port)));
    for (const other of others) other.send(part);
    await Promise.race(others.map(({ closed }) => closed));
    const newcomer = await TestClient.connect(bound[1]!.port);
    await echoes(newcomer, 'login');
    for (let round = 0; round < 5; round++) {
      await echoes(known, Buffer.alloc(100_000, round));
      await echoes(newcomer, Buffer.alloc(MIB, round));
    }
    // The clients sent 150 MiB in total. It takes 32 clients to reach the memory limit, and the last read from each may
    // go over the limit.
    await until(() => server.connectionCount < 50);
    expect(server.queuedRequestBytes).toBeLessThan(16 * MIB + 32 * 64 * 1024);
    expect(new Set(warnings())).toEqual(
      new Set(['closing connection: 16777216 bytes of requests from unauthenticated clients are already queued']),
    );
    for (const other of others) other.socket.destroy();
    newcomer.socket.destroy();
    await until(() => server.connectionCount === 1);
    expect(server.queuedRequestBytes).toBe(0);
  });

  test.each(['login', 'login, answered later', 'later'])(
    'can pipeline requests after the authentication request %j',
    async (login) => {
      const { server, port } = await startServer(loginHandler, { listeners: [saslListener] });
      const client = await TestClient.connect(port);
      const rest = framed(Buffer.alloc(MIB / 4, 7));
      client.send(Buffer.concat([framed(login), framed('more'), rest.subarray(0, 50_000)]));
      expect(await client.text()).toBe(login);
      expect(await client.text()).toBe('more');
      await until(() => server.queuedRequestBytes === 50_000);
      client.send(rest.subarray(50_000));
      expect((await client.frame()).length).toBe(MIB / 4);
      expect(server.queuedRequestBytes).toBe(0);
    },
  );

  test('are disconnected after a minute', async () => {
    const clock = new SimulatedClock();
    const { port, warnings } = await startServer(loginHandler, { listeners: [saslListener], clock });
    const client = await TestClient.connect(port);
    const known = await TestClient.connect(port);
    await echoes(client, 'not a login');
    await echoes(known, 'login');
    await clock.advance(59_999);
    await echoes(client, 'still here');
    await clock.advance(1);
    await client.closed;
    expect(warnings()).toEqual(['closing connection: the client has not authenticated within 60000 ms']);
    await echoes(known, 'still here');
  });
});
