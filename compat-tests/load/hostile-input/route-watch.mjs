/** Preloaded into the broker. Prints every HTTP route, including those missing from the OpenAPI document. */
import { subscribe } from 'node:diagnostics_channel';

subscribe('fastify.initialization', ({ fastify }) => {
  fastify.addHook('onRoute', ({ method, url }) => void process.stderr.write(`\nroute ${method} ${url}\n`));
});
