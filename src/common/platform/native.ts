/**
 * Loads koffi, which calls functions of the operating system that Node lacks. It is loaded at first use, which takes 6
 * ms.
 */
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

/**
 * Loads the package of the binary directly. The package `koffi` has an install script, and its JavaScript would take
 * another 6 ms. Throws if there is no binary for this machine.
 */
export function loadKoffi() {
  return require(`@koromix/koffi-${process.platform}-${process.arch}`);
}
