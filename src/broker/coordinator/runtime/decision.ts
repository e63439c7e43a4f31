import type { KafkaError } from '../../../../protocol/errors.ts';

/** The result of an operation. */
export interface Decision<R, T> {
  /** Records to append, in order, possibly together with those of other operations. */
  readonly records: readonly R[];
  /** The answer. It is sent when these records and all earlier ones are committed. */
  readonly response: T;
  /** Whether the records may be split into several batches. A crash may then leave only the first ones. */
  readonly isDivisible?: boolean;
  /** Called before the answer, with null when the records are committed, or with the error. */
  readonly onCompleted?: ((error: KafkaError | null) => void) | undefined;
}
