import { createRequire } from 'node:module';
import { KafkaError } from '../../errors.ts';

const require = createRequire(import.meta.url);

/** Loads a native library. Throws `UNSUPPORTED_COMPRESSION_TYPE` if it has no binary for this platform. */
export function loadNative<Library>(name: string): Library {
  try {
    return require(name);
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
