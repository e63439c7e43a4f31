import { loadBrokerConfig } from '../broker/config/load-broker-config.ts';
import { CloseConnection } from '../broker/handlers/handler.ts';
import { Broker } from '../broker/node/broker.ts';
import type { NodeOptions } from '../broker/node/open-node.ts';
import type { LocalClient } from '../client/local/local-client.ts';
import { hostAndPort, urlOf } from '../common/net/address.ts';
import type { Clock } from '../common/platform/clock.ts';
import { openTelemetry } from '../common/platform/open-telemetry.ts';
import { codedError } from '../common/text/coded-errors.ts';
import type { ServedHttp } from './deferred-http.ts';
import type { Faults } from './faults/faults.ts';
import { registryInterceptor } from './faults/registry-faults.ts';
import { inOrder } from './interceptors.ts';
import { OWN_CLIENT_ID } from './link.ts';
import { serveHttpLazily } from './serve-http.ts';
import type { SharedParts } from './shared-parts.ts';
import { ShortWaits } from './short-waits.ts';
import type { Settings } from './start-options.ts';

interface LaunchOptions
  extends Pick<NodeOptions, 'fs' | 'executor' | 'sandbox' | 'livenessClock' | 'random' | 'network' | 'logger'> {
  readonly settings: Settings;
  /** The cluster ID with which an empty data directory is formatted. Default: a random ID. */
  readonly clusterId?: string;
  readonly clock: Clock;
  /** The faults that can affect this broker. */
  readonly faults: readonly Faults[];
  /** Recovery advice to append to the error message after a failure. */
  readonly advice: string;
}

/** A running broker and its HTTP server. */
export interface LaunchedBroker {
  readonly broker: Broker;
  /** The broker's built-in client. */
  readonly client: LocalClient;
  readonly http: ServedHttp | null;
  /** `host:port` of the first entry in `advertised.listeners`. */
  readonly address: string;
  /** Applies the `init` option through this broker. `apply` applies all of it, and `createTopics` only its topics. */
  runInit(part: 'apply' | 'createTopics'): Promise<void>;
  /** Throws if HTTP is not enabled. */
  httpUrl(): string;
  /** Returns the URL of the schema registry. Throws if the schema registry is not enabled. */
  schemaRegistryUrl(): string;
  /** Resolves if the broker's metadata disk fails. */
  readonly failed: Promise<BrokerFailedError>;
  /** Returns the error that made the broker fail, or undefined while the broker is healthy. */
  failure(): BrokerFailedError | undefined;
  /** Stops the broker. If the broker has already failed, the shutdown is best-effort. */
  stop(): Promise<void>;
}

/**
 * The broker has failed permanently; `cause` is the reason.
 * @example broker.failed.then((error: BrokerFailedError) => console.error(error.cause));
 */
export class BrokerFailedError extends Error {
  override readonly name = 'BrokerFailedError';
  readonly code = 'BROKER_FAILED';
}

export async function launch(
  parts: SharedParts,
  { settings, clusterId, faults, advice, ...ports }: LaunchOptions,
): Promise<LaunchedBroker> {
  const { release, heartbeats, schemaIds } = parts;
  const { config, warnings } = loadBrokerConfig({
    defaults: ['samsa.diagnostics=full', ...Array.from(release?.configs.settings ?? [], (each) => each.join('='))],
    set: Object.entries(settings).map(([key, value]) => `${key}=${value}`),
    ...(clusterId === undefined ? {} : { env: { CLUSTER_ID: clusterId } }),
  });
  for (const warning of warnings) ports.logger.warn({}, warning);

  let failure: BrokerFailedError | undefined;
  const { promise: failed, resolve: resolveFailed } = Promise.withResolvers<BrokerFailedError>();

  const intercept = inOrder([
    parts.timerHint,
    parts.consumers,
    ...faults,
    heartbeats.behind(faults),
    parts.earlierTopics,
    parts.consumers.keptTopics,
    new ShortWaits(),
  ]);
  const broker = await Broker.start({
    config,
    release,
    memberGrace: heartbeats.grace,
    testDiagnostics: { ...parts.diagnostics, clock: ports.livenessClock ?? parts.wallClock },
    tracing: await openTelemetry(),
    onFatal(cause) {
      failure ??= new BrokerFailedError(`the broker has failed: ${cause.message}; ${advice}`, { cause });
      resolveFailed(failure);
    },
    intercept(intercepted) {
      // After the broker has failed, report the underlying cause to the built-in client. Other clients get
      // KAFKA_STORAGE_ERROR.
      if (failure !== undefined && intercepted.context.clientId === OWN_CLIENT_ID) {
        throw new CloseConnection(failure.message);
      }
      release?.intercept(intercepted);
      return intercept(intercepted);
    },
    ...ports,
  });

  try {
    const client = broker.localClient({ clientId: OWN_CLIENT_ID, maxRecordBytes: Number.POSITIVE_INFINITY });
    const initOptions = { clientId: OWN_CLIENT_ID, listenerName: config.interBrokerListenerName, schemaIds };
    const { host, port } = broker.advertisedListeners[0]!;
    broker.onChange(parts.changed);

    const interceptRegistry = registryInterceptor(faults);
    const httpOptions = { config, broker, clock: ports.clock, interceptRegistry, schemaIds };
    const http = await serveHttpLazily(httpOptions, parts.defersHttp);
    return {
      broker,
      client,
      http,
      address: hostAndPort(host, port),
      runInit: async (part) => void (await parts.init?.[part](broker, initOptions)),
      httpUrl() {
        const [first] = http?.listeners ?? [];
        if (first !== undefined) return urlOf(first);
        throw codedError(
          'NOT_ENABLED',
          "HTTP is not served: start with the option configs: { 'http.listeners': 'http://127.0.0.1:0' }",
        );
      },
      schemaRegistryUrl() {
        const [first] = [...(http?.schemaRegistryListeners ?? []), ...(http?.listeners ?? [])];
        if (first !== undefined && config.schemaRegistry !== 'off') return urlOf(first);
        throw codedError('NOT_ENABLED', 'there is no schema registry: start with the option schemaRegistry: true');
      },
      failed,
      failure: () => failure,
      async stop() {
        await http?.stop();
        await broker.stop();
      },
    };
  } catch (reason) {
    await broker.stop();
    throw reason;
  }
}

/** Returns settings that make a replacement broker listen on the same addresses as this one. */
export function addressesOf({ broker, http }: LaunchedBroker): Settings {
  const listeners = broker.boundListeners.map(({ name, host, port }) => `${name}://${hostAndPort(host ?? '', port)}`);
  const ofHttp = { 'http.listeners': http?.listeners, 'schema.registry.listeners': http?.schemaRegistryListeners };
  const urls = Object.entries(ofHttp).flatMap(([key, all = []]) =>
    all.length === 0 ? [] : [[key, all.map(urlOf).join()]],
  );
  return { listeners: listeners.join(','), ...Object.fromEntries(urls) };
}
