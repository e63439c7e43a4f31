/**
 * `npm run test:compat -- metadata-limits`: checks that handling the metadata for 100,000 partitions stays within the
 * documented limits.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, root } from './bootstrap.mjs';

ensureInstalled();
const { build } = await import('esbuild');
const directory = join(root, '.cache', 'limits');
const outfile = join(directory, 'metadata-limits.mjs');
mkdirSync(directory, { recursive: true });
await build({
  entryPoints: [join(root, 'test/broker/metadata/limits.ts')],
  outfile,
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
  logLevel: 'error',
});
const { status } = spawnSync(process.execPath, ['--expose-gc', outfile], { cwd: root, stdio: 'inherit' });
process.exitCode = status ?? 1;
