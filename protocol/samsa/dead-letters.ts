/** The record headers that the broker adds to a dead-lettered record. */
import { RETRY_TOPIC_PREFIX } from './scheduling.ts';

/**
 * The prefix of Kafka's dead-letter headers (KIP-1191). It is followed by `topic`, `partition`, `offset`, `group`,
 * `delivery.count` or `message`.
 */
export const DLQ_HEADER_PREFIX = '__dlq.errors.';

/** Samsa extension (ADR 0099): the header that holds the error reported by the worker. */
export const ERROR_HEADER = 'samsa-dlq-error';
/** The header that holds the timestamp of the original record, if the letter also has its key, value and headers. */
export const TIMESTAMP_HEADER = 'samsa-dlq-timestamp';
/**
 * The header of a queue's letters that holds the ID of the original's topic and the state epoch, as `ID:EPOCH`. With it,
 * a partition leader recognizes the letters that it or its predecessor has already written (ADR 0152).
 */
export const SOURCE_HEADER = 'samsa-dlq-source';

/** Appended to a dead-letter topic's name, for the topic that tracks which letters were retried or discarded. */
export const RESOLVED_TOPIC_SUFFIX = '.resolved';
/** A header of the records in that topic; see `client/share/dead-letter-log.ts`. */
export const SPAN_HEADER = 'samsa-dlq-span';

/**
 * Returns why a topic cannot take dead letters, if its name is that of a queue's state or retries. The broker writes
 * dead letters without an ACL check, so they could otherwise be used to forge those records.
 */
export function reservedNameProblem(topic: string): string | undefined {
  if (!topic.endsWith(RESOLVED_TOPIC_SUFFIX) && !topic.startsWith(RETRY_TOPIC_PREFIX)) return undefined;
  return (
    `names that end with '${RESOLVED_TOPIC_SUFFIX}' or start with '${RETRY_TOPIC_PREFIX}' are reserved for queues. ` +
    'Choose another dead-letter topic.'
  );
}

/** Error messages are truncated to this length. */
export const MAX_ERROR_LENGTH = 1000;

/**
 * Whether a header was added by the broker when it dead-lettered the record, as opposed to copied from the original
 * record.
 */
export function isDeadLetterHeader({ key }: { readonly key: string }): boolean {
  return key.startsWith(DLQ_HEADER_PREFIX) || key === ERROR_HEADER || key === TIMESTAMP_HEADER || key === SOURCE_HEADER;
}
