import { ErrorCode, type ErrorName, type KafkaError } from '../../../../protocol/errors.ts';

/**
 * The error code of a transactional request. Clients before `firstVersion` do not know PRODUCER_FENCED.
 * @param firstVersion the first version of the API whose clients know it
 */
export function fencingErrorCode(failure: KafkaError | ErrorName, apiVersion: number, firstVersion: number): number {
  const error = typeof failure === 'string' ? failure : failure.error;
  return ErrorCode[error === 'PRODUCER_FENCED' && apiVersion < firstVersion ? 'INVALID_PRODUCER_EPOCH' : error];
}
