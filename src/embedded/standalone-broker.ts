/** The public API of the broker, its configuration and its HTTP server, with internals hidden (ADR 0081). */
import { type ConfigSources, loadBrokerConfig as loadConfig } from '../broker/config/load-broker-config.ts';
import { Broker as BrokerNode } from '../broker/node/broker.ts';
import type { Logger } from '../common/platform/logging/logger.ts';
import { serveHttp as serveNodeHttp } from './serve-http.ts';

/**
 * A validated configuration. Only `loadBrokerConfig` creates one.
 * @example const config: BrokerConfig = loadBrokerConfig({ env: process.env }).config;
 */
export interface BrokerConfig {
  readonly nodeId: number;
  readonly logDirs: readonly string[];
}

/**
 * Reads and validates Kafka's configuration keys. Throws a `ConfigError` for invalid ones.
 * @example const { config, warnings } = loadBrokerConfig({ set: ['log.dirs=./data'] });
 */
export const loadBrokerConfig: (sources: ConfigSources) => {
  readonly config: BrokerConfig;
  readonly warnings: readonly string[];
} = loadConfig;

/**
 * Options of `Broker.start`.
 * @example await Broker.start({ config, logger: silentLogger, signal: AbortSignal.timeout(30_000) });
 */
export interface BrokerOptions {
  readonly config: BrokerConfig;
  readonly logger: Logger;
  /** Aborts the startup, which may wait for other nodes. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the metadata log cannot be written. The caller must then stop the broker. */
  readonly onFatal?: (failure: Error) => void;
}

/**
 * A broker with the defaults of `samsa start`, and without the test helpers of `startBroker`.
 * @example
 * const { config } = loadBrokerConfig({ files: ['server.properties'] });
 * const node = await Broker.start({ config, logger: silentLogger });
 * await node.stop();
 */
export interface Broker {
  readonly clusterId: string;
  /** The endpoints advertised to clients. */
  readonly advertisedListeners: readonly { readonly name: string; readonly host: string; readonly port: number }[];
  /** Shuts down gracefully. Idempotent. */
  stop(): Promise<void>;
}

export const Broker: {
  /** Resolves when the broker is ready to serve requests. */
  start(options: BrokerOptions): Promise<Broker>;
} = BrokerNode;

/**
 * Options of `serveHttp`.
 * @example const options: ServeHttpOptions = { config, broker: node };
 */
export interface ServeHttpOptions {
  readonly config: BrokerConfig;
  /** The broker started with `config`. Stop the HTTP server before the broker. */
  readonly broker: Broker;
}

/**
 * A broker's HTTP server.
 * @example
 * const http = await serveHttp({ config, broker: node });
 * console.log(http?.listeners[0]?.port);
 */
export interface HttpServer {
  /** The addresses of `http.listeners`, with the bound ports. */
  readonly listeners: readonly { readonly scheme: string; readonly host: string; readonly port: number }[];
  /** The addresses of `schema.registry.listeners`, with the bound ports. */
  readonly schemaRegistryListeners: HttpServer['listeners'];
  /** Shuts down gracefully. */
  stop(): Promise<void>;
}

/**
 * Serves HTTP for a `Broker`. Resolves with null if neither `http.listeners` nor `schema.registry.listeners` is set.
 * @example
 * const http = await serveHttp({ config, broker: node });
 * await http?.stop();
 */
export const serveHttp = serveNodeHttp as (options: ServeHttpOptions) => Promise<HttpServer | null>;
