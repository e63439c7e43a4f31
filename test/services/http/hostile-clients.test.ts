/** Checks that one client cannot deny service to others by exhausting connections, request memory or login attempts. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AdjustableClock } from '../../../src/common/platform/adjustable-clock.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { hasSecondAddress } from '../../support/platform.ts';
import { ALICE, BOB, basic, startSasl } from './logins.ts';
import { metric, startHttp, type TestHttp } from './support.ts';

const OTHER_ADDRESS = '127.0.0.2';
const UPGRADE = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': 13,
  'sec-websocket-key': Buffer.alloc(16).toString('base64'),
};

async function open({ httpPort: port }: TestHttp, localAddress = '127.0.0.1'): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', localAddress }).on('error', () => {});
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket.resume();
}

function head(line: string, headers: Record<string, string | number> = {}): string {
  const lines = Object.entries({ host: 'localhost', ...headers }).map(([name, value]) => `${name}: ${value}\r\n`);
  return `${line} HTTP/1.1\r\n${lines.join('')}\r\n`;
}

/**
 * Sends a request, and returns the status and first chunk of the response. The status is 0 if the connection closes
 * without a response.
 */
function send(socket: Socket, request: string): Promise<{ status: number; text: string }> {
  return new Promise((resolve) => {
    const closed = (): void => resolve({ status: 0, text: '' });
    if (socket.destroyed) return closed();
    const received = (chunk: Buffer): void => {
      const [, status] = /^HTTP\/1.1 (\d+) /.exec(String(chunk)) ?? [];
      if (status === undefined) return;
      socket.off('close', closed).off('data', received);
      resolve({ status: Number(status), text: String(chunk) });
    };
    socket.once('close', closed).on('data', received).write(request);
  });
}

async function get(socket: Socket, path: string, authorization?: string): Promise<number> {
  return (await send(socket, head(`GET ${path}`, authorization === undefined ? {} : { authorization }))).status;
}

function closeOf(socket: Socket): Promise<void> {
  return eventually(() => expect(socket.destroyed).toBe(true));
}

describe('connections', () => {
  test('a client that fills every connection slot with health checks cannot block other clients, even those with the same IP address', async ({
    skip,
  }) => {
    skip(!hasSecondAddress, 'needs 127.0.0.2');
    const http = await startSasl({ 'http.max.connections': '10' });
    const bystander = await open(http, OTHER_ADDRESS);
    expect(await get(bystander, '/health')).toBe(200);
    const flood: Socket[] = [];
    for (let at = 0; at < 20; at++) {
      flood.push(await open(http));
      expect(await get(flood[at]!, '/health')).toBe(200);
    }
    expect(await get(await open(http), '/topics', ALICE)).toBe(200);
    expect(await get(bystander, '/health')).toBe(200);
    await eventually(() => expect(flood.filter(({ destroyed }) => !destroyed)).toHaveLength(8));
  });

  test("one user's streams and WebSockets can occupy 80% of the connection slots without being evicted", async () => {
    const http = await startSasl({ 'http.max.connections': '10' });
    await http.broker.localClient().produce('t', [{ value: Buffer.from('x') }]);
    const streams: Socket[] = [];
    const statuses: number[] = [];
    for (let at = 0; at < 12; at++) {
      streams.push(await open(http));
      const [path, headers] = at < 4 ? ['produce/ws', UPGRADE] : ['stream', {}];
      const request = head(`GET /topics/t/${path}`, { ...headers, authorization: ALICE });
      statuses.push((await send(streams[at]!, request)).status);
    }
    expect(statuses).toEqual([101, 200, 503].flatMap((status) => Array(4).fill(status)));
    expect(await get(await open(http), '/topics/t/stream', BOB)).toBe(200);
    expect(await get(await open(http), '/health')).toBe(200);
    expect(streams.slice(0, 8).filter(({ destroyed }) => destroyed)).toEqual([]);
  });

  test('a WebSocket upgrade that is pipelined behind another request closes the connection', async () => {
    const socket = await open(await startSasl());
    socket.write(head('GET /health') + head('GET /topics/t/produce/ws', UPGRADE));
    await closeOf(socket);
  });

  test('max.connections.per.ip and its overrides apply, including after a dynamic change', async ({ skip }) => {
    skip(!hasSecondAddress, 'needs 127.0.0.2');
    const http = await startHttp({
      'max.connections.per.ip': '1',
      'max.connections.per.ip.overrides': `${OTHER_ADDRESS}:2`,
    });
    const probe = async (address?: string) => get(await open(http, address), '/health');
    expect([await probe(), await probe()]).toEqual([200, 0]);
    expect([await probe(OTHER_ADDRESS), await probe(OTHER_ADDRESS), await probe(OTHER_ADDRESS)]).toEqual([200, 200, 0]);
    const configs = [{ name: 'max.connections.per.ip', configOperation: 0, value: '3' }];
    await (await http.connect()).request(api.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs }],
    });
    await eventually(async () => expect(await probe()).toBe(200));
    expect(await metric(http, 'samsa_http_connections_refused_total')).toBeGreaterThanOrEqual(2);
  });

  test('a connection that exceeds max.connection.creation.rate is delayed and then served', async () => {
    const clock = new StoppedClock();
    const http = await startHttp({ 'max.connection.creation.rate': '1' }, { clock });
    // The rate is measured over at least 10 one-second windows.
    for (let at = 0; at < 10; at++) expect(await get(await open(http), '/health'), `${at}`).toBe(200);
    const sentMs = clock.monotonic();
    let servedMs: number | undefined;
    const status = get(await open(http), '/health').finally(() => (servedMs = clock.monotonic()));
    // Make a round trip on the Kafka port, which takes long enough for the HTTP connection to be served if it were not
    // throttled.
    await (await http.connect()).request(api.metadata, 12, { topics: [] });
    expect(servedMs).toBeUndefined();
    await eventually(async () => {
      await clock.advance(1000);
      expect(servedMs).toBeGreaterThan(sentMs);
    });
    expect(await status).toBe(200);
  });

  test('a connection that has not authenticated within 60 seconds is closed after its next response', async () => {
    const clock = new AdjustableClock();
    const http = await startSasl({}, { clock });
    const prober = await open(http);
    const user = await open(http);
    expect([await get(prober, '/health'), await get(user, '/topics', ALICE)]).toEqual([200, 200]);
    await clock.advance(60_000);
    expect((await send(user, head('GET /health'))).text).toMatch(/connection: keep-alive/i);
    expect(await get(prober, '/health')).toBe(200);
    await closeOf(prober);
  });

  test('pending TLS handshakes are evicted when the listener reaches its connection limit, and time out after 10 seconds', async () => {
    const ca = authority();
    const { cert, key } = ca.issue({ CN: 'broker' });
    const clock = new StoppedClock();
    const settings = {
      'http.listeners': 'https://127.0.0.1:0',
      'http.max.connections': '2',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.certificate.chain': cert.replaceAll('\r', ''),
      'ssl.keystore.key': key,
    };
    const http = await startHttp(settings, { clock });
    const first = await open(http);
    const second = await open(http);
    const secured = connectTls({ port: http.httpPort, host: '127.0.0.1', servername: 'localhost', ca: ca.cert });
    onTestFinished(() => void secured.destroy());
    expect(await get(secured, '/topics')).toBe(200);
    await closeOf(first);
    expect(second.destroyed).toBe(false);
    await clock.advance(10_000);
    await closeOf(second);
    expect(await get(secured, '/topics')).toBe(200);
  });
});

describe('requests that declare a body but never send it', () => {
  function post(authorization: string, length: number, more = {}): string {
    return head('POST /produce', {
      authorization,
      'content-type': 'application/json',
      'content-length': length,
      ...more,
    });
  }

  function produce(authorization: string, valueBytes: number): string {
    const body = JSON.stringify({ topic: 't', value: 'x'.repeat(valueBytes) });
    return post(authorization, body.length) + body;
  }

  /**
   * Resolves once at least one request has been rejected, which shows that alice has used up her share of the limit.
   */
  async function stall(http: TestHttp, count: number, length: number): Promise<void> {
    const sockets = await Promise.all(Array.from({ length: count }, () => open(http)));
    expect((await Promise.race(sockets.map((socket) => send(socket, post(ALICE, length))))).status).toBe(503);
  }

  test('do not use up the memory needed by other users or by small requests from the same user', async () => {
    const http = await startSasl({}, { clock: new StoppedClock() });
    await stall(http, 17, 4 * 1024 * 1024);
    expect((await send(await open(http), produce(BOB, 500_000))).status).toBe(200);
    expect((await send(await open(http), produce(ALICE, 100))).status).toBe(200);
  });

  test('cannot occupy all http.max.in.flight.requests slots, so other users are still served', async () => {
    const http = await startSasl({ 'http.max.in.flight.requests': '10' }, { clock: new StoppedClock() });
    await stall(http, 11, 100);
    expect(await get(await open(http), '/topics', BOB)).toBe(200);
  });
});

describe('while an address has 64 failed logins pending', () => {
  async function saturated() {
    const clock = new StoppedClock();
    const lines: string[] = [];
    const http = await startSasl({}, { clock, logger: linesLogger(lines) });
    const established = await open(http);
    expect(await get(established, '/topics', ALICE)).toBe(200);
    const sockets = await Promise.all(Array.from({ length: 65 }, () => open(http)));
    const guesses = sockets.map((socket) => get(socket, '/topics', basic('alice', 'wrong')));
    expect(await Promise.race(guesses)).toBe(503);
    // Disconnecting does not shorten the delay that follows a failed login.
    for (const socket of sockets) socket.destroy();
    return { http, clock, lines, established };
  }

  test('correct and incorrect passwords get the same response on every API, and each attempt is counted', async () => {
    const { http, clock, lines } = await saturated();
    const requests = [
      ...['/topics', '/v3/clusters', '/subjects', '/'].map((path) => [path, {}] as const),
      ['/topics/t/produce/ws', UPGRADE] as const,
    ];
    for (const [path, headers] of requests) {
      for (const authorization of [ALICE, basic('alice', 'wrong')]) {
        const { status } = await send(await open(http), head(`GET ${path}`, { ...headers, authorization }));
        expect(status, path).toBe(503);
      }
    }
    await clock.advance(20);
    await eventually(async () => {
      await clock.advance(20);
      expect(lines.filter((line) => line.startsWith('HTTP authentication failed'))).toHaveLength(64);
    });
    expect(lines.filter((line) => line.includes('rejected without a credential check'))).toHaveLength(1);
    const metrics = await (await fetch(`${http.url}/metrics`, { headers: { authorization: ALICE } })).text();
    expect(metrics).toContain('samsa_http_failed_authentication_total{reason="invalid"} 64\n');
    expect(metrics).toContain('samsa_http_failed_authentication_total{reason="throttled"} 11\n');
  });

  test('other addresses can log in, and an authenticated connection keeps working until its credentials change', async ({
    skip,
  }) => {
    skip(!hasSecondAddress, 'needs 127.0.0.2');
    const { http, established } = await saturated();
    expect(await get(await open(http, OTHER_ADDRESS), '/topics', ALICE)).toBe(200);
    expect(await get(established, '/topics', ALICE)).toBe(200);
    expect(await get(established, '/topics', basic('alice', 'wrong'))).toBe(503);
    expect(await get(established, '/topics', ALICE)).toBe(503);
  });
});
