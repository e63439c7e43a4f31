/** Request handling common to all routes: limits, authentication, origin checks, metrics, tracing and errors. */
import { randomUUID } from 'node:crypto';
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest, LogController } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Span, Tracing } from '../../../common/platform/tracing.ts';
import { invalid } from '../../records/json/invalid.ts';
import { Schemas, WITHOUT_COMPILERS } from '../../records/json/schemas.ts';
import type { HttpContext } from '../context.ts';
import type { HttpMetrics } from '../observability/http-metrics.ts';
import { PROBLEM_TYPE, type Problem, problem, problemOf, RETRY_AFTER_S } from '../problem.ts';
import type { Reservation } from './admission.ts';
import type { Authentication } from './authentication.ts';
import type { ConnectionSlots } from './connection-slots.ts';
import type { Https } from './https.ts';
import { problemOfBody } from './json-bodies.ts';
import { rejectUnknownHosts } from './origins.ts';
import { isProbe } from './probes.ts';

/** Runs before a request is handled, and may delay it. If it resolves to a status code, the request fails with that. */
export type HttpInterceptor = (socket: FastifyRequest['socket']) => Promise<number | undefined>;

export interface BaseAppOptions {
  /** For fault injection in tests. */
  readonly interceptRegistry?: HttpInterceptor | undefined;
  readonly context: HttpContext;
  readonly authentication: Authentication;
  readonly slots: Pick<ConnectionSlots, 'occupy' | 'isOverdue'>;
  readonly metrics: HttpMetrics;
  readonly tracing?: Tracing | undefined;
  /** The TLS support for this listener, or null if it is not an `https://` listener. */
  readonly https: Https | null;
  /** Responds to invalid HTTP or a request that arrives too slowly, and closes the connection. */
  readonly refuse: (failure: Error & { readonly code?: string }, socket: FastifyRequest['socket']) => void;
}

/** An idle connection is closed after this time. */
const KEEP_ALIVE_MS = 72_000;
/** The maximum length of a path parameter, which is enough for any valid topic name. */
const MAX_PARAM_BYTES = 512;
/** The format of client-supplied request IDs. Requests without a valid ID get a generated one. */
const REQUEST_ID = /^[\w.:/+=@-]{1,128}$/;

/** Returns the host names that the configuration uses for this machine. */
function ownNames(config: HttpContext['config']): string[] {
  const addresses = [...config.httpListeners, ...config.schemaRegistryListeners, ...config.advertisedListeners];
  return [...config.httpAllowedHosts, ...addresses.map(({ host }) => host)];
}

/** Creates an app without hooks or routes. */
export function newApp({ context: { config, logger }, https, refuse }: BaseAppOptions): FastifyInstance {
  const app: FastifyInstance = Fastify({
    https: https?.serverOptions ?? null,
    bodyLimit: config.httpRequestMaxBytes,
    connectionTimeout: config.connectionsMaxIdleMs < 0 ? 0 : Math.min(config.connectionsMaxIdleMs, 2 ** 31 - 1),
    keepAliveTimeout: KEEP_ALIVE_MS,
    forceCloseConnections: 'idle',
    exposeHeadRoutes: false,
    genReqId: ({ headers: { 'x-request-id': given } }) =>
      typeof given === 'string' && REQUEST_ID.test(given) ? given : randomUUID(),
    frameworkErrors: refusePath,
    routerOptions: { maxParamLength: MAX_PARAM_BYTES },
    clientErrorHandler: refuse,
    logController: new LogController({ disableRequestLogging: true }),
    schemaController: WITHOUT_COMPILERS,
  });

  validate(app);
  app.setSerializerCompiler(() => (value) => JSON.stringify(value));

  app.setErrorHandler((failure, request, reply) => {
    const problemDetails = problemOfBody(failure, request) ?? problemOf(failure);
    if (problemDetails.error === 'UNKNOWN_SERVER_ERROR' && !request.socket.destroyed) {
      logger.error(
        { err: failure, requestId: request.id, method: request.method, url: request.url },
        'an HTTP request failed',
      );
    }

    if (problemDetails.status === 503 || problemDetails.status === 429) reply.header('retry-after', RETRY_AFTER_S);
    return sendProblem(reply, problemDetails);
  });

  app.setNotFoundHandler((request, reply) => {
    const failure = new KafkaError(
      'RESOURCE_NOT_FOUND',
      `there is no ${request.method} ${request.url}; see /docs for the available routes`,
    );
    return sendProblem(reply, problemOf(failure));
  });

  return app;
}

/** Adds the common hooks. Must be called before routes are registered. */
export function addRules(app: FastifyInstance, options: BaseAppOptions): void {
  const { context, authentication, slots, metrics, tracing, refuse } = options;
  const { config, logger, origins } = context;

  app.addHook('onRequest', (request, reply, done) => {
    reply.header('x-request-id', request.id);
    // If the connection has been unauthenticated for too long, close it after this response. Closing it from a timer
    // instead could interrupt a health probe that is just arriving.
    if (authentication.isRequired && slots.isOverdue(request.socket)) reply.header('connection', 'close');
    if (!context.stopping.aborted) return done();
    reply.header('connection', 'close');
    done(context.stopping.reason);
  });

  watchBodies(app, context.clock, (socket) => {
    refuse(Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }), socket);
    socket.destroySoon();
  });

  // Run these checks before admission, so that a rejected request does not use any resources.
  const checkHost = rejectUnknownHosts(ownNames(config));
  app.addHook('onRequest', function (request, reply, done) {
    if (authentication.isRequired) done();
    else checkHost.call(this, request, reply, done);
  });
  app.addHook('onRequest', origins.allow);
  app.addHook('onRequest', authentication.identify);
  app.addHook('onRequest', function (request, reply, done) {
    if (request.method === 'POST') origins.rejectWithoutPreflight.call(this, request, reply, done);
    else done();
  });

  const shares = new WeakMap<FastifyRequest, Reservation>();
  app.addHook('onRequest', (request, reply, done) => {
    // Health probes bypass admission control, so that unauthenticated clients cannot use up request slots.
    if (isProbe(request)) return done();
    try {
      reply.raw.once('close', slots.occupy(request.socket, context.poolClientOf(request)));
      const share = context.admit(request, bodyBytes(request, config.httpRequestMaxBytes));
      reply.raw.once('close', share.release);
      shares.set(request, share);
      done();
    } catch (failure) {
      done(failure as KafkaError);
    }
  });

  app.addHook('onSend', (request, _reply, payload, done) => {
    const bytes = typeof payload === 'string' || Buffer.isBuffer(payload) ? Buffer.byteLength(payload) : 0;
    // The request may have taken effect, so an error status would be misleading.
    if (shares.get(request)?.sending(bytes) === false) request.socket.destroy();
    done();
  });

  app.addHook('onResponse', (request, reply, done) => {
    const { method } = request;
    const route = request.routeOptions.url ?? 'none';
    metrics.responded(method, route, reply.statusCode, reply.elapsedTime);
    logger.debug(
      { requestId: request.id, method, url: request.url, status: reply.statusCode, ms: reply.elapsedTime },
      'HTTP request completed',
    );
    done();
  });

  if (tracing !== undefined) traceRequests(app, tracing);
  refuseOtherMethods(app);
}

/**
 * Creates a span for each request, unless the host application already has an active span. WebSockets are too
 * long-lived to trace.
 */
function traceRequests(app: FastifyInstance, tracing: Tracing): void {
  const spans = new WeakMap<FastifyRequest, Span>();
  app.addHook('onRequest', (request, reply, done) => {
    if (tracing.isActive || request.ws) return done();
    const { method, headers } = request;
    const route = request.routeOptions.url ?? '';
    const span = tracing.begin({
      name: `${method} ${route}`.trim(),
      kind: 'server',
      attributes: { 'http.request.method': method, 'http.route': route },
      carrier: headers,
    });
    spans.set(request, span);
    reply.raw.once('close', () => {
      const status = reply.raw.statusCode;
      span.set({ 'http.response.status_code': status });
      span.end(status >= 500 ? new Error(`responded with ${status}`) : undefined);
    });
    done();
  });
  // Activate the span in the last hook before the handler, because reading the body switches to the socket's async
  // context.
  app.addHook('preHandler', (request, _reply, done) => {
    const span = spans.get(request);
    if (span === undefined) done();
    else span.run(done);
  });
}

/**
 * Responds with 405 if a path has routes, but none for the request's method. Must be called before routes are
 * registered. Uses a hook, because dedicated 405 routes would take longer to register than all the others combined.
 */
function refuseOtherMethods(app: FastifyInstance): void {
  const methodsOf = new Map<string, { readonly path: RegExp; readonly methods: string[] }>();
  app.addHook('onRoute', ({ url, method }) => {
    const known = methodsOf.get(url) ?? { path: new RegExp(`^${url.replace(/:\w+/g, '[^/]+')}$`), methods: [] };
    known.methods.push(...[method].flat());
    methodsOf.set(url, known);
  });
  // This hook runs before the body is read, so that the client gets 405 even if the body's content type is unsupported.
  app.addHook('onRequest', async (request, reply) => {
    if (!request.is404) return;
    const asked = request.url.split('?', 1)[0]!;
    for (const [url, { path, methods }] of methodsOf) {
      if (!path.test(asked)) continue;
      const error = new KafkaError('INVALID_REQUEST', `${url} supports ${methods.join(', ')}, not ${request.method}`);
      return sendProblem(reply.header('allow', methods.join(', ')), problem(error, 405));
    }
  });
}

/**
 * Rejects a request with an invalid URL path. Fastify runs no hooks in this case, so if the request was a WebSocket
 * upgrade, its connection must be closed here.
 */
function refusePath(failure: Error, { headers, socket }: FastifyRequest, reply: FastifyReply): void {
  if (headers.upgrade !== undefined) reply.raw.once('finish', () => socket.destroySoon());
  sendProblem(reply, problemOf(failure));
}

function sendProblem(reply: FastifyReply, problemDetails: Problem): FastifyReply {
  return reply.status(problemDetails.status).type(PROBLEM_TYPE).send(problemDetails);
}

/** The memory to reserve for the body: its Content-Length, or the maximum size if it is chunked. */
function bodyBytes({ headers }: FastifyRequest, limit: number): number {
  if (headers['transfer-encoding'] !== undefined) return limit;
  const length = Number(headers['content-length'] ?? 0);
  return Number.isSafeInteger(length) ? Math.min(length, limit) : limit;
}

/**
 * Sets up validation. JSON bodies are validated without type coercion; parameters are strings and are coerced to their
 * schema types.
 */
function validate(app: FastifyInstance): void {
  const forBodies = new Schemas({ useDefaults: true });
  const forParameters = new Schemas({ useDefaults: true, coerceTypes: true });
  app.setValidatorCompiler(({ schema, httpPart = 'body' }) => {
    const schemas = httpPart === 'body' ? forBodies : forParameters;
    const [whole, member] = PARTS[httpPart] ?? PARTS.body!;
    const check = schemas.check(schema as object);
    return (value: unknown) => {
      const errors = check(value);
      return errors === null || { error: invalid(errors, whole, member) };
    };
  });
}

/** Names for the parts of a request, and for their members, in error messages. */
const PARTS: Readonly<Record<string, readonly [whole: string, member: string]>> = {
  body: ['the body', 'property'],
  querystring: ['the query', 'parameter'],
  params: ['the path', 'parameter'],
  headers: ['the request', 'header'],
};

/** @internal */
declare module 'fastify' {
  interface FastifyContextConfig {
    /** Exempts the route from the request body timeout. */
    readonly isEndless?: boolean;
  }
}

/** The time allowed for receiving the request headers. The same time is then allowed for the body. */
const TIMEOUT_MS = 30_000;

/**
 * Calls `onLate` for each request whose body does not arrive in time. Node's own request timeout is not used, because
 * it applies to all routes and would interrupt request streams that clients keep open.
 */
function watchBodies(app: FastifyInstance, clock: Clock, onLate: (socket: FastifyRequest['socket']) => void) {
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
