import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, test } from 'vitest';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import { startHttp } from './support.ts';

function warningsLogger(lines: string[]): Logger {
  const none = (): void => {};
  const logger: Logger = {
    debug: none,
    info: none,
    error: none,
    warn: (_fields, message) => void lines.push(message),
    child: () => logger,
  };
  return logger;
}

test('a Kafka client that connects to the HTTP port is disconnected without an HTTP response, and the attempt is logged', async () => {
  const lines: string[] = [];
  const listeners = 'PLAINTEXT://127.0.0.1:0';
  const advertised = 'PLAINTEXT://broker.example:9092';
  const { httpPort } = await startHttp(
    { listeners, 'advertised.listeners': advertised },
    { logger: warningsLogger(lines) },
  );
  for (let attempt = 1; attempt <= 2; attempt++) {
    const socket = connect(httpPort, '127.0.0.1').on('error', () => {});
    const received: Buffer[] = [];
    socket.on('data', (bytes: Buffer) => received.push(bytes));
    // An ApiVersions v3 request from client "kaf".
    socket.write(Buffer.from('00000014001200030000000100036b61660004726177023100', 'hex'));
    await new Promise((resolve) => socket.once('close', resolve));
    expect(received).toEqual([]);
  }
  expect(lines).toEqual([`a Kafka client connected to the HTTP port. Kafka clients must use ${advertised}.`]);
});

test('an attempted TLS handshake on a plain HTTP port is logged', async () => {
  const lines: string[] = [];
  const { httpPort } = await startHttp({}, { logger: warningsLogger(lines) });
  const socket = connectTls({ host: '127.0.0.1', port: httpPort, rejectUnauthorized: false }).on('error', () => {});
  await new Promise((resolve) => socket.once('close', resolve));
  expect(lines).toEqual([
    'a client started a TLS handshake on an http:// address. Use http:// in the client, or https:// in http.listeners.',
  ]);
});
