import { KafkaError } from '../../errors.ts';
import { packageRequire } from '../package-require.ts';

/** Fallback decompressors. Each function decompresses a single raw snappy block or a single zstd frame. */
export interface Fallbacks {
  readonly snappy?: (block: Buffer) => Buffer;
  readonly zstd?: (frame: Buffer) => Uint8Array;
}

/**
 * Fallbacks for codec packages that fail to load. Only `samsa/queue` provides them, because they are too slow for a
 * broker and do not validate their input.
 */
export const fallbacks: Fallbacks = {};

/** Loads a native library. Throws `UNSUPPORTED_COMPRESSION_TYPE` if it has no binary for this platform. */
export function loadNative<Library>(name: string): Library {
  try {
    return packageRequire()(name);
  } catch (failure) {
    throw notLoaded(name, failure);
  }
}

export function notLoaded(name: string, cause: unknown): KafkaError {
  const message =
    `the npm package ${name} does not load on this machine, so its codec cannot be used. Install samsa here with its ` +
    'optional dependencies, and keep it out of bundles';
  return new KafkaError('UNSUPPORTED_COMPRESSION_TYPE', message, { cause });
}
