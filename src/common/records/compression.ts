/** Compresses a batch in a worker thread, because a client can choose data that takes seconds. */
import { BATCH_HEADER_BYTES, BatchView } from '../../../protocol/records/batch.ts';
import { withCodec } from '../../../protocol/records/builder.ts';
import { type CompressionType, compress } from '../../../protocol/records/compression.ts';
import { bufferOf } from '../collections/kept-copy.ts';
import type { Job } from '../platform/workers/executor.ts';

export const compressionJob: Job<{ readonly batch: Uint8Array; readonly compression: CompressionType }, Uint8Array> = {
  name: 'compression',
  // biome-ignore lint/correctness/useYield: one batch is compressed in one go.
  *run({ batch, compression }) {
    const plain = bufferOf(batch);
    // At gzip's default level, a megabyte of some data would hold up a shared thread for a third of a second.
    const stored = compress(
      compression,
      plain.subarray(BATCH_HEADER_BYTES),
      compression === 'gzip' ? { level: 1 } : {},
    );
    return withCodec(new BatchView(plain), compression, stored);
  },
};
