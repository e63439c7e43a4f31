/**
 * `npm run fuzz`: runs each fuzz test for FUZZ_SECONDS (60) with a time-based seed; FUZZ_SEED=… reproduces a run.
 * Arguments go to vitest: `npm run fuzz -- -t http`. `npm run fuzz -- campaign` runs
 * `test/fuzz/broker/campaign-main.ts`.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureBuilt, ensureInstalled, root } from './common/bootstrap.mjs';

ensureInstalled();
const args = process.argv.slice(2);
process.exitCode = (args[0] === 'campaign' ? await campaign() : fuzzTests()) ?? 1;

function fuzzTests() {
  const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  const env = { ...process.env, FUZZ_SECONDS: process.env.FUZZ_SECONDS ?? '60' };
  return spawnSync(process.execPath, [vitest, 'run', '.fuzz.test', ...args], { cwd: root, stdio: 'inherit', env })
    .status;
}

/** Runs the broker and the fuzzers from a copy, so that edits to the working tree do not affect them. */
async function campaign() {
  await ensureBuilt();
  const copy = mkdtempSync(join(tmpdir(), 'samsa-campaign-'));
  // Ignore these signals here. Ctrl-C also reaches the fuzzing campaign and ends it, and this process must stay alive
  // to remove the copy.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
  try {
    const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
    const installed = Object.keys(packages).filter(
      (path) => path && !packages[path].dev && existsSync(join(root, path)),
    );
    for (const path of ['dist', 'package.json', 'test/fuzz/broker/collision-watch.mjs', ...installed]) {
      cpSync(join(root, path), join(copy, path), { recursive: true });
    }
    const { build } = await import('esbuild');
    const outfile = join(copy, 'campaign.mjs');
    await build({
      entryPoints: [join(root, 'test/fuzz/broker/campaign-main.ts')],
      outfile,
      bundle: true,
      platform: 'node',
      format: 'esm',
      external: installed.map((path) => path.replace(/.*node_modules\//, '')),
      banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
      logLevel: 'error',
    });
    /** @type {import('node:child_process').SpawnSyncOptions} */
    const options = { stdio: 'inherit', env: { ...process.env, TMPDIR: copy } };
    return spawnSync(process.execPath, [outfile, '--build', copy, ...args.slice(1)], options).status;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
