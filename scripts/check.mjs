/**
 * `npm run check`: all checks other than tests. Every check runs even if one fails, so that one run shows all problems.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { refreshIndexes } from './build/indexes.mjs';
import { root } from './common/bootstrap.mjs';
import './install.mjs';

/** @type {Record<string, [bin: string, ...args: string[]]>} */
const checks = {
  'format and lint': ['@biomejs/biome/bin/biome', 'check', '--error-on-warnings'],
  'promises and layout': ['oxlint/bin/oxlint', '--type-aware'],
  types: ['typescript/bin/tsc'],
  'types of the console': ['typescript/bin/tsc', '-p', 'console'],
  'layers and cycles': ['vitest/vitest.mjs', 'run', '--reporter=dot', 'test/repository/layering.test.ts'],
  'test manifest': ['vitest/vitest.mjs', 'run', '--reporter=dot', 'test/repository/manifest.test.ts'],
  'dead code': ['knip/bin/knip.js'],
};

const refreshed = refreshIndexes();
if (refreshed.length > 0) console.log(`\n${refreshed.join(', ')}: updated, to be committed`);
const failed = Object.entries(checks).filter(([name, [bin, ...args]]) => {
  console.log(`\n--- ${name}`);
  const done = spawnSync(process.execPath, [join(root, 'node_modules', bin), ...args], { cwd: root, stdio: 'inherit' });
  return done.status !== 0;
});
const names = [...failed.map(([name]) => name), ...refreshed].join(', ');
console.log(names === '' ? '\ncheck: all well' : `\ncheck: failed: ${names}`);
process.exitCode = names === '' ? 0 : 1;
