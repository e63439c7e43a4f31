import type { BrokerKey } from './broker.ts';
import type { ConfigKey } from './key.ts';

export interface TopicKey extends ConfigKey {
  /** The broker keys that provide the default. The first one that is set wins (Kafka's `ServerTopicConfigSynonyms`). */
  readonly brokerKeys?: readonly BrokerKey[];
}

export const topicKeys = {
  'cleanup.policy': {
    type: 'LIST',
    default: 'delete',
    valid: '[compact, delete]',
    brokerKeys: ['log.cleanup.policy'],
    description:
      'The "delete" policy removes old records when the retention time or size is exceeded. The "compact" policy keeps the latest record for each key.',
  },
  'compression.gzip.level': {
    type: 'INT',
    default: '-1',
    valid: '[1,...,9] or -1',
    brokerKeys: ['compression.gzip.level'],
    description: 'With compression.type=gzip, a higher level saves space and costs CPU time.',
  },
  'compression.lz4.level': {
    type: 'INT',
    default: '9',
    valid: '[1,...,17]',
    brokerKeys: ['compression.lz4.level'],
    ignored: true,
  },
  'compression.type': {
    type: 'STRING',
    default: 'producer',
    valid: '[uncompressed, zstd, lz4, snappy, gzip, producer]',
    brokerKeys: ['compression.type'],
    description:
      'The compression codec for stored records. The value "producer" keeps the codec that the producer used, which is fastest.',
  },
  'compression.zstd.level': {
    type: 'INT',
    default: '3',
    valid: '[-131072,...,22]',
    brokerKeys: ['compression.zstd.level'],
    description: 'With compression.type=zstd, a higher level saves space and costs CPU time.',
  },
  'delete.retention.ms': {
    type: 'LONG',
    default: '86400000',
    valid: '[0,...]',
    brokerKeys: ['log.cleaner.delete.retention.ms'],
    description: 'How long compaction keeps a tombstone. A consumer that lags by more than this can miss a deletion.',
  },
  'errors.deadletterqueue.group.enable': {
    type: 'BOOLEAN',
    default: 'false',
    description: 'Whether share groups may use this topic as a dead-letter queue.',
  },
  'file.delete.delay.ms': {
    type: 'LONG',
    default: '60000',
    valid: '[0,...]',
    brokerKeys: ['log.segment.delete.delay.ms'],
    description: 'How long the files of a deleted segment stay on disk.',
  },
  'flush.messages': {
    type: 'LONG',
    default: '9223372036854775807',
    valid: '[1,...]',
    brokerKeys: ['log.flush.interval.messages'],
    description:
      'Flushes the log to disk after this many records. Matters only with `samsa.durable=false`, where 1 makes acknowledged records survive a power failure.',
  },
  'flush.ms': {
    type: 'LONG',
    default: '9223372036854775807',
    valid: '[0,...]',
    brokerKeys: ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms'],
    description: 'Flushes the log to disk at this interval, in addition to the flushes of `samsa.durable`.',
  },
  'follower.replication.throttled.replicas': {
    type: 'LIST',
    default: '',
    valid: '[partitionId]:[brokerId],[partitionId]:[brokerId],...',
    description: 'The replicas whose replication is throttled on the follower side.',
  },
  'index.interval.bytes': {
    type: 'INT',
    default: '4096',
    valid: '[0,...]',
    brokerKeys: ['log.index.interval.bytes'],
    description: 'The number of log bytes between offset index entries.',
  },
  'internal.segment.bytes': {
    type: 'INT',
    default: null,
    internal: true,
    description: 'Same as segment.bytes, but with no minimum size. Intended for tests.',
  },
  'leader.replication.throttled.replicas': {
    type: 'LIST',
    default: '',
    valid: '[partitionId]:[brokerId],[partitionId]:[brokerId],...',
    description: 'The replicas whose replication is throttled on the leader side.',
  },
  'local.retention.bytes': {
    type: 'LONG',
    default: '-2',
    valid: '[-2,...]',
    brokerKeys: ['log.local.retention.bytes'],
    description:
      'How many bytes of a tiered partition are kept on local disk. If set to -2, the value of retention.bytes applies.',
  },
  'local.retention.ms': {
    type: 'LONG',
    default: '-2',
    valid: '[-2,...]',
    brokerKeys: ['log.local.retention.ms'],
    description:
      'How long the records of a tiered topic are kept on local disk. If set to -2, the value of retention.ms applies.',
  },
  'max.compaction.lag.ms': {
    type: 'LONG',
    default: '9223372036854775807',
    valid: '[1,...]',
    brokerKeys: ['log.cleaner.max.compaction.lag.ms'],
    description: 'The maximum time that a record can remain ineligible for compaction.',
  },
  'max.decompressed.message.bytes': {
    type: 'INT',
    default: '2147483639',
    valid: '[1,...,2147483639]',
    brokerKeys: ['max.decompressed.message.bytes'],
    description: 'The maximum record size, after decompression.',
  },
  'max.message.bytes': {
    type: 'INT',
    default: '1048588',
    valid: '[0,...]',
    brokerKeys: ['message.max.bytes'],
    description: 'The maximum record batch size, after compression.',
  },
  'message.timestamp.after.max.ms': {
    type: 'LONG',
    default: '3600000',
    valid: '[0,...]',
    brokerKeys: ['log.message.timestamp.after.max.ms'],
    description: 'Records with a timestamp further in the future than this are rejected.',
  },
  'message.timestamp.before.max.ms': {
    type: 'LONG',
    default: '9223372036854775807',
    valid: '[0,...]',
    brokerKeys: ['log.message.timestamp.before.max.ms'],
    description: 'Records with a timestamp further in the past than this are rejected.',
  },
  'message.timestamp.type': {
    type: 'STRING',
    default: 'CreateTime',
    valid: '[CreateTime, LogAppendTime]',
    brokerKeys: ['log.message.timestamp.type'],
    description: 'Whether record timestamps are set by the producer (CreateTime) or the broker (LogAppendTime).',
  },
  'min.cleanable.dirty.ratio': {
    type: 'DOUBLE',
    default: '0.5',
    valid: '[0,...,1]',
    brokerKeys: ['log.cleaner.min.cleanable.ratio'],
    description:
      'Compaction starts when this fraction of the log is uncompacted. Lower values save space but make compaction run more often.',
  },
  'min.compaction.lag.ms': {
    type: 'LONG',
    default: '0',
    valid: '[0,...]',
    brokerKeys: ['log.cleaner.min.compaction.lag.ms'],
    description: 'The minimum time before a record becomes eligible for compaction.',
  },
  'min.insync.replicas': {
    type: 'INT',
    default: '1',
    valid: '[1,...]',
    brokerKeys: ['min.insync.replicas'],
    description: 'Writes with acks=all are rejected if fewer replicas than this are in sync.',
  },
  preallocate: {
    type: 'BOOLEAN',
    default: 'false',
    brokerKeys: ['log.preallocate'],
    description: 'Whether new segment files are preallocated at their full size.',
  },
  'remote.copy.lag.bytes': {
    type: 'LONG',
    default: '-1',
    valid: '[-1,...]',
    brokerKeys: ['log.remote.copy.lag.bytes'],
    description:
      'A segment is copied to remote storage once this many bytes have been written after it. If set to -1, the value of local.retention.bytes applies.',
  },
  'remote.copy.lag.ms': {
    type: 'LONG',
    default: '0',
    valid: '[-1,...]',
    brokerKeys: ['log.remote.copy.lag.ms'],
    description:
      'A segment is copied to remote storage when its newest record is this old. If set to -1, the value of local.retention.ms applies.',
  },
  'remote.log.copy.disable': {
    type: 'BOOLEAN',
    default: 'false',
    description: 'Stops copying segments to remote storage. Segments already copied stay readable.',
  },
  'remote.log.delete.on.disable': {
    type: 'BOOLEAN',
    default: 'false',
    description: 'Allows remote.storage.enable to be turned off, which deletes the records in remote storage.',
  },
  'remote.storage.enable': {
    type: 'BOOLEAN',
    default: 'false',
    description: 'Copies sealed segments to remote storage, so that they can be deleted from local disk.',
  },
  'retention.bytes': {
    type: 'LONG',
    default: '-1',
    brokerKeys: ['log.retention.bytes'],
    description: 'The oldest records are deleted when a partition exceeds this size. -1 means no limit.',
  },
  'retention.ms': {
    type: 'LONG',
    default: '604800000',
    valid: '[-1,...]',
    brokerKeys: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
    description: 'Records older than this are deleted. -1 keeps them forever.',
  },
  'segment.bytes': {
    type: 'INT',
    default: '1073741824',
    valid: '[1048576,...]',
    brokerKeys: ['log.segment.bytes'],
    description: 'The size of a log segment file. Retention and compaction work on whole segments.',
  },
  'segment.index.bytes': {
    type: 'INT',
    default: '10485760',
    valid: '[4,...]',
    brokerKeys: ['log.index.size.max.bytes'],
    description: 'The maximum size of a segment index.',
  },
  'segment.jitter.ms': {
    type: 'LONG',
    default: '0',
    valid: '[0,...]',
    brokerKeys: ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
    description: 'The maximum random jitter subtracted from segment.ms, so that logs do not all roll at the same time.',
  },
  'segment.ms': {
    type: 'LONG',
    default: '604800000',
    valid: '[1,...]',
    brokerKeys: ['log.roll.ms', 'log.roll.hours'],
    description: 'A new segment is rolled after this time, so that the old one can be deleted or compacted.',
  },
  'unclean.leader.election.enable': {
    type: 'BOOLEAN',
    default: 'false',
    brokerKeys: ['unclean.leader.election.enable'],
    description:
      'Whether an out-of-sync replica may be elected leader as a last resort. This can lose acknowledged records.',
  },
} as const satisfies Record<string, TopicKey & ({ ignored: true } | { description: string })>;
