import { REBALANCE_CAUSES } from '../../../../protocol/samsa/rebalances.ts';
import { suggestedCommands } from './diagnostics.ts';
import { confirmation, withPlan } from './plans.ts';
import { queueSummary } from './queues.ts';
import { closedObject, listOf, objectOf, offset, partition, requestBody, topicName } from './schemas.ts';

/** The schema of a group ID. It has no pattern or length limit, because Kafka does not restrict group IDs. */
const group = { type: 'string', description: 'A consumer group' } as const;
const place = { topic: topicName, partition } as const;
const knownOffset = { ...offset, type: ['integer', 'null'] } as const;
const knownCount = { type: ['integer', 'null'] } as const;
const taskIds = { type: 'array', items: { type: 'string', examples: ['0_3'] } } as const;

const rates = {
  inPerSecond: { type: ['number', 'null'], description: 'Offsets written per second, null if unknown' },
  outPerSecond: { type: ['number', 'null'], description: 'Offsets committed per second, null if unknown' },
} as const;

const progress = {
  lag: { ...knownCount, description: 'The number of unconsumed offsets, null if unknown for any partition' },
  timeLagMs: { ...knownCount, description: 'The age of the oldest unconsumed message, null if unknown' },
  ...rates,
} as const;

const outlook = {
  type: ['string', 'null'],
  description: 'Where the lag is heading, null if unknown. A group has the outlook of its worst partition',
  examples: ['caught up', 'keeping up', 'catches up in 4 minutes', 'falling behind'],
} as const;

const summary = {
  group,
  type: { type: 'string', description: 'The protocol of the group, such as `classic`, `consumer` or `streams`' },
  state: { type: 'string', examples: ['Stable', 'Empty'] },
} as const;

export const groupParams = objectOf({ group: { ...group, minLength: 1 } });

export const groupQuery = {
  type: 'object',
  properties: {
    group: {
      type: 'string',
      description:
        'Overrides the group name in the path. Use it for names that cannot appear in a path: the empty name, `.`, `..` and very long names',
    },
  },
} as const;

export const groupDeletionQuery = closedObject([], { ...groupQuery.properties, ...confirmation });

export const groupDetailsQuery = {
  type: 'object',
  properties: {
    ...groupQuery.properties,
    timeLag: { type: 'boolean', description: 'Adds `timeLagMs` to each partition' },
    hotKey: { type: 'boolean', description: 'Adds `hotKey`, for which recent records of one partition are read' },
    history: { type: 'boolean', description: 'Adds the history of the last hour' },
  },
} as const;

export const groupListQuery = {
  type: 'object',
  properties: {
    topic: {
      ...topicName,
      description: 'Lists only the groups that consume this topic, and reports their lag for this topic only',
    },
  },
} as const;

const queue = {
  ...queueSummary,
  description:
    'The messages of a share group by state, as in `/queues/{queue}`. Omitted if `topic` is set, or if they cannot be counted within three seconds',
} as const;
const members = { ...knownCount, description: 'The number of members, null if unknown' } as const;
const listedGroup = {
  ...objectOf({ ...summary, members, ...progress, outlook }, { queue }),
  additionalProperties: false,
} as const;

export const groupList = objectOf({ groups: { type: 'array', items: listedGroup } });

const position = objectOf(
  {
    ...place,
    offset: { ...knownOffset, description: 'The committed offset, null if there is none' },
    latest: { ...knownOffset, description: 'The end offset of the partition' },
    lag: {
      ...knownCount,
      description:
        'The consumer lag. Without a committed offset, it is counted from where the group has started. Null if unknown',
    },
    member: { type: ['string', 'null'], description: 'The member that reads the partition' },
    ...rates,
    outlook,
  },
  {
    timeLagMs: { ...knownCount, description: `${progress.timeLagMs.description}. Returned only if \`timeLag\` is set` },
  },
);

const rebalances = {
  ...objectOf({
    total: { type: 'integer', description: 'Rebalances since the coordinator took the group over' },
    recent: { type: 'integer', description: 'Rebalances within the last `recentMs`' },
    recentMs: { type: 'integer', description: 'At most ten minutes' },
    last: objectOf({
      ageMs: { type: 'integer', description: 'How long ago it began' },
      cause: { type: 'string', enum: REBALANCE_CAUSES },
      isReturn: { type: 'boolean', description: 'Whether the member joined again after `cause` had removed it' },
      memberId: { type: ['string', 'null'], description: 'The member that caused it' },
      clientId: { type: ['string', 'null'] },
    }),
  }),
  type: ['object', 'null'],
  description: 'Null if the coordinator has seen no rebalance, and for share groups',
} as const;

const details = {
  ...summary,
  ...progress,
  outlook,
  worstPartition: {
    type: ['string', 'null'],
    description:
      'If the outlook is bad and the group reads several partitions, the worst one with its client and rates',
    examples: ['orders-3 receives 10/s, and shipper-2 handles 4/s'],
  },
  epoch: { ...knownCount, description: 'Incremented when the group needs a new assignment. Null in classic groups' },
  assignor: { type: 'string', description: 'The name of the partition assignor. Empty if the group has none' },
  coordinator: { type: 'integer', description: 'The ID of the broker that coordinates the group' },
  members: listOf({
    member: { type: 'string', description: 'The member ID' },
    instanceId: { type: ['string', 'null'], description: 'The group instance ID. Only static members have one' },
    clientId: { type: 'string' },
    host: { type: 'string' },
    epoch: { ...knownCount, description: 'The group epoch that the member has reached' },
    topics: {
      type: 'array',
      items: { type: 'string' },
      description: 'The topics that the member subscribes to by name',
    },
    pattern: { type: ['string', 'null'], description: 'The regular expression that the member subscribes to' },
    partitions: { ...listOf(place), description: 'The current assignment' },
    target: {
      ...listOf(place),
      type: ['array', 'null'],
      description: 'The target assignment. Null in classic groups',
    },
    tasks: {
      ...objectOf({ active: taskIds, standby: taskIds, warmup: taskIds }),
      type: ['object', 'null'],
      description: 'Details that apply only to streams groups. Null for other group types',
    },
  }),
  rebalances,
  offsets: { type: 'array', items: position, description: 'The partitions that the group reads' },
  leftOver: {
    ...listOf({ topic: topicName, offsets: listOf({ partition, offset: knownOffset }), commands: suggestedCommands }),
    description: 'The topics that the group no longer reads, although it has offsets there',
  },
} as const;

const history = {
  ...listOf({ timeMs: { type: 'integer' }, ...progress }),
  description: 'A sample every ten seconds, oldest first. Returned only if `history` is set',
} as const;

const hotKey = {
  ...objectOf({
    ...place,
    key: { type: 'string', description: 'Cut short after 200 characters' },
    encoding: { type: 'string', enum: ['text', 'hex'] },
    records: { type: 'integer', description: 'How many of the sampled records have the key' },
    sampled: { type: 'integer' },
  }),
  type: ['object', 'null'],
  description:
    'The key of most recent records in a partition that is not catching up. Null if there is none, or if the user may not read the topic. Returned only if `hotKey` is set',
} as const;

export const groupDetails = { ...objectOf(details, { history, hotKey }), additionalProperties: false } as const;

export const offsetReset = requestBody([], [{ to: 'earliest', preview: true }], {
  to: {
    type: ['string', 'integer'],
    description:
      'The new position: earliest, latest, an offset, -N for the last N messages, a date, or a duration such as 5m for five minutes ago',
  },
  topic: {
    ...topicName,
    description:
      'Limits the change to this topic. Default: the topics in which the group has offsets, and those that its members subscribe to, except the retry topic of a queue',
  },
  topics: { type: 'array', items: topicName, minItems: 1, description: 'Like `topic`, for several' },
  partition: { ...partition, description: 'Limits the change to this partition of `topic`' },
  offsets: {
    type: 'array',
    items: closedObject(['topic', 'partition', 'to'], { ...place, from: knownOffset, to: offset }),
    minItems: 1,
    description:
      'The exact new offsets, such as those that a preview returned. Use it instead of `to`, `topic` and `partition`. `from` is ignored',
  },
  ...confirmation,
});

export const movedOffsets = withPlan({
  offsets: listOf({ ...place, from: knownOffset, to: offset }),
  changed: { type: 'boolean', description: 'Whether the offsets were changed. False for a preview' },
});
