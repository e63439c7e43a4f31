/**
 * Returns a `require` function for the packages that are installed alongside Samsa. Bundlers do not recognize calls to
 * it, so they leave native modules out of a bundle instead of failing on them. Note that `import.meta.url` is undefined
 * in a CommonJS bundle.
 */
export function packageRequire(): NodeJS.Require {
  return process.getBuiltinModule('node:module').createRequire(import.meta.url ?? __filename);
}

/**
 * Loads a native library, or returns `portable` if it has no working binary on this machine: after `--omit=optional`,
 * in a bundle, or on Windows without the Visual C++ runtime (ADR 0118).
 */
export function nativeOr<Library>(name: string, portable: Library): Library {
  try {
    return packageRequire()(name);
  } catch {
    return portable;
  }
}
