import { ErrorCode, type ErrorName, type KafkaError } from '../../../../protocol/errors.ts';

/**
 * The error code for a transactional request. Clients before `firstVersion` do not support PRODUCER_FENCED.
 * @param firstVersion the first API version that supports it
 */
export function fencingErrorCode(failure: KafkaError | ErrorName, apiVersion: number, firstVersion: number): number {
  const error = typeof failure === 'string' ? failure : failure.error;
  return ErrorCode[error === 'PRODUCER_FENCED' && apiVersion < firstVersion ? 'INVALID_PRODUCER_EPOCH' : error];
}
