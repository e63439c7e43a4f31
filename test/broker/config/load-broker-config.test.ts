import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { ConfigError } from '../../../src/common/config/config-error.ts';

/** Apache Kafka 4.x's config/server.properties, without the comments. */
const KAFKAS_SAMPLE = `
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
#log.flush.interval.messages=10000
#log.flush.interval.ms=1000
log.retention.hours=168
#log.retention.bytes=1073741824
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`;

describe('loadBrokerConfig', () => {
  test('defaults to listening on localhost only, with data in ./samsa-data', () => {
    const { config, warnings } = loadBrokerConfig({});
    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      nodeId: 1,
      listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 'PLAINTEXT' }],
      advertisedListeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092 }],
      controllerListenerNames: ['CONTROLLER'],
      logDirs: [join(process.cwd(), 'samsa-data')],
      metadataLogDir: join(process.cwd(), 'samsa-data'),
      groupInitialRebalanceDelayMs: 0,
    });
  });

  test("accepts Kafka's sample server.properties unchanged and without warnings", () => {
    const { config, warnings } = loadBrokerConfig({ files: [file(KAFKAS_SAMPLE)] });
    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      listeners: [
        { name: 'PLAINTEXT', host: '', port: 9092 },
        { name: 'CONTROLLER', host: '', port: 9093 },
      ],
      advertisedListeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092 }],
      interBrokerListenerName: 'PLAINTEXT',
      logDirs: [resolve('/tmp/kraft-combined-logs')],
      offsetsTopicReplicationFactor: 1,
    });
    expect(config.original('offsets.topic.replication.factor')).toBe('1');
    expect(config.settings.value('num.io.threads')).toBe(8);
    expect(config.settings.value('no.such.key')).toBeUndefined();
  });

  test('supports single-role nodes', () => {
    const voters = 'controller.quorum.voters=1@a:9093,2@[::1]:9093';
    const broker = loadBrokerConfig({ set: ['process.roles=broker', 'node.id=4', voters] });
    expect(broker.warnings).toEqual([]);
    expect(broker.config).toMatchObject({
      roles: { broker: true, controller: false },
      quorumVoters: [
        { nodeId: 1, host: 'a', port: 9093 },
        { nodeId: 2, host: '::1', port: 9093 },
      ],
      controllerEndpoints: [],
    });
    const controller = loadBrokerConfig({
      set: ['node.id=1', 'process.roles=controller', 'listeners=CONTROLLER://a:9093', voters],
    });
    expect(controller.config).toMatchObject({
      roles: { broker: false, controller: true },
      advertisedListeners: [],
      controllerEndpoints: [{ name: 'CONTROLLER', host: 'a', port: 9093 }],
    });
  });

  test('gives the environment precedence over the file, and --set over both', () => {
    const files = [file('num.partitions=2\nmin.insync.replicas=2\nfetch.max.bytes=2048')];
    const env = { KAFKA_NUM_PARTITIONS: '3', KAFKA_MIN_INSYNC_REPLICAS: '3', PATH: '/bin' };
    const { config } = loadBrokerConfig({ files, env, set: ['num.partitions=4'] });
    expect([config.numPartitions, config.minInsyncReplicas, config.fetchMaxBytes]).toEqual([4, 3, 2048]);
  });

  test("listens on the advertised ports on all interfaces if only advertised.listeners is set, as Kafka's Docker image does", () => {
    const env = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka.example:19092' };
    expect(loadBrokerConfig({ env }).config).toMatchObject({
      listeners: [{ name: 'PLAINTEXT', host: '0.0.0.0', port: 19092 }],
      advertisedListeners: [{ name: 'PLAINTEXT', host: 'kafka.example', port: 19092 }],
    });
  });

  test('mentions advertised.listeners in the error message if the listeners derived from that setting are invalid', () => {
    const env = { KAFKA_ADVERTISED_LISTENERS: 'localhost:9092' };
    expect(() => loadBrokerConfig({ env })).toThrow(
      /^advertised\.listeners=localhost:9092: .*expected NAME:\/\/host:port/,
    );
  });

  test("advertises the machine's hostname if a listener has no host", () => {
    const { config } = loadBrokerConfig({ set: ['listeners=PLAINTEXT://:0'] });
    expect(config.advertisedListeners).toEqual([{ name: 'PLAINTEXT', host: hostname(), port: 0 }]);
  });

  test('parses IPv6 addresses and lets IPv4 and IPv6 listeners share a port', () => {
    const { config } = loadBrokerConfig({
      set: [
        'listeners=A://127.0.0.1:9092,B://[::1]:9092',
        'listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT',
        'inter.broker.listener.name=B',
      ],
    });
    expect(config.listeners.map(({ host }) => host)).toEqual(['127.0.0.1', '::1']);
  });

  test('accepts broker.id as an alias for node.id and reads the cluster ID from CLUSTER_ID', () => {
    const env = { CLUSTER_ID: '5L6g3nShT-eMCtK--X86sw' };
    const { config, warnings } = loadBrokerConfig({ set: ['broker.id=7'], env });
    expect([config.nodeId, config.clusterId]).toEqual([7, '5L6g3nShT-eMCtK--X86sw']);
    expect(warnings).toEqual([expect.stringMatching(/^broker\.id .* node\.id/)]);
  });
});

describe('a warning is reported', () => {
  test.each([
    [
      ['num.partitons=3'],
      'num.partitons has no effect: there is no such configuration key. Did you mean num.partitions?',
    ],
    [['my.own.key=3'], 'my.own.key has no effect: there is no such configuration key.'],
    [
      ['cleanup.policy=compact'],
      'cleanup.policy has no effect: it is a topic config. For all topics of a broker, set log.cleanup.policy.',
    ],
    [['zookeeper.connect=x'], 'zookeeper.connect has no effect: this key no longer exists in Apache Kafka 4.'],
    [['num.io.threads=9'], 'Samsa recognizes num.io.threads, but does not use it yet.'],
    [
      ['num.io.threads=9', 'num.network.threads=9', 'background.threads=10'],
      'Samsa recognizes num.io.threads, num.network.threads, but does not use them yet.',
    ],
  ])('for %j', (set, warning) => {
    expect(loadBrokerConfig({ set }).warnings).toEqual([warning]);
  });
});

const SASL = 'listeners=SASL_PLAINTEXT://:9093';
const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const JAAS_OF_PLAIN = 'listener.name.sasl_plaintext.plain.sasl.jaas.config';

describe('startup fails with a descriptive error', () => {
  test.each([
    [
      ['num.partitions=x'],
      /^num\.partitions=x is not allowed: it is not an integer\. Valid values: a 32-bit integer, at least 1\.$/,
    ],
    [['log.cleanup.policy=shred'], /^log\.cleanup\.policy=shred .* Valid values: any of compact, delete/],
    [['auto.create.topics.enable=yes'], /Valid values: true or false\.$/],
    [['num.partitions'], /^--set num\.partitions is invalid\. Use --set key=value\.$/],
    [['listeners=PLAINTEXT:9092'], /PLAINTEXT:9092 is not a valid listener; expected NAME:\/\/host:port\./],
    [['listeners=PLAINTEXT://:70000'], /an invalid port; the valid range is 0 \(any\) to 65535/],
    [['listeners=PLAINTEXT://:1,PLAINTEXT://:2'], /PLAINTEXT is listed twice/],
    [['listeners=PLAINTEXT://:1,CONTROLLER://:1'], /PLAINTEXT and CONTROLLER both use port 1/],
    [
      ['listeners=SASL_SSL://:9093'],
      /^sasl\.enabled\.mechanisms=GSSAPI \(the default\): Samsa does not support GSSAPI\. Set listener\.name\.sasl_ssl\.sasl\.enabled\.mechanisms to one or more of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER\.$/,
    ],
    [
      ['listeners=SASL_SSL://:9093', 'listener.name.sasl_ssl.sasl.enabled.mechanisms=NTLM,PLAIN'],
      /^listener\.name\.sasl_ssl\.sasl\.enabled\.mechanisms=NTLM,PLAIN: Samsa does not support NTLM/,
    ],
    [[SASL, 'sasl.enabled.mechanisms='], /^listener\.name\.sasl_plaintext\.sasl\.enabled\.mechanisms is empty/],
    [
      [SASL, 'sasl.enabled.mechanisms=PLAIN'],
      /^PLAIN has no users configured: set listener\.name\.sasl_plaintext\.plain\.sasl\.jaas\.config=.*PlainLoginModule required user_alice=/,
    ],
    // The invalid value contains passwords, so the error message must not include it.
    [
      [SASL, 'sasl.enabled.mechanisms=PLAIN', `${JAAS_OF_PLAIN}=a.PlainLoginModule required user_a="secret"`],
      /^listener\.name\.sasl_plaintext\.plain\.sasl\.jaas\.config cannot be parsed: the final ";" is missing\. Use (?!.*secret)/,
    ],
    [
      [SASL, 'sasl.enabled.mechanisms=PLAIN', `${JAAS_OF_PLAIN}=a.B required;`],
      /sasl\.jaas\.config: a\.B is not supported for PLAIN\. Use org\.apache\.kafka/,
    ],
    [
      [SASL, 'sasl.enabled.mechanisms=PLAIN', `${JAAS_OF_PLAIN}=${PLAIN_MODULE} required; ${PLAIN_MODULE} required;`],
      /has 2 login modules; only one is allowed/,
    ],
    [
      [SASL, 'sasl.enabled.mechanisms=SCRAM-SHA-256', 'sasl.mechanism.inter.broker.protocol=PLAIN'],
      /^sasl\.mechanism\.inter\.broker\.protocol=PLAIN must be one of the mechanisms in sasl\.enabled\.mechanisms for listener SASL_PLAINTEXT: SCRAM-SHA-256\.$/,
    ],
    [
      [
        SASL,
        'sasl.enabled.mechanisms=SCRAM-SHA-256',
        'listener.name.sasl_plaintext.scram-sha-256.sasl.server.callback.handler.class=a.B',
      ],
      /callback\.handler\.class: a\.B is a Java class, which Samsa cannot load; remove the key/,
    ],
    [['listeners=EXTERNAL://:9092'], /Add EXTERNAL:PLAINTEXT to listener\.security\.protocol\.map/],
    [['listeners=CONTROLLER://:9093'], /has no listener for clients/],
    [['listeners=PLAINTEXT://0.0.0.0:9092'], /^listeners would tell clients to connect to 0\.0\.0\.0/],
    [['advertised.listeners=OTHER://a:1'], /^advertised\.listeners has OTHER, which is not in listeners/],
    [['controller.listener.names=CTRL'], /^controller\.listener\.names=CTRL includes CTRL, which is not in listeners/],
    [['inter.broker.listener.name=INTERNAL'], /is not an advertised listener\. Use one of PLAINTEXT/],
    [['listener.security.protocol.map=PLAINTEXT:TLS'], /PLAINTEXT:TLS is invalid; expected NAME:PROTOCOL/],
    [['early.start.listeners=OTHER'], /contains OTHER, which is in neither listeners nor controller\.listener\.names/],
    [['process.roles=broker'], /^process\.roles=broker needs controllers elsewhere/],
    [
      ['process.roles=broker', 'controller.quorum.voters=2@a:1', 'controller.quorum.auto.join.enable=true'],
      /^controller\.quorum\.auto\.join\.enable=true applies only to controllers/,
    ],
    [['process.roles=broker', 'controller.quorum.voters=1@a:1'], /must not include this node, .* than 1\.$/],
    [
      ['process.roles=broker', 'controller.quorum.voters=2@a:1', 'listeners=PLAINTEXT://:1,CONTROLLER://:2'],
      /^listeners=.* includes CONTROLLER, which is a controller listener .* remove it from listeners\.$/,
    ],
    [['process.roles=controller'], /must contain only controller listeners .* such as CONTROLLER:\/\/:9093/],
    [['node.id=1', 'broker.id=2'], /broker\.id=2 and node\.id=1 must be the same/],
    [['controller.quorum.voters=2@a:1'], /must include this node: node\.id is 1/],
    [['controller.quorum.voters=1@a:1,1@b:1'], /names node 1 twice/],
    [
      ['controller.quorum.bootstrap.servers=a:1'],
      /has no controller listener, which the other nodes .* Add CONTROLLER:\/\/:9093/,
    ],
    [
      ['authorizer.class.name=a.B'],
      /^authorizer\.class\.name=a\.B is not supported\. Samsa supports only Kafka's built-in authorizer/,
    ],
    [['log.retention.ms=0'], /^log\.retention\.ms=0 is not allowed\. It must be at least 1, or -1 for no limit\.$/],
    [['queued.max.request.bytes=10'], /must be at least socket\.request\.max\.bytes/],
    [['replica.fetch.wait.max.ms=500', 'replica.lag.time.max.ms=400'], /must not be above replica\.lag\.time\.max\.ms/],
    [
      ['replica.selector.class=a.B'],
      /^replica\.selector\.class=a\.B is not supported\. Samsa supports only Kafka's built-in selector/,
    ],
    [
      ['offsets.topic.compression.codec=5'],
      /codec=5 is not allowed\. Valid values are 0 \(none\), .* and 4 \(zstd\)\.$/,
    ],
    [['log.cleaner.threads=128'], /log\.cleaner\.dedupe\.buffer\.size=134217728 must be above 1 MiB/],
    [['log.cleaner.threads=0'], /log\.cleaner\.threads must be at least 1/],
    [['max.connections.per.ip=0'], /only with max\.connections\.per\.ip\.overrides/],
    [['max.connections.per.ip.overrides=a'], /Use host:limit/],
    [
      ['group.consumer.assignors=uniform,org.apache.kafka.coordinator.group.assignor.UniformAssignor'],
      /^group\.consumer\.assignors contains two assignors named uniform/,
    ],
    [
      ['group.consumer.assignors=uniform,a.B'],
      /^group\.consumer\.assignors contains a\.B\. Samsa supports only uniform and range\.$/,
    ],
    [['group.share.assignors=simple,a.B'], /^group\.share\.assignors must have exactly one assignor, but it has 2\.$/],
    [['log.dirs=/a,/b,/a/../a'], /lists the directory (\w:)?[/\\]a twice/],
  ])('%j', (set, message) => {
    expect(() => loadBrokerConfig({ set })).toThrow(
      expect.objectContaining({ message: expect.stringMatching(message) }),
    );
    expect(() => loadBrokerConfig({ set })).toThrow(ConfigError);
  });

  test('when the config file does not exist', () => {
    expect(() => loadBrokerConfig({ files: ['/no/such.properties'] })).toThrow(
      'The configuration file /no/such.properties cannot be read: there is no such file.',
    );
  });
});

function file(text: string | Buffer): string {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-config-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'server.properties');
  writeFileSync(path, text);
  return path;
}

describe('startup', () => {
  const text = 'node.id=4\nlog.dirs=/data/kafka\n';

  test.each([
    ['little-endian', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['big-endian', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
    ['UTF-8 with a Latin-1 comment', Buffer.concat([Buffer.from(`\ufeff${text}# caf`), Buffer.of(0xe9)])],
  ])('reads a config file with a byte order mark (%s)', (_, bytes) => {
    expect(loadBrokerConfig({ files: [file(bytes)] }).config.nodeId).toBe(4);
  });

  test('fails if a path in the config file is in quotes', () => {
    expect(() => loadBrokerConfig({ files: [file('log.dirs="/data/kafka"')] })).toThrow('Remove the quotes');
  });

  test('fails if the config file is UTF-16 without a byte order mark', () => {
    const path = file(Buffer.from(text, 'utf16le'));
    expect(() => loadBrokerConfig({ files: [path] })).toThrow(`${path} is not UTF-8`);
  });

  test.each([
    ['services:\n  kafka:\n    image: kafka\n', /contains no broker settings.*first key is services:/],
    ['num.partitons=3', /Did you mean num\.partitions\?/],
  ])('fails if the config file contains no broker settings: %j', (content, message) => {
    expect(() => loadBrokerConfig({ files: [file(content)] })).toThrow(message);
  });

  test.each([
    ['a UTF-8 BOM', `\ufeff${text}`],
    ['Windows line endings', text.replaceAll('\n', '\r\n')],
    ['classic Mac line endings', text.replaceAll('\n', '\r')],
  ])('accepts a config file with %s', (_, content) => {
    expect(loadBrokerConfig({ files: [file(content)] }).config).toMatchObject({
      nodeId: 4,
      logDirs: [resolve('/data/kafka')],
    });
  });

  test('strips the trailing carriage returns that Windows env files leave in variable values', () => {
    const env = {
      KAFKA_METADATA_LOG_DIR: '/data/meta\r',
      KAFKA_BROKER_RACK: 'a\r',
      CLUSTER_ID: '5L6g3nShT-eMCtK--X86sw\r',
    };
    const { config } = loadBrokerConfig({ env });
    expect(config).toMatchObject({
      metadataLogDir: resolve('/data/meta'),
      brokerRack: 'a',
      clusterId: '5L6g3nShT-eMCtK--X86sw',
    });
  });
});
