/** Error codes of the REST Proxy v3 API, matching its `KafkaExceptionMapper`. */
import { type RestCodes, RestError, toRestError } from '../rest-error.ts';

const CODES: RestCodes = {
  impossibleNumber: 400,
  errors: {
    INVALID_GROUP_ID: 400,
    UNKNOWN_TOPIC_OR_PARTITION: 40_403,
    UNKNOWN_TOPIC_ID: 40_403,
    GROUP_ID_NOT_FOUND: 404,
    RESOURCE_NOT_FOUND: 404,
    TOPIC_ALREADY_EXISTS: 40_002,
    INVALID_TOPIC_EXCEPTION: 40_002,
    INVALID_CONFIG: 40_002,
    INVALID_PARTITIONS: 40_002,
    INVALID_REPLICATION_FACTOR: 40_002,
    INVALID_REPLICA_ASSIGNMENT: 40_002,
    INVALID_REQUEST: 40_002,
    POLICY_VIOLATION: 40_002,
    SECURITY_DISABLED: 40_002,
  },
};

export function restV3Error(failure: unknown): RestError {
  return toRestError(failure, CODES);
}

export function badRequest(sentence: string): RestError {
  return new RestError(400, sentence);
}
