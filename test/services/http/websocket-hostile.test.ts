import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { request } from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import {
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
} from '../../../protocol/schema/69-consumer-group-describe.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { PacedClock } from '../../../src/common/platform/paced-clock.ts';
import { nextIteration } from '../../../src/common/platform/real-time.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { ENDLESS_SESSIONS, metric, sharedHttp, startHttp as startOwnHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

/**
 * Starts a server with short heartbeat intervals and a paced clock. The paced clock is needed because the clients run
 * in this process and cannot respond to pings while the process is stalled.
 */
function startBeating(): Promise<TestHttp> {
  const clock = new PacedClock(new SystemClock());
  return startHttp({ ...ENDLESS_SESSIONS, 'http.stream.heartbeat.ms': '200' }, { clock });
}

/** A client that responds to neither pings nor close frames. */
async function silent(url: string): Promise<Socket> {
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
  };
  const asked = request(url, { headers, agent: false });
  asked.end();
  const [, socket] = (await once(asked, 'upgrade')) as [unknown, Socket];
  onTestFinished(() => void socket.destroy());
  return socket;
}

/** Builds a client frame with an all-zero mask. */
function frame(opcode: number, payload: Buffer, announcedBytes = payload.length): Buffer {
  const head = Buffer.alloc(14);
  head[0] = opcode;
  head[1] = 0x80 | 127;
  head.writeBigUInt64BE(BigInt(announcedBytes), 2);
  return Buffer.concat([head, payload]);
}

async function membersOf({ broker }: TestHttp, groupId: string): Promise<number> {
  const client = broker.localClient();
  const { groups } = await client.request([consumerGroupDescribeRequest, consumerGroupDescribeResponse], 1, {
    groupIds: [groupId],
  });
  await client.close();
  return groups[0]!.members.length;
}

describe('a client that disappears without closing its connection', { tags: 'long' }, () => {
  test('is disconnected and removed from its group', async () => {
    const http = await startBeating();
    await http.call('POST', '/topics', { name: 't' });
    const client = await Client.open(`${http.url}/topics/t/consume/ws?group=g`);
    await client.until(({ type }) => type === 'assigned');
    expect(await membersOf(http, 'g')).toBe(1);
    // While its socket is paused, the client receives neither pings nor the close frame.
    client.socket.pause();
    await eventually(async () => expect(await membersOf(http, 'g')).toBe(0));
    expect(await metric(http, 'samsa_http_websockets')).toBe(0);
  });

  test('is also disconnected if it is a producer', async () => {
    const http = await startBeating();
    await http.call('POST', '/topics', { name: 't' });
    const socket = await silent(`${http.url}/topics/t/produce/ws`);
    socket.resume();
    await once(socket, 'close');
  });
});

test('an idle client that responds to pings stays connected', { tags: 'long' }, async () => {
  const { call, url } = await startBeating();
  await call('POST', '/topics', { name: 't' });
  const client = await Client.consume(`${url}/topics/t/consume/ws`);
  for (let beats = 0; beats < 6; beats++) await once(client.socket, 'ping');
  expect(client.socket.readyState).toBe(WebSocket.OPEN);
});

test('a slow client that does not respond to pings stays connected as long as it keeps reading data', {
  tags: 'long',
}, async () => {
  const clock = new StoppedClock();
  const { call, url } = await startHttp({ 'http.stream.heartbeat.ms': '250' }, { clock });
  await call('POST', '/topics', { name: 't', partitions: 1 });
  const value = 'x'.repeat(500_000);
  for (let sent = 0; sent < 40; sent += 4) {
    await call('POST', '/produce', { topic: 't', records: Array.from({ length: 4 }, () => ({ value })) });
  }
  const accepted: Socket[] = [];
  const onAccepted = (message: unknown): void => void accepted.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', onAccepted);
  onTestFinished(() => void unsubscribe('net.server.socket', onAccepted));
  const socket = await silent(`${url}/topics/t/consume/ws?offset=earliest`);
  socket.write(frame(0x81, Buffer.from('{"type":"permit","count":40}')));
  const serverEnd = accepted.find(({ remotePort }) => remotePort === socket.localPort)!;
  const sentBytes = () => serverEnd.bytesWritten - serverEnd.writableLength;
  // Between consecutive heartbeats, the client reads just enough data for the server to be able to send more.
  for (let beats = 0; beats < 4; beats++) {
    while (serverEnd.writableLength === 0) await nextIteration();
    const before = sentBytes();
    await clock.advance(250);
    expect(serverEnd.destroyed).toBe(false);
    while (sentBytes() === before) {
      socket.read();
      await nextIteration();
    }
  }
});

test('shutdown does not wait for a client that never completes the close handshake', { tags: 'long' }, async () => {
  const { call, url, http } = await startOwnHttp({ 'http.stream.heartbeat.ms': String(NEVER_MS) });
  await call('POST', '/topics', { name: 't' });
  const socket = await silent(`${url}/topics/t/consume/ws`);
  // Use fake timers, because the `ws` library would otherwise close the connection itself after 30 s. Samsa's clock is
  // not affected.
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await Promise.all([http.stop(), once(socket.resume(), 'close')]);
});

describe('frames count towards http.max.in.flight.bytes', { tags: 'long' }, () => {
  const settings = { 'http.max.in.flight.bytes': '200000', 'http.request.max.bytes': '150000' };

  test('a client whose incomplete frame exceeds the limit is disconnected, and its memory is released', {
    tags: 'long',
  }, async () => {
    const http = await startHttp(settings);
    await http.call('POST', '/topics', { name: 't' });
    const address = `${http.url}/topics/t/produce/ws`;
    const part = frame(0x82, Buffer.alloc(140_000), 150_000);
    const closed: number[] = [];
    const sockets = await Promise.all(Array.from({ length: 6 }, () => silent(address)));
    sockets.forEach((socket, at) => {
      socket.resume();
      socket.once('close', () => closed.push(at));
      socket.write(part);
    });
    await eventually(() => expect(closed.length).toBeGreaterThan(0));
    expect(closed.length).toBeLessThan(sockets.length);
    expect(await metric(http, 'samsa_http_in_flight_bytes')).toBeLessThanOrEqual(200_000);
    for (const socket of sockets) socket.destroy();
    await eventually(async () => expect(await metric(http, 'samsa_http_in_flight_bytes')).toBe(0));
  });

  test('a record that exceeds the limit is rejected, but only after the earlier records have been written and their responses sent', async () => {
    let go = (): void => {};
    const gate = new Promise<void>((resolve) => (go = resolve));
    const onClient = (client: LocalClient): void => {
      const produce = client.produce.bind(client);
      client.produce = async (...given) => gate.then(() => produce(...given));
    };
    // A single client may use 80% of this limit, which is 200,000 bytes.
    const http = await startHttp({ ...settings, 'http.max.in.flight.bytes': '250000' }, { onClient });
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    const client = await Client.open(`${http.url}/topics/t/produce/ws`);
    const value = 'x'.repeat(60_000);
    // One frame is being written while the others are queued. The server stops reading once their total size reaches
    // `http.request.max.bytes`.
    client.send(...Array.from({ length: 4 }, (_, id) => ({ id, value })));
    await eventually(async () => expect(await metric(http, 'samsa_http_in_flight_bytes')).toBeGreaterThan(180_000));
    go();
    expect(await client.next(4)).toMatchObject([
      { id: 0, offset: 0 },
      { id: 1, offset: 1 },
      { id: 2, offset: 2 },
      { id: 3, problem: { status: 503, error: 'BROKER_NOT_AVAILABLE' } },
    ]);
    expect(await metric(http, 'samsa_http_in_flight_bytes')).toBe(0);
    client.send({ id: 'again', value });
    expect((await client.next())[0]).toMatchObject({ id: 'again', offset: 3 });
  });
});

test('the memory used by a ping is released once the pong is sent, even during a flood of pings', {
  tags: 'long',
}, async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't' });
  const client = await Client.consume(`${http.url}/topics/t/consume/ws`);
  for (let sent = 0; sent < 1000; sent++) {
    client.socket.ping('x'.repeat(125));
    await once(client.socket, 'pong');
  }
  expect(await metric(http, 'samsa_http_in_flight_bytes')).toBe(0);
});
