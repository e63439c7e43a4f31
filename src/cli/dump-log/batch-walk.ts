/**
 * Iterates over the batches of a possibly corrupt file, stopping at the first batch with an invalid size. This is like
 * Kafka's `FileLogInputStream`, but it reports corruption instead of throwing.
 */
import { BATCH_HEADER_BYTES, BatchView, frameFault, LOG_OVERHEAD_BYTES } from '../../../protocol/records/batch.ts';
import type { ByteSource } from './byte-source.ts';

export interface FoundBatch {
  readonly batch: BatchView;
  readonly position: number;
  /**
   * A description of what is wrong with the batch's framing, phrased to complete the sentence "The batch has …".
   * `kafka-dump-log` ignores framing errors.
   */
  readonly fault?: string;
}

/** The position where iteration stopped, and the reason if it stopped early. */
export interface WalkEnd {
  readonly position: number;
  readonly fault?: string;
}

/**
 * The size of the batch header up to and including the magic byte. The magic byte determines the layout of the rest.
 */
const FRAME_BYTES = 17;
const MIN_LENGTH = 14;
/** Header size of a legacy message, including its timestamp. */
const LEGACY_HEADER_BYTES = 26;
const MAX_BATCH_BYTES = 192 * 1024 ** 2;

export function* walkBatches(source: ByteSource, start: number, end = source.size): Generator<FoundBatch, WalkEnd> {
  let position = start;
  while (position < end) {
    const left = end - position;
    const frame = source.read(position, FRAME_BYTES);
    if (left <= FRAME_BYTES || frame.length < FRAME_BYTES) {
      return { position, fault: `${left} bytes, too few for a batch` };
    }
    const length = frame.readInt32BE(8);
    const fault = frameFault(frame, 0);
    if (length < MIN_LENGTH) {
      const zeros = length === 0 && isZero(source, position, end) ? ', followed by zeros to the end of the file' : '';
      return { position, fault: `a batch with ${fault}${zeros}` };
    }
    const sizeInBytes = LOG_OVERHEAD_BYTES + length;
    if (sizeInBytes > left) {
      return { position, fault: `a batch of ${sizeInBytes} bytes, of which only ${left} are present` };
    }
    if (sizeInBytes > MAX_BATCH_BYTES) {
      return { position, fault: `a batch of ${sizeInBytes} bytes, which exceeds the size limit (${MAX_BATCH_BYTES})` };
    }
    const headerBytes = frame.readInt8(16) >= 2 ? BATCH_HEADER_BYTES : LEGACY_HEADER_BYTES;
    const bytes = source.read(position, Math.max(sizeInBytes, headerBytes));
    if (bytes.length < headerBytes) return { position, fault: `a batch with ${fault}` };
    yield { batch: new BatchView(bytes), position, ...(fault === undefined ? {} : { fault }) };
    position += sizeInBytes;
  }
  return { position };
}

const ZERO_CHUNK_BYTES = 65_536;

function isZero(source: ByteSource, start: number, end: number): boolean {
  for (let at = start; at < end; at += ZERO_CHUNK_BYTES) {
    const chunk = source.read(at, Math.min(ZERO_CHUNK_BYTES, end - at));
    if (chunk.some((byte) => byte !== 0)) return false;
  }
  return true;
}
