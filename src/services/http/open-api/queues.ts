/** JSON Schemas for the queue API. A queue is a Kafka share group. */

import { confirmation, plan } from './plans.ts';
import {
  closedObject,
  listOf,
  objectOf,
  offset,
  partition,
  plainMessage,
  requestBody,
  topicName,
  valueFormat,
} from './schemas.ts';

const place = { topic: topicName, partition } as const;
export const receipt = { type: 'string', maxLength: 64, description: 'Identifies one delivery of a message' } as const;
const lockMs = {
  type: 'integer',
  description: 'Milliseconds until the message can be redelivered to another worker',
} as const;
const knownCount = { type: ['integer', 'null'] } as const;

export const queueParams = objectOf({
  queue: { type: 'string', minLength: 1, maxLength: 249, description: 'The share group ID' },
});

export const workerQuery = closedObject([], {
  topic: {
    type: 'string',
    maxLength: 4096,
    pattern: '^[a-zA-Z0-9._-]+(,[a-zA-Z0-9._-]+)*$',
    description: 'A comma-separated list of topics. Default: the topic that has the same name as the queue',
  },
  format: valueFormat,
});

export function receiveQuery(maxRecords: number, maxWaitMs: number) {
  return {
    ...workerQuery,
    properties: {
      ...workerQuery.properties,
      max: {
        type: 'integer',
        minimum: 1,
        maximum: maxRecords,
        default: 1,
        description: 'The maximum number of messages',
      },
      wait: {
        type: 'integer',
        minimum: 0,
        maximum: maxWaitMs,
        default: 0,
        description: 'Milliseconds to wait for the first message',
      },
    },
  } as const;
}

export const lockedMessage = objectOf({
  receipt,
  deliveryCount: {
    type: 'integer',
    description: 'The number of times that the message has been delivered, starting at 1',
  },
  lockMs,
  ...plainMessage.properties,
});

export const received = closedObject(['messages'], {
  messages: { type: 'array', items: lockedMessage },
  warnings: {
    type: 'array',
    items: { type: 'string' },
    description: 'Present if the queue lacks a backoff, or is a plain share group that discards failed messages',
  },
});

const receipts = { type: 'array', items: receipt, minItems: 1, maxItems: 10_000 } as const;
export const outcome = {
  type: 'string',
  enum: ['accept', 'release', 'reject'],
  description:
    'What to do with the message: `accept` completes it (the default), `release` redelivers it, and `reject` dead-letters it',
} as const;

export const releaseDelayMs = {
  type: 'integer',
  minimum: 0,
  maximum: 10 ** 15 - 1,
  description: 'The delay before the next delivery attempt. Applies only when the message is released',
} as const;

export const handlerError = {
  type: 'string',
  description: 'Why processing failed. If the message is dead-lettered, the first 1,000 characters are stored with it',
} as const;

export const acknowledgement = requestBody(['receipts'], [{ receipts: ['1.hXm0a2V5c3RvcmUtZGVtbw'] }], {
  receipts,
  outcome,
  delayMs: releaseDelayMs,
  error: handlerError,
});

export const extension = { ...acknowledgement, properties: { receipts } } as const;

export const receiptResults = objectOf({
  results: listOf(
    { receipt },
    {
      lockMs: { ...lockMs, description: `${lockMs.description}. Returned after the lock has been extended` },
      error: { type: 'string', description: 'The name of the Kafka error, if the operation failed' },
      errorCode: { type: 'integer' },
      detail: { type: 'string' },
    },
  ),
});

export const queueSettings = requestBody([], [{ attempts: 3, deadLetterTopic: 'dlq.emails' }], {
  startAt: {
    type: 'string',
    enum: ['earliest', 'latest'],
    description: 'Where the queue starts reading a partition that it has not read before',
  },
  attempts: {
    type: 'integer',
    description: 'The number of delivery attempts before a message is dead-lettered or archived',
  },
  lockMs: { type: 'integer', description: 'How long a worker has to process a message, unless it extends the lock' },
  retryDelayMs: {
    type: 'integer',
    minimum: 0,
    description: 'The delay before the second attempt. It doubles with each further attempt. Default: 1000',
  },
  maxRetryDelayMs: { type: 'integer', minimum: 0, description: 'The maximum delay between attempts' },
  deadLetterTopic: {
    type: 'string',
    maxLength: 249,
    description:
      'The dead-letter topic, which is created if necessary. The name must start with `dlq.`, or be empty to discard failed messages. Default: `dlq.` and the name of the queue',
  },
  isolation: { type: 'string', enum: ['read_uncommitted', 'read_committed'] },
  ...confirmation,
});

const counts = {
  waiting: { ...knownCount, description: 'Messages that are ready for a worker. Null if unknown' },
  inFlight: { ...knownCount, description: 'Messages currently held by workers' },
  delayed: {
    ...knownCount,
    description: 'Messages that are scheduled for later, or whose next attempt is not due yet',
  },
  retrying: {
    ...knownCount,
    description: 'How many of the waiting, in-flight and delayed messages have had a failed attempt',
  },
} as const;

const summary = {
  ...counts,
  deadLetterTopic: { type: ['string', 'null'] },
  deadLetters: { ...knownCount, description: 'The number of dead letters that have not been retried or discarded' },
} as const;

const caveats = {
  deleted: {
    type: 'integer',
    description: 'Present if an explicit retention has lately deleted this many unfinished messages and dead letters',
  },
  approximate: { type: 'boolean', description: 'Present and true if a count may be too high' },
} as const;

export const queueSummary = objectOf(summary, caveats);

const details = {
  queue: { type: 'string' },
  state: { type: 'string', examples: ['Stable', 'Empty'] },
  ...summary,
  attempts: {
    ...knownCount,
    description: 'The maximum number of delivery attempts. Null if the user may not read the configs of the group',
  },
  lockMs: knownCount,
  deadLetterProblem: {
    type: ['string', 'null'],
    description: 'Why failed messages cannot be written to the dead-letter topic. They count as waiting until they are',
  },
  workers: listOf({
    member: { type: 'string', description: 'The member ID' },
    clientId: { type: 'string' },
    host: { type: 'string' },
    inFlight: { type: 'integer' },
  }),
  partitions: listOf({
    ...place,
    offset: { ...offset, type: ['integer', 'null'], description: 'All messages below this offset have been completed' },
    ...counts,
  }),
  deliveredOften: {
    ...listOf({
      ...place,
      offset,
      deliveryCount: { type: 'integer' },
      state: { type: 'string', enum: ['waiting', 'delayed', 'inFlight'] },
      dueMs: { ...knownCount, description: 'Milliseconds until the delay ends or the lock expires' },
    }),
    description: 'Up to 20 of the messages being retried, with the most delivery attempts first',
  },
} as const;

export const queueDetails = objectOf(details, caveats);

const deadLetterId = { type: 'string', pattern: '^\\d{1,9}:\\d{1,15}$', examples: ['0:17'] } as const;

export const deadLetterQuery = closedObject([], {
  limit: { type: 'integer', minimum: 1, maximum: 1000, default: 100 },
  after: { ...deadLetterId, description: 'The `next` value returned with the previous page' },
  format: valueFormat,
});

export const deadLetterList = objectOf({
  next: {
    type: ['string', 'null'],
    description:
      'The cursor for the next page, or null on the last page. A page can be short or empty even if it is not the last',
  },
  deadLetters: listOf({
    id: deadLetterId,
    error: { type: ['string', 'null'], description: 'The last error that a worker reported' },
    deliveryCount: { type: 'integer' },
    deadLetteredAt: { type: 'integer', description: 'Milliseconds since the epoch' },
    ...plainMessage.properties,
  }),
});

export const deadLetterSelection = requestBody([], [{ ids: ['0:17'] }], {
  ids: { type: 'array', items: deadLetterId, maxItems: 1000 },
  all: { type: 'boolean', description: 'Set this to true to select all dead letters instead of listing them in `ids`' },
  ...confirmation,
});

export const resolvedCount = {
  type: 'object',
  required: ['count'],
  properties: {
    count: {
      type: 'integer',
      description: 'The number of dead letters affected, not counting those that had already been retried or discarded',
    },
    warning: {
      type: 'string',
      description: 'Present if some were retried without their original headers and timestamp',
    },
    plan,
  },
} as const;
