/** Verifies stored batches before their records are used. All of Samsa's own readers go through here (ADR 0087). */
import { KafkaError } from '../errors.ts';
import { type BatchView, batches } from './batch.ts';

/** Stored data is corrupt. Unlike a CORRUPT_MESSAGE in response to a Produce request, a retry does not help. */
export class CorruptBatchError extends KafkaError {
  readonly offset: number;

  /** @param partition in `topic-partition` form */
  constructor(partition: string, offset: number, fault = 'invalid checksum') {
    super(
      'CORRUPT_MESSAGE',
      `corrupt record batch in ${partition} at offset ${offset}: ${fault}. ` +
        'Check the log with samsa dump-log, and see "Damaged files" in docs/troubleshooting.md',
    );
    this.offset = offset;
  }
}

/** Whether a read of stored batches failed because of an invalid frame, checksum or offset. */
export function isCorruption(error: unknown): boolean {
  return error instanceof KafkaError && error.error === 'CORRUPT_MESSAGE';
}

/**
 * Like `batches`, but throws `CorruptBatchError` on reaching a batch with an invalid frame or checksum. The checksum
 * does not cover the base offset, so overlapping offsets are also an error.
 * @param fromOffset the offset that the read started at
 */
export function* verifiedBatches(bytes: Buffer, partition: string, fromOffset: number): Generator<BatchView> {
  const all = batches(bytes);
  let offset = fromOffset;
  /** The next batch, or what is wrong with it. */
  const take = (): BatchView | string | undefined => {
    try {
      const { done, value } = all.next();
      if (done) return undefined;
      return value.isValid() ? value : 'invalid checksum';
    } catch (error) {
      if (error instanceof KafkaError) return error.message;
      throw error;
    }
  };
  let batch = take();
  while (batch !== undefined) {
    if (typeof batch === 'string') throw new CorruptBatchError(partition, offset, batch);
    let next = take();
    // The base offset of a legacy batch is known only after decompression.
    if (typeof next === 'object' && next.magic >= 2 && next.baseOffset < batch.nextOffset) {
      // After a gap, it is this batch that has moved.
      if (batch.baseOffset > offset)
        throw new CorruptBatchError(partition, offset, `unexpected base offset ${batch.baseOffset}`);
      next = `unexpected base offset ${next.baseOffset}`;
    }
    yield batch;
    offset = Math.max(offset, batch.nextOffset);
    batch = next;
  }
}
