/** An HTTP response or an open WebSocket. Both emit 'close' when the client disconnects. */
export interface ClientStream {
  readonly destroyed?: boolean;
  once(event: 'close', listener: () => void): unknown;
}

/**
 * Returns a signal that aborts when the client disconnects or the server stops. `AbortSignal.any` would leak: in Node
 * 20, the server's signal retains a reference to each derived signal.
 */
export function abortSignalOf(client: ClientStream, stopping: AbortSignal): AbortSignal {
  const life = new AbortController();
  if (stopping.aborted) life.abort(stopping.reason);
  if (client.destroyed === true) life.abort();
  if (life.signal.aborted) return life.signal;
  const stop = (): void => life.abort(stopping.reason);
  stopping.addEventListener('abort', stop, { once: true });
  client.once('close', () => {
    stopping.removeEventListener('abort', stop);
    life.abort();
  });
  return life.signal;
}
