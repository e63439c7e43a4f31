/** kafkajs has gzip built in; the other codecs are plugins. */

import { createRequire } from 'node:module';
import { compress as compressZstd, init } from '@bokuweb/zstd-wasm';
import { decompress as decompressZstd } from 'fzstd';
import kafkajs from 'kafkajs';
import { compressFrameSync, decompressFrameSync } from 'lz4-napi';

const { CompressionCodecs, CompressionTypes } = kafkajs;

export const COMPRESSION = {
  none: CompressionTypes.None,
  gzip: CompressionTypes.GZIP,
  snappy: CompressionTypes.Snappy,
  lz4: CompressionTypes.LZ4,
  zstd: CompressionTypes.ZSTD,
};

export async function registerCodecs(): Promise<void> {
  await init();
  CompressionCodecs[CompressionTypes.Snappy] = createRequire(import.meta.url)('kafkajs-snappy');
  CompressionCodecs[CompressionTypes.LZ4] = () => ({
    compress: async (encoder: { buffer: Buffer }) => compressFrameSync(encoder.buffer),
    decompress: async (buffer: Buffer) => decompressFrameSync(buffer),
  });
  CompressionCodecs[CompressionTypes.ZSTD] = () => ({
    compress: async (encoder: { buffer: Buffer }) => Buffer.from(compressZstd(encoder.buffer)),
    decompress: async (buffer: Buffer) => Buffer.from(decompressZstd(buffer)),
  });
}
