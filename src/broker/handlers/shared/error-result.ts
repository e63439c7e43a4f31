import { ErrorCode, type KafkaError } from '../../../../protocol/errors.ts';

/** The error fields of one entry in a response. */
export function errorResult(error: KafkaError | null): { errorCode: number; errorMessage: string | null } {
  return { errorCode: error?.errorCode ?? ErrorCode.NONE, errorMessage: error?.message ?? null };
}
