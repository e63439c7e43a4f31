/**
 * Builds the package when a project installs it from a git URL. npm then runs `npm install` in a temporary clone, and
 * packs the result without running `prepack`.
 *
 * This is the `postprepare` hook, which `npm install` runs only for the project in which it is called. With `prepare`,
 * npm would ask everyone who installs the tarball to approve an install script.
 *
 * npm also runs this hook for the `npm ci` of a first `npm start`, which must not wait for type declarations.
 */
if (process.env.npm_command === 'install') {
  process.argv.push('--types');
  await import('./build.mjs');
  // npm sets this only in its temporary clone. In any other clone, the README must stay as it is.
  if (process.env._PACOTE_NO_PREPARE_ !== undefined) await import('./package-docs.mjs');
}
