import { setMaxListeners } from 'node:events';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { BrokerFacade, NodeFacade, ServiceConfig } from '../../../broker/node/facade.ts';
import type { HttpEndpoint } from '../../../common/config/http-listeners.ts';
import { SystemTopics } from '../../../common/config/system-topics.ts';
import { type Clock, SystemClock } from '../../../common/platform/clock.ts';
import { heapLimitBytes } from '../../../common/platform/heap-limit.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../../common/platform/logging/repeated-warnings.ts';
import type { ListeningPort, Socket } from '../../../common/platform/network/network.ts';
import { randomUuid, systemRandom } from '../../../common/platform/random.ts';
import type { Tracing } from '../../../common/platform/tracing.ts';
import type { LazyRegistry } from '../../records/codec.ts';
import type { SchemaIdMemory } from '../../schema-registry/registry.ts';
import { accessChecks } from '../cluster-access.ts';
import type { HttpContext } from '../context.ts';
import { Idempotency, type KeyState } from '../idempotency/idempotency.ts';
import { KeyStore } from '../idempotency/key-store.ts';
import { MessageMemory, messagePool } from '../messages/message-memory.ts';
import { History } from '../observability/history.ts';
import { HttpMetrics } from '../observability/http-metrics.ts';
import { throttledClients } from '../observability/throttled.ts';
import { OperationRunner } from '../operation-runner.ts';
import { TransactionalIds } from '../produce/transactional-ids.ts';
import type { BrokerRouteOptions } from '../routes/broker.ts';
import { Admission, type Reservation } from './admission.ts';
import { httpApp } from './app.ts';
import { Authentication } from './authentication.ts';
import type { HttpInterceptor } from './base-app.ts';
import { ConnectionSlots } from './connection-slots.ts';
import { Connections, poolClientAt } from './connections.ts';
import type { Https } from './https.ts';
import { closeSignalOf } from './lifecycle.ts';
import { listen } from './listen.ts';
import { Origins } from './origins.ts';

function isBroker(node: NodeFacade): node is BrokerFacade {
  return 'localClient' in node;
}

export interface HttpServerOptions {
  readonly config: ServiceConfig;
  readonly broker: NodeFacade;
  readonly logger: Logger;
  readonly clock?: Clock;
  readonly tracing?: Tracing | undefined;
  /** Called before each request to the schema registry, for fault injection in tests. */
  readonly interceptRegistry?: HttpInterceptor | undefined;
  readonly schemaIds?: SchemaIdMemory | undefined;
}

/** How long a graceful shutdown waits for clients to read their responses. */
const STOP_GRACE_MS = 5_000;
/** How long shutdown waits for a connection that has not sent any data yet, before closing it. */
const UNUSED_GRACE_MS = 50;
/** How long a read waits for the registry before it fails with an error that the client can retry. */
const DECODE_TIMEOUT_MS = 2000;

/** What the server shares with the context of its routes. */
interface Parts extends HttpServerOptions {
  readonly clock: Clock;
  readonly stopping: AbortController;
  readonly admission: Admission;
  readonly metrics: HttpMetrics;
  readonly connections: Connections;
  readonly authentication: Authentication;
  readonly origins: Origins;
  /** Request handling that is still in progress even though its connection has closed. */
  readonly unfinished: Set<Promise<void>>;
  readonly resets: (() => Promise<void>)[];
}

/**
 * The HTTP server, loaded only if `http.listeners` is set. Requests reach the broker through local clients, one per
 * user and connection, so the same checks, limits and ACLs apply as for Kafka clients. A controller-only node serves
 * only health and metrics.
 */
export class HttpServer {
  /** The HTTP listeners, with their bound ports. */
  readonly listeners: HttpEndpoint[] = [];
  /** The listeners configured in `schema.registry.listeners`, with the ports that they are bound to. */
  readonly schemaRegistryListeners: HttpEndpoint[] = [];
  readonly #parts: Parts;
  readonly #context: HttpContext;
  readonly #slots: ConnectionSlots;
  readonly #warn: Warn;
  readonly #apps: FastifyInstance[] = [];
  readonly #otherPorts: ListeningPort[] = [];
  #stopped: Promise<void> | undefined;

  /**
   * Listens on all addresses in `http.listeners` and `schema.registry.listeners`. If any cannot be bound, closes the
   * others and rejects with `HttpListenError`.
   */
  static async start(options: HttpServerOptions): Promise<HttpServer> {
    const { config, broker, logger, clock = new SystemClock() } = options;
    const endpoints = [...config.httpListeners, ...config.schemaRegistryListeners];
    const speaksTls = endpoints.some(({ scheme }) => scheme === 'https');
    const https = speaksTls ? await (await import('./https.ts')).Https.load({ broker, clock, logger }) : null;

    const server = new HttpServer(createParts({ ...options, clock }, https));
    try {
      await server.#listen(endpoints, https);
      return server;
    } catch (failure) {
      await server.abandon();
      throw failure;
    }
  }

  private constructor(parts: Parts) {
    this.#parts = parts;
    this.#context = createContext(parts);
    this.#context.onReset(() => this.#context.operations.stop('the broker was reset'));
    this.#warn = rateLimitedWarn(parts.logger, parts.clock);
    this.#slots = createConnectionSlots(parts.broker, this.#context, this.#warn);
  }

  /** Creates and binds one app per endpoint. */
  async #listen(endpoints: readonly HttpEndpoint[], https: Https | null): Promise<void> {
    const { broker, config } = this.#parts;
    const context = this.#context;
    const brokerOptions = isBroker(broker) ? startBrokerReports(broker, context, this.listeners) : undefined;
    if (isBroker(broker)) abortEarlierTransactions(broker, context);
    const options = { ...this.#parts, context, slots: this.#slots, brokerOptions };
    const onRefused = (reason: Error): void => this.#warn(`an HTTP connection was rejected: ${reason.message}`);

    for (const endpoint of endpoints) {
      const isOnlyRegistry = config.schemaRegistryListeners.includes(endpoint);
      const isHttps = endpoint.scheme === 'https';
      const app = await httpApp({ ...options, isOnlyRegistry, https: isHttps ? https : null });
      this.#apps.push(app);

      this.#slots.guard(app.server, isHttps);
      const bound = isOnlyRegistry ? this.schemaRegistryListeners : this.listeners;
      const key = isOnlyRegistry ? 'schema.registry.listeners' : 'http.listeners';
      bound.push(await listen(app, endpoint, this.#otherPorts, onRefused, key));
    }

    if (https !== null) {
      context.stopping.addEventListener('abort', https.follow(this.#apps.map(({ server }) => server)));
    }
  }

  /** Serves a paused connection that was accepted on another port, as if it had arrived on the first listener. */
  accept(socket: Socket): void {
    this.#apps[0]!.server.emit('connection', socket);
  }

  /**
   * Clears the state left by earlier requests; call before `Broker.reset`. Connections, streams and WebSockets stay
   * open.
   */
  async reset(): Promise<void> {
    await Promise.all(this.#parts.resets.map((forget) => forget()));
  }

  /**
   * Shuts down gracefully: stops accepting connections, ends streams and long polls, and resolves once all requests
   * have completed. Idempotent.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  /** Closes all connections abruptly, as a process exit would. In-flight requests get no response. */
  async abandon(): Promise<void> {
    const closed = this.#close();
    this.#destroyAll();
    await closed;
    this.#parts.metrics.close();
  }

  #destroyAll(): void {
    this.#slots.destroyAll();
    this.#parts.connections.closeOutliving();
  }

  #close(): Promise<unknown> {
    this.#slots.stop();
    this.#parts.stopping.abort(new KafkaError('BROKER_NOT_AVAILABLE', 'the broker is stopping'));
    return Promise.all([...this.#apps, ...this.#otherPorts].map((open) => open.close()));
  }

  async #stop(): Promise<void> {
    const closed = this.#close();
    // Disconnect clients that have not read their responses by the deadline.
    const deadline = this.#parts.clock.after(STOP_GRACE_MS, () => this.#destroyAll());
    const unused = this.#parts.clock.after(UNUSED_GRACE_MS, () => this.#slots.destroyUnused());
    await closed;
    await Promise.all(this.#parts.unfinished);
    unused.cancel();
    deadline.cancel();
    this.#parts.metrics.close();
  }
}

function createParts(options: HttpServerOptions & { readonly clock: Clock }, https: Https | null): Parts {
  const { config, broker } = options;
  const stopping = new AbortController();
  // Disable the listener leak warning, because every stream and WebSocket adds an abort listener.
  setMaxListeners(0, stopping.signal);

  const admission = new Admission({ requests: config.httpMaxInFlightRequests, bytes: config.httpMaxInFlightBytes });
  const metrics = new HttpMetrics(admission);
  const connections = new Connections(isBroker(broker) ? broker : undefined, config.httpConsumeMaxRecordBytes);
  const origins = new Origins(config);
  const failures = metrics.failedLogins;
  const authentication = new Authentication({ ...options, https, origins, failures, stopping: stopping.signal });
  const shared = { stopping, admission, metrics, connections, origins, authentication };
  return { ...options, ...shared, unfinished: new Set(), resets: [] };
}

/** Creates the context that the routes of all listeners share. */
function createContext(parts: Parts): HttpContext {
  const { config, broker, logger, clock, stopping, admission, metrics } = parts;
  const { connections, authentication, origins, unfinished, resets, schemaIds } = parts;
  const messages = messagePool(config.httpMaxInFlightBytes);

  const poolClientOf = (request: FastifyRequest): string =>
    poolClientAt(request.socket.remoteAddress ?? '', authentication.loginOf(request).principal);
  const clientOf = (request: FastifyRequest) =>
    connections.clientOf(request.socket, authentication.loginOf(request).principal);
  const admitted = new WeakMap<FastifyRequest, Reservation>();
  let rotation = 0;
  let registry: LazyRegistry | undefined;
  const openRegistry = async (): Promise<LazyRegistry> => {
    const { LazyRegistry } = await import('../../records/codec.ts');
    if (registry !== undefined) return registry;

    const { timeBudget, sandbox } = broker;
    const isOff = config.schemaRegistry === 'off';
    const opened = new LazyRegistry({ topic: config.schemaRegistryTopic, isOff, timeBudget, sandbox, schemaIds });
    if (isBroker(broker)) broker.watchLimit('schemas', () => opened.store.usage);
    registry = opened;
    return opened;
  };
  const idempotency = isBroker(broker) ? openIdempotency(broker, config, clock) : undefined;

  return {
    config,
    clock,
    timeBudget: broker.timeBudget,
    sandbox: broker.sandbox,
    logger,
    origins,
    systemTopics: new SystemTopics(config.schemaRegistryTopic),
    stopping: stopping.signal,
    open: metrics.open,
    loginOf: (request) => authentication.loginOf(request),
    poolClientOf,
    executorOf(request) {
      const client = poolClientOf(request);
      const { socket } = request;
      return {
        runForClient: (job, input, isLarge = false) =>
          broker.executor.run(job, input, { client, isLarge, signal: closeSignalOf(socket) }),
      };
    },
    clientOf,
    newClientOf: (request) => connections.open(request.socket, authentication.loginOf(request).principal),
    outliving(request, serve) {
      const work = connections.outliving(request.socket, authentication.loginOf(request).principal, serve);
      const done = work.then(ignore, ignore).then(() => void unfinished.delete(done));
      unfinished.add(done);
      admitted.get(request)!.keepFor(done);
      return work;
    },
    admit(request, bytes) {
      const share = admission.admit(poolClientOf(request), bytes);
      admitted.set(request, share);
      return share;
    },
    admitted: (request) => admitted.get(request)!,
    newMemoryOf: (request) => new MessageMemory(messages, poolClientOf(request), clock),
    ...accessChecks(broker, (request) => authentication.loginOf(request)),
    schemaRegistry: async () => (await openRegistry()).load(),
    schemaLookedUp(schemaId, isFound) {
      if (isBroker(broker)) broker.schemaLookedUp(schemaId, isFound);
    },
    async codecOf(request) {
      const options = { task: { owner: poolClientOf(request) }, timeoutMs: DECODE_TIMEOUT_MS, toleratesDenial: true };
      return (await openRegistry()).codec(clientOf(request).cluster, options);
    },
    onReset: (forget) => void resets.push(forget),
    onStop: (finish) => stopping.signal.addEventListener('abort', () => void unfinished.add(finish())),
    nextRotation: () => rotation++,
    get idempotency() {
      return idempotency!;
    },
    transactionalIds: new TransactionalIds(config.nodeId, randomUuid(systemRandom)),
    confirmations: new Map(),
    operations: new OperationRunner(config.nodeId, () => broker.settings()),
  };
}

function openIdempotency(broker: BrokerFacade, config: ServiceConfig, clock: Clock): Idempotency {
  const limits = { maxBytes: config.httpIdempotenceMaxBytes ?? heapLimitBytes() / 8, keepMs: config.httpIdempotenceMs };
  const store = new KeyStore<KeyState>(broker.idempotencyTopic, limits, clock);
  broker.watchLimit('idempotency-keys', () => store.usage);
  return new Idempotency(store);
}

type Warn = (message: string, clientHost?: string) => void;

function rateLimitedWarn(logger: Logger, clock: Clock): Warn {
  const warnings = new RepeatedWarnings(clock);
  return (message, clientHost) => warnings.warn(message, (leftOut) => logger.warn({ clientHost, leftOut }, message));
}

/** The slots follow the dynamic connection limits until the server stops. */
function createConnectionSlots(broker: NodeFacade, context: HttpContext, warn: Warn): ConnectionSlots {
  const slots = new ConnectionSlots({
    maxConnections: context.config.httpMaxConnections,
    limits: broker.connectionLimits(broker.settings()),
    windows: broker.quotaWindows,
    addressThrottleMs: (ip) => broker.connectionThrottleMs(ip),
    counts: context.open,
    clock: context.clock,
    warn,
  });
  const unsubscribe = broker.addReconfigurable({
    validateReconfiguration: async () => {},
    reconfigure: (settings) => slots.updateLimits(broker.connectionLimits(settings)),
  });
  context.stopping.addEventListener('abort', unsubscribe);
  return slots;
}

/** Records the broker's activity until the server stops, and registers its reports. */
function startBrokerReports(
  broker: BrokerFacade,
  { clock, stopping, operations }: HttpContext,
  httpListeners: readonly HttpEndpoint[],
): BrokerRouteOptions {
  const history = new History(broker.watchActivity(), clock);
  stopping.addEventListener('abort', () => history.close());

  broker.report('history', () => history.columns());
  broker.report('throttled', () => throttledClients(broker.quotaUsage()));
  broker.report('operations', () => operations.findings());
  return { broker, history, startedMs: clock.now(), httpListeners };
}

/** The transactions that were open when this node died would block `read_committed` consumers until their timeout. */
function abortEarlierTransactions(broker: BrokerFacade, { transactionalIds, logger, stopping }: HttpContext): void {
  broker
    .abortTransactions((id) => transactionalIds.isOfEarlierRun(id))
    .catch((err: unknown) => {
      if (stopping.aborted) return;
      logger.warn(
        { err },
        "cannot abort the HTTP transactions of this node's last run; any that are open will time out",
      );
    });
}

/** Ignores the result or error of work started with `outliving`, because the caller already handles it. */
function ignore(): void {}
