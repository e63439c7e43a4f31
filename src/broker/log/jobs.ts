/** Defines the jobs that the log runs on worker threads, and how their errors are serialized. */
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import type { ErrorCodec } from '../../common/platform/workers/worker-messages.ts';
import { compressionJob } from '../../common/records/compression.ts';
import { excerpt } from '../../common/records/excerpt.ts';
import { sameRecords } from './admission/same-records.ts';
import { InvalidRecordError, type RecordError } from './appends/invalid-record-error.ts';
import { preparation } from './appends/preparation.ts';
import { compactionJob } from './compaction/compaction-job.ts';
import { timeLookup } from './time-lookup.ts';

export const jobs = [
  compactionJob,
  preparation.job,
  timeLookup.job,
  sameRecords.job,
  excerpt.job,
  compressionJob,
] as const;

interface ErrorMessage {
  readonly message: string;
  readonly stack: string;
  /** The error name of a `KafkaError`; `null` for other errors. */
  readonly error: ErrorName | null;
  /** The record errors of an `InvalidRecordError`; `null` for other errors. */
  readonly recordErrors: readonly RecordError[] | null;
}

/**
 * Preserves the error name of a `KafkaError` and the record errors of an `InvalidRecordError`. Other errors keep only
 * their message.
 */
export const jobErrors: ErrorCodec<ErrorMessage> = {
  encode(thrown) {
    const { message, stack = '' } = thrown instanceof Error ? thrown : new Error(String(thrown));
    return {
      message,
      stack,
      error: thrown instanceof KafkaError ? thrown.error : null,
      recordErrors: thrown instanceof InvalidRecordError ? thrown.recordErrors : null,
    };
  },
  decode({ message, stack, error, recordErrors }) {
    let failure: Error;
    if (recordErrors !== null) {
      const name = error === 'INVALID_TIMESTAMP' ? error : 'INVALID_RECORD';
      failure = new InvalidRecordError(name, recordErrors);
    } else failure = error === null ? new Error(message) : new KafkaError(error, message);
    // Keep the worker's stack trace.
    failure.stack = stack;
    return failure;
  },
};
