/** Generates docs/configuration.md from the broker's own config tables. */
import { ACTED_ON, ACTED_ON_TOPIC_KEYS } from '../../../src/common/config/acted-on.ts';
import { brokerKeys } from '../../../src/common/config/catalogue/broker.ts';
import type { ConfigKey } from '../../../src/common/config/catalogue/key.ts';
import { samsaKeys } from '../../../src/common/config/catalogue/samsa.ts';
import { topicKeys } from '../../../src/common/config/catalogue/topic.ts';
import { topicSynonyms } from '../../../src/common/config/catalogue/topic-synonyms.ts';
import { CAPPED_WHILE_UNSET, samsaDefaults } from '../../../src/common/config/samsa-defaults.ts';
import { defaultText } from '../../../src/common/config/settings.ts';
import { ruleOf } from '../../../src/common/config/value-rules.ts';

type Row = readonly string[];

const broker: Readonly<Record<string, ConfigKey>> = brokerKeys;
const topic: Readonly<Record<string, ConfigKey>> = topicKeys;
const kafkaNames = Object.keys(brokerKeys);
const actedOn = ACTED_ON.filter((name) => name in brokerKeys);

export function configurationDoc(): string {
  return `${intro}
## Defaults that are not Kafka's

${table(
  ['key', 'Samsa', 'Kafka', 'why'],
  Object.entries(samsaDefaults).map(([name, { value, why }]) => [
    code(name),
    code(value),
    shown(broker[name]!.default),
    why,
  ]),
)}

The next keys have Kafka's default, but only as an upper limit while they are unset. With fewer live brokers the topic gets fewer
replicas, so a single broker is enough, and more as brokers join: ${CAPPED_WHILE_UNSET.map(code).join(', ')}.

While \`default.replication.factor\` is unset, new topics get as many replicas as the cluster has brokers, up to three ([Clusters](cluster.md#replicas-of-new-topics)).

## Samsa's own keys

${table(
  ['key', 'type', 'default', 'allowed'],
  Object.entries(samsaKeys).map(([name, key]) => row(name, key)),
)}

## Keys of the broker

These keys have an effect. "Changes" says whether \`kafka-configs\` can change a key while the broker runs, for each broker or for the whole cluster, or
whether it needs a restart.

${table(
  ['key', 'type', 'default', 'allowed', 'changes'],
  actedOn.map((name) => [...row(name, broker[name]!), broker[name]!.update ?? 'restart']),
)}

## Keys of topics

A topic that does not set a key uses the value of the broker's key.

${table(
  ['key', 'type', 'default', 'allowed', "broker's key"],
  ACTED_ON_TOPIC_KEYS.map((name) => [...row(name, topic[name]!), (topicSynonyms[name] ?? []).map(code).join(', ')]),
)}

## Keys without effect

Samsa knows these keys and checks their values, but they change nothing yet. It warns when one of them is set to anything but its default.

Some settings stop the start instead, because the broker would not do what they ask for:

- an \`authorizer.class.name\` other than Kafka's \`StandardAuthorizer\`
- a \`replica.selector.class\` other than Kafka's \`RackAwareReplicaSelector\`
- \`config.providers\`
- a listener with the SASL mechanism GSSAPI (Kafka's default)

A running broker refuses changes to \`listeners\` and \`listener.security.protocol.map\`, and Java classes in \`principal.builder.class\`,
\`ssl.engine.factory.class\` and \`metric.reporters\`.

**Broker**: ${names(kafkaNames.filter((name) => !(actedOn as readonly string[]).includes(name)))}.

**Topics**: ${names(Object.keys(topicKeys).filter((name) => !(ACTED_ON_TOPIC_KEYS as readonly string[]).includes(name)))}.
`;
}

const intro = `# Configuration

\`samsa start\` works without any configuration. It accepts Kafka's keys and \`server.properties\`:

\`\`\`sh
samsa start                                             # localhost:9092, data in ./samsa-data
samsa start server.properties                           # Kafka's own file, unchanged
samsa start --durable                                   # --set log.flush.interval.messages=1
samsa start --set listeners=PLAINTEXT://:0 --set num.partitions=3
KAFKA_NUM_PARTITIONS=3 samsa start                      # as Kafka's Docker image reads it
\`\`\`

If a key is set in several places, the order is \`--set\`, environment, file, \`--default\`. Port 0 picks a free port and advertises it.

For an unknown key the broker logs a warning with the most similar key. An invalid value stops the start, with a message that says what is allowed.

## Environment variables

| variable | sets |
| --- | --- |
| \`KAFKA_NUM_PARTITIONS\` | \`num.partitions\`: \`_\` is \`.\`, \`__\` is \`_\`, \`___\` is \`-\`, as in Apache Kafka's image |
| \`SAMSA_LOG_LEVEL\`, \`SAMSA_HTTP_LISTENERS\` | \`samsa.log.level\`, \`http.listeners\`: Samsa's own keys |
| \`CLUSTER_ID\`, or \`--cluster-id\` | the cluster id of a new data directory |
| \`KAFKA_ADVERTISED_LISTENERS\` alone | also \`listeners\`: the same ports on all addresses |
| \`KAFKA_SSL_KEYSTORE_FILENAME\`, \`KAFKA_SSL_KEYSTORE_CREDENTIALS\`, \`KAFKA_SSL_KEY_CREDENTIALS\`, \`KAFKA_SSL_TRUSTSTORE_FILENAME\`, \`KAFKA_SSL_TRUSTSTORE_CREDENTIALS\` | keystore and truststore, with passwords read from files. Relative names are in \`/etc/kafka/secrets\`. The truststore needs \`KAFKA_SSL_CLIENT_AUTH\`, too |
| \`KAFKA_OPTS=-Djava.security.auth.login.config=FILE\` | the PLAIN users of listeners without \`sasl.jaas.config\`, from section \`<listener>.KafkaServer\` or \`KafkaServer\` |
| \`KAFKA_CFG_NUM_PARTITIONS\`, \`KAFKA_CLUSTER_ID\`, \`KAFKA_KRAFT_CLUSTER_ID\` | as in Bitnami's image |
| \`KAFKA_ADVERTISED_HOST_NAME\`, \`KAFKA_ADVERTISED_PORT\`, \`KAFKA_HOST_NAME\`, \`KAFKA_PORT\` | \`listeners\` and \`advertised.listeners\`, as in Kafka before 3.0 and wurstmeister's image |

Variables for Kafka's JVM, scripts and logging (\`KAFKA_HEAP_OPTS\`, \`KAFKA_LOG4J_LOGGERS\` …) are ignored. Variables with which other images create users or topics
(\`KAFKA_CLIENT_USERS\`, \`KAFKA_TLS_TYPE\`) stop the start, with a message that names the replacement.

## Files

As in Java, \`.properties\` files are read as Latin-1. Write other characters as \`\\u00e9\`. If a path was saved as UTF-8, Samsa uses whichever directory exists, and
logs it.

## While it runs

**Exit codes**: 0 after SIGTERM or SIGINT, 1 if the broker could not start or had to stop, 2 for invalid arguments or configuration. A second signal ends the
process immediately, with 128 plus the signal's number.

**Logs** are readable lines on a terminal and JSON elsewhere. \`SAMSA_LOG_LEVEL=debug\` shows more. Levels of single loggers can be changed until the next start;
\`root\` stands for all of them, and FATAL turns a logger off:

\`\`\`sh
kafka-configs --bootstrap-server localhost:9092 --entity-type broker-loggers --entity-name 1 --alter --add-config samsa.network=DEBUG
\`\`\`
`;

function row(name: string, key: ConfigKey): Row {
  const text = name in samsaDefaults ? defaultText(name) : key.default;
  return [code(name), key.type.toLowerCase(), shown(text), ruleOf(name, key).allowed];
}

function shown(text: string | null | undefined): string {
  if (text === undefined) return 'none; must be set';
  return text === null ? 'unset' : text === '' ? 'empty' : code(text);
}

function code(text: string): string {
  return `\`${text}\``;
}

function names(list: readonly string[]): string {
  return [...list].sort().map(code).join(', ');
}

function table(head: Row, rows: readonly Row[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
