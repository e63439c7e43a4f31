/**
 * Reads properties from environment variables: `KAFKA_*` as in the images of Apache Kafka and Confluent, `KAFKA_CFG_*`
 * as in Bitnami's, and `SAMSA_*` for Samsa's own keys.
 */
import { ConfigError } from '../../../common/config/config-error.ts';
import { unescapeText } from '../../../common/config/properties.ts';
import { findBrokerKey } from '../../../common/config/settings.ts';

/** Variables for the images' scripts and the JVM. They are ignored. */
const OF_SCRIPTS: ReadonlySet<string> = new Set([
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
/** Variables for Samsa's client commands and for the single file. They are ignored. */
const OF_COMMANDS: ReadonlySet<string> = new Set(['SAMSA_BOOTSTRAP_SERVER', 'SAMSA_PASSWORD', 'SAMSA_CACHE_DIR']);
/**
 * Variables that Kubernetes and Docker links set in every container for a service called kafka or samsa. They are
 * ignored.
 */
const SERVICE_LINK = /_SERVICE_(?:HOST|PORT)(?:_\w+)?$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?$/;
const SERVICE_URL = /^(?:tcp|udp|sctp):\/\//;

/** Variables of other images that stand for a key. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ['KAFKA_LOGS_DIRS', 'log.dirs'],
  ['KAFKA_SEGMENT_BYTES', 'log.segment.bytes'],
  ['KAFKA_MAX_MESSAGE_BYTES', 'message.max.bytes'],
]);
/** In the order of preference of Bitnami's image. */
const CLUSTER_IDS = ['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'];

const USERS =
  "KAFKA_LISTENER_NAME_<LISTENER>_PLAIN_SASL_JAAS_CONFIG='org.apache.kafka.common.security.plain.PlainLoginModule " +
  `required user_alice="alice-secret";', and users of SCRAM with samsa format --add-scram`;
const STORES =
  'KAFKA_SSL_KEYSTORE_LOCATION, KAFKA_SSL_KEYSTORE_PASSWORD, KAFKA_SSL_KEY_PASSWORD, KAFKA_SSL_TRUSTSTORE_LOCATION, ' +
  'KAFKA_SSL_TRUSTSTORE_PASSWORD and KAFKA_SSL_CLIENT_AUTH';
/**
 * Features of other images that Samsa does not have. The broker does not start without them, since the user relies on
 * them.
 */
const REFUSED: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/^KAFKA_(?:CLIENT|INTER_BROKER|CONTROLLER|BROKER)_(?:USERS?|PASSWORDS?)(?:_FILE)?$/, USERS],
  [/^KAFKA_(?:TLS_.+|CERTIFICATE_PASSWORD(?:_FILE)?)$/, STORES],
  [/^(?:KAFKA_)?(?:NODE|BROKER)_ID_COMMAND$/, 'KAFKA_NODE_ID'],
  [/^(?:HOSTNAME|PORT)_COMMAND$/, 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://host:port'],
  [/^RACK_COMMAND$/, 'KAFKA_BROKER_RACK'],
  [/^KAFKA_(?:ADVERTISED_)?HOST$/, 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://host:port'],
  [/^KAFKA_CREATE_TOPICS(?:_SEPARATOR)?$/, '`samsa topic create NAME --partitions N` once the broker runs'],
];

/** The properties, sorted by variable. Throws `ConfigError`. */
export function propertiesFromEnvironment(env: NodeJS.ProcessEnv): Map<string, string> {
  const ofBitnami = new Map<string, string>();
  const entries = new Map<string, string>();
  for (const name of Object.keys(env).sort()) {
    const value = withoutLineEnd(env[name]);
    if (value === undefined || isOfOthers(name, value)) continue;
    const refused = REFUSED.find(([pattern]) => pattern.test(name));
    if (refused !== undefined) {
      if (value === '') continue;
      throw new ConfigError(`Samsa does not read ${name}. Remove it, and use ${refused[1]}.`);
    }
    if (name.startsWith('KAFKA_CFG_')) ofBitnami.set(bitnamiKey(name), unescapeText(value));
    else if (name.startsWith('KAFKA_')) entries.set(RENAMED.get(name) ?? kafkaKey(name), unescapeText(value));
    else if (name.startsWith('SAMSA_')) entries.set(samsaKey(name), value);
  }
  return new Map([...ofBitnami, ...entries]);
}

/** The cluster id of a new data directory; null if no variable sets it. */
export function clusterIdFromEnvironment(env: NodeJS.ProcessEnv): string | null {
  return CLUSTER_IDS.map((name) => withoutLineEnd(env[name])).find((id) => id) ?? null;
}

/** Files of variables that were saved on Windows leave a carriage return at the end of each value. */
function withoutLineEnd(value: string | undefined): string | undefined {
  return value?.replace(/\r+$/, '');
}

function isOfOthers(name: string, value: string): boolean {
  return (
    OF_SCRIPTS.has(name) ||
    OF_COMMANDS.has(name) ||
    CLUSTER_IDS.includes(name) ||
    SERVICE_LINK.test(name) ||
    (name.endsWith('_PORT') && SERVICE_URL.test(value))
  );
}

/** `KAFKA_A_B` is `a.b`, `KAFKA_A__B` is `a_b`, `KAFKA_A___B` is `a-b`. */
function kafkaKey(variable: string): string {
  return dotted(variable.replace('KAFKA_', '')).replaceAll('...', '-').replaceAll('..', '_');
}

/** In Bitnami's image only the names `sasl_ssl` and `sasl_plaintext` have underscores. */
function bitnamiKey(variable: string): string {
  return dotted(variable.replace('KAFKA_CFG_', '')).replace(/sasl\.(ssl|plaintext)/g, 'sasl_$1');
}

/** Samsa's own keys without the prefix `samsa.`. For instance, `SAMSA_HTTP_LISTENERS` sets `http.listeners`. */
const WITHOUT_SAMSA = /^(?:http|access\.control)\./;

function samsaKey(variable: string): string {
  const [key, whole] = [dotted(variable.replace('SAMSA_', '')), dotted(variable)];
  return findBrokerKey(whole) === undefined && WITHOUT_SAMSA.test(key) ? key : whole;
}

function dotted(name: string): string {
  return name.toLowerCase().replaceAll('_', '.');
}
