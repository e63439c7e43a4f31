/**
 * vitest's global setup. Most tests run Samsa from source, so the whole package is built only if a selected test uses it.
 * The build runs in a child process, since vitest would otherwise transform the build scripts too.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** @param {import('vitest/node').TestProject} project */
export function setup(project) {
  buildFor(project.vitest.state.getPaths());
  // In watch mode, the setup runs only once.
  project.onTestsRerun((tests) => {
    try {
      buildFor(tests.map(({ moduleId }) => moduleId));
    } catch {
      // The build has printed its errors and removed the outdated files. Keep watching for the fix.
    }
  });
}

/** @param {string[]} tests */
function buildFor(tests) {
  const args = usesPackage(tests) ? [] : ['--assets'];
  execFileSync(process.execPath, [join(import.meta.dirname, '..', 'build.mjs'), ...args], { stdio: 'inherit' });
}

/**
 * Whether the tests or their helpers mention `dist` or start a program. If this misses a use, the test fails with a
 * missing file, because every build removes the outdated one.
 * @param {string[]} tests
 */
function usesPackage(tests) {
  const files = new Set(tests);
  for (const file of files) {
    const source = existsSync(file) ? readFileSync(file, 'utf8') : '';
    if (/\bdist\b|node:child_process/.test(source)) return true;
    for (const [, path = ''] of source.matchAll(/(?:from |import\()'(\.[^']+\.\w+)'/g)) {
      if (!/\.\.\/(src|protocol)\//.test(path)) files.add(join(file, '..', path));
    }
  }
  return false;
}
