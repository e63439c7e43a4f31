/** `npm run format`: formats the code, sorts imports and applies the linters' safe fixes. Arguments select files. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ensureInstalled, root } from './common/bootstrap.mjs';

ensureInstalled();

const BIOME = '@biomejs/biome/bin/biome';
// Wrapping a long guard moves its body to a line of its own. oxlint then adds braces, which need formatting in turn.
run(BIOME, ['format', '--write'], 'ignore');
run('oxlint/bin/oxlint', ['--fix'], 'ignore');
process.exitCode = run(BIOME, ['check', '--write'], 'inherit');

/**
 * Runs a tool from `node_modules` on the selected files, and returns its exit code.
 * @param {string} tool
 * @param {string[]} options
 * @param {'ignore' | 'inherit'} stdio
 */
function run(tool, options, stdio) {
  const args = [join(root, 'node_modules', tool), ...options, ...process.argv.slice(2)];
  return spawnSync(process.execPath, args, { cwd: root, stdio }).status ?? 1;
}
