/** Builds earlier commits of Samsa from the clone's history. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cache, once, run } from './install.ts';

/** Returns a built checkout of the commit. A shallow clone needs `git fetch --unshallow` first. */
export function buildOf(commit: string): string {
  const name = `samsa-${commit}`;
  const cwd = join(cache, name);
  once(name, [], cwd, () => {
    rmSync(cwd, { recursive: true, force: true });
    mkdirSync(cwd, { recursive: true });
    const archive = join(cwd, 'source.tar');
    run('git', ['archive', '--output', archive, commit]);
    run('tar', ['-xf', archive], { cwd });
    run('npm', ['ci', '--include=dev', '--no-audit', '--no-fund'], { cwd });
    run(process.execPath, ['scripts/build.mjs'], { cwd });
  });
  return cwd;
}
