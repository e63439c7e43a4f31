/**
 * npm's `prepare` hook, which builds the package when a project installs it from a git URL. npm then runs `npm install`
 * in a temporary clone, and packs the result without running `prepack`.
 *
 * npm also runs this hook for the `npm ci` of a first `npm start`, for `npx samsa-kafka` in a clone, and for a global
 * install of a clone that has been built. Those commands must not wait for type declarations.
 */
if (process.env.npm_command === 'install' && process.env.npm_config_global !== 'true') {
  process.argv.push('--types');
  await import('./build.mjs');
  // npm sets this only in its temporary clone. In any other clone, the README must stay as it is.
  if (process.env._PACOTE_NO_PREPARE_ !== undefined) await import('./package-docs.mjs');
}
