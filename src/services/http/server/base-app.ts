/** What all requests have in common, whatever their routes: limits, logins, origins, metrics, traces and errors. */
import { randomUUID } from 'node:crypto';
import Fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest, LogController } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Span, Tracing } from '../../../common/platform/tracing.ts';
import type { HttpContext } from '../context.ts';
import { invalid } from '../invalid.ts';
import { problemOfBody } from '../json-bodies.ts';
import type { HttpMetrics } from '../observability/http-metrics.ts';
import { PROBLEM_TYPE, type Problem, problem, problemOf, RETRY_AFTER_S } from '../problem.ts';
import { Schemas, WITHOUT_COMPILERS } from '../schemas.ts';
import { type Authentication, isProbe } from './authentication.ts';
import type { ConnectionSlots } from './connection-slots.ts';
import type { Https } from './https.ts';
import { watchBodies } from './late-bodies.ts';
import { refuseNamesOfOthers } from './origins.ts';

export interface BaseAppOptions {
  readonly context: HttpContext;
  readonly authentication: Authentication;
  readonly slots: Pick<ConnectionSlots, 'occupy' | 'isOverdue'>;
  readonly metrics: HttpMetrics;
  readonly tracing: Tracing | undefined;
  /** Set for `https://`. */
  readonly https: Https | null;
  /** Answers bytes that are not valid HTTP or arrive too slowly, and closes the connection. */
  readonly refuse: (failure: Error & { readonly code?: string }, socket: FastifyRequest['socket']) => void;
}

/** A connection without a request is closed after this time. */
const KEEP_ALIVE_MS = 72_000;
/** Longer path parameters cannot be names of topics. */
const MAX_PARAM_BYTES = 512;
/** Request ids that are accepted from clients. Other requests get a new id. */
const REQUEST_ID = /^[\w.:/+=@-]{1,128}$/;

/** The names of this machine in the configuration. */
function ownNames(config: HttpContext['config']): string[] {
  const addresses = [...config.httpListeners, ...config.schemaRegistryListeners, ...config.advertisedListeners];
  return [...config.httpAllowedHosts, ...addresses.map(({ host }) => host)];
}

/** An app without hooks and routes. */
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
    const told = problemOfBody(failure, request) ?? problemOf(failure);
    if (told.error === 'UNKNOWN_SERVER_ERROR' && !request.socket.destroyed) {
      logger.error(
        { err: failure, requestId: request.id, method: request.method, url: request.url },
        'an HTTP request failed',
      );
    }
    if (told.status === 503 || told.status === 429) reply.header('retry-after', RETRY_AFTER_S);
    return sendProblem(reply, told);
  });
  app.setNotFoundHandler((request, reply) => {
    const failure = new KafkaError(
      'RESOURCE_NOT_FOUND',
      `there is no ${request.method} ${request.url}; /docs lists what there is`,
    );
    return sendProblem(reply, problemOf(failure));
  });
  return app;
}

/** Call it before the routes are added. */
export function addRules(app: FastifyInstance, options: BaseAppOptions): void {
  const { context, authentication, slots, metrics, tracing, refuse } = options;
  const { config, logger, origins } = context;
  app.addHook('onRequest', (request, reply, done) => {
    reply.header('x-request-id', request.id);
    // A timer could close the connection just as a probe arrives.
    if (config.httpAuthentication !== null && slots.isOverdue(request.socket)) reply.header('connection', 'close');
    if (!context.stopping.aborted) return done();
    reply.header('connection', 'close');
    done(context.stopping.reason);
  });
  watchBodies(app, context.clock, (socket) => {
    refuse(Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }), socket);
    socket.destroySoon();
  });
  // Before the request is admitted and uses resources.
  if (config.httpAuthentication === null) app.addHook('onRequest', refuseNamesOfOthers(ownNames(config)));
  app.addHook('onRequest', origins.allow);
  app.addHook('onRequest', authentication.identify);
  app.addHook('onRequest', function (request, reply, done) {
    if (request.method === 'POST') origins.refuseUnasked.call(this, request, reply, done);
    else done();
  });
  app.addHook('onRequest', (request, reply, done) => {
    // Otherwise clients without a login could use up the places of the others.
    if (isProbe(request)) return done();
    try {
      reply.raw.once('close', slots.occupy(request.socket, context.poolClientOf(request)));
      const { release } = context.admit(request, bodyBytes(request, config.httpRequestMaxBytes));
      reply.raw.once('close', release);
      done();
    } catch (failure) {
      done(failure as KafkaError);
    }
  });
  app.addHook('onResponse', (request, reply, done) => {
    const { method } = request;
    const route = request.routeOptions.url ?? 'none';
    metrics.responded(method, route, reply.statusCode, reply.elapsedTime);
    logger.debug(
      { requestId: request.id, method, url: request.url, status: reply.statusCode, ms: reply.elapsedTime },
      'an HTTP request was answered',
    );
    done();
  });
  if (tracing !== undefined) traceRequests(app, tracing);
  refuseOtherMethods(app);
}

/**
 * Makes a span for each request, unless the surrounding program has one already. WebSockets get none, because they last
 * too long.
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
      span.end(status >= 500 ? new Error(`answered ${status}`) : undefined);
    });
    done();
  });
  // This is the last hook before the handler. Code that reads the body runs in the socket's context.
  app.addHook('preHandler', (request, _reply, done) => {
    const span = spans.get(request);
    if (span === undefined) done();
    else span.run(done);
  });
}

/**
 * Answers with 405 if a path has routes, but not for the request's method. Call it before the routes are added. Routes
 * for these answers would take longer than all others together.
 */
function refuseOtherMethods(app: FastifyInstance): void {
  const methodsOf = new Map<string, { readonly path: RegExp; readonly methods: string[] }>();
  app.addHook('onRoute', ({ url, method }) => {
    const known = methodsOf.get(url) ?? { path: new RegExp(`^${url.replace(/:\w+/g, '[^/]+')}$`), methods: [] };
    known.methods.push(...[method].flat());
    methodsOf.set(url, known);
  });
  // Before the body is read: it may be of a type that is not supported.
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

/** Fastify runs no hooks for an invalid path, and so not the one that closes the connection of a refused WebSocket. */
function refusePath(failure: Error, { headers, socket }: FastifyRequest, reply: FastifyReply): void {
  if (headers.upgrade !== undefined) reply.raw.once('finish', () => socket.destroySoon());
  sendProblem(reply, problemOf(failure));
}

function sendProblem(reply: FastifyReply, told: Problem): FastifyReply {
  return reply.status(told.status).type(PROBLEM_TYPE).send(told);
}

/** The memory for the body: its announced length, or the allowed maximum if it arrives in chunks. */
function bodyBytes({ headers }: FastifyRequest, limit: number): number {
  if (headers['transfer-encoding'] !== undefined) return limit;
  const length = Number(headers['content-length'] ?? 0);
  return Number.isSafeInteger(length) ? Math.min(length, limit) : limit;
}

/**
 * Bodies are JSON, whose types are not converted. Parameters are text, which is converted to the types of their
 * schemas.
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
