import type { BrokerConfig } from '../broker/config/broker-config.ts';
import type { Broker } from '../broker/node/broker.ts';
import type { Clock } from '../common/platform/clock.ts';
import { openTelemetry } from '../common/platform/open-telemetry.ts';
import type { HttpInterceptor } from '../services/http/server/base-app.ts';
import type { HttpServer } from '../services/http/server/http-server.ts';
import type { SchemaIdMemory } from '../services/schema-registry/registry.ts';
import { deferHttp, type ServedHttp } from './deferred-http.ts';

export interface ServeHttpOptions {
  readonly config: BrokerConfig;
  /** The broker that uses this configuration. Stop the HTTP server before the broker. */
  readonly broker: Broker;
  /** The clock to use. Default: the system clock. */
  readonly clock?: Clock;
  readonly interceptRegistry?: HttpInterceptor;
  readonly schemaIds?: SchemaIdMemory;
}

/**
 * Serves HTTP for a broker if `http.listeners` or `schema.registry.listeners` is set; returns null otherwise. The
 * server code is loaded on demand. Rejects with an `HttpListenError` if an address cannot be bound.
 */
export async function serveHttp(options: ServeHttpOptions): Promise<HttpServer | null> {
  const { httpListeners, schemaRegistryListeners } = options.config;
  return httpListeners.length + schemaRegistryListeners.length === 0 ? null : start(options);
}

/**
 * Like `serveHttp`, but if there is only one listener and it is on 127.0.0.1, the server code is not loaded until the
 * first connection. A schema registry listener always qualifies; a listener in `http.listeners` qualifies only if
 * `defersHttp` is set.
 */
export async function serveHttpLazily(options: ServeHttpOptions, defersHttp: boolean): Promise<ServedHttp | null> {
  const { config, broker } = options;
  const [only, ...more] = [...config.httpListeners, ...config.schemaRegistryListeners];
  const isRegistry = config.httpListeners.length === 0;
  const canDefer = more.length === 0 && only?.scheme === 'http' && only.host === '127.0.0.1';
  if (!canDefer || !(isRegistry || defersHttp)) return serveHttp(options);
  const key = isRegistry ? 'schemaRegistryListeners' : 'httpListeners';
  const inner = { ...options, config: { ...config, [key]: [{ ...only, port: 0 }] } };
  return deferHttp(only, isRegistry, () => start(inner), broker.loggerNamed('samsa.http'));
}

async function start({ config, broker, ...ports }: ServeHttpOptions): Promise<HttpServer> {
  const { loadHttpServer } = await import('../services/http/server/load.ts');
  const HttpServer = await loadHttpServer();
  const { createFacade } = await import('../broker/node/create-facade.ts');
  const logger = broker.loggerNamed('samsa.http');
  const tracing = await openTelemetry();
  return HttpServer.start({ config, broker: createFacade(broker, config), logger, tracing, ...ports });
}
