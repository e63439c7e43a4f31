import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MAX_UNFINISHED, watchPipelined } from '../../../src/services/http/server/pipelined.ts';
import { eventually } from '../../support/eventually.ts';
import { HTTP_NEVER_MS } from '../../support/timeouts.ts';
import { LONG_WAITS, metric, startHttp, type TestHttp } from './support.ts';

const REQUESTS = 8;

function asked(path: string): string {
  return `GET ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n`;
}

/** Pipelines many requests on one connection, and disconnects when `areUnderWay` resolves. */
async function hangUp({ httpPort }: TestHttp, path: string, areUnderWay: () => Promise<void>): Promise<void> {
  const socket = connect(httpPort, '127.0.0.1');
  await once(socket, 'connect');
  socket.write(asked(path).repeat(REQUESTS));
  await eventually(areUnderWay);
  socket.destroy();
}

describe('pipelined requests that are still pending when their connection closes', () => {
  test('release their request slots', async () => {
    const http = await startHttp(LONG_WAITS);
    await http.call('POST', '/topics', { name: 't' });
    // The count includes the metrics request itself.
    const inFlight = (count: number) => async () =>
      expect(await metric(http, 'samsa_http_in_flight_requests')).toBe(count + 1);
    await hangUp(http, `/consume?topic=t&wait=${HTTP_NEVER_MS}`, inFlight(REQUESTS));
    await eventually(inFlight(0));
    expect(await metric(http, 'samsa_http_in_flight_bytes')).toBe(0);
  });

  test('have their event streams closed, and at most one of those streams is open at any time', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't' });
    await http.call('POST', '/produce', { topic: 't', value: 'x'.repeat(1_000_000) });
    const streams = (open: number, waiting: number) => async () => {
      expect(await metric(http, 'samsa_http_streams')).toBe(open);
      expect(await metric(http, 'samsa_http_in_flight_requests')).toBe(waiting + 1);
    };
    await hangUp(http, '/topics/t/stream?offset=earliest', streams(1, REQUESTS - 1));
    await eventually(streams(0, 0));
  });
});

test('one connection cannot use up all request slots, because only a few pipelined requests may be queued behind an endless stream', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't' });
  const socket = connect(http.httpPort, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.write(asked('/topics/t/stream') + asked('/topics').repeat(500));
  await Promise.race([once(socket, 'close'), once(socket, 'data')]);
  await eventually(async () => expect(await metric(http, 'samsa_http_in_flight_requests')).toBeLessThan(50));
});

test('a malformed HTTP request does not affect the response to the preceding request', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't' });
  const socket = connect(http.httpPort, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.write(asked('/topics/t/stream'));
  let text = String((await once(socket, 'data'))[0]);
  socket.on('data', (piece) => {
    text += piece;
  });
  socket.write('nonsense\r\n\r\n');
  await once(socket, 'close');
  expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200']);
});

test('an event stream that is pipelined behind another request starts after that response', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't' });
  const socket = connect(http.httpPort, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  let text = '';
  socket.on('data', (piece) => {
    text += piece;
  });
  socket.write(asked('/consume?topic=t&wait=200') + asked('/topics/t/stream'));
  await eventually(async () => expect(text).toMatch(/application\/json.*text\/event-stream/s));
});

test('no further requests are parsed or served on a connection that was closed for excessive pipelining', async () => {
  let served = 0;
  const server = createServer(() => void served++);
  watchPipelined(server, new TimeBudget(new SystemClock()));
  let parsed = 0;
  server.on('request', () => void parsed++);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  socket.write(asked('/').repeat(1000));
  await once(socket, 'close');
  expect(served).toBeLessThan(50);
  expect(parsed).toBe(MAX_UNFINISHED + 1);
});
