/**
 * The codes of the errors that the embedded API and the queue throw, other than `KafkaError`. Programs match these
 * codes, so a code is never renamed or reused. `docs/reference/errors.md` explains each one.
 */

/** The built-in class that an error with each code is an instance of. */
export const ERROR_CLASSES = {
  INVALID_ARGUMENT: TypeError,
  OUT_OF_RANGE: RangeError,
  UNKNOWN_OPTION: TypeError,
  INVALID_MESSAGE: TypeError,
  INVALID_FAULT: TypeError,
  CONFIG_ERROR: Error,
  CONFIG_INVALID_VALUE: Error,
  CONFIG_INVALID_INIT: Error,

  CLOSED: Error,
  NOT_ENABLED: Error,
  BROKER_FAILED: Error,
  BROKER_UNAVAILABLE: Error,
  TRANSACTION_ENDED: Error,

  CONDITION_NOT_MET: Error,
  NOT_CHECKED: Error,
  MISSING_RECORDS: Error,
  NO_SUCH_PARTITION: Error,
  GROUP_NOT_CAUGHT_UP: Error,
  QUEUE_NOT_DRAINED: Error,
  NOT_COMPACTED: Error,

  UNMET_FAULTS: Error,
  NO_EFFECT: Error,
  FINDINGS: Error,
  HANDLER_FAILED: Error,
} as const;

export type SamsaErrorCode = keyof typeof ERROR_CLASSES;

/** Creates an error of the code's class. The message says what failed, with which values, and how to fix it. */
export function codedError(
  code: SamsaErrorCode,
  message: string,
  options?: ErrorOptions,
): Error & { readonly code: SamsaErrorCode } {
  const error = new ERROR_CLASSES[code](message, options);
  Error.captureStackTrace(error, codedError);
  return Object.assign(error, { code });
}
