import type { ConfigKey } from './key.ts';

/** All group config keys (KIP-1240). */
export const groupResourceKeys = {
  'consumer.assignment.interval.ms': { type: 'INT', default: '1000', valid: '[0,...]' },
  'consumer.assignor.offload.enable': { type: 'BOOLEAN', default: 'true', internal: true },
  'consumer.heartbeat.interval.ms': { type: 'INT', default: '5000', valid: '[1,...]' },
  'consumer.session.timeout.ms': { type: 'INT', default: '45000', valid: '[1,...]' },
  'errors.deadletterqueue.copy.record.enable': { type: 'BOOLEAN', default: 'false' },
  'errors.deadletterqueue.topic.name': { type: 'STRING', default: '' },
  'share.assignment.interval.ms': { type: 'INT', default: '1000', valid: '[0,...]' },
  'share.assignor.offload.enable': { type: 'BOOLEAN', default: 'true', internal: true },
  'share.auto.offset.reset': {
    type: 'STRING',
    default: 'latest',
    valid: '[latest, earliest, by_duration:PnDTnHnMn.nS]',
  },
  'share.delivery.count.limit': { type: 'INT', default: '5', valid: '[2,...]' },
  'share.heartbeat.interval.ms': { type: 'INT', default: '5000', valid: '[1,...]' },
  'share.isolation.level': { type: 'STRING', default: 'read_uncommitted', valid: '[read_committed, read_uncommitted]' },
  'share.partition.max.record.locks': { type: 'INT', default: '2000', valid: '[100,...]' },
  'share.record.lock.duration.ms': { type: 'INT', default: '30000', valid: '[1000,...]' },
  'share.renew.acknowledge.enable': { type: 'BOOLEAN', default: 'true' },
  'share.session.timeout.ms': { type: 'INT', default: '45000', valid: '[1,...]' },
  'streams.acceptable.recovery.lag': { type: 'LONG', default: '10000', valid: '[0,...]', internal: true },
  'streams.assignment.interval.ms': { type: 'INT', default: '1000', valid: '[0,...]' },
  'streams.assignor.name': { type: 'STRING', default: null },
  'streams.assignor.offload.enable': { type: 'BOOLEAN', default: 'true', internal: true },
  'streams.heartbeat.interval.ms': { type: 'INT', default: '5000', valid: '[1,...]' },
  'streams.initial.rebalance.delay.ms': { type: 'INT', default: '3000', valid: '[0,...]' },
  'streams.num.standby.replicas': { type: 'INT', default: '0', valid: '[0,...]' },
  'streams.num.warmup.replicas': { type: 'INT', default: '2', valid: '[0,...]', internal: true },
  'streams.rack.aware.assignment.tags': { type: 'LIST', default: '' },
  'streams.session.timeout.ms': { type: 'INT', default: '45000', valid: '[1,...]' },
  'streams.task.offset.interval.ms': { type: 'INT', default: '60000', valid: '[1,...]', internal: true },
} as const satisfies Record<string, ConfigKey>;

/** Keys added in Kafka 4.5 (KIP-1395), and Samsa's own (ADR 0098). DescribeConfigs lists them only when they are set. */
export const laterGroupKeys = {
  'samsa.retry.attempts': { type: 'LONG', default: null, valid: '[1,...]', internal: true },
  'samsa.retry.delay.ms': { type: 'LONG', default: null, valid: '[0,...]', internal: true },
  'samsa.retry.max.delay.ms': { type: 'LONG', default: null, valid: '[0,...]', internal: true },
  'share.release.backoff.max.ms': { type: 'INT', default: '60000', valid: '[0,...]', internal: true },
  'share.release.backoff.mode': { type: 'STRING', default: 'off', valid: '[off, fixed, exponential]', internal: true },
  'share.release.backoff.ms': { type: 'INT', default: '2000', valid: '[0,...]', internal: true },
} as const satisfies Record<string, ConfigKey>;
