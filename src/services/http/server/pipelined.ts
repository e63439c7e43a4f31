import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Scheduler } from '../../../common/async/scheduler.ts';
import { stopParsing } from '../../../common/platform/network/node-internals.ts';

type Connection = IncomingMessage['socket'];

/** The number of unfinished answers on a connection. Clients that pipeline use about ten. */
export const MAX_UNFINISHED = 32;

/**
 * Emits 'close' for all pending answers when a connection closes. Node does so only for the current one, and the others
 * would keep their memory. Closes connections with too many pending answers: behind a stream, or if the client does not
 * read, they could wait for ever.
 *
 * Requests start when the scheduler lets them. Call it after `server` has got its listener for requests.
 *
 * Returns a function that tells whether an answer was begun on a connection and has not ended. Nothing else may be
 * written then.
 */
export function watchPipelined(server: Server, scheduler: Scheduler): (socket: Connection) => boolean {
  const unfinishedOf = new WeakMap<Connection, Set<ServerResponse>>();
  const listeners = server.listeners('request');
  server.removeAllListeners('request');
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const socket: Connection = request.socket;
    let unfinished = unfinishedOf.get(socket);
    if (unfinished === undefined) {
      unfinished = closedWith(socket);
      unfinishedOf.set(socket, unfinished);
    }
    const responses = unfinished.add(response);
    response.once('close', () => responses.delete(response));
    if (responses.size > MAX_UNFINISHED) {
      socket.destroy();
      stopParsing(socket);
      return;
    }
    scheduler.wait('http', () => {
      if (!socket.destroyed) for (const listener of listeners) listener.call(server, request, response);
    });
  });
  return (socket) => {
    const [first] = unfinishedOf.get(socket) ?? [];
    return first?.headersSent === true;
  };
}

/** Resolves when earlier answers on the connection were sent, or when it has closed. */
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
