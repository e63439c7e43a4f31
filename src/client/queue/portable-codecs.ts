import { decompress } from 'fzstd';
import { uncompress } from 'snappyjs';
import { fallbacks } from '../../../protocol/records/compression/native.ts';

/**
 * Registers pure JavaScript decompressors, for a worker that is bundled and deployed without the native compression
 * packages. Without them, every delivery of a compressed message would fail and count against its attempt limit.
 */
export function providePortableCodecs(): void {
  Object.assign(fallbacks, { snappy: uncompress, zstd: decompress });
}
