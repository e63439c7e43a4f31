import { connect as connectTls } from 'node:tls';
import { describe, expect, it, test } from 'vitest';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { plaintext, startServer, TestClient } from './support.ts';

const HTTP = 'an HTTP client connected to the Kafka listener PLAINTEXT. HTTP is on http://localhost:8082.';
const neverAsked = () => {
  throw new Error('no request came');
};

describe('a client that speaks another protocol is logged and disconnected', () => {
  it.each([
    ['HTTP/1.1', 'DELETE /topics/a HTTP/1.1\r\nHost: a\r\n\r\n', HTTP],
    // The HTTP/2 connection preface (RFC 9113, section 3.4).
    ['HTTP/2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', HTTP],
    // The SSH identification string (RFC 4253, section 4.2).
    ['SSH', 'SSH-2.0-OpenSSH_9.6\r\n', 'an SSH client connected to the Kafka listener PLAINTEXT.'],
    // The PROXY protocol headers (HAProxy's proxy-protocol.txt, sections 2.1 and 2.2).
    ['PROXY protocol v1', 'PROXY TCP4 10.0.0.1 10.0.0.2 5000 9092\r\n', /^a proxy sent a PROXY protocol header to/],
    ['PROXY protocol v2', '\r\n\r\n\0\r\nQUIT\n\x21\x11\0\f', /^a proxy sent a PROXY protocol header to/],
    ['the Redis protocol', '*1\r\n$4\r\nPING\r\n', /^a client that does not speak Kafka's protocol connected to/],
  ])('if it uses %s', async (_name, greeting, line) => {
    const { port, warnings } = await startServer(neverAsked);
    const client = await TestClient.connect(port);
    client.send(Buffer.from(greeting, 'latin1'));
    await client.closed;
    expect(warnings()).toEqual([typeof line === 'string' ? line : expect.stringMatching(line)]);
  });

  it('if it uses TLS on a plaintext listener', async () => {
    const { port, warnings } = await startServer(neverAsked);
    await new Promise<void>((resolve) => {
      connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false }).on('error', () => resolve());
    });
    expect(warnings()).toEqual([
      'a client started a TLS handshake on the non-TLS listener PLAINTEXT. A Kafka client needs security.protocol=PLAINTEXT there.',
    ]);
  });

  it('even if its first bytes arrive one at a time and the frame size limit is high', async () => {
    const { port, warnings } = await startServer(neverAsked, { limits: { socketRequestMaxBytes: 2 ** 31 - 1 } });
    const client = await TestClient.connect(port);
    for (const byte of Buffer.from('GET')) {
      client.send(Buffer.of(byte));
      await new Promise((resolve) => setImmediate(resolve));
    }
    client.send(Buffer.from(' / HTTP/1.1\r\n\r\n'));
    await client.closed;
    expect(warnings()).toEqual([HTTP]);
  });
});

test('an HTTP request to a Kafka listener gets a response that gives the address of the HTTP listener', async () => {
  const { port } = await startServer(neverAsked);
  const response = await fetch(`http://127.0.0.1:${port}/topics`);
  expect([response.status, response.statusText]).toEqual([400, 'Bad Request']);
  expect(await response.text()).toBe(
    "This port speaks Kafka's protocol, not HTTP. HTTP is on http://localhost:8082.\n",
  );
});

test('the warning about clients that use the wrong protocol is logged at most once per minute for each listener and protocol', async () => {
  const clock = new SimulatedClock();
  const other = { ...plaintext, name: 'OTHER' };
  const { bound, logger } = await startServer(neverAsked, { clock, listeners: [plaintext, other] });
  const get = async (at: number): Promise<void> => {
    const client = await TestClient.connect(bound[at]!.port);
    client.send(Buffer.from('GET / HTTP/1.1\r\n\r\n'));
    await client.closed;
  };
  const lines = () => logger.lines.filter(({ level }) => level === 'warn');
  for (const at of [0, 0, 1, 0]) await get(at);
  expect(lines()).toHaveLength(2);
  await clock.advance(60_000);
  await get(0);
  expect(lines()).toHaveLength(3);
  expect(lines()[2]?.fields).toMatchObject({ leftOut: 2 });
});
