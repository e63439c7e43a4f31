/** Opens the addresses of an HTTP listener. */
import type { FastifyInstance } from 'fastify';
import type { HttpEndpoint } from '../../../common/config/http-listeners.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import type { ListeningPort } from '../../../common/platform/network/network.ts';
import { nodeNetwork } from '../../../common/platform/network/node-network.ts';

/** An address in `http.listeners` cannot be bound. */
export class HttpListenError extends Error {
  override readonly name = 'HttpListenError';
  readonly code = 'LISTEN_FAILED';
}

/**
 * Binds all addresses of the listener's host to the same port. All connections reach `app.server`. Fastify would create
 * a separate server for the second address of `localhost`, without the limits of the first.
 * Returns the listener with the port that was bound.
 * @param others gets the ports that `app.close` does not close
 * @param onRefused called when a connection could not be accepted
 * @param key the config that has the address
 */
export async function listen(
  app: FastifyInstance,
  { scheme, host, port }: HttpEndpoint,
  others: ListeningPort[],
  onRefused: (reason: Error) => void,
  key: string,
): Promise<HttpEndpoint> {
  try {
    const [first = host, ...more] = host === 'localhost' ? await nodeNetwork.lookup(host) : [host];
    await app.listen({ host: first, port, listenTextResolver: () => '' });
    // Fastify handles errors only until now. An unhandled one would end the process.
    app.server.on('error', onRefused);
    const address = app.server.address();
    const bound = { scheme, host, port: address === null || typeof address === 'string' ? port : address.port };
    for (const other of more) {
      const opening = nodeNetwork.listen({
        host: other,
        port: bound.port,
        pauseOnConnect: false,
        onConnection: (socket) => void app.server.emit('connection', socket),
        onError: onRefused,
      });
      // The first address is enough, for instance in a container without IPv6.
      await opening.then(
        (opened) => others.push(opened),
        () => {},
      );
    }
    return bound;
  } catch (cause) {
    const why =
      codeOf(cause) === 'EADDRINUSE'
        ? `the port is in use; stop what uses it, or choose another in \`${key}\``
        : String(cause);
    throw new HttpListenError(`${scheme}://${host}:${port}: ${why}`, { cause });
  }
}
