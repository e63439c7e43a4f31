/**
 * The only module that uses undocumented parts of Node. Node 20 to 26 have them. Where one is missing, the broker works
 * more slowly: records are read from files instead of being sent by the system, Node allocates memory for each read from a
 * socket, requests of a closed HTTP connection are still parsed, and a pipelined WebSocket upgrade stays open until it is evicted.
 */
import * as net from 'node:net';
import type { Socket } from './network.ts';

type WithHandle<S> = S & { _handle?: { readonly fd?: number; readonly useUserBuffer?: unknown } | null };

/** The file descriptor of a socket, for system calls; −1 with TLS, which changes the bytes, and if Node hides it. */
export function descriptorOf(socket: WithHandle<object>): number {
  return 'encrypted' in socket ? -1 : (socket._handle?.fd ?? -1);
}

/**
 * Moves an accepted connection to a new socket, because Node takes `onread` only when it creates a socket. Returns
 * `undefined` and leaves `accepted` as it is if Node cannot do that.
 */
export function reopen(accepted: WithHandle<Socket>, onread: net.OnReadOpts): net.Socket | undefined {
  const handle = accepted._handle;
  if (typeof handle?.useUserBuffer !== 'function') return undefined;
  accepted._handle = null;
  const options = { handle, allowHalfOpen: true, onread };
  const socket = new net.Socket(options);
  // The server counts the sockets that it created itself.
  socket.once('close', () => accepted.destroy());
  return socket;
}

/** The parser takes the bytes after a request for another protocol, and leaves them alone. */
const UPGRADED = 2;

/** Makes no more requests of the bytes that an HTTP connection has received: up to 64 KB, even if it is destroyed. */
export function stopParsing(socket: object & { readonly parser?: { onIncoming: unknown } | null }): void {
  if (socket.parser) socket.parser.onIncoming = () => UPGRADED;
}

/** Whether Node's HTTP server has assigned a response to the socket that has not finished. */
export function hasUnfinishedResponse(socket: object): boolean {
  return '_httpMessage' in socket && socket._httpMessage != null;
}
