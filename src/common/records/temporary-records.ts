import { type BatchView, recordBytes } from '../../../protocol/records/batch.ts';
import { isReused } from '../../../protocol/records/compression/reused-memory.ts';
import { freeMemory } from '../platform/free-memory.ts';

/**
 * Calls `read` with a batch's decompressed records, whose memory is then reused or freed. So `read` must be
 * synchronous, must copy what it keeps, and must not decompress anything else. Throws the errors of `recordBytes`.
 */
export function withRecordBytes<T>(batch: BatchView, maxBytes: number | undefined, read: (body: Buffer) => T): T {
  const body = recordBytes(batch, maxBytes, { isTemporary: true });
  try {
    return read(body);
  } finally {
    if (batch.compression !== 'none' && !isReused(body)) freeMemory(body);
  }
}
