/**
 * Tests configurations that are meant for a multi-node cluster but do not specify any controllers. Apache Kafka 4
 * rejects all of them.
 */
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
    /^zookeeper\.connect is set.*remove that setting/,
  ],
  [
    'a broker configured with several ZooKeeper servers',
    { ...ZOOKEEPER, KAFKA_ZOOKEEPER_CONNECT: 'zoo1:2181,zoo2:2181,zoo3:2181' },
    /^zookeeper\.connect is set.*remove that setting/,
  ],
  [
    'the second broker of a ZooKeeper cluster',
    { ...ZOOKEEPER, KAFKA_BROKER_ID: '2', KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1' },
    /^node\.id \(or broker\.id\) is 2/,
  ],
  ['the broker after 1001', { ...ZOOKEEPER, KAFKA_BROKER_ID: '1002' }, /^node\.id \(or broker\.id\) is 1002/],
  [
    'a broker whose ZooKeeper settings were removed',
    { KAFKA_BROKER_ID: '3', KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka3:9092' },
    /^node\.id \(or broker\.id\) is 3/,
  ],
  [
    'a broker with an offsets topic replication factor of 3',
    { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '3' },
    /^offsets\.topic\.replication\.factor=3 needs several brokers/,
  ],
])('%s refuses to start as a standalone cluster', (_, env, message) => {
  const reason = reasonFor(env);
  expect(reason).toMatch(message);
  expect(reason).toContain('controller.quorum.voters=1@host1:9093');
});

test.each([
  ['no configuration', {}],
  ['the ZooKeeper settings from the Bitnami and wurstmeister examples', ZOOKEEPER],
  [
    'the ZooKeeper and replication settings from the Confluent examples',
    {
      ...ZOOKEEPER,
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka1:9092',
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
    },
  ],
  [
    'a replication factor of 3 for the transaction state topic only',
    { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1', KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3' },
  ],
  [
    'the first ID that ZooKeeper-based Kafka generated',
    { ...ZOOKEEPER, KAFKA_BROKER_ID: '1001', KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1' },
  ],
  ['its container ID as host name', { ...ZOOKEEPER, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://f3a9c0de71b2:9092' }],
  ['a non-default node ID and only local listeners', { KAFKA_NODE_ID: '7' }],
  [
    'a controller listener through which other nodes can join',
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
