import { KafkaError } from '../../errors.ts';
import { packageRequire } from '../package-require.ts';

/** Decompressors for one raw snappy block and one zstd frame. */
export interface Fallbacks {
  readonly snappy?: (block: Buffer) => Buffer;
  readonly zstd?: (frame: Buffer) => Uint8Array;
}

/**
 * Used if a codec's package does not load. Only `samsa/queue` provides them: they are too slow for a broker, and trust
 * their input.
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
