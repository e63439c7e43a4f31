/** Loaded into the broker. Prints every HTTP route, also those that the OpenAPI document does not have. */
import { subscribe } from 'node:diagnostics_channel';

subscribe('fastify.initialization', ({ fastify }) => {
  fastify.addHook('onRoute', ({ method, url }) => void process.stderr.write(`\nroute ${method} ${url}\n`));
});
