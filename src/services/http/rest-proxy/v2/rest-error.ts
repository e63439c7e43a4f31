import { type RestCodes, type RestError, toRestError } from '../rest-error.ts';

/** Error codes, as listed in the REST Proxy v2 API reference. */
export const RestCode = {
  TOPIC_NOT_FOUND: 40_401,
  PARTITION_NOT_FOUND: 40_402,
  CONSUMER_INSTANCE_NOT_FOUND: 40_403,
  CONSUMER_FORMAT_MISMATCH: 40_601,
  CONSUMER_ALREADY_EXISTS: 40_902,
  ILLEGAL_STATE: 40_903,
  UNPROCESSABLE: 422,
  INVALID_CONSUMER_CONFIG: 42_204,
  UNSUPPORTED_MEDIA_TYPE: 415,
  TOO_MANY_INSTANCES: 42_901,
  KAFKA_ERROR: 50_002,
} as const;

const CODES: RestCodes = {
  // Used for a number that the Kafka protocol cannot encode.
  impossibleNumber: RestCode.UNPROCESSABLE,
  errors: {
    UNKNOWN_TOPIC_OR_PARTITION: RestCode.TOPIC_NOT_FOUND,
    UNKNOWN_TOPIC_ID: RestCode.TOPIC_NOT_FOUND,
    INVALID_TOPIC_EXCEPTION: RestCode.UNPROCESSABLE,
    INVALID_GROUP_ID: RestCode.UNPROCESSABLE,
    INVALID_REQUEST: RestCode.UNPROCESSABLE,
  },
};

export function restError(failure: unknown): RestError {
  return toRestError(failure, CODES);
}
