/** Multi-node configurations with no controllers configured. Apache Kafka 4 rejects all of them. */
import { expect, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { standaloneBootstrapError } from '../../../src/broker/config/lonely-node.ts';

/** From Confluent's and Bitnami's ZooKeeper-based examples. */
const ZOOKEEPER = {
  KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181',
  KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9092',
  KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:9092',
};

const reasonFor = (env: Record<string, string>) => standaloneBootstrapError(loadBrokerConfig({ env }).config);

test.each([
  [
    'the first broker of a ZooKeeper cluster',
    { ...ZOOKEEPER, KAFKA_BROKER_ID: '1', KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka1:9092' },
    /^zookeeper\.connect is set.*remove it/,
  ],
  [
    'a broker with several ZooKeepers',
    { ...ZOOKEEPER, KAFKA_ZOOKEEPER_CONNECT: 'zoo1:2181,zoo2:2181,zoo3:2181' },
    /^zookeeper\.connect is set.*remove it/,
  ],
  [
    'the second broker of a ZooKeeper cluster',
    { ...ZOOKEEPER, KAFKA_BROKER_ID: '2', KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1' },
    /^node\.id \(or broker\.id\) is 2/,
  ],
  [
    'a broker whose ZooKeeper settings were removed',
    { KAFKA_BROKER_ID: '3', KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka3:9092' },
    /^node\.id \(or broker\.id\) is 3/,
  ],
  [
    'replicas that no other broker can have',
    { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '3' },
    /^offsets\.topic\.replication\.factor=3 needs several brokers/,
  ],
])('%s must not bootstrap a standalone cluster', (_, env, message) => {
  const reason = reasonFor(env);
  expect(reason).toMatch(message);
  expect(reason).toContain('controller.quorum.voters=1@host1:9093');
});

test.each([
  ['no configuration', {}],
  ['ZooKeeper, as in the examples of Bitnami and wurstmeister', ZOOKEEPER],
  [
    'ZooKeeper and one replica of the offsets, as in the examples of Confluent',
    {
      ...ZOOKEEPER,
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka1:9092',
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
    },
  ],
  [
    'one replica of the offsets, and three of the transactions, which it does not use',
    { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1', KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3' },
  ],
  ['another node ID on this machine', { KAFKA_NODE_ID: '7' }],
  [
    'a listener through which others can join',
    { KAFKA_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093', KAFKA_DEFAULT_REPLICATION_FACTOR: '3' },
  ],
  [
    'itself as the only controller',
    {
      KAFKA_NODE_ID: '7',
      KAFKA_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093',
      KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: 'localhost:9093',
    },
  ],
])('a broker with %s may run standalone', (_, env) => {
  expect(reasonFor(env)).toBeUndefined();
});
