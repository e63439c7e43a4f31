import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { TimeBudget } from '../../../common/async/time-budget.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { stopParsing } from '../../../common/platform/network/node-internals.ts';

type Connection = IncomingMessage['socket'];

/** The maximum number of pending responses per connection. Clients that use pipelining typically have about ten. */
export const MAX_UNFINISHED = 32;

/**
 * Emits 'close' on all pending responses when a connection closes. Node does so only for the current response, so the
 * others would leak their memory. Also closes connections with too many pending responses, which could be stuck forever
 * behind a stream or a stalled client.
 *
 * Requests are dispatched within the time budget. Call this after the server's `request` listener is installed.
 *
 * Returns a function that checks whether a connection has a partially sent response, in which case nothing else may be
 * written to it.
 */
export function watchPipelined(server: Server, timeBudget: TimeBudget): (socket: Connection) => boolean {
  const unfinishedOf = new WeakMap<Connection, Set<ServerResponse>>();
  const listeners = server.listeners('request');
  server.removeAllListeners('request');
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const socket: Connection = request.socket;
    const unfinished = getOrInsert(unfinishedOf, socket, () => closedWith(socket));
    const responses = unfinished.add(response);
    response.once('close', () => responses.delete(response));
    if (responses.size > MAX_UNFINISHED) {
      socket.destroy();
      stopParsing(socket);
      return;
    }
    timeBudget.wait('http', () => {
      if (!socket.destroyed) for (const listener of listeners) listener.call(server, request, response);
    });
  });
  return (socket) => {
    const [first] = unfinishedOf.get(socket) ?? [];
    return first?.headersSent === true;
  };
}

/** Resolves once the earlier responses on the connection have been sent, or the connection has closed. */
export function turnOf(response: ServerResponse): Promise<void> {
  if (response.socket !== null || response.destroyed) return Promise.resolve();
  return new Promise((resolve) => {
    response.once('socket', resolve);
    response.once('close', resolve);
  });
}

function closedWith(socket: Connection): Set<ServerResponse> {
  const unfinished = new Set<ServerResponse>();
  socket.once('close', () => {
    for (const response of unfinished) {
      if (response.socket !== null) continue;
      response.destroy();
      response.emit('close');
    }
  });
  return unfinished;
}
