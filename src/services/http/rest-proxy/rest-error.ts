/** Converts failures to the errors of Confluent's REST Proxy, for v2 and v3. */
import type { FastifyInstance } from 'fastify';
import { type ErrorName, isRetriable, toKafkaError } from '../../../../protocol/errors.ts';
import { EncodeError } from '../../../../protocol/wire/decode-error.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { RETRY_AFTER_S } from '../problem.ts';

/** A REST Proxy error. Its `errorCode` is an HTTP status code, optionally followed by two more digits, as in 40401. */
export class RestError extends Error {
  override readonly name = 'RestError';
  readonly errorCode: number;

  constructor(errorCode: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.errorCode = errorCode;
  }

  get status(): number {
    return this.errorCode > 999 ? Math.floor(this.errorCode / 100) : this.errorCode;
  }
}

export const RETRIABLE_KAFKA_ERROR = 50_003;

/** The error codes that differ between API versions. */
export interface RestCodes {
  /** The error code for a number that the Kafka protocol cannot encode. */
  readonly impossibleNumber: number;
  readonly errors: Readonly<Partial<Record<ErrorName, number>>>;
}

/**
 * The error codes that API v2 and v3 have in common. Any other error maps to 50003 if it is retriable, and to 50002
 * otherwise.
 */
const COMMON: RestCodes['errors'] = {
  SASL_AUTHENTICATION_FAILED: 40_101,
  TOPIC_AUTHORIZATION_FAILED: 40_301,
  GROUP_AUTHORIZATION_FAILED: 40_301,
  CLUSTER_AUTHORIZATION_FAILED: 40_301,
  // This error means that a limit was reached or that the broker is shutting down.
  BROKER_NOT_AVAILABLE: 503,
};

export function toRestError(failure: unknown, { impossibleNumber, errors }: RestCodes): RestError {
  if (failure instanceof RestError) return failure;
  if (failure instanceof EncodeError) return new RestError(impossibleNumber, failure.message, { cause: failure });
  if (failure instanceof Error && 'statusCode' in failure && typeof failure.statusCode === 'number') {
    return new RestError(failure.statusCode, failure.message, { cause: failure });
  }
  const error = toKafkaError(failure);
  const code =
    errors[error.error] ?? COMMON[error.error] ?? (isRetriable(error.error) ? RETRIABLE_KAFKA_ERROR : 50_002);
  return new RestError(code, error.message, { cause: error });
}

/** Installs an error handler that maps failures with `toError` and responds with JSON of the given content type. */
export function respondToFailures(
  routes: FastifyInstance,
  logger: Logger,
  toError: (failure: unknown) => RestError,
  type: string,
): void {
  routes.setErrorHandler((failure, request, reply) => {
    const error = toError(failure);
    const isBusy = error.status === 503 || error.status === 429;
    if (isBusy) reply.header('retry-after', RETRY_AFTER_S);
    // Do not log requests that failed because the broker is overloaded or the client disconnected.
    else if (error.status >= 500 && !request.socket.destroyed) {
      logger.warn({ err: error.cause ?? error, requestId: request.id, url: request.url }, 'a REST request failed');
    }
    return reply.status(error.status).type(type).send({ error_code: error.errorCode, message: error.message });
  });
}
