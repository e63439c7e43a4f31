import { confirmation } from './plans.ts';
import { closedObject, listOf, objectOf, offset, partition, problemSchema, requestBody, topicName } from './schemas.ts';

const MAX_PARTITIONS = 10_000;

const summary = {
  name: topicName,
  topicId: { type: 'string' },
  internal: {
    type: 'boolean',
    description: 'Whether it is a system topic, such as `__consumer_offsets` or `_schemas`',
  },
  partitions: { type: 'integer' },
  replicationFactor: { type: 'integer' },
  offline: { type: 'integer', description: 'The number of partitions without a leader' },
  underReplicated: {
    type: 'integer',
    description: 'The number of partitions that have a leader but also have out-of-sync replicas',
  },
} as const;
const size = { type: ['integer', 'null'] } as const;
const rate = { type: ['number', 'null'] } as const;
const knownOffset = { ...offset, type: ['integer', 'null'] } as const;

export const topicParams = objectOf({ name: topicName });

export const topicSummary = objectOf(summary);

export const topicList = objectOf({
  topics: listOf(summary, {
    offsets: {
      ...size,
      description:
        'The number of offsets between `earliest` and `latest`, or null if unknown. It includes transaction markers and compacted messages. Returned only if `sizes` is set',
    },
    written: {
      ...size,
      description:
        'The sum of the latest offsets of all partitions, or null if unknown. Returned only if `sizes` is set',
    },
    messagesPerSecond: {
      ...rate,
      description:
        'Messages written in the last minute, per second, or null if unknown. Returned only if `sizes` is set',
    },
    bytes: {
      ...size,
      description:
        'The size on disk of one replica of the topic. Null if the size is unknown or the user is not authorized to see it. Returned only if `sizes` is set',
    },
  }),
});

export const topicHistory = objectOf({
  history: {
    ...listOf({ timeMs: { type: 'integer' }, messagesIn: rate, bytesIn: rate, bytesOut: rate }),
    description:
      'The rates per second, sampled every ten seconds, oldest first. Empty if a broker does not report them',
  },
});

const details = {
  ...summary,
  partitions: listOf({
    partition: { type: 'integer' },
    leader: { type: 'integer', description: 'The broker ID of the leader, or -1 if there is no leader' },
    replicas: { type: 'array', items: { type: 'integer' } },
    inSyncReplicas: { type: 'array', items: { type: 'integer' } },
    earliest: { ...knownOffset, description: 'The first offset, or null if the partition has no leader' },
    latest: { ...knownOffset, description: 'The offset of the next message, or null if the partition has no leader' },
    lastStable: {
      ...knownOffset,
      description:
        'The offset at which `read_committed` reads end, or null if the partition has no leader. It is below `latest` while a transaction is open',
    },
  }),
  configs: {
    type: ['object', 'null'],
    description: 'The configs that are set for the topic itself, null if the user may not see them',
    additionalProperties: { type: ['string', 'null'] },
  },
} as const;

const tiers = {
  ...objectOf({
    localBytes: {
      ...size,
      description: "The total size of the topic on its partition leaders' disks, or null if unknown",
    },
    remoteBytes: { ...size, description: 'The size in remote storage, null if unknown' },
    failure: {
      type: ['string', 'null'],
      description: 'The reason why uploads or deletions are failing, or null if there is no failure',
    },
    partitions: listOf({
      partition: { type: 'integer' },
      localStart: {
        ...knownOffset,
        description: "The first offset on the leader's disk, or null if the partition has no leader",
      },
      remoteEnd: {
        ...knownOffset,
        description: 'The offset after the last message in remote storage, or null if no messages are stored remotely',
      },
    }),
  }),
  description: 'Local and remote storage usage. Returned only if the topic is tiered and the user may read its configs',
} as const;

export const topicDetails = objectOf(details, { tiers });

const example = { name: 'greetings', partitions: 3, configs: { 'retention.ms': '3600000' } };

export const newTopic = requestBody(['name'], [example], {
  name: topicName,
  partitions: {
    type: 'integer',
    minimum: 1,
    maximum: MAX_PARTITIONS,
    description: '`num.partitions` when absent',
  },
  replicationFactor: {
    type: 'integer',
    minimum: 1,
    maximum: 0x7fff,
    description: '`default.replication.factor` when absent',
  },
  configs: {
    type: 'object',
    description: 'Topic configs by Kafka config name. Times and sizes may have a unit: `7 days`, `1 GB`',
    additionalProperties: { type: ['string', 'number', 'boolean'] },
  },
});

export const topicGrowth = requestBody(['partitions'], [{ partitions: 6 }], {
  partitions: {
    ...newTopic.properties.partitions,
    description: 'The new partition count. It cannot be lower than the current count',
  },
});

export const messageDeletion = closedObject([], {
  partition: { ...partition, description: 'Deletes messages from this partition only' },
  before: { ...offset, description: 'Deletes only the messages in `partition` that precede this offset' },
  beforeTime: { type: 'string', description: 'Keeps the messages from this time on: a date, or 7d for seven days ago' },
  ...confirmation,
});

const partitionDeletion = {
  type: 'object',
  properties: {
    partition,
    outcome: {
      type: 'string',
      enum: ['deleted', 'rejected', 'unknown'],
      description: 'A `rejected` partition keeps its messages. An `unknown` one may have lost them, or may do so later',
    },
    earliest: { ...offset, description: 'The new log start offset, if the outcome is `deleted`' },
    error: { type: 'string', description: 'The Kafka error, unless the outcome is `deleted`' },
    errorCode: { type: 'integer' },
    detail: { type: 'string' },
  },
  required: ['partition', 'outcome'],
} as const;

export const deletedMessages = objectOf({ partitions: { type: 'array', items: partitionDeletion } });

/** The problem details of `DELETE /topics/:name/messages`. */
export const deletionProblem = { ...problemSchema, ...objectOf(problemSchema.properties, deletedMessages.properties) };
