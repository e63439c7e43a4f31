import {
  closedObject,
  decode,
  groupId,
  isolation,
  message,
  objectOf,
  offsetTopicId,
  oversized,
  partition,
  partitionList,
  startOffset,
  topicName,
  valueFormat,
} from './schemas.ts';

export function consumeQuery(maxRecords: number, maxWaitMs: number) {
  return closedObject(['topic'], {
    topic: topicName,
    partition,
    partitions: {
      ...partitionList,
      description: `${partitionList.description}. Pass the same list when requesting each page`,
    },
    order: {
      type: 'string',
      enum: ['oldest', 'newest'],
      description:
        'Merges the partitions by timestamp. With `newest`, the messages before `offset` are returned. Without an order, each partition is read from its oldest message, and partitions take turns, which is faster',
    },
    offset: {
      ...startOffset,
      description: `${startOffset.description}. Default: earliest, or latest if order is newest`,
    },
    topicId: offsetTopicId,
    since: {
      type: 'string',
      maxLength: 64,
      description:
        'Returns only messages whose timestamp is at or after this time: milliseconds since 1970, an ISO date, or 5m for five minutes ago',
    },
    until: {
      type: 'string',
      maxLength: 64,
      description:
        'Returns only messages whose timestamp is before this time. Timestamps can be out of order, so all later offsets are scanned too',
    },
    search: {
      type: 'string',
      minLength: 1,
      maxLength: 1000,
      description:
        'Returns only messages that match all of the search terms. A term can be a word, "a phrase", field:word, nested.field:>5, /regular expression/ or -excluded',
    },
    group: {
      ...groupId,
      description:
        'Starts at the offsets committed by this group. Partitions without a committed offset start at `offset`, which must be `earliest` or `latest`',
    },
    max: {
      type: 'integer',
      minimum: 1,
      maximum: maxRecords,
      default: Math.min(100, maxRecords),
      description: 'The maximum number of messages',
    },
    wait: {
      type: 'integer',
      minimum: 0,
      maximum: maxWaitMs,
      default: 0,
      description: 'Milliseconds to wait for the first message',
    },
    format: valueFormat,
    decode,
    raw: {
      type: 'boolean',
      default: false,
      description:
        'Returns messages as they are stored, so that they can be produced again: `decode` applies only to `search`, and `headers` is a list of {key, value} if an object would reorder them',
    },
    isolation,
    oversized,
  });
}

export const page = {
  type: 'object',
  properties: {
    messages: { type: 'array', items: message },
    next: {
      type: 'object',
      description: 'The query parameters of the next request',
      properties: {
        partition,
        offset: { type: ['integer', 'string'] },
        topicId: offsetTopicId,
        since: { type: 'string' },
      },
      required: ['offset'],
    },
    more: { type: 'boolean', description: 'Whether more messages are available right now' },
    searched: {
      type: 'integer',
      description: 'The number of messages that were scanned. Returned only if `search` is set',
    },
    undecoded: {
      type: 'integer',
      description:
        'How many of the messages, or of those that `search` scanned, could not be decoded. Without `search`, omitted if there are none',
    },
    firstUndecoded: objectOf({ topic: topicName, partition, offset: { type: 'integer' }, detail: { type: 'string' } }),
    oversized: {
      type: 'array',
      items: {
        type: 'object',
        properties: { partition, offset: { type: 'integer' }, detail: { type: 'string' } },
        required: ['partition', 'offset', 'detail'],
      },
      description:
        'The messages that `oversized=skip` has skipped. The next page may report one again. Omitted if there are none',
    },
    hints: {
      type: 'array',
      items: { type: 'string' },
      description:
        'Likely mistakes in `search`, such as an unsupported operator, or a field that none of the messages scanned by this request has. Omitted if there are none',
    },
  },
  required: ['messages', 'next', 'more'],
} as const;
