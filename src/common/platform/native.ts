/**
 * Loads koffi, an FFI for operating system calls that Node lacks. Loading takes 6 ms, so it is deferred until first
 * use.
 */
import { createRequire } from 'node:module';

/**
 * Loads koffi's platform-specific binary package directly. The `koffi` wrapper package is avoided because it has an
 * install script and would take another 6 ms to load. Throws if there is no binary for this platform.
 */
export function loadKoffi() {
  // Not created at module load, where it would throw in a CommonJS bundle of `samsa/queue`.
  const require = createRequire(import.meta.url);
  return require(`@koromix/koffi-${process.platform}-${process.arch}`);
}
