/** `samsa start`: loads the configuration and runs a broker until it receives a shutdown signal. */
import { channel } from 'node:diagnostics_channel';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { type ConfigSources, loadBrokerConfig } from '../broker/config/load-broker-config.ts';
import { rootLogLevel } from '../broker/config/log-level.ts';
import type { Broker } from '../broker/node/broker.ts';
import { ConfigError, InitError } from '../common/config/config-error.ts';
import { isDurableBroker } from '../common/config/durability.ts';
import { hostAndPort, urlOf } from '../common/net/address.ts';
import { ignoreInGit } from '../common/platform/files/git-ignore.ts';
import type { Logger } from '../common/platform/logging/logger.ts';
import { LoggerLevels } from '../common/platform/logging/logger-levels.ts';
import { createPinoLogger } from '../common/platform/logging/pino-logger.ts';
import { openTelemetry } from '../common/platform/open-telemetry.ts';
import { loadInit } from '../embedded/load-init.ts';
import type { HttpServer } from '../services/http/server/http-server.ts';
import type { Init } from '../services/init/init.ts';
import { NOT_FLUSHING, printBanner, printShutdown, TERMINAL_LOG_LEVEL, type Terminal } from './banner.ts';
import { consoleHint } from './console-hint.ts';
import { ExitCode } from './exit-code.ts';
import { directoryOf, EVERY_ADDRESS, MACHINE_FILE } from './nodes/node-settings.ts';
import { sentence } from './sentence.ts';
import { exitCodeOf, type SignalSource, StopSignals } from './stop-signals.ts';

export type RunningBroker = Pick<Broker, 'stop' | 'boundListeners' | 'whyNotReady' | 'watchEventLoop'> & {
  /** Starts the HTTP server once the broker is up. Undefined if `http.listeners` is empty. */
  readonly startHttp?: () => Promise<Pick<HttpServer, 'listeners' | 'schemaRegistryListeners' | 'stop'>>;
};

export interface StartOptions extends Pick<ConfigSources, 'port' | 'httpPort'> {
  readonly file?: string | undefined;
  readonly set?: readonly string[];
  /** `key=value` pairs that apply only if no other source sets the key. */
  readonly defaults?: readonly string[];
  /** The path of the `--init` file, which lists topics and other resources to create at startup. */
  readonly init?: string | undefined;
  /** Whether this node was spawned by `startNodes`. */
  readonly isSupervised?: boolean;
  /** Resolves once the other nodes of `startNodes` have started too. */
  readonly allStarted?: Promise<void> | undefined;
  readonly env: NodeJS.ProcessEnv;
  /** The time at which the process started, as measured by `performance.now()`. */
  readonly startedMs: number;
  readonly stdout: Terminal;
  readonly stderr: { write(text: string): unknown };
  /** The source of shutdown signals, plus `exit`, which terminates the process on the second signal. */
  readonly signals: SignalSource & { exit(code: number): unknown };
  /** Called with the client address once the broker and any HTTP server have started. */
  readonly onReady?: (address: string, httpUrl: string | undefined) => Promise<void>;
  /** Starts the broker. Overridden in tests. */
  readonly run?: (
    config: BrokerConfig,
    logger: Logger,
    onFatal: (failure: Error) => void,
    signal: AbortSignal,
    init: Init | undefined,
  ) => Promise<RunningBroker>;
  readonly createLogger?: typeof createPinoLogger;
}

/** The abort reason when the user interrupts startup. */
const STOPPED = new Error('stopped');

/** Runs `samsa start`. Resolves to the exit code once the broker has stopped or has failed to start. */
export async function start(options: StartOptions): Promise<number> {
  const {
    file,
    set = [],
    port,
    httpPort,
    env,
    stdout,
    stderr,
    run = runNode,
    createLogger = createPinoLogger,
  } = options;
  const defaults = [...(options.defaults ?? []), ...(stdout.isTTY === true ? [TERMINAL_LOG_LEVEL] : [])];
  let loaded: ReturnType<typeof loadBrokerConfig>;
  let init: Init | undefined;
  try {
    loaded = loadBrokerConfig({ defaults, files: file === undefined ? [] : [file], set, env, port, httpPort });
    init = await loadInit(options.init, env);
  } catch (failure) {
    if (!(failure instanceof ConfigError)) throw failure;
    stderr.write(`samsa: ${failure.message}\n`);
    return ExitCode.USAGE;
  }
  const { config, warnings } = loaded;
  // Create the base logger at the most verbose level. Messages are filtered by the per-logger levels, which can change
  // at runtime.
  const base = await createLogger({
    level: 'debug',
    pretty: stdout.isTTY === true,
    colors: stdout.hasColors?.() ?? false,
  });
  const logger = new LoggerLevels(base, rootLogLevel(config)).named('samsa');
  for (const warning of warnings) logger.warn({}, warning);
  // The container image checks its volumes at this point (`deploy/image/entrypoint.mjs`).
  channel('samsa:configured').publish({ config, logger });

  const end = endOf(options, logger);
  try {
    const broker = await run(config, base, end.fail, end.signal, init);
    if (options.isSupervised !== true) ignoreInGit([...config.logDirs, config.metadataLogDir]);
    const readyMs = Math.round(performance.now() - options.startedMs);
    const listeners = listenerNames(broker);
    logger.info({ readyMs, listeners }, `ready after ${(readyMs / 1000).toFixed(2)} s on ${listeners.join(', ')}`);
    if (config.roles.broker && !isDurableBroker(config.settings.originals)) {
      logger.info({}, `records are acknowledged before they are flushed, so ${NOT_FLUSHING}`);
    }
    const hint = options.isSupervised === true ? undefined : consoleHint(config);
    if (hint !== undefined) logger.info({}, hint);
    let failure: Error | undefined;
    try {
      const isRequested =
        httpPort !== undefined || !defaults.includes(`http.listeners=${config.original('http.listeners')}`);
      const http = await startHttp(broker, isRequested || config.schemaRegistryListeners.length > 0, config, logger);
      const address = clientAddress(broker, config);
      const httpUrl = http?.listeners.map(urlOf)[0];
      if (!end.signal.aborted) printBanner(stdout, { config, readyMs, addresses: [address], httpUrl, env });
      await options.onReady?.(address, httpUrl);
      // Loading modules blocks the event loop, so stalls during startup are expected.
      void Promise.resolve(options.allStarted).then(() => broker.watchEventLoop());
      if (env.NOTIFY_SOCKET) void (await import('./systemd.ts')).notifySystemd(broker.whyNotReady, logger, end.signal);
      failure = await end.reached;
      await http?.stop();
    } finally {
      await broker.stop();
    }
    logger.info({}, 'stopped');
    return failure === undefined ? ExitCode.OK : ExitCode.FAILED;
  } catch (failure) {
    if (failure === STOPPED) {
      logger.info({}, 'stopped before startup completed');
      return ExitCode.OK;
    }
    const { text, isOurBug } = sentence(failure, [...config.logDirs, config.metadataLogDir]);
    if (isOurBug) logger.error({ err: failure }, text);
    else logger.error({}, text);
    return failure instanceof InitError ? ExitCode.USAGE : ExitCode.FAILED;
  } finally {
    end.dispose();
  }
}

/**
 * Starts the HTTP server last, so that Kafka clients do not wait for it. If the default HTTP address is in use, the
 * broker runs without HTTP.
 */
async function startHttp(
  { startHttp }: RunningBroker,
  isRequested: boolean,
  { roles, httpConsole }: BrokerConfig,
  logger: Logger,
) {
  try {
    const http = await startHttp?.();
    if (http === undefined) return undefined;
    const urls = http.listeners.map(urlOf);
    const served = roles.broker && httpConsole !== 'off' ? 'console and HTTP API' : 'HTTP';
    if (urls.length > 0) logger.info({ listeners: urls }, `${served} on ${urls.join(', ')}`);
    const ofRegistry = http.schemaRegistryListeners.map(urlOf);
    if (ofRegistry.length > 0) logger.info({ listeners: ofRegistry }, `schema registry on ${ofRegistry.join(', ')}`);
    return http;
  } catch (failure) {
    if (isRequested) throw failure;
    logger.warn({}, `could not start the HTTP server: ${sentence(failure).text}`);
    return undefined;
  }
}

/** Starts the node. The broker's modules are loaded here, only after the configuration has been validated. */
async function runNode(
  config: BrokerConfig,
  logger: Logger,
  onFatal: (failure: Error) => void,
  signal: AbortSignal,
  init: Init | undefined,
): Promise<RunningBroker> {
  if ([directoryOf(1), MACHINE_FILE].some((name) => existsSync(join(config.logDirs[0]!, name)))) {
    const { checkForNodes } = await import('./nodes/node-directories.ts');
    checkForNodes(config);
  }

  const options = { config, logger, onFatal, signal };
  const tracing = await openTelemetry();
  const broker = config.roles.broker
    ? await (await import('../broker/node/broker.ts')).Broker.start({ ...options, tracing })
    : await (await import('../broker/node/controller-node.ts')).ControllerNode.start(options);

  // Only brokers apply the init file; a controller-only node ignores it.
  if (init !== undefined && 'localClient' in broker) {
    // More brokers are expected only if a controller listener is configured, because no other broker can join without
    // one.
    const expectsBrokers = config.settings.originals.has('controller.listener.names');
    try {
      await init.apply(broker, {
        clientId: 'samsa-init',
        listenerName: config.interBrokerListenerName,
        expectsBrokers,
        signal,
      });
    } catch (failure) {
      await broker.stop();
      throw failure;
    }
  }

  const running = {
    boundListeners: broker.boundListeners,
    stop: () => broker.stop(),
    whyNotReady: () => broker.whyNotReady(),
    watchEventLoop: () => broker.watchEventLoop(),
  };
  if (config.httpListeners.length + config.schemaRegistryListeners.length === 0) return running;

  return {
    ...running,
    async startHttp() {
      const { loadHttpServer } = await import('../services/http/server/load.ts');
      const HttpServer = await loadHttpServer();
      const { createFacade } = await import('../broker/node/create-facade.ts');
      return HttpServer.start({
        config,
        broker: createFacade(broker, config),
        tracing,
        logger: broker.loggerNamed('samsa.http'),
      });
    },
  };
}

/** Returns the address of the first client listener, as a `host:port` string that local clients can connect to. */
function clientAddress({ boundListeners }: RunningBroker, { controllerListenerNames }: BrokerConfig): string {
  const first = boundListeners.find(({ name }) => !controllerListenerNames.includes(name));
  const host = first?.host ?? '';
  return hostAndPort(EVERY_ADDRESS.has(host) ? 'localhost' : host, first?.port ?? 0);
}

function listenerNames({ boundListeners }: RunningBroker): string[] {
  return boundListeners.map(({ name, host, port }) => `${name}://${hostAndPort(host ?? '', port)}`);
}

/**
 * Waits for a shutdown signal or a fatal error. If either occurs during startup, startup is aborted. A second signal
 * terminates the process immediately.
 */
function endOf({ signals, stdout }: StartOptions, logger: Logger) {
  const { promise, resolve } = Promise.withResolvers<Error | undefined>();
  const starting = new AbortController();
  const following = new StopSignals(
    signals,
    (signal) => {
      logger.info({ signal }, 'stopping; a second signal exits immediately');
      if (signal === 'SIGINT') printShutdown(stdout);
      resolve(undefined);
      starting.abort(STOPPED);
    },
    (signal) => signals.exit(exitCodeOf(signal)),
  );
  return {
    reached: promise,
    signal: starting.signal,
    fail(failure: Error): void {
      logger.error({ err: failure }, sentence(failure).text);
      following.stopping();
      resolve(failure);
      starting.abort(failure);
    },
    dispose: () => following.dispose(),
  };
}
