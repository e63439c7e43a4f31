/**
 * Derives the definitions of the internal topics used by the coordinators and by tiered storage from the broker
 * configuration.
 */

import { ConfigError } from '../../common/config/config-error.ts';
import {
  GROUP_METADATA_TOPIC,
  IDEMPOTENCY_KEYS_TOPIC,
  REMOTE_METADATA_TOPIC,
  SCHEDULED_MESSAGES_TOPIC,
  SHARE_GROUP_STATE_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from '../../common/config/system-topics.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { allowsTieredTopics } from '../config/tiered-storage.ts';
import type { CoordinatorTopic } from '../coordinator/coordinators.ts';
import type { GrowingTopic } from '../metadata/controller-config.ts';

/**
 * Returns the internal topics that gain replicas as brokers join the cluster. These are the ones whose replication
 * factor is not configured explicitly.
 */
export function growingTopics(config: BrokerConfig): GrowingTopic[] {
  // Unlike the other internal topics, the schema registry's topic is created through the client API. It gets the same
  // replication factor as the offsets topic.
  const schemas = { ...offsetsTopic(config), name: config.schemaRegistryTopic, configs: [] };
  const ofCoordinators = [
    offsetsTopic(config),
    transactionTopic(config),
    shareStateTopic(config),
    scheduledMessagesTopic(config),
  ];
  const ofTier = allowsTieredTopics(config) ? [remoteMetadataTopic(config)] : [];
  return [
    ...ofCoordinators,
    ...ofTier,
    idempotencyKeysTopic(config),
    ...(config.schemaRegistry === 'full' ? [schemas] : []),
  ]
    .filter(({ isReplicationSet }) => !isReplicationSet)
    .map(({ name, replicationFactor, configs }) => {
      const minIsr = configs.find((entry) => entry.name === 'min.insync.replicas');
      const minInsyncReplicas = minIsr === undefined ? null : Number(minIsr.value);
      return { name, replicationFactor, minInsyncReplicas };
    });
}

/** The configs that a broker gives a system topic when it creates that topic itself. */
export function systemTopicConfigs(config: BrokerConfig, topic: string): Map<string, string> {
  const internal = [offsetsTopic, transactionTopic, shareStateTopic, scheduledMessagesTopic, idempotencyKeysTopic];
  const definition =
    topic === REMOTE_METADATA_TOPIC
      ? remoteMetadataTopic(config)
      : internal.map((define) => define(config)).find(({ name }) => name === topic);
  if (definition === undefined) return new Map([['cleanup.policy', 'compact']]);
  // The minimum ISR suits the broker's replication factor, and the topic's creator may choose another.
  const configs = definition.configs.filter(({ name }) => name !== 'min.insync.replicas');
  return new Map(configs.map(({ name, value }) => [name, value!]));
}

export function offsetsTopic(config: BrokerConfig): CoordinatorTopic {
  return {
    name: GROUP_METADATA_TOPIC,
    numPartitions: config.offsetsTopicNumPartitions,
    replicationFactor: config.offsetsTopicReplicationFactor,
    isReplicationSet: config.original('offsets.topic.replication.factor') !== undefined,
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'producer' },
      { name: 'segment.bytes', value: String(config.offsetsTopicSegmentBytes) },
    ],
    configPrefix: 'offsets.topic',
    users: 'consumer groups',
  };
}

/**
 * Defines the transaction state topic. As in Kafka, unclean leader election is disabled so that no commit or abort
 * decision is lost.
 */
export function transactionTopic(config: BrokerConfig): CoordinatorTopic {
  return {
    name: TRANSACTION_STATE_TOPIC,
    numPartitions: config.transactionStateLogNumPartitions,
    replicationFactor: config.transactionStateLogReplicationFactor,
    isReplicationSet: config.original('transaction.state.log.replication.factor') !== undefined,
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'uncompressed' },
      // This value is capped at the replication factor.
      { name: 'min.insync.replicas', value: String(config.transactionStateLogMinIsr) },
      { name: 'segment.bytes', value: String(config.transactionStateLogSegmentBytes) },
      { name: 'unclean.leader.election.enable', value: 'false' },
    ],
    configPrefix: 'transaction.state.log',
    users: 'transactional producers',
  };
}

/**
 * Defines the remote log metadata topic, using the same configs as Kafka's `TopicBasedRemoteLogMetadataManager`. Throws
 * `ConfigError` if one of their values is not an integer.
 */
export function remoteMetadataTopic(config: BrokerConfig): CoordinatorTopic {
  const configPrefix = `${config.remoteLogMetadataManagerImplPrefix}remote.log.metadata.topic`;
  const number = (name: string, byDefault: number): number => {
    const text = config.original(`${configPrefix}.${name}`)?.trim() ?? String(byDefault);
    if (/^-?\d+$/.test(text)) return Number(text);
    throw new ConfigError(`${configPrefix}.${name}=${text} is not allowed. It must be a whole number.`);
  };
  return {
    name: REMOTE_METADATA_TOPIC,
    numPartitions: number('num.partitions', 50),
    replicationFactor: number('replication.factor', 3),
    isReplicationSet: config.original(`${configPrefix}.replication.factor`) !== undefined,
    configs: [
      { name: 'cleanup.policy', value: 'delete' },
      // Flush every record to disk. If a power failure lost a record, a remote segment could become unreachable after
      // its local copy had already been deleted.
      { name: 'flush.messages', value: '1' },
      { name: 'min.insync.replicas', value: String(number('min.isr', 2)) },
      { name: 'remote.storage.enable', value: 'false' },
      { name: 'retention.bytes', value: '-1' },
      { name: 'retention.ms', value: String(number('retention.ms', -1)) },
      { name: 'unclean.leader.election.enable', value: 'false' },
    ],
    configPrefix,
    users: 'tiered topics',
  };
}

/**
 * The topic that stores scheduled messages. It uses the same replication settings as the share group state topic.
 * Unclean leader election is disabled, because it could cause messages to be delivered twice.
 */
export function scheduledMessagesTopic(config: BrokerConfig): CoordinatorTopic {
  return {
    ...shareStateTopic(config),
    name: SCHEDULED_MESSAGES_TOPIC,
    numPartitions: 6,
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'producer' },
      // The messages that a single produced batch schedules may total at most half of this `max.message.bytes` value.
      { name: 'max.message.bytes', value: String(32 * 1024 ** 2) },
      { name: 'min.insync.replicas', value: String(config.shareCoordinatorStateTopicMinIsr) },
      { name: 'segment.bytes', value: String(100 * 1024 ** 2) },
      { name: 'unclean.leader.election.enable', value: 'false' },
    ],
    users: 'delayed messages',
  };
}

/** The topic that stores the idempotency keys of HTTP requests. It is replicated like the offsets topic. */
export function idempotencyKeysTopic(config: BrokerConfig): CoordinatorTopic {
  return {
    ...offsetsTopic(config),
    name: IDEMPOTENCY_KEYS_TOPIC,
    numPartitions: 1,
    configs: [
      { name: 'cleanup.policy', value: 'delete' },
      { name: 'compression.type', value: 'producer' },
      { name: 'max.message.bytes', value: String(32 * 1024 ** 2) },
      { name: 'message.timestamp.type', value: 'LogAppendTime' },
      { name: 'retention.bytes', value: '-1' },
      // A broker reads the whole topic after a restart, so it keeps little more than the keys that are in use.
      { name: 'retention.ms', value: String(Math.max(config.httpIdempotenceMs, 15 * 60_000)) },
      { name: 'segment.ms', value: String(5 * 60_000) },
      { name: 'unclean.leader.election.enable', value: 'false' },
    ],
    users: 'HTTP requests with an idempotency key',
  };
}

/**
 * Defines the share group state topic. Its retention is unlimited, because the coordinator deletes old records itself.
 */
export function shareStateTopic(config: BrokerConfig): CoordinatorTopic {
  return {
    name: SHARE_GROUP_STATE_TOPIC,
    numPartitions: config.shareCoordinatorStateTopicNumPartitions,
    replicationFactor: config.shareCoordinatorStateTopicReplicationFactor,
    isReplicationSet: config.original('share.coordinator.state.topic.replication.factor') !== undefined,
    configs: [
      { name: 'cleanup.policy', value: 'delete' },
      { name: 'compression.type', value: 'producer' },
      { name: 'min.insync.replicas', value: String(config.shareCoordinatorStateTopicMinIsr) },
      { name: 'retention.ms', value: '-1' },
      { name: 'segment.bytes', value: String(config.shareCoordinatorStateTopicSegmentBytes) },
    ],
    configPrefix: 'share.coordinator.state.topic',
    users: 'share groups',
  };
}
