import assert from 'node:assert';
import type { KafkaError } from '../../../../protocol/errors.ts';
import type { Offset } from './timeline.ts';

/** An operation that completes exactly once. Later calls to `complete` are ignored. */
export interface Completion {
  readonly name: string;
  readonly isDone: boolean;
  complete(error: KafkaError | null): void;
}

/**
 * A queue of operations whose records have been appended to the log but not yet committed. Each one completes when the
 * high watermark passes its records.
 */
export class DeferredQueue {
  /** The waiting operations, sorted by the offset that the high watermark must reach before each can complete. */
  #waiting: { readonly offset: Offset; readonly completion: Completion }[] = [];

  add(offset: Offset, completion: Completion): void {
    assert(offset >= (this.#waiting.at(-1)?.offset ?? offset), 'operations wait in the order of their offsets');
    this.#waiting.push({ offset, completion });
  }

  /** Completes the operations whose records are below `highWatermark`. */
  completeUpTo(highWatermark: Offset): void {
    const end = this.#waiting.findIndex(({ offset }) => offset > highWatermark);
    this.#complete(end < 0 ? this.#waiting.length : end, null);
  }

  failAll(error: KafkaError): void {
    this.#complete(this.#waiting.length, error);
  }

  #complete(count: number, error: KafkaError | null): void {
    if (count === 0) return;
    for (const { completion } of this.#waiting.splice(0, count)) completion.complete(error);
  }
}
