import { expect, test, vi } from 'vitest';
import { READ_BYTES, RequestMemory } from '../../../src/broker/network/request-memory.ts';
import type { FrameHandler } from '../../../src/common/net/connection.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { nextIteration } from '../../../src/common/platform/real-time.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { framed, HeldRequests, plaintext, startServer, TestClient } from './support.ts';

test('connections that are waiting for request memory are eventually served, even if the connections ahead of them send nothing', async () => {
  const limitBytes = 3 * READ_BYTES;
  const memory = new RequestMemory({ limitBytes, overdraftLimitBytes: limitBytes, clock: new SystemClock() });
  const granted: number[] = [];
  memory.take('a', limitBytes);
  for (let waiter = 0; waiter < 5; waiter++) {
    memory.wait({ client: 'a', missingBytes: 0, memoryGranted: () => void granted.push(waiter) });
  }
  expect(granted).toEqual([]);
  memory.release('a', limitBytes, 0);
  expect(granted).toEqual([0, 1, 2]);
  await nextIteration();
  expect(granted).toEqual([0, 1, 2, 3, 4]);
});

test('many releases in one event loop iteration do not each check every waiting connection', async () => {
  const memory = new RequestMemory({ limitBytes: 1000, overdraftLimitBytes: 1000, clock: new SystemClock() });
  const memoryGranted = vi.fn();
  const missingBytes = vi.fn(() => 0);
  memory.take('a', 2000);
  memory.wait({
    client: 'a',
    get missingBytes() {
      return missingBytes();
    },
    memoryGranted,
  });

  missingBytes.mockClear();
  for (let count = 0; count < 100; count++) memory.release('a', 20, 0);
  expect(missingBytes).toHaveBeenCalledOnce();
  await nextIteration();
  expect(memoryGranted).toHaveBeenCalledOnce();
});

test.each([
  ['another principal', 0, 'User:alice'],
  ['a broker with the same principal', 1, 'User:mallory'],
])('a client that has used up its share of the request memory does not delay %s', async (_, listener, principal) => {
  const held = new HeldRequests();
  const handler: FrameHandler = (frame, connection) => {
    if (frame.length < 100) connection.admit(frame.toString());
    return frame[0] === 0 ? held.handler(frame) : [Buffer.from('done')];
  };
  const limits = { queuedMaxRequestBytes: 25_000_000, socketRequestMaxBytes: 3_000_000 };
  const listeners = [plaintext, { ...plaintext, name: 'BROKERS', isOnlyForBrokers: true }];
  // The clock is frozen, so stalled requests do not time out.
  const { bound, server } = await startServer(handler, { limits, listeners, clock: new StoppedClock() });
  const connect = async (index: number, name: string): Promise<TestClient> => {
    const client = await TestClient.connect(bound[index]!.port);
    client.send(framed(name));
    await client.text();
    return client;
  };
  // These requests never complete, so one of them keeps holding the extra memory that a large request may use beyond
  // the limit.
  for (let i = 0; i < 12; i++) (await connect(0, 'User:mallory')).send(framed(Buffer.alloc(2_900_000)));
  while (server.queuedRequestBytes < 20_000_000) await nextIteration();
  const other = await connect(listener, principal);
  for (let i = 0; i < 3; i++) {
    other.send(framed(Buffer.alloc(2_900_000, 1)));
    expect(await other.text()).toBe('done');
  }
});
