import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { propertiesFromEnvironment } from '../../../src/broker/config/sources/environment.ts';

describe("environment variables are read as in Apache Kafka's image", () => {
  test.each([
    [{ KAFKA_NODE_ID: '1' }, { 'node.id': '1' }],
    // The first four cases come from Kafka's own image test.
    [{ KAFKA_VALID_PROPERTY: 'Value' }, { 'valid.property': 'Value' }],
    [{ KAFKA_VALID___PROPERTY__ALL_CASES: 'All Cases Value' }, { 'valid-property_all.cases': 'All Cases Value' }],
    [{ KAFKA_KAFKA_VALID_PROPERTY: 'Value' }, { 'kafka.valid.property': 'Value' }],
    [{ KAFKA_TOOLS_LOG4J_LOGLEVEL: 'TRACE', SOME_VARIABLE: 'Some Value' }, {}],
    [{ KAFKA_LISTENER_NAME_CONTROLLER_SSL___X__Y: '1' }, { 'listener.name.controller.ssl-x_y': '1' }],
    [{ KAFKA_HEAP_OPTS: '-Xmx1g', KAFKA_LOG4J_ROOT_LOGLEVEL: 'INFO', KAFKA_JMX_PORT: '9', NODE_ID: '2' }, {}],
    // The image writes values into a .properties file, where a backslash starts an escape or continues a line.
    [
      { KAFKA_SSL_PRINCIPAL_MAPPING_RULES: 'RULE:^CN=(\\\\w+)/$1/' },
      { 'ssl.principal.mapping.rules': 'RULE:^CN=(\\w+)/$1/' },
    ],
    [{ KAFKA_X: 'one \\\n    two' }, { x: 'one two' }],
  ])('%j', (env, entries) => {
    expect(Object.fromEntries(propertiesFromEnvironment(env))).toEqual(entries);
  });
});

describe("SAMSA_ variables set Samsa's own keys", () => {
  test.each([
    [{ SAMSA_LOG_LEVEL: 'debug' }, 'samsa.log.level', 'debug'],
    [{ SAMSA_HTTP_LISTENERS: 'http://localhost:8082' }, 'http.listeners', 'http://localhost:8082'],
    [
      { SAMSA_ACCESS_CONTROL_ALLOW_ORIGIN: 'http://localhost:5173' },
      'access.control.allow.origin',
      'http://localhost:5173',
    ],
    [{ SAMSA_HTTP_MAX_CONNECTIONS: '7' }, 'http.max.connections', '7'],
    [{ SAMSA_CONNECTION_MAX_IN_FLIGHT_BYTES: '9' }, 'samsa.connection.max.in.flight.bytes', '9'],
  ])('%j', (env, key, value) => {
    const { config, warnings } = loadBrokerConfig({ env });
    expect(config.original(key)).toBe(value);
    expect(warnings).toEqual([]);
  });
});

test('the broker ignores CLI variables and the variables that Kubernetes injects for services named kafka or samsa', () => {
  const env: Record<string, string> = { SAMSA_BOOTSTRAP_SERVER: 'localhost:9092', SAMSA_PASSWORD: 'secret' };
  for (const service of ['KAFKA', 'SAMSA', 'KAFKA_HEADLESS']) {
    Object.assign(env, {
      [`${service}_SERVICE_HOST`]: '10.0.0.11',
      [`${service}_SERVICE_PORT`]: '9092',
      [`${service}_SERVICE_PORT_CLIENT`]: '9092',
      [`${service}_PORT`]: 'tcp://10.0.0.11:9092',
      [`${service}_PORT_9092_TCP`]: 'tcp://10.0.0.11:9092',
      [`${service}_PORT_9092_TCP_PROTO`]: 'tcp',
      [`${service}_PORT_9092_TCP_PORT`]: '9092',
      [`${service}_PORT_9092_TCP_ADDR`]: '10.0.0.11',
    });
  }
  const { config, warnings } = loadBrokerConfig({ env });
  expect(warnings).toEqual([]);
  expect([...config.settings.originals.keys()]).toEqual([]);
});

describe('Bitnami image variables', () => {
  test('set config keys (KAFKA_CFG_*) and the cluster ID', () => {
    const { config, warnings } = loadBrokerConfig({
      env: {
        ALLOW_PLAINTEXT_LISTENER: 'yes',
        KAFKA_ENABLE_KRAFT: 'yes',
        KAFKA_KRAFT_CLUSTER_ID: 'abcdefghijklmnopqrstuv',
        KAFKA_CFG_NODE_ID: '0',
        KAFKA_CFG_PROCESS_ROLES: 'controller,broker',
        KAFKA_CFG_LISTENERS: 'PLAINTEXT://:19092,CONTROLLER://:9093',
        KAFKA_CFG_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka.example:19092',
        KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
        KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '0@kafka:9093',
        KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
        KAFKA_CFG_LOG_DIRS: '/data/kafka',
        KAFKA_CFG_SASL_ENABLED_MECHANISMS: 'SCRAM-SHA-256',
        KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH: 'none',
      },
    });
    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      nodeId: 0,
      clusterId: 'abcdefghijklmnopqrstuv',
      logDirs: [resolve('/data/kafka')],
      advertisedListeners: [{ name: 'PLAINTEXT', host: 'kafka.example', port: 19092 }],
    });
    expect(config.original('listener.name.sasl_ssl.ssl.client.auth')).toBe('none');
  });

  test('are overridden by KAFKA_ variables, as in the Bitnami image', () => {
    const env = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:1', KAFKA_CFG_ADVERTISED_LISTENERS: 'PLAINTEXT://b:2' };
    expect(loadBrokerConfig({ env }).config.advertisedListeners).toMatchObject([{ host: 'a', port: 1 }]);
  });
});

describe("legacy host name and port variables (wurstmeister's image, Kafka before 3.0) are converted to listeners", () => {
  test.each([
    [{ KAFKA_ADVERTISED_HOST_NAME: 'kafka.example' }, 'PLAINTEXT://:9092', 'PLAINTEXT://kafka.example:9092'],
    [
      { KAFKA_ADVERTISED_HOST_NAME: 'kafka.example', KAFKA_ADVERTISED_PORT: '19092', KAFKA_PORT: '9093' },
      'PLAINTEXT://:9093',
      'PLAINTEXT://kafka.example:19092',
    ],
    [{ KAFKA_HOST_NAME: '127.0.0.1', KAFKA_PORT: '9093' }, 'PLAINTEXT://127.0.0.1:9093', undefined],
    [{ KAFKA_HOST_NAME: 'a', KAFKA_ADVERTISED_PORT: '1' }, 'PLAINTEXT://a:9092', 'PLAINTEXT://a:1'],
    [{ KAFKA_LISTENERS: 'PLAINTEXT://:1', KAFKA_ADVERTISED_HOST_NAME: 'a' }, 'PLAINTEXT://:1', 'PLAINTEXT://a:9092'],
  ])('%j', (env, listeners, advertised) => {
    const { config, warnings } = loadBrokerConfig({ env });
    expect(config.original('listeners')).toBe(listeners);
    expect(config.original('advertised.listeners')).toBe(advertised);
    expect(warnings).toEqual([expect.stringMatching(/Set (?:advertised\.)?listeners=PLAINTEXT:/)]);
  });
});

test.each(['KAFKA_ADVERTISED_HOST_NAME', 'KAFKA_ADVERTISED_PORT', 'KAFKA_PORT'])(
  'a leftover %s has no effect beside the advertised listeners',
  (name) => {
    const env = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:19092', [name]: '1' };
    const { config, warnings } = loadBrokerConfig({ env });
    expect(config.listeners).toMatchObject([{ host: '0.0.0.0', port: 19092 }]);
    expect(warnings).toEqual([expect.stringContaining('has no effect')]);
  },
);

test("ZooKeeper's authorizer is replaced with the standard one", () => {
  const env = { KAFKA_AUTHORIZER_CLASS_NAME: 'kafka.security.authorizer.AclAuthorizer' };
  const { config, warnings } = loadBrokerConfig({ env });
  expect(config.original('authorizer.class.name')).toBe('org.apache.kafka.metadata.authorizer.StandardAuthorizer');
  expect(warnings).toEqual([expect.stringContaining('StandardAuthorizer')]);
});

test('a host name set in the environment does not override the listeners in the config file', () => {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-old-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'server.properties'), 'listeners=PLAINTEXT://:19092');
  const files = [join(directory, 'server.properties')];
  const { config } = loadBrokerConfig({ files, env: { KAFKA_ADVERTISED_HOST_NAME: 'a' } });
  expect(config.original('listeners')).toBe('PLAINTEXT://:19092');
});

test('Confluent-only keys are reported in a single warning', () => {
  const env = {
    KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: 'false',
    KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: '1',
  };
  expect(loadBrokerConfig({ env }).warnings).toEqual([
    'Ignoring keys that only Confluent Server supports: ' +
      'confluent.license.topic.replication.factor, confluent.support.metrics.enable.',
  ]);
});

describe('unsupported variables from other Kafka images make startup fail with a suggested replacement', () => {
  test.each([
    ['KAFKA_CLIENT_USERS', /KAFKA_LISTENER_NAME_<LISTENER>_PLAIN_SASL_JAAS_CONFIG/],
    ['KAFKA_CLIENT_PASSWORDS_FILE', /_SASL_JAAS_CONFIG/],
    ['KAFKA_INTER_BROKER_PASSWORD', /_SASL_JAAS_CONFIG/],
    ['KAFKA_CERTIFICATE_PASSWORD', /KAFKA_SSL_KEYSTORE_PASSWORD/],
    ['KAFKA_TLS_CLIENT_AUTH', /KAFKA_SSL_CLIENT_AUTH/],
    ['KAFKA_TLS_TYPE', /KAFKA_SSL_KEYSTORE_LOCATION/],
    ['BROKER_ID_COMMAND', /KAFKA_NODE_ID/],
    ['HOSTNAME_COMMAND', /KAFKA_ADVERTISED_LISTENERS/],
    ['KAFKA_ADVERTISED_HOST', /KAFKA_ADVERTISED_LISTENERS/],
  ])('%s', (name, instead) => {
    expect(() => loadBrokerConfig({ env: { [name]: 'x' } })).toThrow(`Samsa does not read ${name}.`);
    expect(() => loadBrokerConfig({ env: { [name]: 'x' } })).toThrow(instead);
    expect(loadBrokerConfig({ env: { [name]: '' } }).warnings).toEqual([]);
  });
});

describe('the JAAS file named in KAFKA_OPTS', () => {
  const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
  const sasl = {
    KAFKA_LISTENERS: 'SASL_PLAINTEXT://:9092,INSIDE://:9093,PLAINTEXT://:9094',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'SASL_PLAINTEXT:SASL_PLAINTEXT,INSIDE:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT',
    KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN,SCRAM-SHA-256',
  };
  const configWith = (text: string, more: Record<string, string> = {}) => {
    const directory = mkdtempSync(join(tmpdir(), 'samsa-jaas-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, 'jaas.conf');
    writeFileSync(file, text);
    // JVM options are separated by spaces, so a path that contains a space must be given as a file URL.
    const location = file.includes(' ') ? pathToFileURL(file) : file;
    const KAFKA_OPTS = `-Xmx1g -Djava.security.auth.login.config=${location} -Dx=y`;
    return loadBrokerConfig({ env: { ...sasl, KAFKA_OPTS, ...more } }).config;
  };
  const load = (...given: Parameters<typeof configWith>) =>
    configWith(...given).listeners.map(
      (listener) => listener.sasl && Object.fromEntries(listener.sasl.mechanisms[0]!.users),
    );

  test('defines the users of each listener, and a listener-specific section takes precedence', () => {
    const sections = `KafkaServer { ${MODULE} user_a="1\\\\\\"2"; a.Scram required; };\ninside.KafkaServer { ${MODULE} user_b=c; };`;
    expect(load(sections)).toEqual([{ a: '1\\"2' }, { b: 'c' }, undefined]);
  });

  test('provides the inter-broker credentials for each mechanism', () => {
    const scram = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
    const sections = `KafkaServer { ${MODULE} username=b1 password=p user_b1=p; ${scram} username=b1 password=s; };`;
    const config = configWith(sections);
    const jaas = (mechanism: string) => config.original(`listener.name.inside.${mechanism}.sasl.jaas.config`);
    expect(jaas('plain')).toBe(`${MODULE} "username"="b1" "password"="p" "user_b1"="p";`);
    expect(jaas('scram-sha-512')).toBe(`${scram} "username"="b1" "password"="s";`);
  });

  test('is overridden by sasl.jaas.config', () => {
    const own = { KAFKA_LISTENER_NAME_INSIDE_PLAIN_SASL_JAAS_CONFIG: `${MODULE} user_own="x";` };
    expect(load(`KafkaServer { ${MODULE} user_a=b; };`, own)).toEqual([{ a: 'b' }, { own: 'x' }, undefined]);
  });

  test('is not read if no listener uses SASL', () => {
    const KAFKA_OPTS = '-Djava.security.auth.login.config=/no/such/file';
    expect(() => loadBrokerConfig({ env: { KAFKA_OPTS } })).not.toThrow();
    expect(() => loadBrokerConfig({ env: { ...sasl, KAFKA_OPTS } })).toThrow(
      /^\S*no.such.file \(from KAFKA_OPTS\) cannot be read/,
    );
  });

  test('is rejected if it has no KafkaServer section, and the error does not reveal its contents', () => {
    expect(() => load('Client { a.B required password="secret"; };')).toThrow(
      /has no section named KafkaServer or sasl_plaintext\.KafkaServer/,
    );
    expect(() => load('KafkaServer { a.B required password="secret" };')).toThrow(
      /^(?!.*secret).* is not a valid JAAS file: /,
    );
  });
});

test('a JMX exporter in KAFKA_OPTS causes a warning that points to /metrics', () => {
  const warnings = (KAFKA_OPTS: string) => loadBrokerConfig({ env: { KAFKA_OPTS } }).warnings;
  const exporter = '-javaagent:/opt/jmx_prometheus_javaagent.jar=7071:/opt/kafka.yml';
  expect(warnings(`-Xmx1g ${exporter}`)).toEqual([expect.stringContaining('/metrics')]);
  expect(warnings('-Xmx1g')).toEqual([]);
});
