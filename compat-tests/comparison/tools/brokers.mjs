/**
 * Starts the broker that the command line tools are tested against: a single node with two log directories, an
 * authorizer and a controller listener.
 */
import { mkdirSync } from 'node:fs';
import { quorumSetting, startKafka, startSamsa } from '../../harness/broker.ts';
import { freePort } from '../../harness/ports.ts';

const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found=true',
  'delegation.token.secret.key=secret',
  'offsets.topic.num.partitions=2',
  'transaction.state.log.num.partitions=2',
  'metadata.log.max.record.bytes.between.snapshots=2000',
];
/** Apache Kafka acknowledges a change before its broker applies it, so the suite waits this long after each change. */
const kafkaSettlesMs = 350;
const looksOnly = /describe|--list|get-offsets|api-versions|cluster-id|console-consumer/;

const login = 'org.apache.kafka.common.security';
/** These settings deny every operation that no ACL allows, except to the user `admin` and the broker itself. */
const askingSettings = [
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

/** A broker with a SASL listener, whose address is returned as `saslAddress`. */
export async function startAskingBrokerOf(kind, logDirs) {
  for (const directory of logDirs) mkdirSync(directory, { recursive: true });
  const [port, saslPort] = [await freePort(), await freePort()];
  const asking = { name: 'SASL', port: saslPort, protocol: 'SASL_PLAINTEXT' };
  const saslAddress = `127.0.0.1:${saslPort}`;
  if (kind === 'kafka') {
    const how = { logDirs, listeners: [asking], settings: askingSettings };
    return { ...(await startKafka(how)), saslAddress, settles: settlesOfKafka };
  }
  const own = [
    `listeners=PLAINTEXT://127.0.0.1:${port},SASL://127.0.0.1:${saslPort}`,
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
    `log.dirs=${logDirs}`,
  ];
  const broker = await startSamsa({ home: { data: logDirs[0], port }, settings: [...own, ...askingSettings] });
  return { ...broker, saslAddress, stop: () => broker.stop({ keepData: true }), settles: () => {} };
}

/**
 * @param logDirs formatted if empty, and kept afterwards
 * @param hasStaticVoters see `startKafka`
 * @param keystore in PEM format; adds a TLS listener at `tlsPort`
 * @param more additional settings
 */
export async function startBrokerOf(kind, logDirs, { keystore, hasStaticVoters, more = [] } = {}) {
  for (const directory of logDirs) mkdirSync(directory, { recursive: true });
  const tlsPort = await freePort();
  const tls =
    keystore === undefined
      ? []
      : ['listener.name.ssl.ssl.keystore.type=PEM', `listener.name.ssl.ssl.keystore.location=${keystore}`];
  if (kind === 'kafka') {
    const listeners = keystore === undefined ? [] : [{ name: 'SSL', port: tlsPort, protocol: 'SSL' }];
    const broker = await startKafka({ logDirs, listeners, hasStaticVoters, settings: [...settings, ...tls, ...more] });
    return { ...broker, logDirs, tlsPort, settles: settlesOfKafka };
  }
  const [port, controllerPort] = [await freePort(), await freePort()];
  const listeners = [`PLAINTEXT://127.0.0.1:${port}`, `CONTROLLER://127.0.0.1:${controllerPort}`];
  if (keystore !== undefined) listeners.push(`SSL://127.0.0.1:${tlsPort}`);
  // Give Samsa the same settings that `startKafka` gives Apache Kafka, so that their configs are comparable.
  const own = [
    ...['process.roles=broker,controller', 'node.id=1', quorumSetting(controllerPort, hasStaticVoters)],
    ...[`listeners=${listeners}`, `advertised.listeners=${listeners}`, 'controller.listener.names=CONTROLLER'],
    `listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT${keystore === undefined ? '' : ',SSL:SSL'}`,
    ...[`log.dirs=${logDirs}`, 'offsets.topic.replication.factor=1'],
    ...['transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1'],
    ...['share.coordinator.state.topic.replication.factor=1', 'share.coordinator.state.topic.min.isr=1'],
    'group.initial.rebalance.delay.ms=0',
  ];
  const broker = await startSamsa({
    home: { data: logDirs[0], port },
    settings: [...own, ...settings, ...tls, ...more],
  });
  return {
    ...broker,
    logDirs,
    tlsPort,
    controllerAddress: `127.0.0.1:${controllerPort}`,
    stop: () => broker.stop({ keepData: true }),
    settles: () => {},
  };
}

function settlesOfKafka(line) {
  return looksOnly.test(line) ? undefined : new Promise((resolve) => setTimeout(resolve, kafkaSettlesMs));
}
