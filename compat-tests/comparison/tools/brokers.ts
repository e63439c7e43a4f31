/** The brokers that the command line tools are tested against. */
import { Broker, type BrokerOptions, quorumSetting, startBroker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';

const SETTINGS = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found=true',
  'delegation.token.secret.key=secret',
  'offsets.topic.num.partitions=2',
  'transaction.state.log.num.partitions=2',
  'metadata.log.max.record.bytes.between.snapshots=2000',
];

const login = 'org.apache.kafka.common.security';
/** These settings deny every operation that no ACL allows, except to the user `admin` and the broker itself. */
const SASL_SETTINGS = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:admin;User:ANONYMOUS',
  'delegation.token.secret.key=secret',
  'offsets.topic.num.partitions=2',
  'listener.name.sasl.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
  `listener.name.sasl.plain.sasl.jaas.config=${login}.plain.PlainLoginModule required user_admin="admin-secret";`,
  ...['scram-sha-256', 'scram-sha-512'].map(
    (mechanism) => `listener.name.sasl.${mechanism}.sasl.jaas.config=${login}.scram.ScramLoginModule required;`,
  ),
];

/** Starts a broker with a SASL listener on `port`. */
export function startSaslBroker(kind: Kind, port: number): Promise<Broker> {
  return startBroker({
    kind,
    listeners: [{ name: 'SASL', port, protocol: 'SASL_PLAINTEXT' }],
    settings: SASL_SETTINGS,
  });
}

/** Starts a single node with an authorizer and a controller listener. */
export async function startToolsBroker(options: BrokerOptions = {}): Promise<Broker> {
  const broker = await Broker.create(options);
  broker.settings = [...(broker.kind === 'samsa' ? asForKafka(broker, options) : []), ...SETTINGS, ...broker.settings];
  await broker.start();
  return broker;
}

/** The settings that the harness gives Apache Kafka. Samsa gets them too, so that their configs are comparable. */
function asForKafka({ address, controllerAddress }: Broker, { listeners = [], hasStaticVoters }: BrokerOptions) {
  const endpoints = [
    `PLAINTEXT://${address}`,
    `CONTROLLER://${controllerAddress}`,
    ...listeners.map(({ name, port }) => `${name}://127.0.0.1:${port}`),
  ];
  const protocols = [
    'PLAINTEXT:PLAINTEXT',
    'CONTROLLER:PLAINTEXT',
    ...listeners.map(({ name, protocol }) => `${name}:${protocol}`),
  ];
  return [
    'process.roles=broker,controller',
    'node.id=1',
    quorumSetting(Number(controllerAddress.split(':')[1]), hasStaticVoters),
    `listeners=${endpoints}`,
    `advertised.listeners=${endpoints}`,
    'controller.listener.names=CONTROLLER',
    `listener.security.protocol.map=${protocols}`,
    'offsets.topic.replication.factor=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'group.initial.rebalance.delay.ms=0',
  ];
}
