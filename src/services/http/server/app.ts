/** Builds the Fastify app for one listener. */

import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { NodeFacade } from '../../../broker/node/facade.ts';
import type { HttpContext } from '../context.ts';
import { openApi } from '../open-api/open-api.ts';
import { PROBLEM_TYPE, problem } from '../problem.ts';
import { queueRoutes } from '../queues/queue-routes.ts';
import { aclRoutes } from '../routes/admin/acls.ts';
import { clusterRoutes } from '../routes/admin/cluster.ts';
import { configRoutes } from '../routes/admin/configs.ts';
import { diagnosticsRoutes } from '../routes/admin/diagnostics.ts';
import { longOperationRoutes } from '../routes/admin/long-operations.ts';
import { partitionRoutes } from '../routes/admin/partitions.ts';
import { shortOperationRoutes } from '../routes/admin/short-operations.ts';
import { quotaRoutes, userRoutes } from '../routes/admin/users.ts';
import { type BrokerRouteOptions, brokerRoutes } from '../routes/broker.ts';
import { consoleRoutes } from '../routes/console.ts';
import { consumeRoutes } from '../routes/consume.ts';
import { groupRoutes } from '../routes/groups.ts';
import { healthRoutes } from '../routes/health.ts';
import { clusterMetricsRoute, metricsRoutes } from '../routes/metrics.ts';
import { produceRoutes } from '../routes/produce.ts';
import { streamRoutes } from '../routes/stream.ts';
import { topicRoutes } from '../routes/topics.ts';
import { transactionRoutes } from '../routes/transaction.ts';
import { acceptWebSockets, webSocketRoutes } from '../routes/websocket.ts';
import { REGISTRY_PATH } from '../schema-registry/paths.ts';
import { addRules, type BaseAppOptions, newApp } from './base-app.ts';
import { registerJsonParser } from './json-bodies.ts';
import { watchOtherProtocols } from './other-protocols.ts';
import { watchPipelined } from './pipelined.ts';

export interface AppOptions extends Omit<BaseAppOptions, 'refuse'> {
  readonly broker: Pick<NodeFacade, 'metrics' | 'problems' | 'whyNotReady'>;
  /**
   * Whether this listener is configured in `schema.registry.listeners`, in which case it serves only the schema
   * registry.
   */
  readonly isOnlyRegistry: boolean;
  /** The options for the broker routes. Undefined on a controller-only node. */
  readonly brokerOptions: BrokerRouteOptions | undefined;
}

export async function httpApp(options: AppOptions): Promise<FastifyInstance> {
  const { context, broker, metrics, brokerOptions, https } = options;
  const { config, clock, logger } = context;
  const isOtherProtocol = watchOtherProtocols(config, clock, logger);
  const base: BaseAppOptions = {
    ...options,
    refuse(failure, socket) {
      if (isResponding(socket) || isOtherProtocol(failure, socket.remoteAddress)) socket.destroy();
      else refuseBytes(failure, socket);
    },
  };

  const app = newApp(base);
  https?.watch(app.server);

  if (options.isOnlyRegistry) serveOtherApp(app, base, { ...schemaRegistry, wants: () => true });
  else if (brokerOptions !== undefined) {
    serveOtherApp(app, base, restProxy);
    if (config.schemaRegistry !== 'off') serveOtherApp(app, base, schemaRegistry);
  }

  const isResponding = watchPipelined(app.server, context.timeBudget);
  if (options.isOnlyRegistry) return app;

  // Register WebSocket support first, because its hook must close the connection if a later hook rejects the upgrade.
  await acceptWebSockets(app, context);
  addRules(app, base);

  const describeApi = openApi(app, config, options.authentication);
  healthRoutes(app, broker);
  metricsRoutes(app, context, { broker, http: metrics });
  if (brokerOptions !== undefined) {
    brokerRoutes(app, context, brokerOptions);
    clusterMetricsRoute(app, context, brokerOptions.broker);
    topicApis(app, context);
    adminApis(app, context, brokerOptions);
  }

  registerJsonParser(app, context.timeBudget);
  describeApi();
  return app;
}

function topicApis(app: FastifyInstance, context: HttpContext): void {
  produceRoutes(app, context);
  transactionRoutes(app, context);
  consumeRoutes(app, context);
  topicRoutes(app, context);
  groupRoutes(app, context);
  queueRoutes(app, context);
  streamRoutes(app, context);
  consoleRoutes(app, context);
  webSocketRoutes(app, context);
}

function adminApis(app: FastifyInstance, context: HttpContext, brokerOptions: BrokerRouteOptions): void {
  clusterRoutes(app, context, brokerOptions);
  diagnosticsRoutes(app, context);
  longOperationRoutes(app, context);
  shortOperationRoutes(app, context, brokerOptions);
  configRoutes(app, context);
  partitionRoutes(app, context);
  userRoutes(app, context);
  aclRoutes(app, context);
  quotaRoutes(app, context);
}

/**
 * Handles a request that is malformed, too long or sent too slowly: sends an error response and closes the connection.
 */
const refuseBytes: BaseAppOptions['refuse'] = (failure, socket) => {
  if (failure.code === 'ECONNRESET' || !socket.writable) return;
  const status = STATUS_OF_FAILURE[failure.code ?? ''] ?? 400;
  const problemDetails = JSON.stringify(problem(new KafkaError('INVALID_REQUEST', failure.message), status));
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    `content-type: ${PROBLEM_TYPE}`,
    `content-length: ${Buffer.byteLength(problemDetails)}`,
    'connection: close',
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${problemDetails}`);
};

/** Maps Node's error codes to HTTP status codes. */
const STATUS_OF_FAILURE: Readonly<Record<string, number>> = {
  ERR_HTTP_REQUEST_TIMEOUT: 408,
  HPE_HEADER_OVERFLOW: 431,
};

interface OtherApp {
  readonly name: string;
  wants(path: string, request: IncomingMessage): boolean;
  load(options: BaseAppOptions): Promise<FastifyInstance>;
}

const OF_REST_PROXY = /^\/(v3|consumers|brokers|topics\/[^/?]+\/partitions)([/?]|$)/;
/**
 * Matches requests that are valid in both the native API and the REST Proxy API. They are routed to the REST Proxy only
 * if they use its media types.
 */
const COMMON_REQUESTS = /^(GET \/topics|(GET|POST) \/topics\/[^/?]+)(\?|$)/;

const restProxy: OtherApp = {
  name: 'REST Proxy',
  wants(path, { method, headers }) {
    const types = `${headers.accept ?? ''} ${headers['content-type'] ?? ''}`;
    return OF_REST_PROXY.test(path) || (types.includes('vnd.kafka') && COMMON_REQUESTS.test(`${method} ${path}`));
  },
  load: async (options) => (await import('../rest-proxy/app.ts')).restProxyApp(options),
};

const schemaRegistry: OtherApp = {
  name: 'schema registry',
  wants: (path) => REGISTRY_PATH.test(path),
  load: async (options) => (await import('../schema-registry/app.ts')).schemaRegistryApp(options),
};

/**
 * Routes matching requests to a separate app, either the REST Proxy or the Schema Registry. Most brokers never use
 * these apps, so each one is loaded when the first request for it arrives. Call this before anything else wraps the
 * server's `request` listener.
 */
function serveOtherApp(app: FastifyInstance, options: BaseAppOptions, { name, wants, load }: OtherApp): void {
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
        // Skip the request if the connection has already closed, because the app's hooks would wait forever for its
        // close event.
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
