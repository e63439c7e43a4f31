import { broker, history } from './broker.ts';
import { suggestedCommands } from './diagnostics.ts';
import { listOf, objectOf } from './schemas.ts';

const count = { type: 'integer' } as const;

const findingDetails = {
  advice: { type: 'string' },
  commands: suggestedCommands,
  topics: { type: 'array', items: { type: 'string' } },
  cause: {
    type: 'string',
    description: 'Identifies the root cause. Findings that have the same root cause have the same value',
    examples: ['brokers-down'],
  },
  isConsequence: {
    type: 'boolean',
    description: 'Whether this finding is a consequence of an earlier finding in the list',
  },
} as const;

export const cluster = objectOf({
  clusterId: { type: 'string' },
  controllerId: { type: ['integer', 'null'], description: 'The active controller, null if it is not known' },
  nodes: listOf({
    id: count,
    roles: broker.properties.roles,
    address: {
      type: ['string', 'null'],
      description: 'The address for clients, as last registered. Null if the node is not a broker',
    },
    rack: { type: ['string', 'null'] },
    state: {
      type: 'string',
      enum: ['up', 'down', 'unreachable'],
      description: 'An `unreachable` broker does not respond, although the controller has not fenced it',
    },
    leads: { ...count, description: 'The number of partitions that this broker leads' },
    couldLead: {
      ...count,
      description:
        'The number of partitions whose leadership would move back to this broker if `POST /cluster/elections` were called',
    },
    replicas: count,
    behind: { ...count, description: 'The number of replicas on this broker that are out of sync' },
    behindBytes: {
      type: ['integer', 'null'],
      description: 'How many bytes the out-of-sync replicas lag behind their leaders',
    },
    logDirs: broker.properties.logDirs,
  }),
  findings: {
    ...listOf(
      { status: { type: 'string', enum: ['ok', 'warning', 'problem'] }, text: { type: 'string' } },
      findingDetails,
    ),
    description:
      'Health findings, as reported by `samsa cluster` and `samsa doctor`. A finding that is a consequence of another is listed after it',
  },
});

export const clusterHistory = objectOf({
  brokers: listOf({
    id: count,
    history: {
      description:
        'Null if the broker is an Apache Kafka broker, has no HTTP listener, does not respond or denies access',
      anyOf: [history, { type: 'null' }],
    },
  }),
});

const owner = { type: 'string', description: 'Empty if the quota does not distinguish clients by this field' } as const;

export const throttledClient = objectOf({
  user: owner,
  clientId: owner,
  ip: owner,
  quota: { type: 'string', description: 'For instance `producer_byte_rate`' },
  limit: { type: 'number' },
  rate: { type: 'number', description: 'The observed rate, in the unit of the quota' },
  throttleMs: { type: 'integer', description: 'The average throttle time' },
});

export const throttledList = objectOf({
  clients: listOf({ broker: { type: 'integer' }, ...throttledClient.properties }),
});

const lag = {
  type: ['integer', 'null'],
  description:
    'The mirror lag: the number of offsets in the source that have not yet been committed on this cluster. Null if unknown',
} as const;

export const mirrorList = objectOf({
  mirrors: listOf({
    name: { type: 'string' },
    source: {
      type: ['string', 'null'],
      description: 'The bootstrap servers of the source cluster. Null unless the mirror is running',
    },
    state: { type: 'string', enum: ['mirroring', 'paused', 'promoting', 'stopping'] },
    lag,
    waitingFor: {
      type: ['string', 'null'],
      description: 'The condition that must be met before promotion of the mirror can complete',
    },
    problems: { type: 'array', items: { type: 'string' } },
    notes: {
      type: 'array',
      items: { type: 'string' },
      description: 'The items that the mirror does not copy, with the reason for each',
    },
    topics: listOf({
      topic: { type: 'string' },
      partitions: { type: 'integer' },
      state: { type: 'string', enum: ['mirroring', 'paused', 'stopping', 'failed'] },
      lag,
      problem: { type: ['string', 'null'] },
      missed: { type: ['string', 'null'], description: 'The records that the source deleted before they were copied' },
    }),
  }),
});
