/** Generates docs/reference/configuration.md from the broker's own config tables. */

import { brokerKeys } from '../../../src/common/config/catalogue/broker.ts';
import { IMPLEMENTED_KEYS, IMPLEMENTED_TOPIC_KEYS } from '../../../src/common/config/catalogue/implemented.ts';
import type { ConfigKey } from '../../../src/common/config/catalogue/key.ts';
import { samsaKeys } from '../../../src/common/config/catalogue/samsa.ts';
import { type TopicKey, topicKeys } from '../../../src/common/config/catalogue/topic.ts';
import { CAPPED_WHILE_UNSET, samsaDefaults } from '../../../src/common/config/samsa-defaults.ts';
import { defaultText } from '../../../src/common/config/settings.ts';
import { describeTopicDefault } from '../../../src/common/config/topic-keys.ts';
import { ruleOf } from '../../../src/common/config/value-rules.ts';

type Row = readonly string[];

const broker: Readonly<Record<string, ConfigKey>> = brokerKeys;
const topic: Readonly<Record<string, TopicKey>> = topicKeys;
const kafkaNames = Object.keys(brokerKeys);
const implemented = IMPLEMENTED_KEYS.filter((name) => name in brokerKeys);

export function configurationDoc(): string {
  return `${intro}
## Defaults that are not Kafka's

${table(
  ['Key', 'Samsa', 'Kafka', 'Reason'],
  Object.entries(samsaDefaults).map(([name, { value, why }]) => [
    code(name),
    code(value),
    shown(broker[name]!.default),
    why,
  ]),
)}

While \`default.replication.factor\` is unset, new topics get one replica per broker, up to three. See [Running a cluster](../guides/operating/cluster.md).

Internal topics also adapt to the cluster size. While the following keys are unset, Kafka's default is capped at the number of live brokers, and the topics
gain replicas as brokers join:

${CAPPED_WHILE_UNSET.map((name) => `- ${code(name)}`).join('\n')}

## Samsa-specific keys

${table(
  ['Key', 'Type', 'Default', 'Valid values', 'Description'],
  Object.entries(samsaKeys).map(([name, key]) => [...row(name, key), key.description]),
)}

## Broker keys

The update mode shows whether you can change a key at runtime, per broker or cluster-wide, or only with a restart. For keys without a description, see
[Kafka's documentation](https://kafka.apache.org/documentation/#brokerconfigs).

${table(
  ['Key', 'Type', 'Default', 'Valid values', 'Update mode', 'Description'],
  implemented.map((name) => [
    ...row(name, broker[name]!),
    broker[name]!.update ?? 'restart',
    broker[name]!.description ?? describeTopicDefault(name) ?? '',
  ]),
)}

## Topic keys

A topic inherits the broker key's value unless it overrides it.

${table(
  ['Key', 'Type', 'Default', 'Valid values', 'Broker key', 'Description'],
  IMPLEMENTED_TOPIC_KEYS.map((name) => [
    ...row(name, topic[name]!),
    (topic[name]!.brokerKeys ?? []).map(code).join(', '),
    topic[name]!.description ?? '',
  ]),
)}

## Unsupported settings

The broker refuses to start with these settings, because ignoring them would be unsafe:

- an \`authorizer.class.name\` other than Kafka's \`StandardAuthorizer\`
- a \`replica.selector.class\` other than Kafka's \`RackAwareReplicaSelector\`
- \`config.providers\`
- a SASL listener that uses GSSAPI, which is Kafka's default mechanism

At runtime, it rejects changes to \`listeners\` and \`listener.security.protocol.map\`, and Java classes in \`principal.builder.class\`,
\`ssl.engine.factory.class\` and \`metric.reporters\`.

## Keys without effect

Samsa validates these keys but does not use them. It logs a warning if you set one to a non-default value.

**Broker**: ${names(kafkaNames.filter((name) => broker[name]!.ignored))}.

**Topics**: ${names(Object.keys(topicKeys).filter((name) => topic[name]!.ignored))}.
`;
}

const intro = `# Configuration

Samsa needs no configuration to start. To change a setting, use Kafka's keys in a file, a flag or an environment variable:

\`\`\`sh
samsa start server.properties         # an existing Kafka config file works as is
samsa start --set num.partitions=3
KAFKA_NUM_PARTITIONS=3 samsa start --from-env
\`\`\`

\`--set\` takes precedence, followed by the environment, the file and \`--default\`. An invalid value prevents startup, and the error lists the valid values. An
unknown key logs a warning that suggests the closest match.

In a listener, port 0 picks a free port and advertises it. \`--durable\` is short for \`--set samsa.durable=true\`, and \`--no-durable\` for \`--set samsa.durable=false\`.

## Environment variables

Samsa always reads its own \`SAMSA_*\` variables, and \`KAFKA_OPTS\`. It reads the others only in its [image](../guides/operating/docker.md), with \`--from-env\`, or with
\`SAMSA_KAFKA_ENV=true\`, because your application may use the same names.

| Variable | Sets |
| --- | --- |
| \`KAFKA_NUM_PARTITIONS\` | \`num.partitions\`: \`_\` is \`.\`, \`__\` is \`_\`, \`___\` is \`-\`, as in Apache Kafka's image |
| \`SAMSA_LOG_LEVEL\`, \`SAMSA_HTTP_LISTENERS\` | \`samsa.log.level\`, \`http.listeners\`: Samsa's own keys |
| \`CLUSTER_ID\`, or \`--cluster-id\` | the cluster ID of a new data directory |
| \`KAFKA_ADVERTISED_LISTENERS\` alone | \`listeners\` too, with the same ports on all addresses |
| \`KAFKA_SSL_KEYSTORE_FILENAME\`, \`KAFKA_SSL_KEYSTORE_CREDENTIALS\`, \`KAFKA_SSL_KEY_CREDENTIALS\`, \`KAFKA_SSL_TRUSTSTORE_FILENAME\`, \`KAFKA_SSL_TRUSTSTORE_CREDENTIALS\` | the keystore and truststore, with passwords read from files. Paths are relative to \`/etc/kafka/secrets\`. The truststore also requires \`KAFKA_SSL_CLIENT_AUTH\` |
| \`KAFKA_OPTS=-Djava.security.auth.login.config=FILE\` | the PLAIN users of listeners without \`sasl.jaas.config\`, from section \`<listener>.KafkaServer\` or \`KafkaServer\` |
| \`KAFKA_CFG_NUM_PARTITIONS\`, \`KAFKA_CLUSTER_ID\`, \`KAFKA_KRAFT_CLUSTER_ID\` | the same keys as in Bitnami's image |
| \`KAFKA_ADVERTISED_HOST_NAME\`, \`KAFKA_ADVERTISED_PORT\`, \`KAFKA_HOST_NAME\`, \`KAFKA_PORT\` | \`listeners\` and \`advertised.listeners\`, as in Kafka before 3.0 and wurstmeister's image. Ignored beside \`KAFKA_ADVERTISED_LISTENERS\` |

Samsa ignores JVM, script and logging variables such as \`KAFKA_HEAP_OPTS\` and \`KAFKA_LOG4J_LOGGERS\`. Variables that other images use to provision users,
topics or TLS, such as \`KAFKA_INTER_BROKER_USER\` and \`KAFKA_CERTIFICATE_PASSWORD\`, prevent startup with an error that names the replacement.

## File encoding

As in Java, \`.properties\` files are read as Latin-1, so write other characters as escapes such as \`\\u00e9\`. If a path was saved as UTF-8, Samsa uses
whichever directory exists and logs its choice.

## Exit codes

| Code | Meaning |
| --- | --- |
| 0 | graceful shutdown after SIGTERM or SIGINT |
| 1 | the broker failed to start or had to stop |
| 2 | invalid arguments or configuration |
| 128 + signal number | immediate exit after a second signal |

## Change the log level

Logs are human-readable on a terminal and JSON otherwise. Set \`SAMSA_LOG_LEVEL=debug\` for more detail.

You can also change one logger at runtime, until the next restart. Use \`root\` for all loggers, and FATAL to silence one:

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
