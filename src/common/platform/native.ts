/**
 * Loads koffi, an FFI for operating system calls that Node lacks. Loading takes 6 ms, so it is deferred until first
 * use.
 */
import { orUndefined } from './failure.ts';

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

/**
 * Binds the C library's function that `prototype` declares. Returns undefined if the library lacks it or koffi's binary
 * is missing.
 */
export function cFunction<Bound>(prototype: string, load = loadKoffi): Bound | undefined {
  return orUndefined(() => load().load(null).func(prototype));
}

const ARCHITECTURES_64_BIT: readonly string[] = ['arm64', 'ppc64', 'riscv64', 'x64'];

/**
 * Like `loadKoffi`, for calls that declare `off_t` or `ssize_t` as `int64_t`. Throws on 32-bit systems, where `ssize_t`
 * is narrower and the width of `off_t` depends on the C library, so that such a call would read from a wrong position.
 */
export function loadKoffi64() {
  if (!ARCHITECTURES_64_BIT.includes(process.arch)) throw new Error(`${process.arch} is not a 64-bit architecture`);
  return loadKoffi();
}
