/**
 * Loads the HTTP server in parts, with a turn of the event loop after each, so that the first Kafka clients do not wait
 * until all of it is loaded. Node runs whatever one `import()` needs without a pause, so each large package has its own.
 */
import { SystemClock } from '../../../common/platform/clock.ts';

/** Only direct dependencies. */
const PACKAGES = [
  () => import('ajv'),
  // Fastify needs both.
  () => import('light-my-request'),
  () => import('pino'),
  () => import('fastify'),
  () => import('@fastify/websocket'),
];

export async function loadHttpServer(): Promise<typeof import('./http-server.ts').HttpServer> {
  const clock = new SystemClock();
  const nextTurn = (): Promise<void> => new Promise((resolve) => clock.nextTurn(resolve));
  for (const load of PACKAGES) {
    await load();
    await nextTurn();
  }
  const { HttpServer } = await import('./http-server.ts');
  await nextTurn();
  return HttpServer;
}
