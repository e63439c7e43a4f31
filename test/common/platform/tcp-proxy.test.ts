import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { TcpProxy } from '../../../src/common/platform/network/tcp-proxy.ts';

const host = '127.0.0.1';

test('a connection ends even if the client writes after the server has closed it', async () => {
  const server = createServer((socket) => socket.end('bye')).listen(0, host);
  await once(server, 'listening');
  const proxy = new TcpProxy({ host, port: 0 }, { host, port: Object(server.address()).port });
  await proxy.open();
  onTestFinished(async () => {
    await proxy.close();
    server.close();
  });

  const client = connect({ host, port: proxy.port, allowHalfOpen: true }).on('error', () => {});
  const [[response]] = await Promise.all([once(client, 'data'), once(client, 'end')]);
  client.end('another request');

  expect(String(response)).toBe('bye');
  await expect.poll(() => proxy.connections, { timeout: 10_000 }).toBe(0);
});
