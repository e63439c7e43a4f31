/**
 * Generates open-loop load: it sends one request every `1000 / perSecond` ms without waiting for earlier responses, and
 * measures each latency from the time the request was scheduled. autocannon's `overallRate` is not suitable, because it
 * sends each second's requests in one burst, so the latencies would mostly reflect that burst.
 */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

interface Pace {
  port: number;
  path: string;
  body: string;
  perSecond: number;
  seconds: number;
  connections?: number;
}

/** Returns the latencies in milliseconds of responses with status 200, and the number of other responses. */
export async function paced({ port, path, body, perSecond, seconds, connections = 10 }: Pace) {
  const request = Buffer.from(
    `POST ${path} HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\ncontent-type: application/json\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
  const idle: Socket[] = [];
  const due: number[] = [];
  const dueMsOf = new Map<Socket, number>();
  const latencies: number[] = [];
  let failed = 0;
  const clients = await Promise.all(Array.from({ length: connections }, () => client()));
  const startMs = performance.now();
  const total = perSecond * seconds;
  for (let sent = 0; sent < total;) {
    const nowMs = performance.now();
    for (; sent < total && startMs + (sent * 1000) / perSecond <= nowMs; sent++) {
      due.push(startMs + (sent * 1000) / perSecond);
    }
    send();
    await sleep(startMs + (sent * 1000) / perSecond - performance.now());
  }
  while (latencies.length + failed < total) await sleep(5);
  for (const socket of clients) socket.destroy();
  latencies.sort((a, b) => a - b);
  const at = (share: number) => latencies[Math.min(latencies.length - 1, Math.floor(latencies.length * share))]!;
  return { count: latencies.length, failed, p50: at(0.5), p99: at(0.99), max: latencies.at(-1)! };

  function send() {
    while (due.length > 0 && idle.length > 0) {
      const socket = idle.shift()!;
      dueMsOf.set(socket, due.shift()!);
      socket.write(request);
    }
  }

  async function client() {
    const socket = connect(port, '127.0.0.1').setNoDelay();
    await once(socket, 'connect');
    let response = '';
    socket.on('data', (data) => {
      response += data.toString('latin1');
      const headEnd = response.indexOf('\r\n\r\n');
      const length = Number(/content-length: (\d+)/i.exec(response)?.[1]);
      if (headEnd < 0 || response.length < headEnd + 4 + length) return;
      if (response.startsWith('HTTP/1.1 200 ')) latencies.push(performance.now() - dueMsOf.get(socket)!);
      else failed++;
      response = '';
      idle.push(socket);
      send();
    });
    idle.push(socket);
    return socket;
  }
}
