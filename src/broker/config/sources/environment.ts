/**
 * Reads properties from environment variables: `KAFKA_*` as in the Apache Kafka and Confluent images, `KAFKA_CFG_*` as
 * in the Bitnami image, and `SAMSA_*` for Samsa's own keys.
 */
import { ConfigError } from '../../../common/config/config-error.ts';
import { unescapeText } from '../../../common/config/properties.ts';
import { findBrokerKey } from '../../../common/config/settings.ts';

/** Variables that configure the start scripts and the JVM in the Kafka Docker images. Samsa ignores them. */
const SCRIPT_VARIABLES: ReadonlySet<string> = new Set([
  'KAFKA_VERSION',
  'KAFKA_HEAP_OPTS',
  'KAFKA_LOG4J_OPTS',
  'KAFKA_OPTS',
  'KAFKA_JMX_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_GC_LOG_OPTS',
  'KAFKA_LOG4J_ROOT_LOGLEVEL',
  'KAFKA_LOG4J_LOGGERS',
  'KAFKA_TOOLS_LOG4J_LOGLEVEL',
  'KAFKA_JMX_HOSTNAME',
  'KAFKA_JMX_PORT',
  'KAFKA_DEBUG',
  'KAFKA_HOME',
  'KAFKA_ENABLE_KRAFT',
  'KAFKA_EXTRA_FLAGS',
  'KAFKA_SKIP_KRAFT_STORAGE_INIT',
]);
/**
 * Environment variables that are not broker configs. They are read by `samsa start`, the client commands, the
 * executable and the test wrappers.
 */
const CLI_VARIABLES: ReadonlySet<string> = new Set([
  'SAMSA_BOOTSTRAP_SERVER',
  'SAMSA_COMMAND_CONFIG',
  'SAMSA_INIT',
  'SAMSA_KAFKA_ENV',
  'SAMSA_PASSWORD',
  'SAMSA_CACHE_DIR',
  'SAMSA_EXECUTABLE',
  'SAMSA_DOWNLOAD_URL',
  'SAMSA_WAIT_TIMEOUT_MS',
  'KAFKA_CREATE_TOPICS',
  'KAFKA_CREATE_TOPICS_SEPARATOR',
]);
/**
 * Matches the variables that Kubernetes and Docker links inject into every container when a service is named kafka or
 * samsa. They are ignored.
 */
const SERVICE_LINK = /_SERVICE_(?:HOST|PORT)(?:_\w+)?$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?$/;
const SERVICE_URL = /^(?:tcp|udp|sctp):\/\//;

/** Variables that other images use as aliases for config keys. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ['KAFKA_LOGS_DIRS', 'log.dirs'],
  ['KAFKA_SEGMENT_BYTES', 'log.segment.bytes'],
  ['KAFKA_MAX_MESSAGE_BYTES', 'message.max.bytes'],
]);
/** The variables that can set the cluster ID, in the Bitnami image's order of precedence. */
const CLUSTER_IDS = ['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'];

const USERS =
  "KAFKA_LISTENER_NAME_<LISTENER>_PLAIN_SASL_JAAS_CONFIG='org.apache.kafka.common.security.plain.PlainLoginModule " +
  `required user_alice="alice-secret";', and add SCRAM users with samsa format --add-scram`;
const STORES =
  'KAFKA_SSL_KEYSTORE_LOCATION, KAFKA_SSL_KEYSTORE_PASSWORD, KAFKA_SSL_KEY_PASSWORD, KAFKA_SSL_TRUSTSTORE_LOCATION, ' +
  'KAFKA_SSL_TRUSTSTORE_PASSWORD and KAFKA_SSL_CLIENT_AUTH';
/**
 * Variables for features that other Kafka images have but Samsa lacks. The broker refuses to start if one is set, since
 * the user presumably relies on that feature.
 */
const UNSUPPORTED_VARIABLES: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/^KAFKA_(?:CLIENT|INTER_BROKER|CONTROLLER|BROKER)_(?:USERS?|PASSWORDS?)(?:_FILE)?$/, USERS],
  [/^KAFKA_(?:TLS_.+|CERTIFICATE_PASSWORD(?:_FILE)?)$/, STORES],
  [/^(?:KAFKA_)?(?:NODE|BROKER)_ID_COMMAND$/, 'KAFKA_NODE_ID'],
  [/^(?:HOSTNAME|PORT)_COMMAND$/, 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://host:port'],
  [/^RACK_COMMAND$/, 'KAFKA_BROKER_RACK'],
  [/^KAFKA_(?:ADVERTISED_)?HOST$/, 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://host:port'],
];

/**
 * Returns the properties that the environment defines, sorted by variable name. Throws `ConfigError` if an unsupported
 * variable is set.
 */
export function propertiesFromEnvironment(env: NodeJS.ProcessEnv): Map<string, string> {
  const bitnamiEntries = new Map<string, string>();
  const entries = new Map<string, string>();
  for (const name of Object.keys(env).sort()) {
    const value = withoutLineEnd(env[name]);
    if (value === undefined || isIgnoredVariable(name, value)) continue;
    const refused = UNSUPPORTED_VARIABLES.find(([pattern]) => pattern.test(name));
    if (refused !== undefined) {
      if (value === '') continue;
      throw new ConfigError(`Samsa does not read ${name}. Remove it, and use ${refused[1]}.`);
    }
    if (name.startsWith('KAFKA_CFG_')) bitnamiEntries.set(bitnamiKey(name), unescapeText(value));
    else if (name.startsWith('KAFKA_')) entries.set(RENAMED.get(name) ?? kafkaKey(name), unescapeText(value));
    else if (name.startsWith('SAMSA_')) entries.set(samsaKey(name), value);
  }
  return new Map([...bitnamiEntries, ...entries]);
}

/** The cluster ID for a new data directory; null if no variable sets it. */
export function clusterIdFromEnvironment(env: NodeJS.ProcessEnv): string | null {
  return CLUSTER_IDS.map((name) => withoutLineEnd(env[name])).find((id) => id) ?? null;
}

/** Strips the trailing carriage return that each value has if the env file was saved on Windows. */
function withoutLineEnd(value: string | undefined): string | undefined {
  return value?.replace(/\r+$/, '');
}

function isIgnoredVariable(name: string, value: string): boolean {
  return (
    SCRIPT_VARIABLES.has(name) ||
    CLI_VARIABLES.has(name) ||
    CLUSTER_IDS.includes(name) ||
    SERVICE_LINK.test(name) ||
    (name.endsWith('_PORT') && SERVICE_URL.test(value))
  );
}

/**
 * Converts a variable name to a config key: `KAFKA_A_B` becomes `a.b`, `KAFKA_A__B` becomes `a_b`, and `KAFKA_A___B`
 * becomes `a-b`.
 */
function kafkaKey(variable: string): string {
  return dotted(variable.replace('KAFKA_', '')).replaceAll('...', '-').replaceAll('..', '_');
}

/**
 * Converts a Bitnami variable name to a config key. Every underscore becomes a dot, except in `sasl_ssl` and
 * `sasl_plaintext`.
 */
function bitnamiKey(variable: string): string {
  return dotted(variable.replace('KAFKA_CFG_', '')).replace(/sasl\.(ssl|plaintext)/g, 'sasl_$1');
}

/** Samsa keys that have no `samsa.` prefix. For example, `SAMSA_HTTP_LISTENERS` sets `http.listeners`. */
const WITHOUT_SAMSA = /^(?:http|access\.control)\./;

function samsaKey(variable: string): string {
  const key = dotted(variable.replace('SAMSA_', ''));
  const whole = dotted(variable);
  return findBrokerKey(whole) === undefined && WITHOUT_SAMSA.test(key) ? key : whole;
}

function dotted(name: string): string {
  return name.toLowerCase().replaceAll('_', '.');
}
