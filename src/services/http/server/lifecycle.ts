import { setMaxListeners } from 'node:events';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Socket } from '../../../common/platform/network/network.ts';

/** An HTTP response or an open WebSocket. Both emit 'close' when the client disconnects. */
export interface ClientStream {
  readonly destroyed?: boolean;
  once(event: 'close', listener: () => void): unknown;
}

/**
 * Returns a signal that aborts when the client disconnects or the server stops. `AbortSignal.any` would leak: in Node
 * 20, the server's signal retains a reference to each derived signal.
 * @param revoked the login's signal, if the deletion of its user should abort it too
 */
export function abortSignalOf(client: ClientStream, stopping: AbortSignal, revoked?: AbortSignal): AbortSignal {
  const life = new AbortController();
  if (stopping.aborted) life.abort(stopping.reason);
  if (client.destroyed === true) life.abort();
  if (life.signal.aborted) return life.signal;
  const stop = (): void => life.abort(stopping.reason);
  stopping.addEventListener('abort', stop, { once: true });
  revoked?.addEventListener('abort', stop, { once: true });
  client.once('close', () => {
    stopping.removeEventListener('abort', stop);
    revoked?.removeEventListener('abort', stop);
    life.abort();
  });
  return life.signal;
}

const closeSignals = new WeakMap<Socket, AbortSignal>();

/** Aborted when the connection closes. Unlike `abortSignalOf`, it lets requests finish during a graceful shutdown. */
export function closeSignalOf(socket: Socket): AbortSignal {
  if (socket.destroyed) return AbortSignal.abort();
  return getOrInsert(closeSignals, socket, () => {
    const closed = new AbortController();
    // Each pipelined request may add a listener.
    setMaxListeners(0, closed.signal);
    socket.once('close', () => closed.abort());
    return closed.signal;
  });
}
