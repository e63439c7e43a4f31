/** Runs a TLS handshake in memory, with the same certificate and truststore on both sides. */
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { connect, createServer, type SecureContextOptions } from 'node:tls';
import type { ClientTls } from './network.ts';
import { setPartialTrustChain } from './node-internals.ts';
import { distrustOf, type ListenerTls, serverOptions } from './tls-front.ts';

/**
 * Resolves to the reason why the certificate is rejected in each role, which is undefined if it is accepted. The second
 * argument supplies the truststore.
 */
export async function trialHandshake(
  tls: ListenerTls | ClientTls,
  { ca } = tls,
): Promise<Record<'server' | 'client', string | undefined>> {
  const { cert = '', key = '', minVersion = 'TLSv1.2', maxVersion = 'TLSv1.3', ca: _own, ...rest } = tls;
  const trust = ca === undefined ? {} : { ca: [ca].flat() };
  // With `requested`, the handshake completes even if a certificate is rejected, so both sides can report why.
  const options: SecureContextOptions = serverOptions({
    ...rest,
    ...trust,
    cert,
    key,
    minVersion,
    maxVersion,
    clientAuth: 'requested',
  });

  const [socket, serverSocket] = duplexPair();
  const server = createServer(options);
  setPartialTrustChain(server, options);
  const client = connect({ ...options, socket, checkServerIdentity: () => undefined });

  server.on('tlsClientError', (error) => server.emit('error', error));
  // Closing the streams causes further errors, which say nothing about the certificate.
  for (const side of [client, server]) side.on('error', () => {});
  server.emit('connection', serverSocket);

  try {
    const [[accepted]] = await Promise.all([once(server, 'secureConnection'), once(client, 'secureConnect')]);
    return { server: distrustOf(client, trust), client: distrustOf(accepted, trust) };
  } catch (failure) {
    return { server: String(failure), client: String(failure) };
  } finally {
    client.destroy();
    serverSocket.destroy();
  }
}
