import { KafkaError } from '../../../protocol/errors.ts';

/** The error codes of Confluent's Schema Registry: an HTTP status, optionally followed by two more digits. */
const CODES = {
  SUBJECT_NOT_FOUND: 40_401,
  VERSION_NOT_FOUND: 40_402,
  SCHEMA_NOT_FOUND: 40_403,
  SUBJECT_SOFT_DELETED: 40_404,
  SUBJECT_NOT_SOFT_DELETED: 40_405,
  VERSION_SOFT_DELETED: 40_406,
  VERSION_NOT_SOFT_DELETED: 40_407,
  NO_SUBJECT_CONFIG: 40_408,
  NO_SUBJECT_MODE: 40_409,
  INCOMPATIBLE_SCHEMA: 40_901,
  INVALID_REQUEST: 422,
  INVALID_SCHEMA: 42_201,
  INVALID_VERSION: 42_202,
  INVALID_COMPATIBILITY_LEVEL: 42_203,
  INVALID_MODE: 42_204,
  OPERATION_NOT_PERMITTED: 42_205,
  REFERENCE_EXISTS: 42_206,
  INVALID_SUBJECT: 42_208,
  SCHEMA_TOO_LARGE: 42_209,
  INVALID_RULE_SET: 42_210,
  CONTEXT_NOT_EMPTY: 42_211,
  STORE_ERROR: 50_001,
} as const;

/** A schema registry failure that is reported to the client with one of Confluent's error codes. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError';
  readonly code: keyof typeof CODES;

  constructor(code: keyof typeof CODES, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** The `error_code` field in responses. */
  get errorCode(): number {
    return CODES[this.code];
  }
}

export function invalidSchema(why: string, cause?: unknown): RegistryError {
  return new RegistryError('INVALID_SCHEMA', `Invalid schema: ${why}`, { cause });
}

/** The error for a request option that this registry does not support. */
export function unsupported(what: string): RegistryError {
  return new RegistryError('INVALID_REQUEST', `${what} is not supported by this registry; remove it from the request`);
}

export function invalidValue(why: string, cause?: unknown): RegistryError {
  return new RegistryError('INVALID_REQUEST', why, { cause });
}

/** Converts a registry failure for an interface that reports Kafka's errors. */
export function asRequestError(cause: unknown): unknown {
  return cause instanceof RegistryError ? new KafkaError('INVALID_REQUEST', cause.message, { cause }) : cause;
}

export function messageOf(failure: unknown): string {
  return failure instanceof Error ? failure.message : String(failure);
}
