/**
 * A `require` for the packages that are installed beside Samsa. Bundlers do not recognize it, so they leave native
 * modules out of a bundle instead of failing on them. `import.meta.url` is undefined in a CommonJS bundle.
 */
export function packageRequire(): NodeJS.Require {
  return process.getBuiltinModule('node:module').createRequire(import.meta.url ?? __filename);
}
