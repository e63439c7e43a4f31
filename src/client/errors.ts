import { ErrorCode, errorName, KafkaError } from '../../protocol/errors.ts';
import { ConnectionError } from '../common/net/client-socket.ts';

/** Explains errors that users cause, and for which brokers send no message. */
const MEANINGS: Readonly<Record<string, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'there is no such topic or partition',
  OFFSET_OUT_OF_RANGE: 'the partition has no such offset; begin at earliest or latest',
  TOPIC_AUTHORIZATION_FAILED: 'this user has no permission for the topic; `samsa acl` shows and adds ACLs',
  GROUP_AUTHORIZATION_FAILED: 'this user has no permission for the group; `samsa acl` shows and adds ACLs',
  CLUSTER_AUTHORIZATION_FAILED: 'this user has no permission for the cluster; `samsa acl` shows and adds ACLs',
};

/** The error in a response; null if there is none. `what` begins the message if the broker sent none. */
export function errorOf(
  response: { readonly errorCode: number; readonly errorMessage?: string | null },
  what = 'the request',
): KafkaError | null {
  if (response.errorCode === ErrorCode.NONE) return null;
  const name = errorName(response.errorCode);
  const meaning = MEANINGS[name];
  const message = meaning === undefined ? `${what} was answered ${name}` : `${what}: ${meaning}`;
  const error = new KafkaError(name, response.errorMessage || message);
  // Shows the line of the program that sent the request.
  Error.captureStackTrace(error, errorOf);
  return error;
}

/** Throws the error that `errorOf` finds. */
export function throwIfFailed(...args: Parameters<typeof errorOf>): void {
  const error = errorOf(...args);
  if (error !== null) throw error;
}

/** The failure of a request as a `KafkaError`. Throws failures that have nothing to do with brokers. */
export function requestError(failure: unknown): KafkaError {
  if (failure instanceof KafkaError) return failure;
  if (failure instanceof ConnectionError)
    return new KafkaError('NETWORK_EXCEPTION', failure.message, { cause: failure });
  throw failure;
}

/** For the `catch` of a change of a topic: rethrows the failure, unless the topic was deleted meanwhile. */
export function unlessDeleted(failure: unknown): void {
  if (!(failure instanceof KafkaError && failure.error === 'UNKNOWN_TOPIC_OR_PARTITION')) throw failure;
}
