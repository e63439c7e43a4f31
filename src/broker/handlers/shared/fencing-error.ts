import { ErrorCode, type ErrorName, type KafkaError } from '../../../../protocol/errors.ts';

/**
 * Returns the error code for a failed transactional request, adapted to the client's API version.
 * @param firstVersion the first API version that supports PRODUCER_FENCED
 */
export function fencingErrorCode(failure: KafkaError | ErrorName, apiVersion: number, firstVersion: number): number {
  const error = typeof failure === 'string' ? failure : failure.error;
  return ErrorCode[error === 'PRODUCER_FENCED' && apiVersion < firstVersion ? 'INVALID_PRODUCER_EPOCH' : error];
}
