/**
 * TLS to an untrusted server (ADR 0137). Node normally runs TLS as soon as bytes arrive, so a server could make the
 * handshakes or key updates of all its connections fall into one event loop turn.
 */
import { constants } from 'node:crypto';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { HandshakeScreen } from './handshake-screen.ts';
import type { Socket, TlsGuard } from './network.ts';

/** No finite-field groups: the server chooses their size, and a single key exchange cannot be paced. */
const GROUPS = 'X25519:P-256:P-384:P-521';

export function connectPacedTls(
  host: string,
  port: number,
  options: ConnectionOptions,
  guard: TlsGuard,
  onConnect: () => void,
): Socket {
  const tls = process.getBuiltinModule('node:tls');
  // This throws for an invalid key, so it comes before the TCP connection.
  const secureContext = tls.createSecureContext({
    ...options,
    ciphers: `${options.ciphers}:!kDHE`,
    ecdhCurve: GROUPS,
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
  });
  const tcp = connect({ host, port, noDelay: true });
  // Write errors are reported by `forward`, with their original cause.
  const wire = new Duplex({ read: () => {}, write: (chunk, _encoding, done) => tcp.write(chunk, () => done()) });
  const socket = tls.connect({ ...options, secureContext, socket: wire }, onConnect);
  // The socket has copied this setting from `wire`. Like any client socket, it must close when the server does.
  socket.allowHalfOpen = false;
  socket.on('close', () => tcp.destroy());
  let handshakeBytes = 0;
  socket.on('close', () => guard.handshakeBytes(-handshakeBytes));
  const screen = new HandshakeScreen('SERVER', (bytes) => {
    if (socket.destroyed) throw new Error('the connection is closed');
    handshakeBytes += bytes;
    guard.handshakeBytes(bytes);
  });
  socket.on('keylog', (line) => screen.onKeylog(line, socket));
  socket.on('secureConnect', () => screen.onSecure());
  // A paused stream would buffer the bytes, and pass them on later, outside `pace`.
  const tryPush = (chunk: Buffer | null): boolean => {
    if (wire.readableFlowing !== true) return false;
    wire.push(chunk);
    return true;
  };
  const push = async (chunk: Buffer | null): Promise<void> => {
    while (!(await guard.pace(() => tryPush(chunk)))) {
      if (wire.readableFlowing !== true) await new Promise((resumed) => wire.once('resume', resumed));
    }
  };
  const forward = async (): Promise<void> => {
    for await (const chunk of tcp) for (const piece of screen.pass(chunk)) await push(piece);
    await push(null);
  };
  forward().catch((failure) => socket.destroy(failure));
  return socket;
}
