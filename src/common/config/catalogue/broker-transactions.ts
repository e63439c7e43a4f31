import type { ConfigKey } from './key.ts';

/** Transaction and share coordinator configs. Names, types, defaults and limits match Apache Kafka. */
export const transactionKeys = {
  'add.partitions.to.txn.retry.backoff.max.ms': { type: 'INT', default: '100', valid: '[0,...]' },
  'add.partitions.to.txn.retry.backoff.ms': { type: 'INT', default: '20', valid: '[1,...]' },
  'share.coordinator.append.linger.ms': { type: 'INT', default: '-1', valid: '[-1,...]' },
  'share.coordinator.cached.buffer.max.bytes': {
    type: 'INT',
    default: '1048588',
    valid: '[524288,...]',
    update: 'cluster-wide',
    ignored: true,
  },
  'share.coordinator.cold.partition.snapshot.interval.ms': {
    type: 'INT',
    default: '300000',
    valid: '[1,...]',
    internal: true,
  },
  'share.coordinator.load.buffer.size': { type: 'INT', default: '5242880', valid: '[1,...]' },
  'share.coordinator.snapshot.update.records.per.snapshot': { type: 'INT', default: '500', valid: '[0,...,500]' },
  'share.coordinator.state.topic.compression.codec': { type: 'INT', default: '0' },
  'share.coordinator.state.topic.min.isr': {
    type: 'SHORT',
    default: '2',
    valid: '[1,...]',
    description: 'The min.insync.replicas of the internal topic that stores share group state.',
  },
  'share.coordinator.state.topic.num.partitions': { type: 'INT', default: '50', valid: '[1,...]' },
  'share.coordinator.state.topic.prune.interval.ms': {
    type: 'INT',
    default: '300000',
    valid: '[1,...]',
    internal: true,
  },
  'share.coordinator.state.topic.replication.factor': {
    type: 'SHORT',
    default: '3',
    valid: '[1,...]',
    description: 'The number of replicas of the internal topic that stores share group state.',
  },
  'share.coordinator.state.topic.segment.bytes': { type: 'INT', default: '104857600', valid: '[1,...]' },
  'share.coordinator.threads': { type: 'INT', default: '1', valid: '[1,...]', ignored: true },
  'share.coordinator.write.timeout.ms': { type: 'INT', default: '5000', valid: '[1,...]' },
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': { type: 'INT', default: '10000', valid: '[1,...]' },
  'transaction.max.timeout.ms': { type: 'INT', default: '900000', valid: '[1,...]' },
  'transaction.partition.verification.enable': {
    type: 'BOOLEAN',
    default: 'true',
    update: 'cluster-wide',
    description:
      'Whether the broker verifies the first write of a transaction with the coordinator, which prevents hanging transactions.',
  },
  'transaction.remove.expired.transaction.cleanup.interval.ms': { type: 'INT', default: '3600000', valid: '[1,...]' },
  'transaction.state.log.load.buffer.size': { type: 'INT', default: '5242880', valid: '[1,...]' },
  'transaction.state.log.min.isr': {
    type: 'INT',
    default: '2',
    valid: '[1,...]',
    description: 'The min.insync.replicas of the internal topic that stores transaction state.',
  },
  'transaction.state.log.num.partitions': { type: 'INT', default: '50', valid: '[1,...]' },
  'transaction.state.log.replication.factor': {
    type: 'SHORT',
    default: '3',
    valid: '[1,...]',
    description: 'The number of replicas of the internal topic that stores transaction state.',
  },
  'transaction.state.log.segment.bytes': { type: 'INT', default: '104857600', valid: '[1,...]' },
  'transaction.two.phase.commit.enable': { type: 'BOOLEAN', default: 'false' },
  'transactional.id.expiration.ms': { type: 'INT', default: '604800000', valid: '[1,...]' },
} as const satisfies Record<string, ConfigKey>;
