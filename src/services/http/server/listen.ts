import type { FastifyInstance } from 'fastify';
import type { HttpEndpoint } from '../../../common/config/http-listeners.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import type { ListeningPort } from '../../../common/platform/network/network.ts';
import { nodeNetwork } from '../../../common/platform/network/node-network.ts';

/** Thrown if an address in `http.listeners` cannot be bound. */
export class HttpListenError extends Error {
  override readonly name = 'HttpListenError';
  readonly code = 'LISTEN_FAILED';
  /** If the port is in use, the config that sets it. */
  readonly takenPortKey: string | undefined;

  constructor(message: string, options?: ErrorOptions & { readonly takenPortKey?: string | undefined }) {
    super(message, options);
    this.takenPortKey = options?.takenPortKey;
  }
}

/**
 * Listens on the same port at every address that the listener's host resolves to, and routes all connections to
 * `app.server`. By default, Fastify would serve the second `localhost` address with a separate server, to which our
 * connection limits would not apply. Returns the listener with its bound port.
 * @param others receives the additional listening ports, which `app.close` does not close
 * @param onRefused called when a connection could not be accepted
 * @param key the config key that specifies the address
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
    const listenOn = (address: string) => app.listen({ host: address, port, listenTextResolver: () => '' });
    // `[::]` includes IPv4, so the same configuration must work on a kernel without IPv6.
    await listenOn(first).catch((failure: unknown) => {
      if (first !== '::' || codeOf(failure) !== 'EAFNOSUPPORT') throw failure;
      return listenOn('0.0.0.0');
    });

    // Fastify stops handling server errors once it is listening, and an unhandled error would crash the process.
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
      // Ignore failures to bind an additional address, as happens in a container without IPv6. Listening on the first
      // address is enough.
      await opening.then(
        (opened) => others.push(opened),
        () => {},
      );
    }

    return bound;
  } catch (cause) {
    const isTaken = codeOf(cause) === 'EADDRINUSE';
    const why = isTaken
      ? `the port is in use; stop the process using it, or choose another in \`${key}\``
      : String(cause);
    throw new HttpListenError(`${scheme}://${host}:${port}: ${why}`, {
      cause,
      takenPortKey: isTaken ? key : undefined,
    });
  }
}
