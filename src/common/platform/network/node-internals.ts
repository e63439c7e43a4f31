/**
 * The only module that uses undocumented properties of Node's sockets. All of them exist in Node 24 to 26. If one is
 * missing, the broker still works, with the fallback that docs/maintainers/dependencies.md lists.
 */
import * as net from 'node:net';
import type { TlsOptions } from 'node:tls';
import type { Socket } from './network.ts';

type WithHandle<S> = S & { _handle?: { readonly fd?: number; readonly useUserBuffer?: unknown } | null };
type WithContext<S> = S & { readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } } };

/**
 * Returns a socket's file descriptor for use in system calls. Returns -1 if Node does not expose the descriptor, or if
 * the socket uses TLS, since its data must then be encrypted.
 */
export function descriptorOf(socket: WithHandle<object>): number {
  return 'encrypted' in socket ? -1 : (socket._handle?.fd ?? -1);
}

/**
 * Moves an accepted connection to a new socket, because Node accepts `onread` only in the socket constructor. Returns
 * `undefined` and leaves `accepted` unchanged if Node does not support this.
 */
export function reopen(accepted: WithHandle<Socket>, onread: net.OnReadOpts): net.Socket | undefined {
  const handle = accepted._handle;
  if (typeof handle?.useUserBuffer !== 'function') return undefined;
  accepted._handle = null;
  const options = { handle, allowHalfOpen: true, onread };
  const socket = new net.Socket(options as object as net.SocketConstructorOpts);
  // Destroy the original socket when the new one closes, because the server's connection count is based on the
  // original.
  socket.once('close', () => accepted.destroy());
  return socket;
}

/** Makes the HTTP parser treat the request as a protocol upgrade and ignore the bytes after it. */
const UPGRADED = 2;

/**
 * Stops parsing requests from the bytes that an HTTP connection has already received. Node would parse up to 64 KB even
 * after the socket is destroyed.
 */
export function stopParsing(socket: object & { readonly parser?: { onIncoming: unknown } | null }): void {
  if (socket.parser) socket.parser.onIncoming = () => UPGRADED;
}

/** Whether Node's HTTP server has an unfinished response on the socket. */
export function hasUnfinishedResponse(socket: object): boolean {
  return '_httpMessage' in socket && socket._httpMessage != null;
}

/** Changes whether a running TLS server asks new connections for a certificate, which `setSecureContext` leaves out. */
export function setClientAuth(server: object, { requestCert, rejectUnauthorized }: TlsOptions): void {
  Object.assign(server, { requestCert, rejectUnauthorized });
}

/**
 * Applies `allowPartialTrustChain`, which a TLS server does not pass on to its context. Call it after the server is
 * created, and after each `setSecureContext`.
 */
export function setPartialTrustChain(server: WithContext<object>, { allowPartialTrustChain }: TlsOptions): void {
  if (allowPartialTrustChain) server._sharedCreds?.context?.setAllowPartialTrustChain?.();
}

/** Returns the TCP socket under a TLS socket. Unlike the addresses, it is still known after the connection has closed. */
export function tcpSocketOf(socket: object & { readonly _parent?: object | null }): object | undefined {
  return socket._parent ?? undefined;
}
