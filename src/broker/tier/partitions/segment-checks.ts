/** Validates the downloaded batches and indexes of a remote segment against each other and its metadata (ADR 0088). */
import { BatchView, frameFault } from '../../../../protocol/records/batch.ts';
import { baseOffsetAt, batchSizeAt, MIN_BATCH_BYTES } from '../../log/segments/batch-walk.ts';
import type { TimeIndex } from '../../log/segments/time-index.ts';
import type { TransactionIndex } from '../../log/segments/transaction-index.ts';
import type { RemoteSegment } from '../metadata/records.ts';

/** A batch boundary in a segment. */
export interface Boundary {
  readonly position: number;
  /** The lowest offset that the next batch may have. */
  readonly nextOffset: number;
}

/** The result of validating a buffer: the point at which its valid batches end. */
export interface ValidationResult extends Boundary {
  /** The number of bytes that must be read in order to validate the next batch. */
  readonly neededBytes: number;
  /** A description of the problem if the next batch is corrupt. */
  readonly fault?: string;
}

/**
 * Validates the batches in `buffer`, which was read from the segment at `start`. A corrupt base offset is hard to
 * detect, because the CRC does not cover it and offset gaps are legitimate in a topic that has ever been compacted. A
 * batch that follows a gap is therefore accepted only if it ends before the next batch begins.
 */
export function checkBatches(
  buffer: Buffer,
  start: Boundary,
  { sizeBytes, endOffset }: RemoteSegment,
): ValidationResult {
  let { position, nextOffset } = start;
  const needs = (neededBytes: number): ValidationResult => ({ position, nextOffset, neededBytes });
  const corrupt = (fault: string): ValidationResult => ({ position, nextOffset, neededBytes: 0, fault });

  while (position < sizeBytes) {
    const at = position - start.position;
    const leftBytes = sizeBytes - position;
    if (leftBytes < MIN_BATCH_BYTES) return corrupt('an incomplete header');
    if (at + MIN_BATCH_BYTES > buffer.length) return needs(MIN_BATCH_BYTES);

    const fault = frameFault(buffer, at);
    if (fault !== undefined) return corrupt(fault);
    const size = batchSizeAt(buffer, at);
    if (size > leftBytes) return corrupt(`a size of ${size} bytes, which exceeds the segment`);

    const baseOffset = baseOffsetAt(buffer, at);
    const checksSuccessor = baseOffset > nextOffset && size + MIN_BATCH_BYTES <= leftBytes;
    const neededBytes = checksSuccessor ? size + MIN_BATCH_BYTES : size;
    if (at + neededBytes > buffer.length) return needs(neededBytes);

    const batch = new BatchView(buffer, at);
    if (!batch.isValid()) return corrupt('an incorrect CRC');
    const { lastOffset } = batch;
    if (baseOffset < nextOffset || lastOffset > endOffset) {
      return corrupt(`offsets ${baseOffset} to ${lastOffset}, expected ${nextOffset} to at most ${endOffset}`);
    }
    if (checksSuccessor && baseOffsetAt(buffer, at + size) <= lastOffset) {
      return corrupt(`offsets ${baseOffset} to ${lastOffset}, which overlap the next batch`);
    }

    position += size;
    nextOffset = lastOffset + 1;
  }

  return needs(0);
}

/**
 * Whether a transaction index is plausible: its abort markers are in ascending order and within the segment, and no
 * marker comes before the first record of its transaction.
 */
export function isValidTransactionIndex(index: TransactionIndex, { startOffset, endOffset }: RemoteSegment): boolean {
  let previous = -1;
  for (let entry = 0; entry < index.count; entry++) {
    const { producerId, firstOffset, lastOffset, lastStableOffset } = index.at(entry);
    if (Math.min(producerId, firstOffset, lastStableOffset) < 0) return false;
    // Allow equal first and last offsets, which older Kafka releases write for an empty transaction. If both are 0,
    // however, the entry is treated as zero-filled and invalid.
    if (lastOffset <= Math.max(previous, firstOffset - 1, 0) || lastOffset > endOffset) return false;
    previous = lastOffset;
  }
  return index.isSane(startOffset);
}

/** Whether a time index is plausible: its entries are in ascending order and lie within the segment. */
export function isValidTimeIndex(index: TimeIndex, { startOffset, endOffset }: RemoteSegment): boolean {
  let previous = { timestamp: -1, offset: startOffset };
  for (let entry = 0; entry < index.count; entry++) {
    const found = index.at(entry);
    if (found.timestamp <= previous.timestamp || found.offset < previous.offset) return false;
    previous = found;
  }
  return previous.offset <= endOffset && index.isSane();
}
