import { decompress } from 'fzstd';
import { fallbacks } from '../../../protocol/records/compression/native.ts';

/**
 * Registers a pure JavaScript zstd decompressor, for a worker that is bundled and deployed without the compression
 * packages. Without it, every delivery of such a message would fail and count against its attempt limit.
 */
export function providePortableCodecs(): void {
  fallbacks.zstd = decompress;
}
