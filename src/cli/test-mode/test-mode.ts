/**
 * `samsa start --test`: runs `startBroker` or `startCluster` behind the control interface
 * (docs/guides/testing/test-mode.md).
 */
import packageJson from '../../../package.json' with { type: 'json' };
import { givenProperties } from '../../broker/config/load-broker-config.ts';
import { rejectUnknownKeys } from '../../broker/config/warnings.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { lazyLogger } from '../../common/platform/logging/lazy-logger.ts';
import { jsonLogger } from '../../common/platform/logging/pino-logger.ts';
import { watchParent } from '../../common/platform/parent-process.ts';
import { UnmetFaultsError } from '../../embedded/faults/expectations.ts';
import { launchBroker, type StartBrokerOptions } from '../../embedded/launch-broker.ts';
import { ExitCode } from '../exit-code.ts';
import { sentence } from '../sentence.ts';
import type { StartOptions } from '../start.ts';
import { exitCodeOf, StopSignals } from '../stop-signals.ts';
import { controlRoutes, describe, type Target } from './control-routes.ts';
import { ControlServer } from './control-server.ts';

export interface TestModeOptions
  extends Pick<StartOptions, 'file' | 'set' | 'defaults' | 'env' | 'signals' | 'port' | 'httpPort'> {
  readonly init?: StartBrokerOptions['init'];
  /** If set, a cluster with this many brokers is started instead of a single broker. */
  readonly brokers?: number | undefined;
  readonly storage?: 'memory' | 'temporary' | undefined;
  readonly losesWrites?: boolean | undefined;
  readonly kafkaVersion?: string | undefined;
  /** `host:port` of the control interface. */
  readonly control?: string | undefined;
  /** The ID of a process to watch: the broker stops when that process exits. 0 disables this. */
  readonly parentPid: number;
  /** Standard output. The only thing written to it is the JSON line announcing that the broker is ready. */
  readonly stdout: Pick<NodeJS.WritableStream, 'write' | 'on'>;
  readonly stderr: Pick<NodeJS.WritableStream, 'write' | 'on'>;
  readonly onReady?: () => void;
}

/**
 * The version of the control interface. It is incremented only for incompatible changes to the routes or to the JSON
 * line that announces readiness.
 */
const CONTROL_VERSION = 1;
const TEST_DEFAULTS = [
  'listeners=PLAINTEXT://127.0.0.1:0',
  'http.listeners=http://127.0.0.1:0',
  'samsa.log.level=warn',
];

/** Resolves to the exit code once the brokers have stopped or failed to start. */
export async function runTestMode(options: TestModeOptions): Promise<number> {
  const { stdout, stderr, signals } = options;
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
  const stopSignals = new StopSignals(
    signals,
    () => stop(),
    (signal) => signals.exit(exitCodeOf(signal)),
  );
  const stopWatching = watchParent(options.parentPid, stop);

  // Stop if standard output fails, which happens when the parent process dies. If nobody can read the line that
  // announces the broker's addresses, nobody can use the broker either.
  stdout.on('error', () => stop());
  stderr.on('error', () => {});

  let target: Target | undefined;
  let server: ControlServer | undefined;
  try {
    server = await ControlServer.listen(controlAddress(options.control));
    const started = await startTarget(options);
    target = started;

    const fixed = { controlVersion: CONTROL_VERSION, version: packageJson.version, pid: process.pid };
    const controlUrl = server.url;
    const status = () => ({ ...fixed, controlUrl, ...describe(started) });
    server.serve(controlRoutes({ target, status, stop }));
    stdout.write(`${JSON.stringify(status())}\n`);
    options.onReady?.();

    await stopped;
    // `POST /shutdown` reports unmet faults itself. After a signal, only the exit code can.
    target.faults.verify();
    return ExitCode.OK;
  } catch (failure) {
    const { text, isOurBug } = sentence(failure);
    stderr.write(`samsa: ${isOurBug && failure instanceof Error ? failure.stack : text}\n`);
    return failure instanceof ConfigError ? ExitCode.USAGE : ExitCode.FAILED;
  } finally {
    await target?.close().catch((failure: unknown) => {
      if (!(failure instanceof UnmetFaultsError)) throw failure;
      stderr.write(`samsa: ${failure.message}\n`);
    });
    await server?.close();
    stopWatching();
    stopSignals.dispose();
  }
}

function controlAddress(text = '127.0.0.1:0'): { host: string; port: number } {
  const [, host, port] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined) throw new ConfigError(`--control ${text} is invalid. Use --control host:port.`);
  return { host, port: Number(port) };
}

async function startTarget(options: TestModeOptions): Promise<Target> {
  const { file, set = [], defaults = [], env, brokers, storage, losesWrites = false, stderr, port, httpPort } = options;
  if (brokers === undefined && losesWrites) throw new ConfigError('--loses-writes needs a cluster: add --brokers 3');
  if (brokers !== undefined && storage === 'temporary') {
    throw new ConfigError('a test cluster always runs in memory, so --storage temporary cannot be used with --brokers');
  }
  if (brokers !== undefined && (port || httpPort)) {
    throw new ConfigError(
      'the brokers of a test cluster pick free ports, so --port and --http-port cannot be used with --brokers',
    );
  }

  const files = file === undefined ? [] : [file];
  const { given, warnings } = givenProperties({
    files,
    set,
    env,
    port,
    httpPort,
    defaults: [...defaults, ...TEST_DEFAULTS],
  });

  // Reject unknown keys only if they come from `--set`. Configuration files and environment variables are often written
  // for other brokers, so unknown keys there only cause warnings.
  rejectUnknownKeys([...givenProperties({ set }).given.keys()]);
  // Resetting a test broker deletes all of its data, so it must never open a real log directory.
  for (const key of ['log.dir', 'log.dirs', 'metadata.log.dir']) if (storage === 'temporary') given.delete(key);

  const logger = lazyLogger(() => jsonLogger('debug', stderr));
  for (const warning of warnings) logger.warn({}, warning);

  const { init, kafkaVersion } = options;
  const common = { configs: Object.fromEntries(given), init, kafkaVersion, env, logger, defersHttp: true };
  if (brokers === undefined) return launchBroker({ ...common, storage: storage ?? 'memory' });
  const { launchCluster } = await import('../../embedded/cluster/launch-cluster.ts');
  return launchCluster({ ...common, brokers, losesWrites });
}
