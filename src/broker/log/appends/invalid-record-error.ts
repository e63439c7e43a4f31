import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';

/** A rejected record and the reason, for the Produce response (KIP-467). */
export interface RecordError {
  readonly batchIndex: number;
  readonly message: string;
}

/** Thrown when some of the records in a batch are invalid. */
export class InvalidRecordError extends KafkaError {
  readonly recordErrors: readonly RecordError[];

  constructor(error: Extract<ErrorName, 'INVALID_RECORD' | 'INVALID_TIMESTAMP'>, recordErrors: readonly RecordError[]) {
    super(error, summary(recordErrors));
    this.recordErrors = recordErrors;
  }
}

function summary(recordErrors: readonly RecordError[]): string {
  const shown = recordErrors.slice(0, 3).map(({ batchIndex, message }) => `record ${batchIndex}: ${message}`);
  return `${recordErrors.length} record(s) rejected, starting with ${shown.join('; ')}`;
}
