import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Clock } from '../../../common/platform/clock.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Exempts the route from the request body timeout. */
    readonly isEndless?: boolean;
  }
}

/** The timeout for the request headers, and separately for the body. */
const TIMEOUT_MS = 30_000;

/**
 * Calls `onLate` for each request whose body times out. Node's own timeout applies to all routes and would interrupt
 * streams that clients keep open.
 */
export function watchBodies(app: FastifyInstance, clock: Clock, onLate: (socket: FastifyRequest['socket']) => void) {
  app.server.requestTimeout = 0;
  app.server.headersTimeout = TIMEOUT_MS;
  app.addHook('onRequest', ({ raw, headers, routeOptions }, _reply, done) => {
    const hasBody = headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
    if (hasBody && routeOptions.config.isEndless !== true) {
      const timer = clock.after(TIMEOUT_MS, () => {
        if (!raw.complete) onLate(raw.socket);
      });
      raw.once('close', () => timer.cancel());
    }
    done();
  });
}
