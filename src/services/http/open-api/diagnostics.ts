import { FINDING_CODES } from '../../../../protocol/samsa/finding-codes.ts';
import { listOf, objectOf } from './schemas.ts';

const text = { type: 'string' } as const;
const integer = { type: 'integer' } as const;
const names = { type: 'array', items: text } as const;
const optionalText = { type: ['string', 'null'] } as const;
const optionalInteger = { type: ['integer', 'null'] } as const;
const timestamp = { type: 'integer', description: 'Milliseconds since the epoch' } as const;
const name = { type: 'string', maxLength: 255 } as const;

export const findingsQuery = {
  type: 'object',
  properties: {
    group: { ...name, description: 'Only the findings about this group' },
    topic: { ...name, description: 'Only the findings that name this topic' },
  },
} as const;

export const findingList = objectOf({
  findings: listOf({
    code: { ...text, description: 'A stable code, with a section in the documentation', enum: FINDING_CODES },
    status: { type: 'string', enum: ['warning', 'note'], description: 'A note describes what can be intentional' },
    text: { ...text, description: 'The evidence' },
    advice: { ...text, description: "The fix, in the config names of the client's library" },
    clientId: optionalText,
    library: optionalText,
    groupId: optionalText,
    transactionalId: optionalText,
    topic: optionalText,
    partition: optionalInteger,
    offset: optionalInteger,
    topics: { ...names, description: 'All topics that the text names' },
    sinceMs: timestamp,
  }),
});

export const clientList = objectOf({
  clients: listOf({
    clientId: text,
    library: { ...optionalText, examples: ['librdkafka 2.16.0'] },
    principal: text,
    host: text,
    connections: { ...integer, description: '0 for a client that has disconnected within the last minute' },
    produces: names,
    consumes: names,
    groups: names,
    requestsPerSecond: { type: 'number' },
    errors: listOf({ api: text, error: text, count: integer, timestampMs: timestamp }),
  }),
});

export const traceQuery = {
  type: 'object',
  properties: {
    cursor: { type: 'string', maxLength: 2048, description: 'The `cursor` of the previous response' },
    client: { ...name, description: 'A client ID' },
    topic: name,
    group: { ...name, description: 'A group. Fetch requests name none' },
    api: { ...name, examples: ['Produce'] },
    all: { type: 'boolean', default: false, description: 'Whether to include heartbeats, empty fetches and polling' },
  },
} as const;

const body = {
  type: ['object', 'null'],
  additionalProperties: true,
  description: 'The decoded body, without record contents. Null if it is large or could carry secrets',
} as const;

export const tracePage = objectOf({
  requests: listOf({
    sequence: integer,
    nodeId: integer,
    timestampMs: timestamp,
    durationMs: { type: 'number' },
    api: text,
    apiVersion: integer,
    correlationId: integer,
    client: objectOf({ clientId: text, host: text, port: integer, listener: text, principal: text }),
    topics: names,
    partitions: listOf({
      topic: text,
      partition: integer,
      offset: optionalInteger,
      endOffset: optionalInteger,
      records: integer,
      bytes: integer,
      error: optionalText,
    }),
    groupId: optionalText,
    memberId: optionalText,
    transactionalId: optionalText,
    outcome: { ...text, description: '`closed` if the connection was closed instead of responding' },
    error: optionalText,
    request: body,
    response: body,
  }),
  cursor: text,
  hasGaps: { type: 'boolean', description: 'Whether requests were left out because there were too many' },
});
