import type { ConfigKey } from './key.ts';

/** Replica fetching and replication quota configs. Names, types, defaults and limits match Apache Kafka. */
export const replicationKeys = {
  'alter.log.dirs.replication.quota.window.num': { type: 'INT', default: '11', valid: '[1,...]', ignored: true },
  'alter.log.dirs.replication.quota.window.size.seconds': {
    type: 'INT',
    default: '1',
    valid: '[1,...]',
    ignored: true,
  },
  'delete.records.purgatory.purge.interval.requests': { type: 'INT', default: '1', ignored: true },
  'fetch.purgatory.purge.interval.requests': { type: 'INT', default: '1000', ignored: true },
  'inter.broker.listener.name': {
    type: 'STRING',
    default: null,
    description: 'The listener that brokers use to reach each other, for example for replication.',
  },
  'num.replica.alter.log.dirs.threads': { type: 'INT', default: null, ignored: true },
  'num.replica.fetchers': {
    type: 'INT',
    default: '1',
    valid: '[1,...]',
    update: 'cluster-wide',
    description: 'The number of connections used to replicate from each source broker.',
  },
  'producer.purgatory.purge.interval.requests': { type: 'INT', default: '1000', ignored: true },
  'replica.fetch.backoff.ms': { type: 'INT', default: '1000', valid: '[0,...]' },
  'replica.fetch.max.bytes': { type: 'INT', default: '1048576', valid: '[0,...]' },
  'replica.fetch.min.bytes': { type: 'INT', default: '1' },
  'replica.fetch.response.max.bytes': { type: 'INT', default: '10485760', valid: '[0,...]' },
  'replica.fetch.wait.max.ms': { type: 'INT', default: '500' },
  'replica.high.watermark.checkpoint.interval.ms': { type: 'LONG', default: '5000' },
  'replica.lag.time.max.ms': {
    type: 'LONG',
    default: '30000',
    description: 'How long a follower can stay behind its leader before it is removed from the in-sync replicas.',
  },
  'replica.selector.class': { type: 'STRING', default: null },
  'replica.socket.receive.buffer.bytes': { type: 'INT', default: '65536', ignored: true },
  'replica.socket.timeout.ms': { type: 'INT', default: '30000', ignored: true },
  'replication.quota.window.num': { type: 'INT', default: '11', valid: '[1,...]' },
  'replication.quota.window.size.seconds': { type: 'INT', default: '1', valid: '[1,...]' },
} as const satisfies Record<string, ConfigKey>;

/** Dynamic-only throttles, set by `kafka-reassign-partitions` (`QuotaConfig.brokerQuotaConfigs`). */
export const throttleKeys = {
  'follower.replication.throttled.rate': { type: 'LONG', valid: '[0,...]' },
  'leader.replication.throttled.rate': { type: 'LONG', valid: '[0,...]' },
  'replica.alter.log.dirs.io.max.bytes.per.second': { type: 'LONG', valid: '[0,...]' },
} as const satisfies Record<string, ConfigKey>;
