import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { authority } from '../../support/certificates.ts';
import { metric, startHttp, type TestHttp } from './support.ts';

/** The upgrade headers that Java's HttpClient sends with its first request to an `http://` address. */
const H2C =
  'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA\r\n';

async function open({ httpPort }: TestHttp): Promise<Socket> {
  const socket = connect(httpPort, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket;
}

/** Reads the status and JSON body of one response that has a Content-Length. */
async function response(socket: Socket): Promise<{ status: number; body: unknown }> {
  let text = '';
  for (;;) {
    const end = text.indexOf('\r\n\r\n');
    const length = Number(/^content-length: (\d+)/im.exec(text)?.[1]);
    if (end >= 0 && text.length >= end + 4 + length) {
      return {
        status: Number(text.split(' ')[1]),
        body: JSON.parse(Buffer.from(text.slice(end + 4), 'latin1').toString()),
      };
    }
    const [piece] = (await once(socket, 'data')) as [Buffer];
    text += piece.toString('latin1');
  }
}

describe('a request with an HTTP/2 upgrade is served over HTTP/1.1', () => {
  test('with its body intact, and the connection remains usable', async () => {
    const http = await startHttp();
    const socket = await open(http);
    const body = JSON.stringify({ topic: 't', value: 'é'.repeat(50_000) });
    const head = `POST /produce HTTP/1.1\r\nHost: localhost\r\ncontent-type: application/json\r\n`;
    socket.write(`${head}Content-Length: ${Buffer.byteLength(body)}\r\n${H2C}\r\n${body.slice(0, 100)}`);
    // Send the rest of the body well after the headers have been parsed.
    expect(await metric(http, 'samsa_http_connections')).toBeGreaterThan(0);
    socket.write(body.slice(100));
    expect(await response(socket)).toMatchObject({ status: 200, body: { offsets: [{ offset: 0 }] } });
    socket.write(`GET /consume?topic=t HTTP/1.1\r\nHost: localhost\r\n${H2C}\r\n`);
    expect(await response(socket)).toMatchObject({ status: 200, body: { messages: [{ value: 'é'.repeat(50_000) }] } });
    socket.write('GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n');
    expect(await response(socket)).toEqual({ status: 200, body: { status: 'ok' } });
  });

  test('also over TLS', async () => {
    const ca = authority();
    const { cert, key } = ca.issue({ CN: 'broker' });
    const http = await startHttp({
      'http.listeners': 'https://127.0.0.1:0',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.certificate.chain': cert.replaceAll('\r', ''),
      'ssl.keystore.key': key,
    });
    const socket = connectTls({ port: http.httpPort, host: '127.0.0.1', servername: 'localhost', ca: ca.cert });
    onTestFinished(() => void socket.destroy());
    socket.write(`GET /health HTTP/1.1\r\nHost: localhost\r\n${H2C}\r\n`);
    expect(await response(socket)).toEqual({ status: 200, body: { status: 'ok' } });
  });

  test('and its connection is counted only once in the metrics', async () => {
    const http = await startHttp();
    const before = await metric(http, 'samsa_http_connections');
    const socket = await open(http);
    socket.write(`GET /health HTTP/1.1\r\nHost: localhost\r\n${H2C}\r\n`);
    await response(socket);
    expect(await metric(http, 'samsa_http_connections')).toBe(before + 1);
  });
});
