/**
 * Loads the HTTP server in stages and yields to the event loop after each one, so that Kafka clients that connect
 * during startup are not blocked until loading finishes. Node evaluates all modules of one `import()` without yielding,
 * so each large package is imported separately.
 */
import { nextIteration } from '../../../common/async/sleep.ts';
import { SystemClock } from '../../../common/platform/clock.ts';

/** The large packages to load ahead of the server. Only Samsa's direct dependencies may be listed here. */
const PACKAGES = [
  () => import('ajv'),
  // Fastify depends on the next two packages.
  () => import('light-my-request'),
  () => import('pino'),
  () => import('fastify'),
  () => import('@fastify/websocket'),
];

export async function loadHttpServer(): Promise<typeof import('./http-server.ts').HttpServer> {
  const clock = new SystemClock();
  for (const load of PACKAGES) {
    await load();
    await nextIteration(clock);
  }
  const { HttpServer } = await import('./http-server.ts');
  await nextIteration(clock);
  return HttpServer;
}
