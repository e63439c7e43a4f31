/**
 * Samsa's extensions for delayed messages and queue retries (ADR 0098). They use only Kafka's wire formats: record
 * headers and a reserved base offset.
 */

/**
 * The header that delays a record. Its value is a decimal integer: the number of milliseconds between the broker
 * accepting the record and delivering it.
 */
export const DELAY_HEADER = 'samsa-delay-ms';
/**
 * The header that sets a record's delivery time, either in milliseconds since the epoch or as an ISO 8601 date with a
 * time zone.
 */
export const DELIVER_AT_HEADER = 'samsa-deliver-at';
/**
 * The header that cancels the scheduled message with the given number. It is valid only in a scheduler request (see
 * `SCHEDULER_REQUEST_OFFSET`), and must be the record's only header.
 */
export const CANCEL_HEADER = 'samsa-cancel';

/** The largest value allowed in a scheduling header, which may have at most 15 digits. */
export const MAX_SCHEDULE_MS = 10 ** 15 - 1;

export function isScheduleHeader({ key }: { readonly key: string }): boolean {
  return key === DELAY_HEADER || key === DELIVER_AT_HEADER;
}

/**
 * The special base offset that marks a produced batch as a request to the scheduler. Such a batch contains either only
 * scheduled records or a single cancellation, and uses no offsets in the partition. In the response, the base offset
 * field holds the number assigned to the first scheduled message, or how many messages were cancelled. Apache Kafka
 * rejects any base offset other than 0, so it can never deliver these records early.
 */
export const SCHEDULER_REQUEST_OFFSET = 0x53_43_48_45_44;

/**
 * Returns the ID by which users refer to a scheduled message. Colons are safe as separators, because topic names cannot
 * contain them.
 */
export function scheduleId(topic: string, partition: number, number: number): string {
  return `${topic}:${partition}:${number}`;
}

/** The headers of a record in a retry topic: the position of the original record, and its delivery count. */
export const RETRY_HEADERS = {
  topic: 'samsa-retry-topic',
  partition: 'samsa-retry-partition',
  offset: 'samsa-retry-offset',
  timestamp: 'samsa-retry-timestamp',
  deliveries: 'samsa-retry-deliveries',
} as const;

/** The header with the ID under which a broker has scheduled a retry. It precedes the job's own headers. */
export const RETRY_ID_HEADER = 'samsa-retry-id';

export const RETRY_TOPIC_PREFIX = 'samsa.retry.';
/**
 * The maximum number of characters of the queue name that are used in the retry topic's name. This leaves room for the
 * prefix and the hash within the 249-character limit for topic names.
 */
const MAX_NAME_LENGTH = 200;

/**
 * Returns the name of a queue's private retry topic. A hash is appended if the queue name is not a valid topic name, or
 * if the result could collide with another topic name because Kafka treats `_` and `.` as the same character.
 */
export function retryTopicOf(queue: string): string {
  const name = queue.replace(/[^a-zA-Z0-9.-]/g, '_').slice(0, MAX_NAME_LENGTH);
  if (name === queue && !name.includes('_')) return RETRY_TOPIC_PREFIX + name;
  // Hash the queue name with 64-bit FNV-1a.
  let hash = 0xcbf29ce484222325n;
  for (const byte of new TextEncoder().encode(queue)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return `${RETRY_TOPIC_PREFIX}${name}_${hash.toString(16)}`;
}
