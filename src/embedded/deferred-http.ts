/**
 * Binds an HTTP or schema registry port, but does not load the HTTP server until the first connection arrives, because
 * loading it takes longer than starting the broker.
 */
import type { HttpEndpoint } from '../common/config/http-listeners.ts';
import type { Logger } from '../common/platform/logging/logger.ts';
import { nodeNetwork } from '../common/platform/network/node-network.ts';
import type { HttpServer } from '../services/http/server/http-server.ts';

/** The subset of the HTTP server API that embedded brokers use. */
export type ServedHttp = Pick<HttpServer, 'listeners' | 'schemaRegistryListeners' | 'reset' | 'stop' | 'abandon'>;

/**
 * Binds the endpoint's port and starts the HTTP server on the first connection.
 * @param start starts a server whose only listener is on a free port of the same host
 */
export async function deferHttp(
  endpoint: HttpEndpoint,
  isRegistry: boolean,
  start: () => Promise<HttpServer>,
  logger: Logger,
): Promise<ServedHttp> {
  let started: Promise<HttpServer | undefined> | undefined;
  let isClosed = false;

  const port = await nodeNetwork.listen({
    host: endpoint.host,
    port: endpoint.port,
    pauseOnConnect: true,
    onConnection(socket) {
      // Handle socket errors until the server attaches its own listener.
      socket.on('error', () => socket.destroy());
      started ??= start().catch((err: unknown) => void logger.error({ err }, 'the HTTP server could not be started'));
      void started.then((server) => {
        if (server === undefined || isClosed || socket.destroyed) socket.destroy();
        else server.accept(socket);
      });
    },
    onError: (reason) => logger.warn({}, `an HTTP connection was rejected: ${reason.message}`),
  });

  const close = async (how: 'stop' | 'abandon'): Promise<void> => {
    isClosed = true;
    await Promise.all([port.close(), started?.then((server) => server?.[how]())]);
  };

  const bound = [{ ...endpoint, port: port.port }];
  return {
    listeners: isRegistry ? [] : bound,
    schemaRegistryListeners: isRegistry ? bound : [],
    reset: async () => (await started)?.reset(),
    stop: () => close('stop'),
    abandon: () => close('abandon'),
  };
}
