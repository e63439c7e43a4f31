import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Clock } from '../../../common/platform/clock.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The bodies of this route may take any time. */
    readonly isEndless?: boolean;
  }
}

/** The time for a request's head, and again for its body. */
const TIMEOUT_MS = 30_000;

/**
 * Calls back for each request whose body is late. Node's own time-out applies to all routes and would interrupt streams
 * that clients keep open.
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
