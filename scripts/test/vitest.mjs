import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../common/project.mjs';

export const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');

/**
 * Runs vitest and sets the exit code. The output always ends with `N passed, N failed`, even after a crash.
 * @param {string[]} args
 * @param {NodeJS.ProcessEnv} env additional environment variables
 */
export function runVitest(args, env) {
  // Ctrl-C also reaches vitest. Defer it here until the temporary directories are removed. The listener needs one more
  // iteration of the event loop.
  process.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  setTimeout(() => setImmediate(() => {}));
  const folder = mkdtempSync(join(tmpdir(), 'samsa-counts-'));
  const file = join(folder, 'counts.json');
  const reporter = `--reporter=${join(root, 'scripts', 'test', 'counts-reporter.mjs')}`;
  const { status } = spawnSync(process.execPath, [vitest, 'run', reporter, ...args], {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, ...env, SAMSA_TEST_COUNTS: file },
  });
  /** @type {{ passed: number, failed: number }} */
  const counts = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { passed: 0, failed: 1 };
  rmSync(folder, { recursive: true });

  // Count a failure if vitest crashed or found no tests, so that the run does not look successful.
  const failed = status !== 0 && counts.failed === 0 ? 1 : counts.failed;
  process.exitCode = failed === 0 && counts.passed > 0 ? 0 : 1;
  console.log(`${counts.passed} passed, ${failed} failed`);
}
