import { decompress } from 'fzstd';
import { uncompress } from 'snappyjs';
import { fallbacks } from '../../../protocol/records/compression/native.ts';

/**
 * Provides decompressors in plain JavaScript, for a bundled worker that is deployed without the native packages.
 * Without them, each delivery of a compressed message would use up an attempt.
 */
export function providePortableCodecs(): void {
  Object.assign(fallbacks, { snappy: uncompress, zstd: decompress });
}
