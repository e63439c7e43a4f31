import { FINDING_CODES } from '../../../../protocol/samsa/finding-codes.ts';
import { listOf, objectOf } from './schemas.ts';

const text = { type: 'string' } as const;
const integer = { type: 'integer' } as const;
const names = { type: 'array', items: text } as const;
const optionalText = { type: ['string', 'null'] } as const;
const optionalInteger = { type: ['integer', 'null'] } as const;
const timestamp = { type: 'integer', description: 'Milliseconds since the epoch' } as const;
const name = { type: 'string', maxLength: 255 } as const;

export const suggestedCommands = {
  ...listOf({
    description: { ...text, description: 'What the command is for, and when to run it' },
    command: { ...text, description: 'A command line. A word in capitals is a placeholder' },
  }),
  description: 'The commands that go with the advice, in the order in which to consider them',
} as const;

const action = {
  ...objectOf({
    type: { type: 'string', enum: ['skip-record'] },
    groupId: text,
    topic: text,
    partition: integer,
    offset: { ...integer, description: 'The offset of the record to skip' },
  }),
  type: ['object', 'null'],
  description: 'A fix that a program can offer: move the group past a record that it has repeatedly failed on',
} as const;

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
    commands: suggestedCommands,
    action,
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
    group: { ...name, description: "A group, including its members' fetches" },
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
