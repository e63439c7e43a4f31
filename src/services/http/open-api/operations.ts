/** Schemas for cluster operations: reassignments, elections, controllers, features and throttles. */
import { cluster } from './cluster.ts';
import { configChanges } from './configs.ts';
import { confirmation, plan, withPlan } from './plans.ts';
import { closedObject, listOf, objectOf, partition, requestBody, topicName } from './schemas.ts';
import { newTopic, topicGrowth } from './topics.ts';

const count = { type: 'integer' } as const;
const countOrNull = { type: ['integer', 'null'] } as const;
const text = { type: 'string' } as const;
const textOrNull = { type: ['string', 'null'] } as const;
const ids = { type: 'array', items: count } as const;
const nodeId = { type: 'integer', minimum: 0, maximum: partition.maximum, description: 'A node.id' } as const;
const changed = { type: 'boolean', description: 'Whether the change was applied. False for a preview' } as const;

const pattern = {
  ...topicName,
  pattern: '^[a-zA-Z0-9._*-]+$',
  description:
    'A topic name, or a pattern such as `orders*`. A pattern that starts with `*` does not match names that start with an underscore',
} as const;
const patterns = { type: 'array', items: pattern, maxItems: 1000 } as const;

const rate = {
  type: ['string', 'integer'],
  description: 'The maximum replication rate per broker, in bytes per second. Either a number or a size such as `20MB`',
} as const;
const throttle = { ...rate, default: '50MB' } as const;

const address = {
  type: 'string',
  pattern: '^(\\[[0-9a-fA-F:.]+\\]|[a-zA-Z0-9._-]+):[0-9]{1,5}$',
  maxLength: 300,
  description: 'The `host:port` of the controller listener of the node. Required only if the node is not a broker',
} as const;

function bodyOf<const Properties extends object, const Required extends readonly string[]>(
  properties: Properties,
  required: Required,
  example: object,
) {
  return requestBody(required, [{ ...example, preview: true }], { ...properties, ...confirmation });
}

export const nodeParams = objectOf({ id: nodeId });

export const balancing = bodyOf(
  {
    throttle,
    sampleMs: {
      type: 'integer',
      minimum: 0,
      maximum: 30_000,
      default: 0,
      description:
        'How many milliseconds to spend measuring traffic before planning. If set to 0, traffic is not taken into account',
    },
  },
  [],
  { throttle: '20MB' },
);
export const removal = bodyOf({ throttle }, [], {});
export const replacement = bodyOf({ throttle, address }, [], {});

/** Accepts the JSON file format of `kafka-reassign-partitions`. */
export const chosenMoves = bodyOf(
  {
    version: { type: 'integer', enum: [1] },
    partitions: {
      type: 'array',
      minItems: 1,
      items: closedObject(['topic', 'partition', 'replicas'], {
        topic: topicName,
        partition,
        replicas: {
          type: 'array',
          items: { type: 'integer', minimum: 0, maximum: partition.maximum },
          minItems: 1,
          maxItems: 1000,
          description: 'Broker IDs. The first is the preferred leader',
        },
        log_dirs: { type: 'array', items: text, description: 'A log directory for each replica, or `any`' },
      }),
    },
    throttle,
  },
  ['partitions'],
  { partitions: [{ topic: 'orders', partition: 0, replicas: [2, 3] }] },
);

export const topicChangeRequest = bodyOf(
  {
    topics: { ...patterns, minItems: 1 },
    ...topicGrowth.properties,
    replicationFactor: { ...newTopic.properties.replicationFactor, description: 'The new number of replicas' },
    configs: configChanges.properties.configs,
    throttle,
  },
  ['topics'],
  { topics: ['orders*'], replicationFactor: 3 },
);

const move = { topic: topicName, partition, from: ids, to: ids } as const;
const share = objectOf({ replicas: count, leads: count, bytes: count });
const numberChange = { anyOf: [objectOf({ from: count, to: count }), { type: 'null' }] } as const;

/** The details of an operation's plan. Lists that do not apply to the operation are omitted. */
export const operationDetails = objectOf(
  {
    moves: listOf({ ...move, bytes: { ...count, description: 'Bytes to copy to the new replicas' } }, { reason: text }),
    changed,
  },
  {
    brokers: listOf({ broker: count, before: share, after: share }),
    logDirs: listOf({ topic: topicName, partition, broker: count, path: text }),
    topics: listOf({
      topic: topicName,
      partitions: numberChange,
      replicationFactor: numberChange,
      configs: listOf({ name: text, from: textOrNull, to: textOrNull }),
    }),
    steps: { type: 'array', items: text, description: 'The steps of the plan that are not partition reassignments' },
    findings: cluster.properties.findings,
    plan,
  },
);

export const operation = objectOf({
  title: text,
  state: { type: 'string', enum: ['running', 'stopping', 'done', 'stopped', 'failed', 'interrupted'] },
  startedMs: count,
  moves: { ...count, description: 'The number of reassignments in the current plan' },
  done: { ...count, description: 'The number of completed reassignments in the current plan' },
  bytes: { ...count, description: 'Bytes that these reassignments must copy' },
  copiedBytes: count,
  steps: { type: 'array', items: text, description: 'The most recent steps, completed or pending' },
  error: { ...textOrNull, description: 'Why the operation failed or was stopped' },
  request: {
    ...objectOf({ method: text, path: text, body: { type: 'object' } }),
    type: ['object', 'null'],
    description:
      'The request that finishes an operation that a restart has `interrupted`. With `preview`, it returns what remains. Null in other states, or if it was too large to keep',
  },
});

export const lastOperation = objectOf({ operation: { anyOf: [operation, { type: 'null' }] } });

const moving = listOf({
  ...move,
  bytes: {
    ...countOrNull,
    description:
      'The number of bytes that the new replicas must copy. Null if the leader does not report the partition size',
  },
  copied: countOrNull,
});
export const moveList = objectOf({ moves: moving });
export const cancellation = bodyOf({ topics: { ...patterns, description: 'Default: all' }, partition }, [], {});
export const cancelled = withPlan({
  moves: moving,
  spared: {
    ...moving,
    description: 'Reassignments that were not cancelled, because cancelling them would remove an in-sync replica',
  },
  changed,
});

export const election = bodyOf(
  {
    topic: {
      ...pattern,
      description: 'Limits the election to this topic, or to the topics that match a pattern such as `orders*`',
    },
    partition: { ...partition, description: 'Limits the election to this partition of `topic`' },
    unclean: {
      type: 'boolean',
      description:
        'Performs an unclean election: any live replica may become the leader of a leaderless partition of `topic`. This can lose acknowledged messages',
    },
  },
  [],
  {},
);

export const elected = withPlan({
  partitions: listOf({
    topic: topicName,
    partition,
    from: { ...countOrNull, description: 'The previous leader' },
    to: { ...countOrNull, description: 'The replica expected to be elected' },
    error: { ...textOrNull, description: 'Why the election failed, null on success' },
  }),
  changed,
});

export const controllerList = objectOf({
  controllers: listOf({
    node: count,
    isVoter: { type: 'boolean' },
    state: { type: 'string', enum: ['active', 'up', 'down'] },
    directoryId: text,
  }),
});
export const vote = bodyOf({ isVoter: { type: 'boolean' }, address }, ['isVoter'], { isVoter: true });
export const voterChange = withPlan({
  from: { ...ids, description: 'The previous voters' },
  to: ids,
  changed: {
    type: 'boolean',
    description: 'Whether the voters were changed. False for a preview, or if no change was needed',
  },
});

export const featureList = objectOf({ features: listOf({ feature: text, min: count, max: count, level: count }) });
export const featureUpdate = bodyOf(
  {
    direction: { type: 'string', enum: ['upgrade', 'downgrade', 'unsafe-downgrade'], default: 'upgrade' },
    release: {
      type: 'string',
      maxLength: 20,
      description: 'Use the feature levels of an Apache Kafka release, such as `4.4`',
    },
    levels: {
      type: 'object',
      additionalProperties: { type: 'integer', minimum: 0, maximum: 0x7fff },
      description: 'The level to set for each feature. These levels override those of `release`',
    },
  },
  [],
  { levels: { 'kraft.version': 1 } },
);
export const featureChanges = withPlan({ features: listOf({ feature: text, from: count, to: count }), changed });

const rateOrNull = { type: ['number', 'null'], description: 'Bytes per second' } as const;
const replicaList = { ...textOrNull, description: '`partition:broker,…`, or `*`' } as const;
export const throttleList = objectOf({
  brokers: listOf({
    broker: { ...countOrNull, description: 'The broker ID, or null for the cluster-wide default' },
    leader: rateOrNull,
    follower: rateOrNull,
  }),
  topics: listOf({ topic: topicName, leader: replicaList, follower: replicaList }),
});
export const newThrottle = bodyOf(
  { throttle: rate, topics: { ...patterns, description: 'Also throttles all replicas of these topics' } },
  ['throttle'],
  { throttle: '20MB' },
);
export const throttleSet = withPlan({
  bytesPerSecond: count,
  brokers: ids,
  topics: { type: 'array', items: topicName },
  moves: { ...count, description: 'The number of ongoing reassignments that the throttle applies to' },
  changed,
});
export const throttleRemoval = bodyOf(
  { topics: { ...patterns, description: 'Remove only the throttled replica lists of these topics' } },
  [],
  {},
);
export const throttlesRemoved = withPlan({ ...throttleList.properties, changed });
