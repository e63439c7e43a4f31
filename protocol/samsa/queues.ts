/** What distinguishes a queue from a plain share group, for brokers and clients alike. */

export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';
export const COPY_DEAD_LETTERS = 'errors.deadletterqueue.copy.record.enable';

/**
 * The group configs of a new queue. Kafka's defaults would skip messages sent before the first worker starts, and
 * deliver messages from aborted transactions.
 */
export const OF_NEW_QUEUES = [
  ['share.auto.offset.reset', 'earliest'],
  ['share.isolation.level', 'read_committed'],
] as const;

/** A share group is a queue if it has its own values, whatever they are, for the configs of a new queue. */
export function hasQueueConfigs(own: { has(key: string): boolean }): boolean {
  return OF_NEW_QUEUES.every(([key]) => own.has(key));
}

/**
 * The size up to which a job fits its dead-letter and retry topics uncompressed, even if its own topic has a lower limit. That limit
 * applies to compressed batches, so it does not bound the size of a job.
 */
export const LARGE_JOB_BYTES = 16 * 1024 ** 2;
/** An allowance for the headers that a dead letter or a retry adds to a job. */
export const JOB_HEADROOM_BYTES = 64 * 1024;

/** The most record states per partition in a copy of a queue: the largest `group.share.partition.max.record.locks`. */
export const MAX_COPIED_STATES = 10_000;
