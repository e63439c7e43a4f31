/**
 * Loads koffi, an FFI for operating system calls that Node lacks. Loading takes 6 ms, so it is deferred until first
 * use.
 */

/**
 * Loads koffi's platform-specific binary package directly. The `koffi` wrapper package is avoided because it has an
 * install script and would take another 6 ms to load. Throws if there is no binary for this platform.
 */
export function loadKoffi() {
  // Bundlers follow an imported `createRequire` and fail on the native addon. This is the technique of
  // `packageRequire` in protocol/, which this folder may not import.
  const load = process.getBuiltinModule('node:module').createRequire(import.meta.url);
  return load(`@koromix/koffi-${process.platform}-${process.arch}`);
}
