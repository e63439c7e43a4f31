/**
 * Starts brokers with the environments of Apache Kafka's Compose examples (docker/examples in its repository), using
 * free ports and a temporary directory for secrets. Each cluster node runs alone, as the only voter. Also covers the
 * environments of deploy/compose.yaml and of other images, with the command from Samsa's Dockerfile.
 */

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { startArguments } from '../../../deploy/image/container.mjs';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import type { SaslCredentials } from '../../../src/client/connection/client-config.ts';
import { Settings } from '../../../src/common/config/settings.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { tlsIdentity } from '../../../src/common/security/keystore.ts';
import { sslConfig } from '../../../src/common/security/ssl-config.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import * as api from '../../support/apis.ts';
import { container } from '../../support/container.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const KEYSTORES = join(import.meta.dirname, '../../golden/keystores');

const DEPLOY = join(import.meta.dirname, '../../../deploy');
const ALICE: SaslCredentials = { mechanism: 'PLAIN', username: 'alice', password: 'alice-secret' };

const EVERY_NODE = {
  CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw',
  KAFKA_NODE_ID: '1',
  KAFKA_PROCESS_ROLES: 'broker,controller',
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '1',
  KAFKA_LOG_DIRS: '/tmp/kraft-combined-logs',
};
const SASL = {
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:
    'CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_PLAINTEXT_HOST:SASL_PLAINTEXT',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'SASL_PLAINTEXT',
  KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN',
  KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'PLAIN',
  KAFKA_OPTS: '-Djava.security.auth.login.config=/etc/kafka/secrets/broker_jaas.conf',
};
const SSL = {
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'SSL:SSL,CONTROLLER:PLAINTEXT,SSL-INTERNAL:SSL',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'SSL-INTERNAL',
  KAFKA_SSL_KEYSTORE_FILENAME: 'kafka01.keystore.jks',
  KAFKA_SSL_KEYSTORE_CREDENTIALS: 'kafka_keystore_creds',
  KAFKA_SSL_KEY_CREDENTIALS: 'kafka_ssl_key_creds',
  KAFKA_SSL_TRUSTSTORE_FILENAME: 'kafka.truststore.jks',
  KAFKA_SSL_TRUSTSTORE_CREDENTIALS: 'kafka_truststore_creds',
  KAFKA_SSL_CLIENT_AUTH: 'required',
  KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: '',
};
const PLAINTEXT = {
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'PLAINTEXT',
};

interface Example {
  readonly env: Readonly<Record<string, string>>;
  /** The name of the listener that clients on the Docker host connect to. */
  readonly listener: string;
  /** The contents of /mnt/shared/config/server.properties. */
  readonly file?: string;
}

const examples: Readonly<Record<string, Example>> = {
  'single-node/plaintext': {
    listener: 'PLAINTEXT_HOST',
    env: {
      ...EVERY_NODE,
      ...PLAINTEXT,
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@broker:29093',
      KAFKA_LISTENERS: 'CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092',
    },
  },
  'single-node/sasl_plaintext': {
    listener: 'SASL_PLAINTEXT_HOST',
    env: {
      ...EVERY_NODE,
      ...SASL,
      KAFKA_ADVERTISED_LISTENERS: 'SASL_PLAINTEXT_HOST://localhost:9094,SASL_PLAINTEXT://broker:19094',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@broker:29093',
      KAFKA_LISTENERS: 'CONTROLLER://:29093,SASL_PLAINTEXT_HOST://:9094,SASL_PLAINTEXT://:19094',
    },
  },
  'single-node/ssl': {
    listener: 'SSL',
    env: {
      ...EVERY_NODE,
      ...SSL,
      KAFKA_ADVERTISED_LISTENERS: 'SSL://localhost:9093,SSL-INTERNAL://broker:19093',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@broker:29093',
      KAFKA_LISTENERS: 'SSL://:9093,CONTROLLER://:29093,SSL-INTERNAL://:19093',
    },
  },
  'single-node/file-input': {
    listener: 'SSL',
    file: [
      'advertised.listeners=PLAINTEXT_HOST://localhost:9092,SSL://localhost:9093,PLAINTEXT://broker:19092',
      'controller.listener.names=CONTROLLER',
      'inter.broker.listener.name=PLAINTEXT',
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
      'log.dirs=/tmp/kraft-combined-logs',
      'process.roles=broker',
      'ssl.client.auth=required',
      'ssl.key.password=changeit',
      'ssl.keystore.location=/etc/kafka/secrets/kafka01.keystore.jks',
      'ssl.keystore.password=changeit',
      'ssl.truststore.location=/etc/kafka/secrets/kafka.truststore.jks',
      'ssl.truststore.password=changeit',
    ].join('\n'),
    env: {
      CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw',
      KAFKA_NODE_ID: '1',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@broker:29093',
      KAFKA_LISTENERS: 'PLAINTEXT_HOST://:9092,SSL://:9093,CONTROLLER://:29093,PLAINTEXT://:19092',
      KAFKA_PROCESS_ROLES: 'broker,controller',
    },
  },
  'cluster/combined/plaintext, kafka-1': {
    listener: 'PLAINTEXT_HOST',
    env: {
      ...EVERY_NODE,
      ...PLAINTEXT,
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka-1:9093',
      KAFKA_LISTENERS: 'PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9092',
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka-1:19092,PLAINTEXT_HOST://localhost:29092',
    },
  },
  'cluster/combined/sasl_plaintext, kafka-1': {
    listener: 'SASL_PLAINTEXT_HOST',
    env: {
      ...EVERY_NODE,
      ...SASL,
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka-1:9093',
      KAFKA_LISTENERS: 'SASL_PLAINTEXT://:19094,CONTROLLER://:9093,SASL_PLAINTEXT_HOST://:9094',
      KAFKA_ADVERTISED_LISTENERS: 'SASL_PLAINTEXT://kafka-1:19094,SASL_PLAINTEXT_HOST://localhost:29094',
    },
  },
  'cluster/combined/ssl, kafka-1': {
    listener: 'SSL',
    env: {
      ...EVERY_NODE,
      ...SSL,
      KAFKA_SECURITY_PROTOCOL: 'SSL',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka-1:29092',
      KAFKA_LISTENERS: 'SSL-INTERNAL://:19093,CONTROLLER://kafka-1:29092,SSL://:9093',
      KAFKA_ADVERTISED_LISTENERS: 'SSL-INTERNAL://kafka-1:19093,SSL://localhost:29093',
    },
  },
};

test.each(Object.entries(examples))(
  'the example %s starts and serves clients as configured',
  { tags: 'long' },
  async (name, example) => {
    const { port } = await startExample(example);
    if (name.includes('sasl')) {
      expect(await topics(port, { sasl: ALICE })).toEqual([]);
      await expect(topics(port, { sasl: { ...ALICE, password: 'admin-secret' } })).rejects.toThrow(/SASL|password/i);
    } else if (example.listener === 'SSL') {
      const ssl = { 'ssl.keystore.location': join(KEYSTORES, 'rsa.p12'), 'ssl.keystore.password': 'changeit' };
      const identity = await tlsIdentity(sslConfig(new Settings(new Map(Object.entries(ssl))), null));
      const tls = { ca: identity.cert, verifiesHostName: true };
      expect(await topics(port, { tls: { ...tls, ...identity } })).toEqual([]);
      // The example sets KAFKA_SSL_CLIENT_AUTH=required, so a client without a certificate is rejected.
      await expect(topics(port, { tls })).rejects.toThrow();
    } else {
      expect(await topics(port, {})).toEqual([]);
    }
  },
);

interface Service {
  readonly ports: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

/** Reads a service from Samsa's own Compose example. */
function composeService(name: string): Service {
  return parse(readFileSync(join(DEPLOY, 'compose.yaml'), 'utf8')).services[name];
}

test.each(['compose.yaml', 'cluster.compose.yaml'])("the services of %s are built from Samsa's Dockerfile", (file) => {
  const { services } = parse(readFileSync(join(DEPLOY, file), 'utf8'), { merge: true });
  for (const { build } of Object.values<{ build: { context: string; dockerfile: string } }>(services)) {
    expect(join(DEPLOY, build.context, build.dockerfile)).toBe(join(DEPLOY, 'Dockerfile'));
  }
});

/**
 * Returns the default settings that the Samsa image's start command adds when it is given these environment variables.
 */
function defaultsOfImage(env: Readonly<Record<string, string>>): string[] {
  // The image must not set KAFKA_ variables with ENV, because one could override a user's variable that names the same
  // setting with a different spelling.
  expect(readFileSync(join(DEPLOY, 'Dockerfile'), 'utf8')).not.toMatch(/^ENV .*\bKAFKA_/m);
  const command = startArguments([], env, container([]));
  return command.filter((_, index) => command[index - 1] === '--default');
}

test.each([
  ['an empty environment', {}, ['PLAINTEXT://:9092']],
  [
    'Confluent variables that set only advertised listeners',
    {
      KAFKA_BROKER_ID: '1',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092',
    },
    ['PLAINTEXT://0.0.0.0:29092', 'PLAINTEXT_HOST://0.0.0.0:9092'],
  ],
  [
    'Bitnami variables',
    {
      KAFKA_CFG_NODE_ID: '0',
      KAFKA_CFG_PROCESS_ROLES: 'controller,broker',
      KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093',
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '0@kafka:9093',
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    },
    ['PLAINTEXT://:9092', 'CONTROLLER://:9093'],
  ],
  ['wurstmeister variables', { KAFKA_ADVERTISED_HOST_NAME: 'localhost', KAFKA_PORT: '9094' }, ['PLAINTEXT://:9094']],
])('the Samsa image derives its listeners from %s', { tags: 'long' }, (_, env, listeners) => {
  const { config } = loadBrokerConfig({ defaults: defaultsOfImage(env), env });
  expect(config.listeners.map(({ name, host, port }) => `${name}://${host ?? ''}:${port}`)).toEqual(listeners);
});

test.each(['broker', 'with-logins'])(
  'the service %s in the Samsa Compose example serves Kafka and HTTP clients',
  { tags: 'long' },
  async (name) => {
    const { ports, environment } = composeService(name);
    const root = mkdtempSync(join(tmpdir(), 'samsa-compose-'));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const defaults = defaultsOfImage(environment);
    const asWritten = loadBrokerConfig({ defaults, env: environment });
    expect(asWritten.warnings).toEqual([]);
    // Clients on the host reconnect to the published port, so the container must listen on all of its addresses.
    const host = asWritten.config.advertisedListeners.find((listener) => listener.name === 'HOST')!;
    expect(host.host).toBe('localhost');
    expect(ports).toContain(`127.0.0.1:${host.port}:${host.port}`);
    expect(ports.at(-1)).toMatch(new RegExp(`:${asWritten.config.httpListeners[0]!.port}$`));

    const here = Object.entries(environment).map(([variable, value]) => {
      if (variable === 'KAFKA_LISTENERS') return [variable, value.replace(/:\/\/[^:]*:\d+/g, '://127.0.0.1:0')];
      if (variable === 'SAMSA_HTTP_LISTENERS') return [variable, 'http://127.0.0.1:0'];
      return [variable, value];
    });
    const { config } = loadBrokerConfig({ defaults, set: [`log.dirs=${root}`], env: Object.fromEntries(here) });
    const broker = await Broker.start({ config, logger: silentLogger });
    onTestFinished(() => broker.stop());
    const http = await HttpServer.start({ config, broker: createFacade(broker, config), logger: silentLogger });
    onTestFinished(() => http.stop());
    const { port } = broker.boundListeners.find((listener) => listener.name === 'HOST')!;
    const status = async (path: string, headers = {}) =>
      (await fetch(`http://127.0.0.1:${http.listeners[0]!.port}${path}`, { headers })).status;
    expect(await status('/ready')).toBe(200);
    const hasLogins = name === 'with-logins';
    expect(await topics(port, hasLogins ? { sasl: ALICE } : {})).toEqual([]);
    expect(await status('/topics')).toBe(hasLogins ? 401 : 200);
    expect(await status('/topics', { authorization: `Basic ${btoa('alice:alice-secret')}` })).toBe(200);
  },
);

async function startExample({ env, file, listener }: Example): Promise<{ port: number }> {
  const root = mkdtempSync(join(tmpdir(), 'samsa-docker-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  writeSecrets(root);
  const here = (text: string): string =>
    text.replaceAll('/etc/kafka/secrets', root).replaceAll('/tmp/kraft-combined-logs', join(root, 'data'));
  const variables = Object.entries(env).map(([variable, value]) => {
    if (variable === 'KAFKA_LISTENERS') return [variable, value.replace(/:\/\/[^:]*:\d+/g, '://127.0.0.1:0')];
    return [variable, /^KAFKA_SSL_.*(?:FILENAME|CREDENTIALS)$/.test(variable) ? join(root, value) : here(value)];
  });
  const properties = join(root, 'server.properties');
  writeFileSync(properties, here(file ?? ''));
  const { config } = loadBrokerConfig({ files: [properties], env: Object.fromEntries(variables) });
  const broker = await Broker.start({ config, logger: silentLogger });
  onTestFinished(() => broker.stop());
  expect(broker.clusterId).toBe('4L6g3nShT-eMCtK--X86sw');
  return { port: broker.boundListeners.find(({ name }) => name === listener)!.port };
}

function writeSecrets(directory: string): void {
  cpSync(join(KEYSTORES, 'rsa.p12'), join(directory, 'kafka01.keystore.jks'));
  cpSync(join(KEYSTORES, 'rsa-trust.p12'), join(directory, 'kafka.truststore.jks'));
  for (const file of ['kafka_keystore_creds', 'kafka_ssl_key_creds', 'kafka_truststore_creds']) {
    writeFileSync(join(directory, file), 'changeit\n');
  }
  const users = 'username="admin" password="admin-secret" user_admin="admin-secret" user_alice="alice-secret"';
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  writeFileSync(join(directory, 'broker_jaas.conf'), `KafkaServer {\n  ${module} required\n  ${users};\n};\n`);
}

async function topics(port: number, how: Partial<Parameters<typeof BrokerConnection.open>[1]>) {
  const connection = await BrokerConnection.open(
    { host: 'localhost', port },
    {
      clientId: 'example',
      sasl: undefined,
      tls: undefined,
      requestTimeoutMs: NEVER_MS,
      connectTimeoutMs: NEVER_MS,
      ...how,
    },
    { clock: new SystemClock(), random: systemRandom },
  );
  onTestFinished(() => connection.close());
  return (await connection.send(api.metadata, { topics: null })).topics;
}
