import type { KafkaError } from '../../../../protocol/errors.ts';

/** The outcome of a coordinator operation: the records to write, and the response to return once they are committed. */
export interface Decision<R, T> {
  /** The records to append, in order. They may share a batch with the records of other operations. */
  readonly records: readonly R[];
  /** The response for the caller. It is returned once these records and all earlier ones are committed. */
  readonly response: T;
  /**
   * Whether the records may be split across batches. If they are split, a crash may leave only the earlier records in
   * the log.
   */
  readonly isDivisible?: boolean;
  /** Called just before responding. `error` is null if the records were committed. */
  readonly onCompleted?: ((error: KafkaError | null) => void) | undefined;
}

/** The decision of an operation that writes nothing and has no response. */
export const NOTHING: Decision<never, void> = { records: [], response: undefined };
