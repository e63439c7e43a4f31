import { type BatchView, storedRecordBytes } from '../../../protocol/records/batch.ts';
import { isReused } from '../../../protocol/records/compression/reused-memory.ts';
import {
  DEFAULT_MAX_DECOMPRESSED_BYTES,
  type SynchronousReader,
  withDecompressed,
} from '../../../protocol/records/compression.ts';
import { freeMemory } from '../platform/free-memory.ts';

/**
 * Calls `read` with a batch's decompressed records, whose memory is then reused or freed. So `read` must copy what it
 * keeps. Throws the errors of `recordBytes`, and also if `read` decompresses anything else.
 */
export function withRecordBytes<T>(batch: BatchView, maxBytes: number | undefined, read: SynchronousReader<T>): T {
  const options = { maxBytes: maxBytes ?? DEFAULT_MAX_DECOMPRESSED_BYTES };
  return withDecompressed<T>(batch.compression, storedRecordBytes(batch), options, (body) => {
    try {
      return read(body);
    } finally {
      if (batch.compression !== 'none' && !isReused(body)) freeMemory(body);
    }
  });
}
