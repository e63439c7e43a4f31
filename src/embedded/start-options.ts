/** The options that `startBroker` and `startCluster` share, and the defaults of a test broker. */
import { rejectUnknownKeys } from '../broker/config/warnings.ts';
import type { BrokerConfigs } from '../common/config/config-types.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { Logger } from '../common/platform/logging/logger.ts';
import { rejectUnknown } from '../common/text/refuse-unknown.ts';
import type { InitState } from '../services/init/init-state.ts';
import type { ConsoleLike } from './console-logger.ts';
import type { StartTopics } from './start-topics.ts';

export type Settings = Readonly<Record<string, string | number | bigint | boolean>>;

export interface StartOptions {
  /**
   * Topics to create at startup and after each `reset()`. `{ orders: 3 }` creates `orders` with three partitions. In a
   * cluster, they have three replicas, capped at the broker count.
   */
  readonly topics?: StartTopics;
  /** State to create at startup and after each `reset()`: the path of a YAML or JSON file, or its content. */
  readonly init?: string | InitState | undefined;
  /**
   * Kafka configuration, as in server.properties. To enable HTTP, set `http.listeners` to `http://127.0.0.1:0`, which
   * picks a free port. In a cluster, all ports must be 0.
   */
  readonly configs?: BrokerConfigs;
  /**
   * The Apache Kafka release to act as, from `'3.6'` to `'4.4'`: clients get its APIs, features and config names.
   * Default: the newest.
   */
  readonly kafkaVersion?: string | undefined;
  /** Whether to serve a schema registry on a free port; see `schemaRegistryUrl`. `reset()` deletes its schemas, and never reuses their IDs. */
  readonly schemaRegistry?: boolean;
  /** `console`, NestJS's `Logger`, or a pino-like logger. Default: no logs. */
  readonly logger?: Logger | ConsoleLike;
}

/** Options that only `samsa start --test` and tests set. */
export interface InternalOptions {
  /**
   * If true, the `http.listeners` port is bound at startup, but the HTTP server is not loaded until a client connects.
   */
  readonly defersHttp?: boolean;
  /** The environment from which `KAFKA_CREATE_TOPICS` is read. */
  readonly env?: NodeJS.ProcessEnv;
  /** Measures how long a reset waits for connected consumers, and when their heartbeats are overdue. Default: real time. */
  readonly consumerClock?: Clock;
}

const OPTIONS = ['configs', 'logger', 'topics', 'init', 'schemaRegistry', 'kafkaVersion'];

/** @param own the options that only this function has */
export function checkStartOptions(whose: string, options: StartOptions, own: readonly string[]): void {
  rejectUnknown(whose, options, [...own, ...OPTIONS]);
  rejectUnknownKeys(Object.keys(options.configs ?? {}));
}

const ON_DIRECTORY = {
  // kafkajs and other clients wait up to 5 s for the in-flight fetch before disconnecting a consumer. This cap costs 1%
  // of a core per idle kafkajs consumer. See also `ShortWaits`.
  'samsa.fetch.max.wait.ms': 50,
  // Tests change the clock on purpose, even between restarts, so the broker accepts clock jumps immediately.
  'samsa.clock.jump.grace.ms': 0,
  // Otherwise advancing the clock by ten minutes would disconnect every client.
  'connections.max.idle.ms': -1,
};

/** Brokers whose data ends with the test do not flush it. */
const TEMPORARY = { ...ON_DIRECTORY, 'samsa.durable': false };

/** The defaults for each kind of storage. A cluster is always in memory. */
export const DEFAULTS = {
  directory: ON_DIRECTORY,
  temporary: TEMPORARY,
  memory: {
    ...TEMPORARY,
    // Creating the default 50 partitions would be slow.
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  },
} satisfies Record<string, Settings>;
