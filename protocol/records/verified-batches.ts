/**
 * Verifies stored batches before their records are used. All code in Samsa that reads stored records uses this module
 * (ADR 0087).
 */
import { KafkaError } from '../errors.ts';
import { type BatchView, batches } from './batch.ts';

/**
 * Thrown when a stored batch is corrupt. Unlike CORRUPT_MESSAGE in a Produce response, this error is not resolved by
 * retrying.
 */
export class CorruptBatchError extends KafkaError {
  readonly offset: number;

  /** @param partition the partition name, such as `orders-0` */
  constructor(partition: string, offset: number, fault = 'invalid checksum') {
    super(
      'CORRUPT_MESSAGE',
      `corrupt record batch in ${partition} at offset ${offset}: ${fault}. ` +
        'Check the log with samsa dump-log, and see "Damaged files" in docs/guides/operating/troubleshooting.md',
    );
    this.offset = offset;
  }
}

/** Whether a read of stored batches failed because of an invalid frame, checksum or offset. */
export function isCorruption(error: unknown): boolean {
  return error instanceof KafkaError && error.error === 'CORRUPT_MESSAGE';
}

/**
 * Like `batches`, but throws `CorruptBatchError` when it reaches a batch with an invalid frame or checksum. It also
 * throws if the offsets of two batches overlap, because the checksum does not cover the base offset and so cannot show
 * that it is corrupt.
 * @param fromOffset the offset at which the read started
 */
export function* verifiedBatches(bytes: Buffer, partition: string, fromOffset: number): Generator<BatchView> {
  const all = batches(bytes);
  let offset = fromOffset;

  /**
   * Returns the next batch. If that batch is corrupt, returns a description of the problem instead. Returns undefined
   * if there are no more batches.
   */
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
    // Never read the base offset of a legacy message, because that can require decompressing it.
    if (typeof next === 'object' && next.magic >= 2 && next.baseOffset < batch.nextOffset) {
      // The two batches overlap. If there is also a gap before the current batch, then its base offset is the corrupt
      // one.
      if (batch.magic >= 2 && batch.baseOffset > offset) {
        throw new CorruptBatchError(partition, offset, `unexpected base offset ${batch.baseOffset}`);
      }
      next = `unexpected base offset ${next.baseOffset}`;
    }

    yield batch;
    offset = Math.max(offset, batch.nextOffset);
    batch = next;
  }
}
