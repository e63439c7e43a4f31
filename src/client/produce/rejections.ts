/** Errors that a single bad record can cause for its whole batch, e.g. a keyless record in a compacted topic. */
const ERRORS_OF_ONE_RECORD = ['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE', 'INVALID_RECORD', 'INVALID_TIMESTAMP'];

/** The error of a record that an ordered delivery did not send, because an earlier one in its partition failed. */
export const HELD_BACK = 'OPERATION_NOT_ATTEMPTED';

/** Whether the error concerns the record itself, so that the topic may still accept other records. */
export function isRejection(errorName: string | undefined): boolean {
  return errorName !== undefined && ERRORS_OF_ONE_RECORD.includes(errorName);
}
