/** The real network, backed by Node's `net` and `tls`. */
import dns from 'node:dns';
import { lookup } from 'node:dns/promises';
import { connect, createServer, isIP, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { ConnectionOptions } from 'node:tls';
import { SystemClock } from '../clock.ts';
import { DESCRIPTORS_EXHAUSTED, lastDescriptors } from '../files/descriptors.ts';
import { hasShortWildcard, rejectedByJava, withJavaSecurityLevel } from './certificate-rules.ts';
import type { ClientTls, ConnectOptions, ListeningPort, ListenOptions, Network, Socket } from './network.ts';
import { onreadOption } from './onread.ts';
import { rememberingLookup } from './remembering-lookup.ts';
import { notPinned, trustAnchors } from './trust-anchors.ts';

/** The accept queue length. It is Linux's default maximum, because all clients reconnect at once after a restart. */
const BACKLOG = 4096;
/**
 * How long an outbound connection is idle before TCP probes it. Firewalls silently drop idle connections after a few
 * minutes, and the next request would then wait for its timeout. The system's default is two hours.
 */
const KEEP_ALIVE_MS = 15_000;

const connectLookup = rememberingLookup((...request) => dns.lookup(...request), new SystemClock());

export const nodeNetwork: Network = {
  async lookup(host) {
    const found = await lookup(host, { all: true });
    return [...new Set(found.map(({ address }) => address))];
  },

  async isOwnHost(host) {
    const own = Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? []);
    // Linux treats all of 127.0.0.0/8 as local, but lists only one of these addresses for the loopback interface.
    const isOwn = (address: string) => own.includes(address) || address.startsWith('127.') || address === '::1';
    // Require every address to be local, because a name may resolve to several machines, as a Kubernetes headless
    // service does.
    return nodeNetwork.lookup(host).then(
      (addresses) => addresses.every(isOwn),
      () => false,
    );
  },

  listen({ host, port, pauseOnConnect, onConnection, onError }: ListenOptions): Promise<ListeningPort> {
    const isForFiles = lastDescriptors();
    const server = createServer({ noDelay: true, keepAlive: true, allowHalfOpen: true, pauseOnConnect }, (socket) => {
      if (!isForFiles(socket)) return onConnection(socket);
      socket.destroy();
      onError(new Error(DESCRIPTORS_EXHAUSTED));
    });
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen({ port, backlog: BACKLOG, ...(host === undefined ? {} : { host }) }, () => {
        server.off('error', reject);
        server.on('error', onError);
        resolve({ port: portOf(server), close: () => new Promise((closed) => server.close(() => closed())) });
      });
    });
  },

  connect({ host, port, tls, receiver }: ConnectOptions, onConnect: () => void): Socket {
    const onread = receiver === undefined ? {} : { onread: onreadOption(receiver) };
    const options = { lookup: connectLookup, ...onread };
    // Load TLS lazily, since most brokers make no outbound TLS connections.
    const socket =
      tls === undefined
        ? connect({ host, port, ...options }, onConnect)
        : process.getBuiltinModule('node:tls').connect({ ...tlsOptions(host, port, tls), ...options }, onConnect);
    // Wait for the connection, because Node creates a new handle for each address that it tries.
    return socket.once('connect', () => socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS));
  },
};

function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === 'string') throw new TypeError('not a TCP server');
  return address.port;
}

/** Options for `tls.connect` that accept the same certificates as Java. */
export function tlsOptions(host: string, port: number, tls: ClientTls): ConnectionOptions {
  const { checkServerIdentity, DEFAULT_CIPHERS } = process.getBuiltinModule('node:tls');
  const { verifiesHostName, ...settings } = tls;
  const anchors = tls.ca === undefined ? undefined : trustAnchors([tls.ca]);
  return {
    host,
    port,
    ...withJavaSecurityLevel(settings, DEFAULT_CIPHERS),
    ...(anchors === undefined ? {} : { ca: anchors.ca, allowPartialTrustChain: true }),
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity(name, certificate) {
      const refused =
        (anchors && notPinned(anchors, certificate.fingerprint256)) ??
        rejectedByJava(certificate, tls.ca === undefined);
      if (refused !== undefined) return new Error(`the server's certificate is not trusted: ${refused}`);
      try {
        const mismatch = verifiesHostName ? checkServerIdentity(name, certificate) : undefined;
        if (mismatch !== undefined && tls.ca !== undefined && hasShortWildcard(certificate, name)) return undefined;
        return mismatch;
      } catch (cause) {
        // Node does not catch exceptions from this callback.
        return new Error("the names in the server's certificate cannot be parsed", { cause });
      }
    },
  };
}
