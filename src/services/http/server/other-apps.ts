/**
 * Confluent's REST Proxy and Schema Registry APIs are separate apps. Most brokers never use them, so each is loaded
 * lazily by the first request for one of its paths.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FastifyInstance } from 'fastify';
import type { BaseAppOptions } from './base-app.ts';

export interface OtherApp {
  readonly name: string;
  wants(path: string, request: IncomingMessage): boolean;
  load(options: BaseAppOptions): Promise<FastifyInstance>;
}

const OF_REST_PROXY = /^\/(v3|consumers|brokers|topics\/[^/?]+\/partitions)([/?]|$)/;
/**
 * Requests that Samsa's native API also serves. They go to the REST Proxy only if they send or accept its media types.
 */
const COMMON_REQUESTS = /^(GET \/topics|(GET|POST) \/topics\/[^/?]+)(\?|$)/;
const OF_SCHEMA_REGISTRY = /^\/(subjects|schemas|compatibility|config|mode|contexts|v1\/metadata)([/?]|$)/;

export const restProxy: OtherApp = {
  name: 'REST Proxy',
  wants(path, { method, headers }) {
    const types = `${headers.accept ?? ''} ${headers['content-type'] ?? ''}`;
    return OF_REST_PROXY.test(path) || (types.includes('vnd.kafka') && COMMON_REQUESTS.test(`${method} ${path}`));
  },
  load: async (options) => (await import('../rest-proxy/app.ts')).restProxyApp(options),
};

export const schemaRegistry: OtherApp = {
  name: 'schema registry',
  wants: (path) => OF_SCHEMA_REGISTRY.test(path),
  load: async (options) => (await import('../schema-registry/app.ts')).schemaRegistryApp(options),
};

/** Must be called before anything else wraps the server's `request` listener. */
export function serveOtherApp(app: FastifyInstance, options: BaseAppOptions, { name, wants, load }: OtherApp): void {
  const { server } = app;
  const listeners = server.listeners('request');
  let loading: Promise<FastifyInstance> | undefined;
  server.removeAllListeners('request');
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    // Strip the scheme and host of proxy-style (absolute-form) URLs.
    if (!wants((request.url ?? '').replace(/^https?:\/\/[^/]*/, ''), request)) {
      for (const listener of listeners) listener.call(server, request, response);
      return;
    }
    loading ??= load(options);
    loading.then(
      (other) => {
        // The app's hooks wait for the connection's close event, which they would miss if it has already closed.
        if (!request.socket.destroyed) other.routing(request, response);
      },
      (err) => {
        options.context.logger.error({ err }, `the ${name} could not be loaded`);
        response.writeHead(500).end();
      },
    );
  });
  app.addHook('onClose', async () => (await loading)?.close());
}
