import { ErrorCode, type ErrorName, errorName, KafkaError } from '../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import { ConnectionError } from '../common/net/client-socket.ts';
import { hasUnknownOutcome, withUnknownOutcome } from './connection/unknown-outcome.ts';

/** Explanations for errors that are caused by the user, and for which brokers return no error message. */
const MEANINGS: Readonly<Record<string, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'there is no such topic or partition',
  OFFSET_OUT_OF_RANGE: 'the partition has no such offset; start from earliest or latest',
  GROUP_SUBSCRIBED_TO_TOPIC: 'the group still subscribes to the topic; stop its consumers first',
  TOPIC_AUTHORIZATION_FAILED: 'this user is not authorized to access the topic; `samsa acl` shows and adds ACLs',
  GROUP_AUTHORIZATION_FAILED: 'this user is not authorized to access the group; `samsa acl` shows and adds ACLs',
  CLUSTER_AUTHORIZATION_FAILED: 'this user is not authorized to access the cluster; `samsa acl` shows and adds ACLs',
};

/**
 * Returns the error contained in a response, or null if there is none. If the broker sent no error message, `what` is
 * used to name the failed operation.
 */
export function errorOf(
  response: { readonly errorCode: number; readonly errorMessage?: string | null },
  what = 'the request',
): KafkaError | null {
  if (response.errorCode === ErrorCode.NONE) return null;
  const name = errorName(response.errorCode);
  const meaning = MEANINGS[name];
  const message = meaning === undefined ? `${what} failed with ${name}` : `${what}: ${meaning}`;
  const error = new KafkaError(name, response.errorMessage || message);
  // Start the stack trace at the code that sent the request.
  Error.captureStackTrace(error, errorOf);
  return hasUnknownOutcome(response) ? withUnknownOutcome(error) : error;
}

/** Throws the result of `errorOf`, if any. */
export function throwIfFailed(...args: Parameters<typeof errorOf>): void {
  const error = errorOf(...args);
  if (error !== null) throw error;
}

/** A topic does not exist. The message is fixed, because brokers use different wording for each API. */
export class MissingTopicError extends KafkaError {
  constructor(name: string) {
    super('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${name}`);
  }
}

/** Like `errorOf`, for the part of a response that is about a whole topic. */
export function topicErrorOf(
  topic: Parameters<typeof errorOf>[0] & { readonly name: string | null },
): KafkaError | null {
  const isMissing = topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  return isMissing ? new MissingTopicError(topic.name ?? '') : errorOf(topic, `topic ${topic.name}`);
}

/** Throws the result of `topicErrorOf`, if any. */
export function throwIfTopicFailed(topic: Parameters<typeof topicErrorOf>[0]): void {
  const error = topicErrorOf(topic);
  if (error !== null) throw error;
}

/** Converts a request failure to a `KafkaError`. Rethrows errors unrelated to the broker. */
export function requestError(failure: unknown): KafkaError {
  if (failure instanceof KafkaError) return failure;
  if (failure instanceof ConnectionError) {
    return new KafkaError('NETWORK_EXCEPTION', failure.message, { cause: failure });
  }
  throw failure;
}

/** @param leader undefined if the partition does not exist */
export function noLeaderError(place: TopicPartition, leader: number | undefined): KafkaError {
  return leader === undefined
    ? new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no partition ${partitionName(place)}`)
    : new KafkaError('LEADER_NOT_AVAILABLE', `${partitionName(place)} has no leader at the moment`);
}

export function isError(failure: unknown, ...names: readonly ErrorName[]): failure is KafkaError {
  return failure instanceof KafkaError && names.includes(failure.error);
}

/** A `catch` handler that returns undefined for these errors, and rethrows all others. */
export function ignoring(...names: readonly ErrorName[]): (failure: unknown) => undefined {
  return (failure) => {
    if (!isError(failure, ...names)) throw failure;
  };
}

/** A `catch` handler for topic changes: rethrows the error unless the topic was deleted in the meantime. */
export const unlessDeleted = ignoring('UNKNOWN_TOPIC_OR_PARTITION');
