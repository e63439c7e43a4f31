/**
 * Returns a `require` function for the packages that are installed alongside Samsa. Bundlers do not recognize calls to
 * it, so they leave native modules out of a bundle instead of failing on them. Note that `import.meta.url` is undefined
 * in a CommonJS bundle.
 */
export function packageRequire(): NodeJS.Require {
  return process.getBuiltinModule('node:module').createRequire(import.meta.url ?? __filename);
}
