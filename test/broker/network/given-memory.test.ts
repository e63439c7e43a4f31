import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import type { Socket } from '../../../src/common/platform/network/network.ts';
import { readInto } from '../../../src/common/platform/network/onread.ts';
import { echo, framed, networks, startServer, TestClient } from './support.ts';

test.each(networks)('data can be read from an accepted connection (Node $node)', async ({ network, hasInternals }) => {
  let accept = (_: Socket): void => {};
  const accepted = new Promise<Socket>((resolve) => (accept = resolve));
  const listening = await network.listen({
    host: '127.0.0.1',
    port: 0,
    pauseOnConnect: true,
    onConnection: (socket) => accept(socket),
    onError: (error) => expect.unreachable(error.message),
  });
  const client = await TestClient.connect(listening.port);
  const memory = Buffer.alloc(64 * 1024);
  const chunks: Buffer[] = [];
  const buffers = new Set<boolean>();
  const socket = readInto(await accepted, {
    readBuffer: () => memory,
    received(bytes, buffer) {
      buffers.add(buffer === memory);
      chunks.push(Buffer.from(buffer.subarray(0, bytes)));
    },
  });
  const ended = once(socket, 'end');
  client.socket.end('request '.repeat(20_000));
  await ended;
  expect(Buffer.concat(chunks).toString()).toBe('request '.repeat(20_000));
  // Allocating a buffer per read can be avoided only with Node's undocumented internals.
  expect([...buffers]).toEqual([hasInternals]);
  // The write side stays open, and the server is notified once both sides have closed.
  socket.end('answer');
  await client.closed;
  await listening.close();
});

test.each(networks)('responses are sent in request order (Node $node)', async ({ network }) => {
  const { port } = await startServer(echo, { network });
  const client = await TestClient.connect(port);
  onTestFinished(() => void client.socket.destroy());
  const requests = Array.from({ length: 50 }, (_, i) => String(i).repeat(i * 1_000 + 1));
  client.send(Buffer.concat(requests.map(framed)));
  for (const request of requests) expect(await client.text()).toBe(request);
});
