/**
 * npm's `prepare` hook, which builds the package when a project installs it from a git URL or a directory. For a git
 * URL, npm runs `npm install` in a temporary clone, and packs the result without running `prepack`.
 *
 * npm also runs this hook for the `npm ci` of a first `npm start`, and for `npx samsa-kafka` in a clone. Those commands
 * must not wait for type declarations.
 */
if (process.env.npm_command === 'install') {
  process.argv.push('--types');
  await import('./build.mjs');
}
