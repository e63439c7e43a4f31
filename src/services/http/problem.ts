/** Converts failures to RFC 9457 problem details that include the Kafka error name. */
import type { FastifyError } from 'fastify';
import { type ErrorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { requestError } from '../../client/errors.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { FromSchema } from '../records/json/from-schema.ts';
import type { problemSchema, writtenOffsets } from './open-api/schemas.ts';
import type { deletedMessages } from './open-api/topics.ts';

export const PROBLEM_TYPE = 'application/problem+json';

/** The value of `Retry-After` when a limit is reached. */
export const RETRY_AFTER_S = '1';

/** A problem details object. Its `type` is `urn:kafka:error:` followed by the Kafka error name. */
export type Problem = FromSchema<typeof problemSchema> &
  Partial<FromSchema<typeof writtenOffsets>> &
  Partial<FromSchema<typeof deletedMessages>> & { readonly error: ErrorName };

/** Maps Kafka errors to HTTP status codes. Errors that are not listed map to 500. */
const STATUS: Readonly<Partial<Record<ErrorName, number>>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 404,
  UNKNOWN_TOPIC_ID: 404,
  RESOURCE_NOT_FOUND: 404,
  GROUP_ID_NOT_FOUND: 404,
  TRANSACTIONAL_ID_NOT_FOUND: 404,
  BROKER_ID_NOT_REGISTERED: 404,
  TOPIC_ALREADY_EXISTS: 409,
  DUPLICATE_RESOURCE: 409,
  NON_EMPTY_GROUP: 409,
  SECURITY_DISABLED: 409,
  PREFERRED_LEADER_NOT_AVAILABLE: 409,
  REASSIGNMENT_IN_PROGRESS: 409,
  UNACCEPTABLE_CREDENTIAL: 400,
  INCONSISTENT_GROUP_PROTOCOL: 409,
  ILLEGAL_GENERATION: 409,
  UNKNOWN_MEMBER_ID: 409,
  INVALID_RECORD_STATE: 409,
  GROUP_MAX_SIZE_REACHED: 503,
  OFFSET_OUT_OF_RANGE: 416,
  MESSAGE_TOO_LARGE: 413,
  RECORD_LIST_TOO_LARGE: 413,
  SASL_AUTHENTICATION_FAILED: 401,
  TOPIC_AUTHORIZATION_FAILED: 403,
  GROUP_AUTHORIZATION_FAILED: 403,
  CLUSTER_AUTHORIZATION_FAILED: 403,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 403,
  TOPIC_DELETION_DISABLED: 403,
  POLICY_VIOLATION: 403,
  INVALID_TOPIC_EXCEPTION: 400,
  INVALID_GROUP_ID: 400,
  INVALID_PARTITIONS: 400,
  INVALID_REPLICATION_FACTOR: 400,
  INVALID_REPLICA_ASSIGNMENT: 400,
  INVALID_UPDATE_VERSION: 400,
  LOG_DIR_NOT_FOUND: 400,
  INVALID_CONFIG: 400,
  INVALID_REQUEST: 400,
  INVALID_RECORD: 400,
  INVALID_TIMESTAMP: 400,
  UNSUPPORTED_COMPRESSION_TYPE: 400,
  CORRUPT_MESSAGE: 500,
  REQUEST_TIMED_OUT: 504,
  THROTTLING_QUOTA_EXCEEDED: 429,
  UNKNOWN_SERVER_ERROR: 500,
  KAFKA_STORAGE_ERROR: 503,
  LEADER_NOT_AVAILABLE: 503,
  REPLICA_NOT_AVAILABLE: 503,
  NOT_LEADER_OR_FOLLOWER: 503,
  NOT_CONTROLLER: 503,
  BROKER_NOT_AVAILABLE: 503,
  NETWORK_EXCEPTION: 503,
  COORDINATOR_NOT_AVAILABLE: 503,
  COORDINATOR_LOAD_IN_PROGRESS: 503,
  NOT_COORDINATOR: 503,
  CONCURRENT_TRANSACTIONS: 503,
  UNSTABLE_OFFSET_COMMIT: 503,
  NOT_ENOUGH_REPLICAS: 503,
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 503,
};

/**
 * Maps HTTP status codes to Kafka errors. Other 4xx statuses map to INVALID_REQUEST, and other 5xx statuses to
 * UNKNOWN_SERVER_ERROR.
 */
const NAME_OF_STATUS: Readonly<Record<number, ErrorName>> = {
  404: 'RESOURCE_NOT_FOUND',
  413: 'MESSAGE_TOO_LARGE',
  503: 'BROKER_NOT_AVAILABLE',
};

/** A failure whose problem details do not follow from its Kafka error alone. */
export class ProblemError extends Error {
  override readonly name = 'ProblemError';
  readonly problem: Problem;

  constructor(problem: Problem, options?: ErrorOptions) {
    super(problem.detail, options);
    this.problem = problem;
  }
}

export function problemOf(failure: unknown): Problem {
  if (failure instanceof ProblemError) return failure.problem;
  if (isHttpError(failure)) {
    const status = failure.statusCode;
    const error = NAME_OF_STATUS[status] ?? (status < 500 ? 'INVALID_REQUEST' : 'UNKNOWN_SERVER_ERROR');
    return problem(new KafkaError(error, failure.message), status);
  }
  const error = toKafkaError(failure instanceof ConnectionError ? requestError(failure) : failure);
  return problem(error, STATUS[error.error] ?? 500);
}

export function problem(error: KafkaError, status: number): Problem {
  return {
    type: `urn:kafka:error:${error.error}`,
    title: title(error.error),
    status,
    detail: error.message,
    error: error.error,
    errorCode: error.errorCode,
  };
}

/**
 * Converts an error name to a readable title. For example, UNKNOWN_TOPIC_OR_PARTITION becomes "Unknown topic or
 * partition".
 */
function title(name: ErrorName): string {
  return name.charAt(0) + name.slice(1).toLowerCase().replaceAll('_', ' ');
}

function isHttpError(failure: unknown): failure is FastifyError & { statusCode: number } {
  return failure instanceof Error && 'statusCode' in failure && typeof failure.statusCode === 'number';
}
