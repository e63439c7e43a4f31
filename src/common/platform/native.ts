/**
 * Loads koffi, an FFI for operating system calls that Node lacks. Loading takes 6 ms, so it is deferred until first
 * use.
 */
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

/**
 * Loads the platform binary package directly: the `koffi` package has an install script, and its JavaScript would take
 * another 6 ms. Throws if there is no binary for this platform.
 */
export function loadKoffi() {
  return require(`@koromix/koffi-${process.platform}-${process.arch}`);
}
