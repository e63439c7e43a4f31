import { resolve } from 'node:path';
import { CreatedTopics } from '../broker/diagnostics/collectors/created-topics.ts';
import { FindingLog } from '../broker/diagnostics/finding-log.ts';
import { TraceLog } from '../broker/diagnostics/trace.ts';
import { DefaultExecutor } from '../broker/node/default-executor.ts';
import type { BrokerConfigs } from '../common/config/config-types.ts';
import { directoryList } from '../common/config/directory-list.ts';
import { AdjustableClock } from '../common/platform/adjustable-clock.ts';
import { SystemClock } from '../common/platform/clock.ts';
import { ignoreInGit } from '../common/platform/files/git-ignore.ts';
import { MemoryFileSystem } from '../common/platform/files/memory-file-system.ts';
import { temporaryDirectory } from '../common/platform/files/temporary-directory.ts';
import { type Logger, silentLogger } from '../common/platform/logging/logger.ts';
import { type Executor, InlineExecutor } from '../common/platform/workers/executor.ts';
import { rejectUnknown } from '../common/text/refuse-unknown.ts';
import type { InitState } from '../services/init/init-state.ts';
import { ConnectedConsumers } from './connected-consumers.ts';
import { type ConsoleLike, loggerOf } from './console-logger.ts';
import { EarlierTopics } from './earlier-topics.ts';
import { EmbeddedBroker } from './embedded-broker.ts';
import { Faults } from './faults/faults.ts';
import { Heartbeats } from './heartbeats.ts';
import { inOrder } from './interceptors.ts';
import {
  type InternalOptions,
  type LaunchedBroker,
  launch,
  type Settings,
  schemaRegistrySettings,
  THROWAWAY_DATA,
} from './launch.ts';
import { loadInit } from './load-init.ts';
import { loadRelease } from './releases/load-release.ts';
import { newTopics, type StartTopics } from './start-topics.ts';

/**
 * Options of `startBroker`.
 * @example await startBroker({ storage: 'temporary', configs: { 'num.partitions': 3 } });
 */
export interface StartBrokerOptions {
  /**
   * Where to store data: in memory (default), in a temporary directory that is removed on close, or in a permanent
   * directory. Only there are records flushed before they are acknowledged.
   */
  readonly storage?: 'memory' | 'temporary' | { readonly directory: string };
  /** A port on 127.0.0.1, unless `configs` has `listeners`. Default: 0, which picks a free port. */
  readonly port?: number;
  /** Topics to create at startup and after each `reset()`. `{ orders: 3 }` creates `orders` with three partitions. */
  readonly topics?: StartTopics;
  /** State to create at startup and after each `reset()`: the path of a YAML or JSON file, or its content. */
  readonly init?: string | InitState | undefined;
  /**
   * Kafka configuration, as in server.properties. To enable HTTP, set `http.listeners` to `http://127.0.0.1:0`, which
   * picks a free port.
   */
  readonly configs?: BrokerConfigs;
  /**
   * The Apache Kafka release to act as, from `'3.6'` to `'4.4'`: clients get its APIs, features and config names.
   * Default: the newest.
   */
  readonly kafkaVersion?: string | undefined;
  /** Whether to serve a schema registry on a free port; see `schemaRegistryUrl`. `reset()` deletes its schemas. */
  readonly schemaRegistry?: boolean;
  /** `console`, NestJS's `Logger`, or a pino-like logger. Default: no logs. */
  readonly logger?: Logger | ConsoleLike;
}

const HOST = '127.0.0.1';
const EMBEDDED_CONFIGS = {
  // kafkajs and other clients wait up to 5 s for the in-flight fetch before disconnecting a consumer. Capping the fetch
  // wait at 50 ms cuts this to 25 ms on average, but costs 1% of a core per idle kafkajs consumer.
  'samsa.fetch.max.wait.ms': 50,
  // Tests change the clock on purpose, even between restarts, so the broker accepts clock jumps immediately.
  'samsa.clock.jump.grace.ms': 0,
  // Otherwise advancing the clock by ten minutes would disconnect every client.
  'connections.max.idle.ms': -1,
};
/**
 * In-memory brokers are used only in tests, so one partition per internal topic is enough. Creating the default 50
 * partitions would be slow.
 */
const MEMORY_CONFIGS = {
  ...THROWAWAY_DATA,
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};

export async function launchBroker(options: StartBrokerOptions & InternalOptions): Promise<EmbeddedBroker> {
  const { storage = 'memory', port = 0, configs = {}, logger = silentLogger, defersHttp = false } = options;
  const release = await loadRelease(options.kafkaVersion, configs, options.consumerClock);
  const topics = newTopics(options.topics ?? {}, release);
  const init = await loadInit(options.init, options.env);
  const setup = await setUpStorage(storage);

  const wallClock = new SystemClock();
  const clock = new AdjustableClock(wallClock);
  let ports: StoragePorts = {};
  const faults = new Faults({ clock, disk: () => ports.fs ?? null });
  const earlierTopics = new EarlierTopics();
  const consumers = new ConnectedConsumers(options.consumerClock ?? wallClock);
  const heartbeats = new Heartbeats(options.consumerClock ?? wallClock);
  const diagnostics = {
    trace: new TraceLog(),
    findings: new FindingLog(),
    created: new CreatedTopics(),
    needs: release?.needs,
    clock: wallClock,
  };

  const launchAt = (addresses: Settings): Promise<LaunchedBroker> => {
    ports = setup.ports(clock);
    return launch({
      settings: {
        listeners: `PLAINTEXT://${HOST}:${port}`,
        'log.dirs': directoryList(setup.directory),
        ...EMBEDDED_CONFIGS,
        ...setup.configs,
        ...schemaRegistrySettings(options.schemaRegistry),
        ...configs,
        ...addresses,
      },
      topics,
      init,
      release,
      faults: [faults],
      defersHttp,
      advice: setup.isInMemory
        ? 'call reset() to start a new one'
        : 'close it, repair the disk, and start a new one with the same directory',
      intercept: inOrder([consumers, faults, heartbeats.behind([faults]), earlierTopics]),
      memberGrace: heartbeats.grace,
      clock,
      testDiagnostics: diagnostics,
      logger: loggerOf(logger),
      ...ports,
    });
  };

  try {
    const launched = await launchAt({});
    if (!setup.isInMemory) ignoreInGit([setup.directory]);

    // Only an in-memory broker can be replaced with a new one after its disk has failed.
    const relaunch = setup.isInMemory ? launchAt : null;
    return new EmbeddedBroker({
      launched,
      relaunch,
      release,
      topics,
      init,
      clock,
      faults,
      earlierTopics,
      consumers,
      wallClock,
      diagnostics,
      cleanUp: setup.cleanUp,
    });
  } catch (error) {
    await setup.cleanUp();
    throw error;
  }
}

interface StoragePorts {
  readonly fs?: MemoryFileSystem;
  readonly executor?: Executor;
}

interface StorageSetup {
  readonly isInMemory: boolean;
  readonly directory: string;
  readonly configs: Readonly<Record<string, string>>;
  ports(clock: AdjustableClock): StoragePorts;
  cleanUp(): Promise<void>;
}

/**
 * Creates an executor that runs jobs on the event loop, so that tests do not wait for threads to start. It uses worker
 * threads only for very large jobs, which would block the event loop.
 */
function memoryExecutor(clock: AdjustableClock): Executor {
  const inline = new InlineExecutor({ clock });
  const threads = new DefaultExecutor(clock, silentLogger);
  return {
    run: (job, input, options) => (options?.isLarge ? threads : inline).run(job, input, options),
    close: async () => void (await Promise.all([inline.close(), threads.close()])),
  };
}

async function setUpStorage(storage: NonNullable<StartBrokerOptions['storage']>): Promise<StorageSetup> {
  if (storage === 'memory') {
    return {
      isInMemory: true,
      directory: resolve('/samsa'),
      configs: MEMORY_CONFIGS,
      ports: (clock) => ({
        fs: new MemoryFileSystem({ now: () => clock.now() }),
        executor: memoryExecutor(clock),
      }),
      cleanUp: async () => {},
    };
  }
  if (storage === 'temporary') {
    const { path, remove } = await temporaryDirectory('samsa-');
    return { isInMemory: false, directory: path, configs: THROWAWAY_DATA, ports: () => ({}), cleanUp: remove };
  }
  if (typeof storage.directory !== 'string') {
    throw new TypeError(`storage must be 'memory', 'temporary' or { directory }, not ${storage}`);
  }
  rejectUnknown('storage', storage, ['directory']);
  return {
    isInMemory: false,
    directory: resolve(storage.directory),
    configs: {},
    ports: () => ({}),
    cleanUp: async () => {},
  };
}
