import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { AdjustableClock } from '../../../src/common/platform/adjustable-clock.ts';
import { startHttp } from './support.ts';

const MINUTE_MS = 60_000;

async function begin(path: string): Promise<{ socket: Socket; clock: AdjustableClock }> {
  const clock = new AdjustableClock();
  const http = await startHttp({}, { clock });
  await http.call('POST', '/topics', { name: 't' });
  const cluster = (await http.call('GET', '/v3/clusters')).body.data[0].cluster_id;
  const socket = connect(http.httpPort, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  const head = ['host: x', 'content-type: application/json', 'transfer-encoding: chunked', 'expect: 100-continue'];
  socket.write(`POST ${path.replace(':cluster', cluster)} HTTP/1.1\r\n${head.join('\r\n')}\r\n\r\n`);
  // The 100 Continue response shows that the server has read the headers.
  expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1.1 100 /);
  return { socket, clock };
}

test('an incomplete body is rejected after 30 seconds', async () => {
  const { socket, clock } = await begin('/produce');
  let text = '';
  socket.on('data', (piece) => {
    text += piece;
  });
  const closed = once(socket, 'close');
  socket.write('1\r\n{\r\n');
  await clock.advance(MINUTE_MS / 4);
  expect(text).toBe('');
  await clock.advance(MINUTE_MS / 2);
  await closed;
  expect(text).toMatch(/^HTTP\/1.1 408 /);
});

test('a REST Proxy record stream stays open as long as records keep arriving', async () => {
  const { socket, clock } = await begin('/v3/clusters/:cluster/topics/t/records');
  const record = '{"value":{"type":"STRING","data":"x"}}';
  for (let minutes = 0; minutes < 3; minutes++) {
    socket.write(`${record.length.toString(16)}\r\n${record}\r\n`);
    let text = '';
    while (!text.includes(`"offset":${minutes},`)) text += (await once(socket, 'data'))[0];
    await clock.advance(MINUTE_MS);
  }
});
