import { type ErrorName, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';

/** Maps a coordinator's append and commit failures to the errors that clients receive. */
const APPEND_ERRORS: Partial<Record<ErrorName, ErrorName>> = {
  NETWORK_EXCEPTION: 'COORDINATOR_LOAD_IN_PROGRESS',
  UNKNOWN_TOPIC_OR_PARTITION: 'COORDINATOR_NOT_AVAILABLE',
  NOT_ENOUGH_REPLICAS: 'COORDINATOR_NOT_AVAILABLE',
  REQUEST_TIMED_OUT: 'COORDINATOR_NOT_AVAILABLE',
  NOT_LEADER_OR_FOLLOWER: 'NOT_COORDINATOR',
  KAFKA_STORAGE_ERROR: 'NOT_COORDINATOR',
  MESSAGE_TOO_LARGE: 'UNKNOWN_SERVER_ERROR',
  RECORD_LIST_TOO_LARGE: 'UNKNOWN_SERVER_ERROR',
  INVALID_FETCH_SIZE: 'UNKNOWN_SERVER_ERROR',
};

/** Maps a failure to the error code for the client. */
export function toCoordinatorError(failure: unknown): ErrorName {
  const { error } = toKafkaError(failure);
  return APPEND_ERRORS[error] ?? error;
}

/** Like `toCoordinatorError`, but returns a `KafkaError`. */
export function asCoordinatorError(failure: unknown): KafkaError {
  const error = toCoordinatorError(failure);
  if (failure instanceof KafkaError && failure.error === error) return failure;
  return new KafkaError(error, toKafkaError(failure).message, { cause: failure });
}

/**
 * Rethrows a heartbeat failure, reporting oversized records as a client error. Apache Kafka responds with
 * UNKNOWN_SERVER_ERROR in this case, but Samsa would log that code as an internal failure. The client treats either
 * error as fatal.
 * @param failure an error returned by `asCoordinatorError`
 */
export function rethrowForHeartbeat(failure: Error): never {
  const { cause } = failure;
  if (!(cause instanceof KafkaError && cause.error === 'MESSAGE_TOO_LARGE')) throw failure;
  const fix = 'Send less metadata, or increase max.message.bytes for the __consumer_offsets topic.';
  throw new KafkaError('INVALID_REQUEST', `The group cannot store this heartbeat: ${cause.message}. ${fix}`, { cause });
}

/**
 * Rethrows the failure of an offset commit, whose offsets must all fit in one batch.
 * @param failure an error returned by `asCoordinatorError`
 */
export function rethrowForCommit(failure: Error): never {
  const { cause } = failure;
  const isTooLarge =
    cause instanceof KafkaError && ['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE'].includes(cause.error);
  throw isTooLarge ? new KafkaError('INVALID_COMMIT_OFFSET_SIZE', cause.message, { cause }) : failure;
}

export function notCoordinator(what: string): KafkaError {
  return new KafkaError('NOT_COORDINATOR', `this broker does not coordinate ${what}`);
}

/** Resolves with the values of the fulfilled promises, ignoring rejections. */
export async function fulfilled<T>(results: readonly Promise<T>[]): Promise<T[]> {
  const outcomes = await Promise.allSettled(results);
  return outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
}
