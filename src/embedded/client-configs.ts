/**
 * The client settings that a test broker hands out. Each shortens a timer for which a test would otherwise wait, and
 * none changes where a consumer starts, how it commits or what a producer waits for.
 */
import { objectOf, oneOf } from './read-options.ts';

const TIMERS_MS = {
  /** A member of a classic group learns of a reset or a rebalance from its next heartbeat. */
  heartbeat: 25,
  /** A wait for a group ends with its next automatic commit. More frequent ones can queue up on a busy machine. */
  commit: 100,
  /** A consumer finds a topic that was created after it subscribed. */
  metadata: 250,
  /** A request fails once when its topic or its coordinator is new. */
  retry: 10,
  /** A fetch fails once during a reset. */
  fetchRetry: 10,
  /** A client reacts to a rebalance, or closes, only between its polls. */
  poll: 100,
};

export type Timer = keyof typeof TIMERS_MS;
type Names = Readonly<Partial<Record<Timer | 'address', string>>>;

const JAVA_PRODUCER = { address: 'bootstrap.servers', retry: 'retry.backoff.ms' };
const JAVA_CONSUMER = {
  ...JAVA_PRODUCER,
  heartbeat: 'heartbeat.interval.ms',
  commit: 'auto.commit.interval.ms',
  metadata: 'metadata.max.age.ms',
};
const LIBRDKAFKA = {
  producer: JAVA_PRODUCER,
  consumer: { ...JAVA_CONSUMER, metadata: 'topic.metadata.refresh.interval.ms', fetchRetry: 'fetch.error.backoff.ms' },
};
const PYTHON_PRODUCER = { address: 'bootstrap_servers', retry: 'retry_backoff_ms' };
const PYTHON = {
  producer: PYTHON_PRODUCER,
  consumer: {
    ...PYTHON_PRODUCER,
    heartbeat: 'heartbeat_interval_ms',
    commit: 'auto_commit_interval_ms',
    metadata: 'metadata_max_age_ms',
  },
};

/** What each library calls the timers that it has. */
const NAMES: Readonly<Record<ClientLibrary, Readonly<Partial<Record<Role, Names>>>>> = {
  java: {
    producer: JAVA_PRODUCER,
    consumer: JAVA_CONSUMER,
    streams: { ...JAVA_CONSUMER, commit: 'commit.interval.ms' },
  },
  librdkafka: LIBRDKAFKA,
  'confluent-kafka': LIBRDKAFKA,
  'kafka-python': PYTHON,
  aiokafka: PYTHON,
  // kafkajs takes the address in `new Kafka()`, and commits after each batch.
  kafkajs: { producer: {}, consumer: { heartbeat: 'heartbeatInterval', poll: 'maxWaitTimeInMs' } },
};

export type ClientLibrary = 'kafkajs' | 'librdkafka' | 'confluent-kafka' | 'kafka-python' | 'aiokafka' | 'java';
type Role = 'consumer' | 'producer' | 'streams';

/** Each library with each of its roles. */
export const CLIENT_ROLES = Object.entries(NAMES).flatMap(([library, roles]) =>
  Object.keys(roles).map((role) => [library, role] as const),
);

const libraryOf = oneOf(Object.keys(NAMES) as ClientLibrary[]);

/** The address and the short timers for a client, under its `own` settings, which win. */
export function clientConfig<Own extends object>(
  bootstrapServers: string,
  library: string,
  role: string,
  own: Own,
): Own {
  const roles = NAMES[libraryOf('library', library)];
  const { address, ...timers } = roles[oneOf(Object.keys(roles) as Role[])('role', role)]!;

  // With the other protocols, the broker chooses the heartbeat interval, and clients refuse to start with one.
  const protocol = Reflect.get(objectOf('the config', own), 'group.protocol') ?? 'classic';
  if (String(protocol).toLowerCase() !== 'classic') delete timers.heartbeat;

  const settings = Object.entries(timers).map(([timer, name]) => [name, TIMERS_MS[timer as Timer]]);
  return { ...(address && { [address]: bootstrapServers }), ...Object.fromEntries(settings), ...own };
}

/** For example `heartbeat.interval.ms=25`. Undefined if the library's consumer has no such timer. */
export function consumerSetting(library: ClientLibrary, timer: Timer): string | undefined {
  const name = NAMES[library].consumer?.[timer];
  return name && `${name}=${TIMERS_MS[timer]}`;
}
