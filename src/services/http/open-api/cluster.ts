/** Schemas of `/cluster`. */
import { broker, history } from './broker.ts';
import { listOf, objectOf } from './schemas.ts';

const count = { type: 'integer' } as const;

export const cluster = objectOf({
  clusterId: { type: 'string' },
  controllerId: { type: ['integer', 'null'], description: 'The active controller, null if it is not known' },
  nodes: listOf({
    id: count,
    roles: broker.properties.roles,
    address: { type: ['string', 'null'], description: 'For clients. Null if the node is down, or no broker' },
    rack: { type: ['string', 'null'] },
    state: {
      type: 'string',
      enum: ['up', 'down', 'unreachable'],
      description: 'An `unreachable` broker does not answer, although the controller has not fenced it',
    },
    leads: { ...count, description: 'The partitions that it leads' },
    couldLead: { ...count, description: 'The partitions that `POST /cluster/elections` would give back to it' },
    replicas: count,
    behind: { ...count, description: 'The replicas that are not in sync' },
    behindBytes: { type: ['integer', 'null'], description: 'How much smaller these are than their leaders’ logs' },
    logDirs: broker.properties.logDirs,
  }),
  findings: {
    type: 'array',
    description: 'What is well or wrong, as `samsa cluster` and `samsa doctor` say it',
    items: {
      type: 'object',
      properties: {
        status: { type: 'string', enum: ['ok', 'warning', 'problem'] },
        text: { type: 'string' },
        advice: { type: 'string' },
        topics: { type: 'array', items: { type: 'string' } },
      },
      required: ['status', 'text'],
    },
  },
});

export const clusterHistory = objectOf({
  brokers: listOf({
    id: count,
    history: {
      description: 'Null for Apache Kafka, a broker without HTTP, or one that does not answer or permit it',
      anyOf: [history, { type: 'null' }],
    },
  }),
});

const owner = { type: 'string', description: 'Empty if the quota is shared by all' } as const;

export const throttledClient = objectOf({
  user: owner,
  clientId: owner,
  ip: owner,
  quota: { type: 'string', description: 'For instance `producer_byte_rate`' },
  limit: { type: 'number' },
  rate: { type: 'number', description: 'What the client uses, in the unit of the quota' },
  throttleMs: { type: 'integer', description: 'Its average wait' },
});

export const throttledList = objectOf({
  clients: listOf({ broker: { type: 'integer' }, ...throttledClient.properties }),
});
