import { connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Admission } from '../../../src/services/http/server/admission.ts';
import { eventually } from '../../support/eventually.ts';
import { startHttp } from './support.ts';

const MIB = 1024 * 1024;

test("a client's unread responses are limited, and do not affect other clients", () => {
  const admission = new Admission({ requests: 100, bytes: 64 * MIB });
  const first = admission.admit('a', 0);
  const second = admission.admit('a', 0);
  expect(first.sending(200 * MIB)).toBe(true);
  expect(second.sending(MIB)).toBe(false);
  expect(second.sending(1000)).toBe(true);
  expect(() => admission.admit('a', 0)).toThrow('too many unread responses');
  expect(admission.admit('b', 4 * MIB).sending(10 * MIB)).toBe(true);
  first.release();
  expect(admission.admit('a', 0).sending(MIB)).toBe(true);
});

test('a client that leaves too many responses unread is refused or disconnected, and then recovers', async () => {
  const http = await startHttp({ 'http.max.in.flight.requests': '100000' });
  const { httpPort } = http;
  await http.call('POST', '/produce', { topic: 'orders', value: 'v' });
  const get = (path: string) => fetch(`http://127.0.0.1:${httpPort}${path}`);
  const { byteLength } = await (await get('/docs')).arrayBuffer();
  expect(byteLength).toBeGreaterThan(32 * 1024);
  const sockets: Socket[] = [];
  let text = '';
  while (!text.includes('too many unread responses') && !sockets.some(({ destroyed }) => destroyed)) {
    expect(sockets.length * 30 * byteLength).toBeLessThan(200 * MIB);
    const socket = connect(httpPort, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    sockets.push(socket);
    // The responses queue behind a stream, so that the kernel's buffers take none of them.
    const paths = ['/topics/orders/stream', ...Array(30).fill('/docs')];
    socket.write(paths.map((path) => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`).join(''));
    await new Promise((resolve) => socket.on('data', resolve).on('close', resolve));
    text = await (await get('/topics')).text();
  }
  for (const socket of sockets) socket.destroy();
  await eventually(async () => expect((await get('/topics')).status).toBe(200));
});
